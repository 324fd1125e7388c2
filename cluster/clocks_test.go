package cluster

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// However many gateways or former members have shown a wrong time, they don't move that of the storage members.
func TestOnlyStorageMembersVoteOnTheTime(t *testing.T) {
	storage := state.Member{Role: state.RoleStorage}
	gateway, gone := storage, storage
	gateway.Role, gone.Gone = state.RoleGateway, true
	self, second, now := ring.MemberID{1}, ring.MemberID{2}, time.Now()
	s := &state.State{Members: map[ring.MemberID]state.Member{self: storage, second: storage}}
	all := clock.PeerClocks{Counts: func(member string) bool {
		id, _ := ring.ParseMemberID(member)
		return countsClock(s, self, id)
	}}
	all.Note(second.String(), now, now)
	for i := range byte(3) {
		s.Members[ring.MemberID{3, i}], s.Members[ring.MemberID{4, i}] = gateway, gone
		for _, id := range []ring.MemberID{{3, i}, {4, i}, {5, i}} {
			all.Note(id.String(), now.Add(time.Hour), now)
		}
	}
	if got := all.Estimate(now, hasOneClock(s, self)); !got.Earliest.Equal(now) || !got.Latest.Equal(now) {
		t.Errorf("two storage members go by %+v at %v", got.Span, now)
	}
	delete(s.Members, second)
	if got := all.Estimate(now, hasOneClock(s, self)); !got.Earliest.Equal(now) || !got.Latest.Equal(now.Add(time.Hour)) {
		t.Errorf("the only storage member goes by %+v at %v", got.Span, now)
	}
}
