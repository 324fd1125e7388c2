package moves_test

import (
	"fmt"
	"slices"

	agreed "github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// firstOwners returns the owners at the start, by slot. In a raise A has the last slot, so that it sends its data to D.
func (sc *scenario) firstOwners() []ring.MemberID {
	if sc.raisedFrom == 0 {
		return []ring.MemberID{idOf[memberA], idOf[memberX], idOf[memberY]}
	}
	return []ring.MemberID{idOf[memberX], idOf[memberY], idOf[memberA]}[3-sc.raisedFrom:]
}

// commitRaise stages and commits two more replicas, for D and E. It notes the moves that package cluster/state makes of that.
func (r *run) commitRaise(s *agreed.State) *agreed.State {
	s = mustState(s.Apply(agreed.Command{Stage: &agreed.Stage{Replicas: r.raisedFrom + 2}}))
	s = mustState(s.Apply(agreed.Command{CommitPlan: &agreed.CommitPlan{
		Epoch: s.Ring.Epoch(), Revision: s.Revision,
		Moves: []agreed.PlannedMove{{Slot: r.raisedFrom, To: idOf[memberD]}, {Slot: r.raisedFrom + 1, To: idOf[memberE]}},
	}}))
	if !r.catchUp {
		s.Moves = slices.DeleteFunc(s.Moves, func(m replica.Move) bool { return m.Rebuild })
	}
	for _, m := range s.Moves {
		r.moves[m.Number] = move{from: memberOf(m.From), to: memberOf(m.To), rebuild: m.Rebuild}
	}
	return s
}

// checkAdded checks that a read with r=1 finds every write with w=all, even at an owner that was added since.
func (r *run) checkAdded(s *state) error {
	for i, w := range s.w {
		if w.epoch == 0 || w.acks != r.ownersAt(s, w.epoch) || r.wipe != 0 {
			continue
		}
		for m := range members {
			if r.admit(s, m, reads, m) && !s.m[m].mem.object.live.has(uint8(i)) {
				return fmt.Errorf("%s serves without write %d, which all owners acknowledged", names[m], i)
			}
		}
	}
	return nil
}

// simplify clears what can have no further effect at member m, so that fewer states differ.
func (r *run) simplify(s *state, m uint8) {
	if _, role := r.slot(s, m); !role.Rebuilds() {
		s.m[m].informed = 0
	}
	if !s.m[m].mem.incomplete {
		s.m[m].sources = 0
	}
	for i := range s.w {
		if w := &s.w[i]; w.pending.has(m) {
			if ok, waits := r.epoch(s, m, w.epoch); !ok && !waits {
				w.pending &^= of(m)
			}
		}
	}
}
