package alarm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/internal/monitor/reading"
)

func TestHeaviestHidesBucketsFromUsers(t *testing.T) {
	for want, c := range map[string]struct {
		source   hot.Source
		accounts *account.Set
	}{
		`user "u"`:               {hot.Source{User: "u"}, account.First("")},
		`bucket type "t"`:        {hot.Source{Type: "t", Bucket: "b"}, account.First("")},
		`bucket "b" of type "t"`: {hot.Source{Type: "t", Bucket: "b"}, nil},
	} {
		r := &reading.Reading{State: &state.State{Accounts: c.accounts}, Work: hot.Work{Heaviest: c.source, Share: .9}}
		if got := heaviest(r); got != "; "+want+" causes 90% of the work" {
			t.Errorf("%q, want it to name %s", got, want)
		}
	}
}

func TestARefusingRateNamesWhoHitsIt(t *testing.T) {
	type counts = map[admission.Refusal]admission.RefusalCount
	earlier := admission.Refusal{Limit: admission.RequestRate, BucketType: "logs"}
	now := &reading.Reading{
		State: new(state.State),
		Work:  hot.Work{Heaviest: hot.Source{User: "shop"}, Share: .9},
		Refusals: counts{
			earlier: {Total: 5000},
			{Limit: admission.Quota, BucketType: "carts"}:                    {Total: 5000},
			{Limit: admission.RequestRate, BucketType: "reports", User: "u"}: {Total: 1000},
		},
	}
	now.Admission.Verdicts[admission.Read][admission.RefusedRate] = 1000
	got := fmt.Sprint(requestsRefused(ruleInput{Reading: now, before: &reading.Reading{Refusals: counts{earlier: {Total: 5000}}}}))
	if !strings.Contains(got, `user "u" and bucket type "reports"`) || strings.Contains(got, "shop") {
		t.Error(got)
	}
}
