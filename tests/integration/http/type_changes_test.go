package http_test

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// askHTTP passes a request such as "GET /v1/status" from the member's own host to its HTTP port.
func askHTTP(t *testing.T, m *membertest.Member, request, body string) string {
	method, path, _ := strings.Cut(request, " ")
	r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr, r.Host = "127.0.0.1:5000", "localhost"
	m.Servers.ServeHTTP(w, r)
	return membertest.HTTPAnswerText(t, w.Result(), nil)
}

func TestProgramsCreateAndChangeATypeAtOnce(t *testing.T) {
	c := membertest.StartCluster(t, 3)
	// inParallel runs two programs at each member, and returns their answers, sorted.
	inParallel := func(program func(i int, m *membertest.Member) string) []string {
		var all sync.WaitGroup
		got := make([]string, 2*len(c.Members))
		for i := range got {
			all.Go(func() { got[i] = program(i, c.Members[i%len(c.Members)]) })
		}
		all.Wait()
		return slices.Sorted(slices.Values(got))
	}
	// administer sends a request again after 503 or 504, as a program has to during an election.
	var wasUnknown atomic.Bool
	administer := func(m *membertest.Member, request, body string) (answer string) {
		wait.Holds(func() bool {
			answer = askHTTP(t, m, request, body)
			status := answer[:3]
			if status == "504" {
				wasUnknown.Store(true)
			}
			return status != "503" && status != "504"
		})
		return answer
	}
	const path = "/v1/types/t"
	statuses := inParallel(func(i int, m *membertest.Member) string {
		created := administer(m, "PUT "+path, `{"separator":"/"}`)
		written := askHTTP(t, c.Members[(i+1)%len(c.Members)], fmt.Sprintf("PUT %s/buckets/b/keys/%d/k?w=all&timeout=1m", path, i), "v")
		return created[:4] + written[:3]
	})
	want := slices.Repeat([]string{"200 204"}, 6)
	isCreatorUnknown := wasUnknown.Load() && slices.Equal(statuses, want)
	if !isCreatorUnknown {
		want[5] = "201 204"
	}
	expect.Equal(t, "the statuses of the creations and the puts", statuses, want)

	changes := []string{`{"feed":true}`, `{"feed_retention":"72h"}`, `{"ttl":"1h"}`, `{"indexes":["a"]}`, `{"indexes":["b"]}`, `{"feed":true}`}
	for _, answer := range inParallel(func(i int, m *membertest.Member) string { return administer(m, "PATCH "+path, changes[i]) }) {
		membertest.HTTPAnswers(t, answer, 200, "")
	}
	membertest.HTTPAnswers(t, administer(c.Members[2], "GET "+path, ""), 200, `"ttl":"1h0m0s","request_rate":0,"feed":true,"feed_retention":"72h0m0s","indexes":["a","b"]`)
}

func TestOnlyOneConditionalChangeOfATypeSucceeds(t *testing.T) {
	c := membertest.StartCluster(t, 3)
	// settle sends a request again after 503 or 504, as a program has to during an election.
	var wasUnknown atomic.Bool
	settle := func(m *membertest.Member, method, body string) (answer string) {
		wait.Holds(func() bool {
			answer = askHTTP(t, m, method+" /v1/types/t", body)
			if answer[:3] == "504" {
				wasUnknown.Store(true)
			}
			return answer[:3] != "503" && answer[:3] != "504"
		})
		return answer
	}
	settle(c.Members[0], "PUT", `{"strict":true,"ttl":"1h","feed":true,"indexes":["a","b"]}`)

	for _, condition := range []string{`null`, `{}`, `{"ttl":null}`, `{"indexes":[]}`, `{"remove_indexes":["a"]}`} {
		membertest.HTTPAnswers(t, settle(c.Members[0], "PATCH", `{"ttl":"9h","only_if":`+condition+`}`), 400, "only_if")
	}
	for _, condition := range []string{`{"ttl":"0s"}`, `{"strict":false}`, `{"feed":false}`, `{"indexes":["c"]}`, `{"n":"all"}`} {
		membertest.HTTPAnswers(t, settle(c.Members[0], "PATCH", `{"ttl":"9h","only_if":`+condition+`}`), 412, "only_if does not hold")
	}

	var all sync.WaitGroup
	statuses := make([]string, 2*len(c.Members))
	for i := range statuses {
		change := fmt.Sprintf(`{"ttl":"%dh","only_if":{"ttl":"3600000ms","feed":true,"indexes":["b"]}}`, 2+i)
		all.Go(func() { statuses[i] = settle(c.Members[i%len(c.Members)], "PATCH", change)[:3] })
	}
	all.Wait()
	slices.Sort(statuses)
	want := slices.Repeat([]string{"412"}, len(statuses))
	isWinnerUnknown := wasUnknown.Load() && slices.Equal(statuses, want)
	if !isWinnerUnknown {
		want[0] = "200"
	}
	expect.Equal(t, "the statuses of the changes", statuses, want)
}
