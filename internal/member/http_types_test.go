package member

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/testing/wait"
)

// askHTTP passes a request such as "GET /v1/status" from the member's own host to its HTTP port.
func askHTTP(t *testing.T, m *Member, request, body string) string {
	method, path, _ := strings.Cut(request, " ")
	r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr, r.Host = "127.0.0.1:5000", "localhost"
	m.servers.ServeHTTP(w, r)
	return answerText(t, w.Result(), nil)
}

func TestProgramsCreateAndChangeATypeAtOnce(t *testing.T) {
	c := startCluster(t, 3)
	// inParallel runs two programs at each member, and returns their answers, sorted.
	inParallel := func(program func(i int, m *Member) string) []string {
		var all sync.WaitGroup
		got := make([]string, 2*len(c.members))
		for i := range got {
			all.Go(func() { got[i] = program(i, c.members[i%len(c.members)]) })
		}
		all.Wait()
		return slices.Sorted(slices.Values(got))
	}
	// administer sends a request again after 503 or 504, as a program has to during an election.
	var wasUnknown atomic.Bool
	administer := func(m *Member, request, body string) (answer string) {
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
	statuses := inParallel(func(i int, m *Member) string {
		created := administer(m, "PUT "+path, `{"separator":"/"}`)
		written := askHTTP(t, c.members[(i+1)%len(c.members)], fmt.Sprintf("PUT %s/buckets/b/keys/%d/k?w=all&timeout=1m", path, i), "v")
		return created[:4] + written[:3]
	})
	want := slices.Repeat([]string{"200 204"}, 6)
	isCreatorUnknown := wasUnknown.Load() && slices.Equal(statuses, want)
	if !isCreatorUnknown {
		want[5] = "201 204"
	}
	equal(t, "the statuses of the creations and the puts", statuses, want)

	changes := []string{`{"feed":true}`, `{"feed_retention":"72h"}`, `{"ttl":"1h"}`, `{"indexes":["a"]}`, `{"indexes":["b"]}`, `{"feed":true}`}
	for _, answer := range inParallel(func(i int, m *Member) string { return administer(m, "PATCH "+path, changes[i]) }) {
		answers(t, answer, 200, "")
	}
	answers(t, administer(c.members[2], "GET "+path, ""), 200, `"ttl":"1h0m0s","request_rate":0,"feed":true,"feed_retention":"72h0m0s","indexes":["a","b"]`)
}

func TestOnlyOneConditionalChangeOfATypeSucceeds(t *testing.T) {
	c := startCluster(t, 3)
	// settle sends a request again after 503 or 504, as a program has to during an election.
	var wasUnknown atomic.Bool
	settle := func(m *Member, method, body string) (answer string) {
		wait.Holds(func() bool {
			answer = askHTTP(t, m, method+" /v1/types/t", body)
			if answer[:3] == "504" {
				wasUnknown.Store(true)
			}
			return answer[:3] != "503" && answer[:3] != "504"
		})
		return answer
	}
	settle(c.members[0], "PUT", `{"strict":true,"ttl":"1h","feed":true,"indexes":["a","b"]}`)

	for _, condition := range []string{`null`, `{}`, `{"ttl":null}`, `{"indexes":[]}`, `{"remove_indexes":["a"]}`} {
		answers(t, settle(c.members[0], "PATCH", `{"ttl":"9h","only_if":`+condition+`}`), 400, "only_if")
	}
	for _, condition := range []string{`{"ttl":"0s"}`, `{"strict":false}`, `{"feed":false}`, `{"indexes":["c"]}`, `{"n":"all"}`} {
		answers(t, settle(c.members[0], "PATCH", `{"ttl":"9h","only_if":`+condition+`}`), 412, "only_if does not hold")
	}

	var all sync.WaitGroup
	statuses := make([]string, 2*len(c.members))
	for i := range statuses {
		change := fmt.Sprintf(`{"ttl":"%dh","only_if":{"ttl":"3600000ms","feed":true,"indexes":["b"]}}`, 2+i)
		all.Go(func() { statuses[i] = settle(c.members[i%len(c.members)], "PATCH", change)[:3] })
	}
	all.Wait()
	slices.Sort(statuses)
	want := slices.Repeat([]string{"412"}, len(statuses))
	isWinnerUnknown := wasUnknown.Load() && slices.Equal(statuses, want)
	if !isWinnerUnknown {
		want[0] = "200"
	}
	equal(t, "the statuses of the changes", statuses, want)
}

func TestChangesOfTypesOverHTTPAreAuditedAsThoseOverGRPC(t *testing.T) {
	s := startSecured(t)
	s.newUser(t, "owner", &ringdv1.Range{BucketType: "default"}, toAdminister)
	admin, owner := s.visitor(t, "admin"), s.visitor(t, "owner")
	ask := func(v *testCaller, method, path, body string) string {
		r, err := http.NewRequest(method, "https://"+s.Endpoints().HTTP+path, strings.NewReader(body))
		must(t, err)
		response, err := v.http.Do(r)
		return answerText(t, response, err)
	}
	lastLine := func(outcome audit.Outcome) string {
		e := s.audited(t, "admin", "Admin.CreateBucketType", outcome)
		return e.Object + ": " + e.Reason
	}
	answers(t, ask(admin, "PUT", "/v1/types/t", `{"strict":true}`), 201, "")
	equal(t, "the line of the creation", lastLine(audit.OK), `bucket_type={name="t" strict=true}: `)
	answers(t, ask(admin, "PUT", "/v1/types/t", `{"strict":true}`), 200, "")
	overHTTP := lastLine(audit.Failed)
	_, err := ringdv1.NewAdminClient(s.admin).CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "t", Strict: true}})
	says(t, err, "exists already")
	equal(t, "the line of the repetition", overHTTP, lastLine(audit.Failed))

	answers(t, ask(owner, "PUT", "/v1/types/t", `{"strict":true}`), 200, `"strict":true`)
	answers(t, ask(owner, "PUT", "/v1/types/t", `{"strict":true,"ttl":"1h"}`), 409, "other options")
	answers(t, ask(owner, "PUT", "/v1/types/new", ""), 403, "")
	s.audited(t, "owner", "Admin.CreateBucketType", audit.Denied)

	answers(t, ask(owner, "PUT", "/v1/types/t/indexes/a", ""), 403, "")
	answers(t, ask(owner, "DELETE", "/v1/types/t/indexes/a", ""), 403, "")
	s.audited(t, "owner", "Admin.UpdateBucketType", audit.Denied)
	answers(t, ask(owner, "PUT", "/v1/indexes/a", ""), 200, "")
	s.audited(t, "owner", "Admin.UpdateBucketType", audit.OK)
	answers(t, ask(owner, "GET", "/v1/whoami", ""), 200, `{"enabled":true,"user":"owner","method":"certificate","grants":[{"action":"administer","bucket_type":"default"}]}`)
}
