package workload

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// httpWorkload is a workload whose gets and puts go through the HTTP API. It still looks at the
// ring and at the owners over gRPC.
type httpWorkload struct {
	Workload
	client *http.Client
}

// idleMax is how many open connections to a member the clients keep. With fewer than there are
// clients, most requests would open a new one.
const idleMax = 1000

func throughHTTP(w Workload) *httpWorkload {
	return &httpWorkload{w, &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: idleMax}}}
}

func (*httpWorkload) needsHTTP() {}

func (w *httpWorkload) Name() string { return w.Workload.Name() + "-http" }

func (w *httpWorkload) Property() string { return "through the HTTP API: " + w.Workload.Property() }

func (w *httpWorkload) Run(ctx context.Context, s *Session) { w.Workload.Run(ctx, w.session(s)) }

func (w *httpWorkload) Final(ctx context.Context, s *Session) error {
	return w.Workload.Final(ctx, w.session(s))
}

func (w *httpWorkload) Close() error {
	w.client.CloseIdleConnections()
	return nil
}

// session returns s with members whose KV speaks HTTP.
func (w *httpWorkload) session(s *Session) *Session {
	changed := *s
	changed.Members = func() []Member {
		members := slices.Clone(s.Members())
		for i, m := range members {
			members[i].KV = httpKV{client: w.client, addr: m.HTTPAddr}
		}
		return members
	}
	return &changed
}

// Check also reports valid requests that were refused as wrong. They have no effect, so the other
// checks would pass even if the API refused every request with some option.
func (w *httpWorkload) Check(h history.History) []history.Anomaly {
	return append(w.Workload.Check(h), judgeRefusals(h)...)
}

func judgeRefusals(h history.History) (found []history.Anomaly) {
	for _, op := range h.Ops {
		isRefused := strings.HasPrefix(op.Error, statusPrefix(http.StatusBadRequest)) ||
			strings.HasPrefix(op.Error, statusPrefix(http.StatusForbidden))
		if op.Kind != foreign && isRefused {
			found = append(found, history.Anomaly{
				Property: "valid requests are understood",
				Key:      op.Key,
				Ops:      []int{op.ID},
				Text:     op.Error,
			})
		}
	}
	return found
}

// httpKV makes the gets and puts of the default bucket type as docs/http.md describes them.
type httpKV struct {
	// KVClient is nil, so that a workload which needs another method can't pass over gRPC unnoticed.
	ringdv1.KVClient
	client *http.Client
	addr   string
}

func (kv httpKV) Get(ctx context.Context, r *ringdv1.GetRequest, _ ...grpc.CallOption) (*ringdv1.GetResponse, error) {
	query := queryOf(map[string]*ringdv1.Count{"r": r.R, "pr": r.Pr}, r.Sloppy, r.Timeout)
	a, err := kv.send(ctx, http.MethodGet, r.Key, query, http.Header{}, nil)
	if err != nil {
		return nil, err
	}
	out := &ringdv1.GetResponse{Context: a.context()}
	switch {
	case a.status == http.StatusOK:
		out.Siblings = []*ringdv1.Sibling{{Value: a.body}}
	case a.status == http.StatusMultipleChoices:
		out.Siblings, err = siblingsOf(a.body)
	case a.status == http.StatusNotFound && a.etag != "": // without an ETag, the route is unknown
	default:
		return nil, a.failure()
	}
	return out, err
}

func (kv httpKV) Put(ctx context.Context, r *ringdv1.PutRequest, _ ...grpc.CallOption) (*ringdv1.PutResponse, error) {
	query := url.Values{}
	if o := r.Options; o != nil {
		query = queryOf(map[string]*ringdv1.Count{"w": o.W, "pw": o.Pw}, o.Sloppy, o.Timeout)
	}
	// An empty context is sent too: without the header, the put would replace all values.
	header := http.Header{"Ringd-Context": {`"` + string(r.Context) + `"`}}
	if len(r.RequestId) > 0 { // the checker finds the write at its owners by this id
		header.Set("Idempotency-Key", hex.EncodeToString(r.RequestId))
		query.Set("delivery", "at-least-once")
	}
	a, err := kv.send(ctx, http.MethodPut, r.Key, query, header, r.Value)
	if err != nil {
		return nil, err
	}
	if a.status != http.StatusNoContent {
		a.hasIdempotencyKey = len(r.RequestId) > 0
		return nil, a.failure()
	}
	return &ringdv1.PutResponse{Context: a.context()}, nil
}

func queryOf(counts map[string]*ringdv1.Count, sloppy *bool, timeout *durationpb.Duration) url.Values {
	query := url.Values{}
	for name, c := range counts {
		if c != nil {
			query.Set(name, strings.ToLower(c.GetSymbol().String()))
		}
	}
	if sloppy != nil {
		query.Set("sloppy", strconv.FormatBool(*sloppy))
	}
	if timeout != nil {
		query.Set("timeout", timeout.AsDuration().String())
	}
	return query
}

func siblingsOf(body []byte) (siblings []*ringdv1.Sibling, err error) {
	var all struct {
		Siblings []struct {
			Text    string `json:"value"`
			Bytes   []byte `json:"value_b64"`
			Deleted bool   `json:"deleted"`
		} `json:"siblings"`
	}
	if err := json.Unmarshal(body, &all); err != nil {
		return nil, fmt.Errorf("reading the siblings: %w", err)
	}
	for _, s := range all.Siblings {
		siblings = append(siblings, &ringdv1.Sibling{Value: append(s.Bytes, s.Text...), Tombstone: s.Deleted})
	}
	return siblings, nil
}

func (kv httpKV) send(
	ctx context.Context, method string, key *ringdv1.Key, query url.Values, header http.Header, body []byte,
) (httpAnswer, error) {
	to := url.URL{
		Scheme:   "http",
		Host:     kv.addr,
		Path:     fmt.Sprintf("/v1/buckets/%s/keys/%s", key.Bucket, key.Key),
		RawQuery: query.Encode(),
	}
	request, err := http.NewRequestWithContext(ctx, method, to.String(), bytes.NewReader(body))
	if err != nil {
		return httpAnswer{}, err
	}
	request.Header = header
	return sendOnce(kv.client, request)
}

func sendOnce(c *http.Client, request *http.Request) (httpAnswer, error) {
	// Without GetBody, net/http never sends a write a second time. So a failed dial means that no member got it.
	request.GetBody = nil
	response, err := c.Do(request)
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return httpAnswer{}, &httpError{text: err.Error(), noEffect: true}
	} else if err != nil {
		return httpAnswer{}, err
	}
	defer response.Body.Close()
	a := httpAnswer{status: response.StatusCode, etag: response.Header.Get("ETag")}
	a.body, err = io.ReadAll(response.Body)
	return a, err
}

// httpAnswer is a response that was read to its end.
type httpAnswer struct {
	status int
	etag   string
	body   []byte
	// hasIdempotencyKey is set if the request had one, and its caller keeps track of earlier attempts.
	hasIdempotencyKey bool
}

func (a httpAnswer) context() []byte { return []byte(strings.Trim(a.etag, `"`)) }

// failure returns the error of an answer that is no success. A write has no effect only if the body
// says so, and the status is not that of an unknown outcome. With an idempotency key, the body also
// speaks for earlier attempts, and docs/http.md promises that an attempt with 429 or 503 did nothing.
func (a httpAnswer) failure() error {
	var said struct {
		Error struct {
			MaybeApplied *bool `json:"maybe_applied"`
		} `json:"error"`
	}
	isFromMember := json.Unmarshal(a.body, &said) == nil && said.Error.MaybeApplied != nil
	isUnavailable := a.status == http.StatusTooManyRequests || a.status == http.StatusServiceUnavailable
	denied := isFromMember && (!*said.Error.MaybeApplied || a.hasIdempotencyKey && isUnavailable)
	return &httpError{
		text:     statusPrefix(a.status) + string(bytes.TrimSpace(a.body)),
		noEffect: denied && a.status != http.StatusGatewayTimeout,
	}
}

// statusPrefix returns how the error of an answer with this status begins in the history.
func statusPrefix(status int) string { return fmt.Sprintf("HTTP %d: ", status) }

// httpError is the failure of a request over HTTP.
type httpError struct {
	text string
	// noEffect is set if the request was certainly not applied.
	noEffect bool
}

func (e *httpError) Error() string { return e.text }
