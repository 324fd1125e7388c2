package web_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/origin"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/monitor/web"
)

// The tests of logins and grants are in tests/integration/rights, and those of the scripts in browsertest/.

type services struct {
	ringdv1.UnimplementedKVServer
	ringdv1.UnimplementedMonitorServer
	ringdv1.UnimplementedRedisServer
}

func (services) Execute(context.Context, *ringdv1.RedisRequest) (*ringdv1.RedisResponse, error) {
	return new(ringdv1.RedisResponse), nil
}

// redisRequest returns a request with a transaction for each of the commands.
func redisRequest(commands ...string) string {
	var transactions []string
	for _, name := range commands {
		encoded := base64.StdEncoding.EncodeToString([]byte(name))
		transactions = append(transactions, `{"commands":[{"arguments":["`+encoded+`"]}]}`)
	}
	return `{"transactions":[` + strings.Join(transactions, ",") + `]}`
}

func (services) Get(_ context.Context, r *ringdv1.GetRequest) (*ringdv1.GetResponse, error) {
	return &ringdv1.GetResponse{Found: string(r.GetKey().GetKey()) == "k"}, nil
}

func (services) Put(context.Context, *ringdv1.PutRequest) (*ringdv1.PutResponse, error) {
	return new(ringdv1.PutResponse), nil
}

func (services) Overview(context.Context, *ringdv1.OverviewRequest) (*ringdv1.OverviewResponse, error) {
	return new(ringdv1.OverviewResponse), nil
}

func TestWhatThePageMayCall(t *testing.T) {
	const get, overview, here, there = "/rpc/ringd.v1.KV/Get", "/rpc/ringd.v1.Monitor/Overview", "127.0.0.1:5000", "192.0.2.1:5000"
	const execute, counts = "/rpc/ringd.v1.Redis/Execute", "/rpc/redis-key-counts"
	for name, c := range map[string]struct {
		accounts                bool
		method, path            string
		from, host, body, media string
		status                  int
		says                    string
	}{
		"the page":                    {method: "GET", path: "/", from: there, status: 200, says: "<title>"},
		"a read on this host":         {path: get, status: 200, says: `"found"`},
		"a read at localhost":         {path: get, host: "localhost:9000", status: 200},
		"a read at ::1":               {path: get, from: "[::1]:5000", host: "[::1]:7602", status: 200},
		"a read at ::1 on port 80":    {path: get, from: "[::1]:5000", host: "[::1]", status: 200},
		"a read from afar":            {path: get, from: there, status: 403, says: "accounts are off"},
		"a read under a foreign name": {path: get, host: "other.example:7602", status: 403},
		"a read with accounts":        {accounts: true, path: get, from: there, host: "db1.example:7602", status: 200},
		"figures from afar":           {path: overview, body: "{}", from: there, host: "db1.example", status: 200},
		"a write":                     {path: "/rpc/ringd.v1.KV/Put", status: 404},
		"a read of Redis":             {path: execute, body: redisRequest("TYPE"), status: 200},
		"a read of Redis from afar":   {path: execute, body: redisRequest("TYPE"), from: there, status: 403},
		"a write of Redis":            {path: execute, body: redisRequest("TYPE", "FLUSHDB"), status: 404},
		"an empty command":            {path: execute, body: `{"transactions":[{"commands":[{}]}]}`, status: 404},
		"Redis' counts":               {method: "GET", path: counts, status: 200, says: "[15]"},
		"Redis' counts from afar":     {method: "GET", path: counts, from: there, status: 403},
		"a form of another site":      {path: get, media: "text/plain", status: 400, says: "application/json"},
		"a link of another site":      {method: "GET", path: get, status: 405},
		"malformed JSON":              {path: get, body: "{", status: 400},
		"too much JSON":               {path: get, body: strings.Repeat(" ", 1<<20) + "{}", status: 400, says: "too large"},
	} {
		page := web.New(web.Config{
			Context: (*http.Request).Context,
			CheckOrigin: func(r *http.Request) error {
				if c.accounts {
					return nil
				}
				return grpcfront.StatusOf(origin.Policy{}.Check(r))
			},
			RedisKeyCounts: func(*http.Request) ([]float64, error) { return []float64{15}, nil },
		})
		ringdv1.RegisterRedisServer(page, services{})
		ringdv1.RegisterKVServer(page, services{})
		ringdv1.RegisterMonitorServer(page, services{})
		r := httptest.NewRequest(cmp.Or(c.method, "POST"), c.path, strings.NewReader(cmp.Or(c.body, `{"key":{"key":"aw=="}}`)))
		r.RemoteAddr, r.Host = cmp.Or(c.from, here), cmp.Or(c.host, "127.0.0.1:7602")
		r.Header.Set("Content-Type", cmp.Or(c.media, "application/json; charset=utf-8"))
		w := httptest.NewRecorder()
		page.ServeHTTP(w, r)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.says) || !strings.Contains(w.Header().Get("Content-Security-Policy"), "default-src 'none'") {
			t.Errorf("%s: status %d, %.200s", name, w.Code, w.Body)
		}
	}
}
