package state

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func memberID(n byte) ring.MemberID { return ring.MemberID{15: n} }

// mustSay fails the test unless err contains all words.
func mustSay(t *testing.T, err error, words ...string) {
	t.Helper()
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			t.Errorf("it does not say %q: %v", w, err)
		}
	}
}

func someMember(n byte) Member {
	return Member{
		ID: memberID(n), Name: fmt.Sprint("m", n), GRPC: fmt.Sprintf("h%d:1", n), HTTP: fmt.Sprintf("h%d:2", n),
		Weight: 1, Role: RoleStorage, JoinedAt: time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC),
	}
}

func firstState(t testing.TB) *State {
	t.Helper()
	s, err := New("c0ffee00-0000-4000-8000-000000000001", bytes.Repeat([]byte{7}, SecretBytes), 42, 8, 3, someMember(1))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mustApply(t testing.TB, s *State, cs ...Command) *State {
	t.Helper()
	for _, c := range cs {
		next, err := s.Apply(c)
		if err != nil {
			t.Fatal(err)
		}
		s = next
	}
	return s
}

func add(n byte) Command { return Command{AddMember: &AddMember{Member: someMember(n)}} }

func start(n byte, before uint64, nonce string) Command {
	m := someMember(n)
	return Command{StartMember: &StartMember{ID: m.ID, Before: before, Nonce: nonce, GRPC: m.GRPC, Gossip: "g:1", HTTP: m.HTTP, Weight: m.Weight}}
}

func commit(t testing.TB, s *State) Command {
	t.Helper()
	planned, err := s.Planned()
	if err != nil {
		t.Fatal(err)
	}
	p, err := ring.Plan(planned.Ring, planned.Candidates())
	if err != nil {
		t.Fatal(err)
	}
	c := s.CommitOf(p, false)
	return Command{CommitPlan: &c}
}

func bucketType(name string, n int) *replica.BucketType {
	t := replica.NewBucketType(name, n)
	return &t
}

func encoded(t testing.TB, s *State) []byte {
	t.Helper()
	b, err := s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// ownedState returns a state with members 1 to n. Members 1, 2 and 3 own the slots 0, 1 and 2 of all partitions.
func ownedState(t testing.TB, n byte) *State {
	t.Helper()
	s := firstState(t)
	for i := byte(2); i <= 3; i++ {
		s = mustApply(t, s, add(i))
	}
	c := CommitPlan{Epoch: s.Ring.Epoch(), Revision: s.Revision}
	for range s.Ring.Partitions() {
		c.Slots = append(c.Slots, []ring.MemberID{memberID(1), memberID(2), memberID(3)})
	}
	s = mustApply(t, s, Command{CommitPlan: &c})
	for i := byte(4); i <= n; i++ {
		s = mustApply(t, s, add(i))
	}
	return s
}

func change(n byte, c Change) Command {
	return Command{Stage: &Stage{Changes: map[ring.MemberID]Change{memberID(n): c}}}
}

func movesOf(s *State, accept bool, moves ...PlannedMove) Command {
	return Command{CommitPlan: &CommitPlan{Epoch: s.Ring.Epoch(), Revision: s.Revision, Moves: moves, AcceptDataLoss: accept}}
}

func move(p ring.PartitionID, slot int, from, to byte) PlannedMove {
	return PlannedMove{Partition: p, Slot: slot, From: memberID(from), To: memberID(to)}
}

// all returns moves of one slot of every partition.
func all(s *State, slot int, from, to byte) []PlannedMove {
	var out []PlannedMove
	for p := range s.Ring.Partitions() {
		out = append(out, move(ring.PartitionID(p), slot, from, to))
	}
	return out
}

func finish(numbers ...uint64) Command { return Command{FinishMoves: &FinishMoves{numbers}} }

func cancel() Command { return Command{CancelMoves: &CancelMoves{}} }

func joined(t testing.TB, n byte) *State {
	t.Helper()
	s := ownedState(t, n)
	for i := byte(4); i <= n; i++ {
		s = mustApply(t, s, change(i, Change{Join: true}))
	}
	return mustApply(t, s, movesOf(s, false))
}

// movingState returns a state with a move that is in progress, one that has to wait for it, rebuilds and staged
// changes.
func movingState(t testing.TB) *State {
	t.Helper()
	s := joined(t, 6)
	s = mustApply(t, s, movesOf(s, false, move(0, 0, 1, 4), move(0, 1, 2, 5)), change(3, Change{Remove: true}))
	s = mustApply(t, s, movesOf(s, false, all(s, 2, 3, 6)...))
	zone := "east"
	return mustApply(t, s, finish(1), change(5, Change{Leave: true}), change(4, Change{Weight: 3, Zone: &zone}))
}

func owners(s *State, p ring.PartitionID) string {
	out := ""
	for _, id := range s.Ring.Owners(p) {
		out += fmt.Sprint(id[15])
	}
	return out
}

func active(s *State) string {
	var out []string
	for _, m := range s.Active() {
		kind := "move"
		if m.Rebuild {
			kind = "rebuild"
		}
		out = append(out, fmt.Sprintf("%s %d: %d.%d %d>%d", kind, m.Number, m.Partition, m.Slot, m.From[15], m.To[15]))
	}
	return strings.Join(out, ", ")
}

// wantField checks that err is of KindInvalid and names the field. If field is empty, err must be nil.
func wantField(t *testing.T, what string, err error, field string) {
	t.Helper()
	e, ok := errors.AsType[*replica.Error](err)
	if (err == nil) != (field == "") || err != nil && (!ok || e.Kind != replica.KindInvalid || e.Field != field) {
		t.Errorf("%s: got %v, want the invalid field %q", what, err, field)
	}
}

func remove(n byte) Command { return Command{RemoveMember: &RemoveMember{ID: memberID(n)}} }

func addGateway(n byte) Command {
	c := add(n)
	c.AddMember.Member.Role = RoleGateway
	return c
}

func mustRecover(t *testing.T, s *State, by byte) *State {
	t.Helper()
	next, err := s.Recover(memberID(by), someMember(by).JoinedAt)
	if err != nil {
		t.Fatal(err)
	}
	return next
}
