package rights_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestTheHTTPAPIHasTheLoginsTheAuditLogAndTheMetricsOfGRPC(t *testing.T) {
	s := startSecured(t)
	s.NewUser(t, "writer", membertest.OneBucket("b"), membertest.ToWrite)
	// ask logs in with the certificate of a user, or with "USER:PASSWORD@".
	ask := func(user, login, method, path string) string {
		source, err := certs.Open(certs.Files{Dir: s.DirOf(t, user)}, nil)
		expect.NoError(t, err)
		c := http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: source.Current().ClientConfig("127.0.0.1"), DisableKeepAlives: true}}
		r, err := http.NewRequest(method, "https://"+login+s.Endpoints().HTTP, nil)
		expect.NoError(t, err)
		r.URL.Opaque, r.Host = path, "db1.example" // any name will do while accounts are on
		response, err := c.Do(r)
		return membertest.HTTPAnswerText(t, response, err)
	}
	admin := "admin:" + strings.ReplaceAll(membertest.AdminPassword, " ", "%20") + "@"

	membertest.HTTPAnswers(t, ask("", "", "PUT", membertest.HTTPKey), 401, `Basic realm="ringd"`)
	s.Audited(t, "", "putKey", audit.Unauthenticated)
	membertest.HTTPAnswers(t, ask("", "admin:wrong@", "GET", membertest.HTTPKey), 401, "the password is wrong")
	s.Audited(t, "admin", "getKey", audit.Unauthenticated)
	membertest.HTTPAnswers(t, ask("writer", "", "PUT", membertest.HTTPKey), 204, "")
	membertest.HTTPAnswers(t, ask("writer", "", "GET", membertest.HTTPKey), 403, "no grant to read")
	s.Audited(t, "writer", "KV.Get", audit.Denied)
	membertest.HTTPAnswers(t, ask("writer", "", "GET", membertest.HTTPKey+"%"), 400, "%25")

	before := s.Metric(t, "request_seconds", "get")
	membertest.HTTPAnswers(t, ask("", admin, "GET", membertest.HTTPKey), 200, "")
	expect.Equal(t, "the gets in the metrics", s.Metric(t, "request_seconds", "get"), before+1)

	response, err := http.Get("http://" + s.Endpoints().HTTP + membertest.HTTPKey)
	membertest.HTTPAnswers(t, membertest.HTTPAnswerText(t, response, err), 400, "TLS")
}

func TestChangesOfTypesOverHTTPAreAuditedAsThoseOverGRPC(t *testing.T) {
	s := startSecured(t)
	s.NewUser(t, "owner", &ringdv1.Range{BucketType: "default"}, membertest.ToAdminister)
	admin, owner := s.visitor(t, "admin"), s.visitor(t, "owner")
	ask := func(v *testCaller, method, path, body string) string {
		r, err := http.NewRequest(method, "https://"+s.Endpoints().HTTP+path, strings.NewReader(body))
		expect.NoError(t, err)
		response, err := v.http.Do(r)
		return membertest.HTTPAnswerText(t, response, err)
	}
	lastLine := func(outcome audit.Outcome) string {
		e := s.Audited(t, "admin", "Admin.CreateBucketType", outcome)
		return e.Object + ": " + e.Reason
	}
	membertest.HTTPAnswers(t, ask(admin, "PUT", "/v1/types/t", `{"strict":true}`), 201, "")
	expect.Equal(t, "the line of the creation", lastLine(audit.OK), `bucket_type={name="t" strict=true}: `)
	membertest.HTTPAnswers(t, ask(admin, "PUT", "/v1/types/t", `{"strict":true}`), 200, "")
	overHTTP := lastLine(audit.Failed)
	_, err := ringdv1.NewAdminClient(s.Admin).CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "t", Strict: true}})
	expect.Says(t, err, "exists already")
	expect.Equal(t, "the line of the repetition", overHTTP, lastLine(audit.Failed))

	membertest.HTTPAnswers(t, ask(owner, "PUT", "/v1/types/t", `{"strict":true}`), 200, `"strict":true`)
	membertest.HTTPAnswers(t, ask(owner, "PUT", "/v1/types/t", `{"strict":true,"ttl":"1h"}`), 409, "other options")
	membertest.HTTPAnswers(t, ask(owner, "PUT", "/v1/types/new", ""), 403, "")
	s.Audited(t, "owner", "Admin.CreateBucketType", audit.Denied)

	membertest.HTTPAnswers(t, ask(owner, "PUT", "/v1/types/t/indexes/a", ""), 403, "")
	membertest.HTTPAnswers(t, ask(owner, "DELETE", "/v1/types/t/indexes/a", ""), 403, "")
	s.Audited(t, "owner", "Admin.UpdateBucketType", audit.Denied)
	membertest.HTTPAnswers(t, ask(owner, "PUT", "/v1/indexes/a", ""), 200, "")
	s.Audited(t, "owner", "Admin.UpdateBucketType", audit.OK)
	membertest.HTTPAnswers(t, ask(owner, "GET", "/v1/whoami", ""), 200, `{"enabled":true,"user":"owner","method":"certificate","grants":[{"action":"administer","bucket_type":"default"}]}`)
}
