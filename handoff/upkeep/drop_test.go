package upkeep

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestNameOfADeletedTypeWaitsForTheVersionFloor(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.change(func(s *state.State) {
		s.DeletedTypes = map[string]replica.DeletedType{"old": {Holders: []ring.MemberID{self}, SharedAs: []uint64{1}}}
	})
	offset := h.look.State.EffectiveVersionFloor()
	h.want("the site keeps its offset", offset > 0, true)
	h.answer = func(a Ask) replica.Message {
		if _, ok := a.Message.(replica.ClearType); ok {
			return replica.WorkAnswer{Done: true, VersionFloor: offset + 7}
		}
		return healthy(a)
	}
	freesName := func(p Propose) bool { return p.Command.TypeCleared != nil }
	h.err = errFailed
	h.pass(5 * time.Second)
	failed := taken[Propose](h)
	h.want("the proposed floor", failed[0].Command.UpdateSettings.VersionFloor, int64(7))
	h.want("the name is freed without the floor", slices.ContainsFunc(failed, freesName), false)
	h.err = nil
	h.pass(5 * time.Second)
	h.want("the name is freed", slices.ContainsFunc(taken[Propose](h), freesName), true)
}
