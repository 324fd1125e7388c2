package http_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/service"
)

// Most tests share one member, and each uses buckets of its own. Those of TLS and accounts are in tests/integration/rights.

var (
	address string         // of the member's HTTP port
	grpc    *client.Client // reaches the same member over gRPC
	web     = &http.Client{
		Timeout:       time.Minute,
		Transport:     new(http.Transport),
		CheckRedirect: func(*http.Request, []*http.Request) error { return errors.New("a redirect") },
	}
)

func TestMain(m *testing.M) { leaktest.Main(withMember{m}) }

type withMember struct{ tests *testing.M }

func (w withMember) Run() int {
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "ringd-http")
	check(err)
	defer os.RemoveAll(dir)
	cluster, err := devcluster.Start(ctx, devcluster.Config{
		Dir: dir, Members: devcluster.Alike(1, newTally()), Partitions: 8, Logger: slog.New(slog.DiscardHandler),
		Configure: func(c *ringd.Config) { c.Memory = 512 << 20 },
	})
	check(err)
	defer cluster.Close()
	address = cluster.Member("m1").Endpoints().HTTP
	grpc, err = client.Dial(ctx, cluster.Addresses()...)
	check(err)
	defer grpc.Close()
	defer web.CloseIdleConnections()
	for _, t := range []*ringdv1.BucketType{
		{Name: "strict", Strict: true},
		{Name: "fed", Separator: ":", FeedRetention: durationpb.New(time.Hour)},
		{Name: "strict-fed", Strict: true, FeedRetention: durationpb.New(time.Hour)},
		{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER},
		{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET},
		{Name: "maps", Data: ringdv1.DataKind_DATA_KIND_MAP},
		{Name: "hlls", Data: ringdv1.DataKind_DATA_KIND_HYPER_LOG_LOG},
		{Name: "listed"},
		{Name: "indexed", Indexes: []string{"n"}},
		{Name: "compound", Indexes: []string{"n", "a.b,meta:m,n"}},
	} {
		_, err := grpc.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: t})
		check(err)
	}
	return w.tests.Run()
}

// newTally returns a service whose entities add up numbers.
func newTally() ringd.Service {
	s := service.InMemory[int]("tally", service.Options{})
	service.Handle(s, "add", func(_ context.Context, e *service.Entity[int], n int) (int, error) {
		if n < 0 {
			return 0, &client.CallError{Code: "negative", Message: "only upwards"}
		}
		e.State += n
		return e.State, nil
	})
	service.Handle(s, "hang", func(ctx context.Context, _ *service.Entity[int], _ int) (int, error) {
		<-ctx.Done()
		return 0, ctx.Err()
	})
	service.HandleAll(s, "where", func(_ context.Context, p *service.Partition[int], _ int) (int, error) { return p.ID(), nil }, func(a, b int) int { return a + b })
	return s
}

var runs int

// fresh returns a name that no other test has used, nor an earlier run of this one.
func fresh() string {
	runs++
	return fmt.Sprint("b", runs)
}

// reply is an answer that was read to its end.
type reply struct {
	t       *testing.T
	request string
	status  int
	header  http.Header
	body    string
}

// begin sends a request such as "GET /v1/status" as it is written. Headers have the form "Name: value".
func begin(t *testing.T, request, body string, headers ...string) *http.Response {
	t.Helper()
	method, target, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+address, strings.NewReader(body))
	must(t, err)
	r.URL.Opaque = target
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	response, err := web.Do(r)
	must(t, err)
	t.Cleanup(func() { _ = response.Body.Close() })
	return response
}

func send(t *testing.T, request, body string, headers ...string) reply {
	t.Helper()
	response := begin(t, request, body, headers...)
	got, err := io.ReadAll(response.Body)
	must(t, err)
	return reply{t, request, response.StatusCode, response.Header, string(got)}
}

// is ends the test unless the answer has the status, and its body has all the parts.
func (r reply) is(status int, parts ...string) reply {
	r.t.Helper()
	for _, part := range append(parts, "") {
		if r.status != status || !strings.Contains(r.body, part) {
			r.t.Fatalf("%.200s: got %d %.500s, want %d with %q", r.request, r.status, r.body, status, part)
		}
	}
	return r
}

// isExactly is is for the whole body, but for a final line break.
func (r reply) isExactly(status int, body string) reply {
	r.t.Helper()
	equal(r.t, r.request, strings.TrimSuffix(r.is(status).body, "\n"), body)
	return r
}

func (r reply) has(header, value string) reply {
	r.t.Helper()
	equal(r.t, r.request+": "+header, r.header.Get(header), value)
	return r
}

func (r reply) etag() string { return r.header.Get("ETag") }

// field returns a string in a JSON body. Each step of the path is a name or an index.
func (r reply) field(path ...any) string {
	r.t.Helper()
	var at any
	must(r.t, json.Unmarshal([]byte(r.body), &at))
	for _, step := range path {
		if name, ok := step.(string); ok {
			at = at.(map[string]any)[name]
		} else {
			at = at.([]any)[step.(int)]
		}
	}
	text, _ := at.(string)
	return text
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%.200s: got %.500s, want %.500s", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func newKey() string { return "Idempotency-Key: " + client.NewRequestID().String() }
