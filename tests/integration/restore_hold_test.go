package integration

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/password"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
)

// holds implements records.RestoreRules, for which the value "timed" has timers.
type holds struct {
	calls   []string
	failure error
}

func (*holds) IsDerived(replica.BucketType) bool  { return false }
func (*holds) Revived(_, _ []byte) ([]byte, bool) { return nil, false }
func (*holds) HasTimers(value []byte) bool        { return string(value) == "timed" }

func (h *holds) Hold(_ context.Context, user, bucketType string, buckets []string) error {
	h.calls = append(h.calls, fmt.Sprint(user, " ", bucketType, " ", buckets))
	return h.failure
}

// asAdmin returns an Enforcer whose calls all come from the first administrator.
func asAdmin() grpcfront.Enforcer {
	accounts := account.First("$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$aCTXsiwdIbNPXSV1wKMDBw")
	g := &guard.Guard{Accounts: func() (account.Set, error) { return *accounts, nil }, Passwords: password.NewChecker()}
	credentials := guard.Credentials{
		Address: netip.MustParseAddrPort("127.0.0.1:1"), TLS: true,
		Authorization: "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:first secret")),
	}
	return grpcfront.Enforcer{Caller: func(context.Context) *guard.Caller { return g.Caller(credentials) }}
}

func (s *store) testHolds(t *testing.T) {
	b := &backend{Member: s.Member}
	rules, enforcer := new(holds), asAdmin()
	records := recordsServiceOf(b.newCore().WithRestoreRules(rules))
	restore := func(bucketType, value string) (outcome string) {
		r := &ringdv1.RestoreRequest{BucketType: bucketType, Bucket: []byte("held")}
		if value != "" {
			key := &ringdv1.Key{BucketType: bucketType, Bucket: r.Bucket, Key: []byte("k")}
			r.Records = []*ringdv1.Record{{Key: key, Siblings: []*ringdv1.Sibling{{Value: []byte(value)}}}}
		}
		rules.calls = nil
		info := &grpc.UnaryServerInfo{FullMethod: ringdv1.Records_Restore_FullMethodName}
		out, err := enforcer.Unary(t.Context(), r, info, func(ctx context.Context, _ any) (any, error) { return records.Restore(ctx, r) })
		if err != nil {
			return "error"
		}
		for _, result := range out.(*ringdv1.RestoreResponse).Results {
			outcome += result.Outcome.String()
		}
		return outcome
	}

	rules.failure = replica.Errorf(replica.KindUnavailable, "injected")
	if outcome := restore("strict", "timed"); outcome != "error" {
		t.Errorf("without a hold, the outcome is %s", outcome)
	}
	rules.failure = nil
	for _, c := range []struct{ bucketType, value, outcome, hold string }{
		{"strict", "timed", "WRITTEN", "admin strict [held]"}, // so the failed request has written nothing
		{"strict", "timed", "EQUAL", "admin strict [held]"},
		{"strict", "", "", "admin strict [held]"},
		{"strict", "other", "KEPT", "admin strict []"},
		{"default", "timed", "WRITTEN", "admin default []"},
		{"set", "", "", "admin set []"},
	} {
		if outcome := restore(c.bucketType, c.value); outcome != c.outcome || !slices.Equal(rules.calls, []string{c.hold, c.hold}) {
			t.Errorf("%+v: got %s, and the holds %q", c, outcome, rules.calls)
		}
	}
}
