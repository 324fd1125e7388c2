//go:build nightly

package backups

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// step is what a request does for a run.
type step string

const (
	firstDraft     step = "the first draft"
	firstPart      step = "a part of the runner"
	laterPart      step = "a part of the runner after a checkpoint"
	ownerPart      step = "a part of another owner"
	readBack       step = "the read-back"
	manifest       step = "the manifest"
	deleteManifest step = "deleting a manifest"
	deletePart     step = "deleting a part"
	otherStep      step = "another request"
)

// request is a request of a member to the store.
type request struct {
	member int
	method string
	step   step
	// number is that of the run to which the object belongs, or 0.
	number int
	// forward passes the request on to the store. The proxy does so after a fault, unless the fault has done it.
	forward func()
}

// refusal is an error answer of S3.
type refusal struct {
	status int
	code   string
}

// fault is called for each request, and may take its time. It returns nil unless the proxy is to refuse the request.
type fault func(request) *refusal

// proxy stands between the members of one cluster and the store.
type proxy struct {
	t     *testing.T
	store string
	// gate is locked while the checker looks at the store. Requests hold it for reading while the store works on them.
	gate sync.RWMutex

	mu struct {
		sync.Mutex
		fault fault
		runs  map[string]*run // by name
		// committed has the numbers of the manifests that the store has taken.
		committed map[int]bool
	}
}

// run is what the proxy has seen of a run.
type run struct {
	runner      int
	drafts      map[string]bool // by name
	hasManifest bool
}

func newProxy(t *testing.T, store string) *proxy {
	p := &proxy{t: t, store: store}
	p.mu.runs, p.mu.committed = make(map[string]*run), make(map[int]bool)
	return p
}

// inject replaces the fault. Nil is none.
func (p *proxy) inject(f fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.fault = f
}

func (p *proxy) committed() []int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.mu.committed))
}

// listen returns the address of the store for one member.
func (p *proxy) listen(member int) string {
	toStore := &httputil.ReverseProxy{
		// The header Host stays, because the signature covers it.
		Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", p.store },
		Transport:    &http.Transport{DisableCompression: true},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }, // closes the connection
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, in *http.Request) {
		body, err := io.ReadAll(in.Body)
		if err != nil {
			return // the member has died in the middle, so the store would drop the request too
		}
		// A request that was sent reaches the store, even if its sender has given up.
		in = in.WithContext(context.WithoutCancel(in.Context()))
		in.Body = io.NopCloser(bytes.NewReader(body))
		r, inject := p.note(member, in.Method, in.URL)
		answer := httptest.NewRecorder()
		r.forward = sync.OnceFunc(func() {
			p.gate.RLock()
			defer p.gate.RUnlock()
			toStore.ServeHTTP(answer, in)
			if r.step == manifest && answer.Code == http.StatusOK {
				p.mu.Lock()
				defer p.mu.Unlock()
				p.mu.committed[r.number] = true
			}
		})
		if inject != nil {
			if refused := inject(r); refused != nil {
				w.WriteHeader(refused.status)
				fmt.Fprintf(w, "<Error><Code>%s</Code><Message>The test refuses this.</Message></Error>", refused.code)
				return
			}
		}
		r.forward()
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		_, _ = answer.Body.WriteTo(w)
	}))
	p.t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// objectName matches the folder, the run and the run's number in the name of an object.
var objectName = regexp.MustCompile(`/(unfinished|parts|backups)/((\d+)-[A-Z2-7]+)[^/]*$`)

// note finds out the step of a request, and returns the fault that it meets.
func (p *proxy) note(member int, method string, u *url.URL) (request, fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := request{member: member, method: method, step: otherStep}
	name := objectName.FindStringSubmatch(u.Path)
	if name == nil {
		return r, p.mu.fault
	}
	r.number, _ = strconv.Atoi(name[3])
	seen := p.mu.runs[name[2]]
	if seen == nil {
		seen = &run{runner: member, drafts: make(map[string]bool)}
		p.mu.runs[name[2]], r.step = seen, firstDraft
	}
	switch method + " " + name[1] {
	case "PUT parts":
		switch {
		case member != seen.runner:
			r.step = ownerPart
		case len(seen.drafts) > 1:
			r.step = laterPart
		default:
			r.step = firstPart
		}
	case "PUT unfinished":
		seen.drafts[name[0]] = true
	case "GET parts":
		if seen.runner == member && !seen.hasManifest {
			r.step = readBack
		}
	case "PUT backups":
		r.step, seen.hasManifest = manifest, true
	case "DELETE backups":
		r.step = deleteManifest
	case "DELETE parts":
		r.step = deletePart
	}
	return r, p.mu.fault
}
