package moves_test

import (
	"fmt"
	"slices"

	agreed "github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// part is the partition of the model's key. Its slot 0 moves.
const part = ring.PartitionID(0)

var idOf = [members]ring.MemberID{{15: 1}, {15: 2}, {15: 3}, {15: 4}, {15: 5}}

func memberOf(id ring.MemberID) uint8 { return uint8(slices.Index(idOf[:], id)) }

// entry is the index of a cluster state in clusterStates.
type entry uint8

// clusterState is a state of package cluster/state, with the facts that the model reads from it at every step.
type clusterState struct {
	*agreed.State
	owner   uint8 // of slot 0
	owners  set
	epoch   uint8
	arrival uint8 // the move by which the owner got the slot
	move    uint8 // the move under way; 0 for none
	active  replica.Move
	roles   [members]vnode.Role
	// after has the result of each command that was tried on this state. A refused command gives the state itself.
	after map[command]entry
}

// command is a change of the cluster state.
type command struct {
	kind   commandKind
	number uint8 // of the move
}

type commandKind uint8

const (
	beginCommand commandKind = iota
	finishCommand
	cancelCommand
)

// clusterStates are the cluster states that a run has reached. A state of the model holds only their indexes, so it
// stays small and comparable.
type clusterStates []*clusterState

func (all *clusterStates) add(s *agreed.State) entry {
	a := &clusterState{
		State:   s,
		owner:   memberOf(s.Ring.Owners(part)[0]),
		epoch:   uint8(s.Ring.Epoch().Number),
		arrival: uint8(s.Ring.Arrival(ring.Slot{Partition: part})),
		after:   make(map[command]entry),
	}
	for _, m := range s.Active() {
		if m.Partition == part {
			a.move, a.active = uint8(m.Number), m
		}
	}
	for m, id := range idOf {
		if a.roles[m] = vnode.RoleOf(part, id, s.Ring, a.active); a.roles[m].IsOwner {
			a.owners |= of(uint8(m))
		}
	}
	*all = append(*all, a)
	return entry(len(*all) - 1)
}

// last returns the latest cluster state.
func (r *run) last(s *state) *clusterState { return r.agreed[s.log[s.n-1]] }

// at returns the cluster state that member m knows.
func (r *run) at(s *state, m uint8) *clusterState { return r.agreed[s.log[s.m[m].view]] }

// ownersAt returns the owners of the partition in the ring of an epoch.
func (r *run) ownersAt(s *state, epoch uint8) set {
	for _, e := range s.log[:s.n] {
		if a := r.agreed[e]; a.epoch == epoch {
			return a.owners
		}
	}
	return 0
}

// begun returns the move with a number, if the log has ever begun it.
func (r *run) begun(s *state, number uint8) (replica.Move, bool) {
	for _, e := range s.log[:s.n] {
		if a := r.agreed[e]; a.move == number {
			return a.active, true
		}
	}
	return replica.Move{}, false
}

// stepLog decides the members' proposals and the operator's commands.
func (r *run) stepLog(s *state, emit emit) {
	if s.n == entries {
		return
	}
	for number := uint8(1); number < uint8(len(r.moves)); number++ {
		if !s.proposed.has(number) {
			continue
		}
		if e, ok := r.decide(s, command{finishCommand, number}); ok {
			emit("the log finishes move %[2]d", 0, number, func(n *state) { n.append(e); n.proposed &^= of(number) })
		}
	}
	last := r.last(s)
	if r.cancel.has(last.move) {
		if e, ok := r.decide(s, command{kind: cancelCommand}); ok {
			emit(stepCancel, 0, last.move, func(n *state) { n.append(e) })
		}
	}
	if last.move == 0 && last.LastMove == 1 && r.moves[2] != (move{}) && r.moves[2].from == last.owner {
		e, _ := r.decide(s, command{beginCommand, 2})
		emit(stepBegin, 0, 2, func(n *state) { n.append(e) })
	}
}

// decide returns the entry that follows the log of s after a command, and whether the command is accepted. Each
// command is applied to each cluster state only once.
func (r *run) decide(s *state, c command) (entry, bool) {
	last := s.log[s.n-1]
	e, ok := r.agreed[last].after[c]
	if !ok {
		e = last
		if next, err := r.apply(s, c); err == nil || replica.KindOf(err) != replica.KindPrecondition {
			e = r.agreed.add(mustState(next, err))
		}
		r.agreed[last].after[c] = e
	}
	return e, e != last
}

// apply has package cluster/state apply a command to the latest cluster state.
func (r *run) apply(s *state, c command) (*agreed.State, error) {
	last := *r.last(s).State
	switch c.kind {
	case beginCommand:
		if r.raisedFrom > 0 {
			return r.commitRaise(&last), nil
		}
		return commitMove(&last, c.number, r.moves[c.number]), nil
	case cancelCommand:
		return last.Apply(agreed.Command{CancelMoves: &agreed.CancelMoves{}})
	}
	if !r.logNumber && r.last(s).owner == r.moves[c.number].from {
		// The state is made to believe that the move is still in progress.
		m, _ := r.begun(s, c.number)
		last.Moves, last.MovesTotal = []replica.Move{m}, 1
	}
	return last.Apply(agreed.Command{FinishMoves: &agreed.FinishMoves{Numbers: []uint64{uint64(c.number)}}})
}

// firstAgreedState returns a cluster of all members, in which the given ones own every partition.
func firstAgreedState(owners []ring.MemberID) *agreed.State {
	member := func(m uint8) agreed.Member {
		return agreed.Member{ID: idOf[m], Name: names[m], GRPC: names[m], Weight: 1, Role: agreed.RoleStorage, Capabilities: agreed.ReleaseCapabilities}
	}
	s := mustState(agreed.New("model", make([]byte, agreed.SecretBytes), 1, 8, len(owners), member(memberA)))
	for _, m := range []uint8{memberD, memberX, memberY, memberE} {
		s = mustState(s.Apply(agreed.Command{AddMember: &agreed.AddMember{Member: member(m)}}))
	}
	plan := agreed.CommitPlan{Epoch: s.Ring.Epoch(), Revision: s.Revision}
	for range s.Ring.Partitions() {
		plan.Slots = append(plan.Slots, owners)
	}
	return mustState(s.Apply(agreed.Command{CommitPlan: &plan}))
}

// commitMove stages and commits a move, as an operator does. A rebuild takes all slots of the member that is gone.
func commitMove(s *agreed.State, number uint8, m move) *agreed.State {
	if s.LastMove+1 != uint64(number) {
		panic(fmt.Sprintf("move %d of the scenario would get the number %d", number, s.LastMove+1))
	}
	staged := make(map[ring.MemberID]agreed.Change)
	partitions := 1
	if m.rebuild {
		staged[idOf[m.from]] = agreed.Change{Remove: true}
		partitions = s.Ring.Partitions()
	}
	if !s.Members[idOf[m.to]].Placed { // a move to it was cancelled
		staged[idOf[m.to]] = agreed.Change{Join: true}
	}
	if len(staged) > 0 {
		s = mustState(s.Apply(agreed.Command{Stage: &agreed.Stage{Changes: staged}}))
	}
	plan := agreed.CommitPlan{Epoch: s.Ring.Epoch(), Revision: s.Revision}
	for p := range partitions {
		plan.Moves = append(plan.Moves, agreed.PlannedMove{Partition: ring.PartitionID(p), From: idOf[m.from], To: idOf[m.to]})
	}
	return mustState(s.Apply(agreed.Command{CommitPlan: &plan}))
}

func mustState(s *agreed.State, err error) *agreed.State {
	if err != nil {
		panic(err)
	}
	return s
}
