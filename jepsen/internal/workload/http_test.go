package workload

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// answering returns a client of a server that gives every request the same answer. Status 0 breaks the connection.
func answering(t *testing.T, status int, etag, body string) (httpKV, *httptest.Server) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		if etag != "" {
			w.Header().Set("ETag", etag)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return httpKV{client: server.Client(), addr: server.Listener.Addr().String()}, server
}

func TestOutcomesOverHTTP(t *testing.T) {
	const refused, maybe = `{"error":{"maybe_applied":false}}`, `{"error":{"maybe_applied":true}}`
	for _, c := range []struct {
		name   string
		status int
		body   string
		id     string
		closed bool
		want   history.Outcome
	}{
		{name: "acknowledged", status: 204, want: history.OK},
		{name: "accepted is no acknowledgement", status: 202, want: history.Unknown},
		{name: "refused", status: 503, body: refused, want: history.Failed},
		{name: "the body doubts", status: 503, body: maybe, want: history.Unknown},
		{name: "only an earlier attempt may be applied", status: 503, body: maybe, id: "a", want: history.Failed},
		{name: "this attempt may be applied", status: 504, body: maybe, id: "a", want: history.Unknown},
		{name: "a proxy answers an attempt", status: 503, body: "busy", id: "a", want: history.Unknown},
		{name: "the status doubts", status: 504, body: refused, want: history.Unknown},
		{name: "the body does not tell", status: 500, body: `{"error":{}}`, want: history.Unknown},
		{name: "the body is not ringd's", status: 503, body: "busy", want: history.Unknown},
		{name: "the connection breaks", want: history.Unknown},
		{name: "nobody listens", closed: true, want: history.Failed},
	} {
		kv, server := answering(t, c.status, "", c.body)
		if c.closed {
			server.Close()
		}
		_, err := kv.Put(t.Context(), &ringdv1.PutRequest{Key: at("k"), Value: []byte("v"), RequestId: []byte(c.id)})
		if got := outcome(history.Op{Write: true}, err); got != c.want {
			t.Errorf("%s: %v, want %v (%v)", c.name, got, c.want, err)
		}
	}
}

func TestReadsOverHTTP(t *testing.T) {
	for _, c := range []struct {
		name       string
		status     int
		etag, body string
		want       []string
		fails      bool
	}{
		{name: "one value", status: 200, etag: `"c"`, body: "1", want: []string{"1"}},
		{name: "siblings", status: 300, etag: `"c"`, body: `{"siblings":[{"value":"1"},{"deleted":true},{"value_b64":"Mg=="}]}`, want: []string{"1", "2"}},
		{name: "no value", status: 404, etag: `"c"`},
		{name: "no such route", status: 404, fails: true},
	} {
		kv, _ := answering(t, c.status, c.etag, c.body)
		r, err := kv.Get(t.Context(), &ringdv1.GetRequest{Key: at("k")})
		var values []string
		for _, s := range r.GetSiblings() {
			if !s.Tombstone {
				values = append(values, string(s.Value))
			}
		}
		if (err != nil) != c.fails || !slices.Equal(values, c.want) || err == nil && string(r.Context) != "c" {
			t.Errorf("%s: %v, %v", c.name, r, err)
		}
	}
}

func TestValidRequestsOverHTTPAreUnderstood(t *testing.T) {
	wrong := httpAnswer{status: http.StatusBadRequest}.failure().Error()
	for kind, want := range map[string]int{"add": 1, foreign: 0} {
		h := history.History{Ops: []history.Op{{Kind: kind, Write: true, Outcome: history.Failed, Error: wrong}}}
		if found := throughHTTP(&setWorkload{}).Check(h); len(found) != want {
			t.Errorf("%s: %v", kind, found)
		}
	}
}
