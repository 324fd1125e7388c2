package member

import (
	"maps"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/ring"
)

// The cached fallbacks are right for each partition and n, also after a change that leaves the ring as it is.
func TestFallbacksFollowTheState(t *testing.T) {
	before, ids := elasticState(t)
	after := *before
	after.Members = maps.Clone(before.Members)
	after.Members[ids[3]] = state.Member{ID: ids[3], Role: state.RoleStorage, Leaving: true}
	for i := range byte(3) {
		before.Members[ring.MemberID{9, i}], after.Members[ring.MemberID{9, i}] = before.Members[ids[3]], before.Members[ids[3]]
	}
	c := new(coordinator)
	for _, agreed := range []*state.State{before, before, &after, before} {
		for _, p := range allPartitions(agreed) {
			for n := 1; n <= 3; n++ {
				equal(t, "fallbacks", c.fallbacks(agreed, p, n), quorum.Fallbacks(agreed, p, n))
			}
		}
	}
}
