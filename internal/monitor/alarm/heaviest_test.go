package alarm

import (
	"testing"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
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
