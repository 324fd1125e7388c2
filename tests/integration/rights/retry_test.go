package rights_test

import (
	"net/http"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestARetryAfterAccountsWereDisabledIsNoDefiniteRefusal(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	users := []string{"stays", "leaves"}
	put := func(v *testCaller, idempotencyKey, value string) string {
		r, err := http.NewRequest("PUT", "https://"+s.Endpoints().HTTP+"/v1/buckets/b/keys/k", strings.NewReader(value))
		expect.NoError(t, err)
		r.Header.Set("Idempotency-Key", idempotencyKey)
		r.Close = true // an open connection keeps its login
		response, err := v.http.Do(r)
		return membertest.HTTPAnswerText(t, response, err)
	}
	for _, user := range users {
		s.NewUser(t, user, membertest.OneBucket("b"), membertest.ToWrite)
		membertest.HTTPAnswers(t, put(s.visitor(t, user), user, "first"), 204, "")
	}
	membertest.HTTPAnswers(t, put(s.visitor(t, "stays"), "leaves", "first"), 422, "by another user")

	expect.NoError(t, expect.ErrOf(s.Accounts.RemoveUser(t.Context(), &ringdv1.RemoveUserRequest{Name: "leaves"})))
	expect.NoError(t, expect.ErrOf(s.Accounts.DisableAccounts(t.Context(), &ringdv1.DisableAccountsRequest{})))
	anonymous := s.visitor(t, "")
	for _, user := range users {
		membertest.HTTPAnswers(t, put(anonymous, user, "first"), 504, `"maybe_applied":true`)
		membertest.HTTPAnswers(t, put(anonymous, user, "second"), 422, "another request")
	}
}
