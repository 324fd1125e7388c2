package http_test

import (
	"cmp"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestTheSettingSaysWhoReachesTheDataWhileAccountsAreOff(t *testing.T) {
	const here, there = "127.0.0.1:5000", "192.0.2.1:5000" // only written into requests, and never dialled
	type visit struct {
		from, host string
		api, page  int
	}
	for setting, visits := range map[string][]visit{
		"on":   {{here, "", 200, 200}, {here, "DB1:80", 200, 200}, {here, "db2", 403, 403}, {there, "", 403, 403}, {there, "db1", 403, 403}},
		"open": {{there, "192.0.2.2:7602", 200, 200}, {there, "db1", 200, 200}, {there, "db2", 403, 403}},
		"off":  {{here, "", 404, 200}, {there, "", 404, 403}},
	} {
		m := membertest.StartAlone(t, func(c *member.Config) { c.HTTPAPI, c.HTTPHosts = setting, []string{"db1"} })
		for _, v := range visits {
			answer := func(method, path, body string) *httptest.ResponseRecorder {
				r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
				r.RemoteAddr, r.Host = v.from, cmp.Or(v.host, "127.0.0.1:7602")
				r.Header.Set("Content-Type", "application/json")
				m.Servers.ServeHTTP(w, r)
				return w
			}
			status := func(method, path, body string) int { return answer(method, path, body).Code }
			got := []int{status("GET", membertest.HTTPKey, ""), status("POST", "/ui/rpc/ringd.v1.KV/Get", `{"key":{"bucket":"Yg==","key":"aw=="}}`), status("GET", "/metrics", "")}
			expect.Equal(t, fmt.Sprint("the API, the page and the metrics with ", setting, v), got, []int{v.api, v.page, 200})
			got = []int{status("GET", "/readyz", ""), status("GET", "/readyz?api", "")}
			expect.Equal(t, fmt.Sprint("the health checks with ", setting, v), got, []int{200, map[int]int{200: 200, 403: 503, 404: 503}[v.api]})
			named := answer("HEAD", "/healthz", "").Header().Get("Ringd-Cluster")
			wantID := map[int]string{200: m.Node.State().ClusterID}[v.api]
			expect.Equal(t, fmt.Sprint("the cluster that /healthz names with ", setting, v), named, wantID)
			got = []int{status("PUT", "/v1/types/default", ""), status("PATCH", "/v1/types/default", "{}"), status("GET", "/v1/alarms", "")}
			expect.Equal(t, fmt.Sprint("the administration with ", setting, v), got, []int{v.api, v.api, v.api})
		}
		membertest.Stop(t, m)
	}
	c := membertest.ConfigOf(t, "a")
	c.HTTPAPI = "false"
	expect.Says(t, c.Validate(), "use on, open or off")
	c.HTTPAPI, c.HTTPHosts = "on", []string{"db1:7602"}
	expect.Says(t, c.Validate(), "--http-hosts")
}

func TestConnectionsOfTheHTTPAPIAreKeptAndBounded(t *testing.T) {
	m := membertest.StartAlone(t, func(c *member.Config) { c.ClientsMax = 2 })
	writing, idle := membertest.DialHTTP(t, m), membertest.DialHTTP(t, m)
	membertest.HTTPAnswers(t, writing.Get(membertest.HTTPKey), 200, "")
	membertest.HTTPAnswers(t, idle.Get(membertest.HTTPKey), 200, "")
	membertest.HTTPAnswers(t, membertest.DialHTTP(t, m).Get(membertest.HTTPKey), 429, "--clients-max")
	membertest.HTTPAnswers(t, membertest.DialHTTP(t, m).Get("/healthz"), 200, "")
	expect.Equal(t, "the connections in the metrics", m.Metric(t, "connections_refused_total", "http", "api"), 1)
	for range membertest.Connections(m, "http", connlimit.Unused).Limit + 1 {
		membertest.DialHTTP(t, m)
	}
	membertest.HTTPAnswers(t, membertest.DialHTTP(t, m).Get("/healthz"), 200, "")
	membertest.HTTPAnswers(t, writing.Get(membertest.HTTPKey), 200, "")
	membertest.HTTPAnswers(t, idle.Get(membertest.HTTPKey), 200, "")
}
