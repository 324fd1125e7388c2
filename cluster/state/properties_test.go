package state

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/ring"
)

// TestApplyProperties: the same commands lead to the same bytes, also if they begin with a state that was saved
// and read again. Apply does not change the state that it is called on.
func TestApplyProperties(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		one := firstState(t)
		two := firstState(t)
		for i := range rapid.IntRange(1, 30).Draw(rt, "commands") {
			n := byte(rapid.IntRange(1, 6).Draw(rt, "member"))
			c := []Command{
				add(n), start(n, rapid.Uint64Range(0, 3).Draw(rt, "before"), rapid.SampledFrom([]string{"x", "y"}).Draw(rt, "nonce")),
				{CreateBucketType: bucketType(fmt.Sprint("t", n), int(n))},
				{UpdateBucketType: bucketType(fmt.Sprint("t", n), 2)},
				{UpdateSettings: &Settings{SiblingsMax: int(n)}},
			}[rapid.IntRange(0, 4).Draw(rt, "command")]
			if len(one.Members) >= 3 && i%5 == 0 && !one.Ring.HasOwners() {
				c = commit(t, one)
			}
			raw, err := c.Encode()
			if err != nil {
				rt.Fatal(err)
			}
			decoded, err := DecodeCommand(raw)
			if err != nil {
				rt.Fatal(err)
			}
			before := encoded(t, one)
			next, err := one.Apply(c)
			if !bytes.Equal(before, encoded(t, one)) {
				rt.Fatalf("%s changed the state that it was applied to", raw)
			}
			if err := next.check(); err != nil {
				rt.Fatalf("after %s: %v", raw, err)
			}
			if (err == nil) != (next.Version == one.Version+1) {
				rt.Fatalf("%s: version %d to %d, error %v", raw, one.Version, next.Version, err)
			}
			saved, decodeErr := Decode(encoded(t, two))
			if decodeErr != nil {
				rt.Fatal(decodeErr)
			}
			other, otherErr := saved.Apply(decoded)
			if fmt.Sprint(err) != fmt.Sprint(otherErr) || !bytes.Equal(encoded(t, next), encoded(t, other)) {
				rt.Fatalf("%s: %v and %v, or states that differ", raw, err, otherErr)
			}
			one, two = next, other
		}
	})
}

// TestMovesProperties: after any commands about members and moves, the invariants of the state hold. The same
// commands lead to the same bytes.
func TestMovesProperties(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := ownedState(t, 7)
		saved := s
		for range rapid.IntRange(1, 60).Draw(rt, "commands") {
			c := drawCommand(rt, s)
			raw, err := c.Encode()
			if err != nil {
				rt.Fatal(err)
			}
			before := encoded(t, s)
			next, err := s.Apply(c)
			if !bytes.Equal(before, encoded(t, s)) {
				rt.Fatalf("%s changed the state that it was applied to", raw)
			}
			if checkErr := next.check(); checkErr != nil {
				rt.Fatalf("after %s: %v", raw, checkErr)
			}
			decoded, decodeErr := DecodeCommand(raw)
			if decodeErr != nil {
				rt.Fatal(decodeErr)
			}
			again, decodeErr := Decode(encoded(t, saved))
			if decodeErr != nil {
				rt.Fatal(decodeErr)
			}
			other, otherErr := again.Apply(decoded)
			if fmt.Sprint(err) != fmt.Sprint(otherErr) || !bytes.Equal(encoded(t, next), encoded(t, other)) {
				rt.Fatalf("%s: %v and %v, or states that differ", raw, err, otherErr)
			}
			checkStep(rt, s, next, c, err)
			s, saved = next, other
		}
		finishAll(rt, t, s)
	})
}

// drawCommand returns a command about members or moves. Its plans are random, and not those of ring.Plan.
func drawCommand(rt *rapid.T, s *State) Command {
	n := byte(rapid.IntRange(1, 8).Draw(rt, "member"))
	switch rapid.IntRange(0, 9).Draw(rt, "command") {
	case 0, 1, 2:
		zone := "z"
		return change(n, []Change{{Join: true}, {Leave: true}, {Remove: true}, {Weight: 2}, {Zone: &zone}}[rapid.IntRange(0, 4).Draw(rt, "change")])
	case 3, 4:
		return drawPlan(rt, s)
	case 5:
		return []Command{{Unstage: &Unstage{}}, cancel(), add(n)}[rapid.IntRange(0, 2).Draw(rt, "back")]
	case 6:
		return Command{RemoveMember: &RemoveMember{ID: memberID(n)}}
	}
	if len(s.Moves) == 0 {
		return finish(1)
	}
	return finish(s.Moves[rapid.IntRange(0, len(s.Moves)-1).Draw(rt, "finished")].Number)
}

func drawPlan(rt *rapid.T, s *State) Command {
	planned, err := s.Planned()
	if err != nil {
		rt.Fatal(err)
	}
	c := movesOf(s, rapid.Bool().Draw(rt, "accept"))
	able := make(map[ring.MemberID]bool)
	for _, m := range planned.Candidates() {
		able[m.ID] = true
	}
	for p := range planned.Ring.Partitions() {
		row := slices.Clone(planned.Ring.Owners(ring.PartitionID(p)))
		for slot, from := range row {
			if able[from] && rapid.IntRange(0, 9).Draw(rt, "stays") > 0 {
				continue
			}
			for _, m := range planned.Candidates() {
				if !slices.Contains(row, m.ID) {
					c.CommitPlan.Moves = append(c.CommitPlan.Moves, PlannedMove{ring.PartitionID(p), slot, from, m.ID})
					row[slot] = m.ID
					break
				}
			}
		}
	}
	return c
}

// checkStep checks how the command c has changed s into next.
func checkStep(rt *rapid.T, s, next *State, c Command, err error) {
	if err != nil {
		if next != s {
			rt.Fatal("a refused command changed the state")
		}
		return
	}
	if next.Version != s.Version+1 || next.Revision < s.Revision || next.Ring.Epoch().Compare(s.Ring.Epoch()) < 0 {
		rt.Fatal("a count went back")
	}
	if (c.CommitPlan != nil || c.CancelMoves != nil) && next.Revision == s.Revision {
		rt.Fatal("the moves have changed, but older plans are still valid")
	}
	finished := s.MovesTotal - len(s.Moves)
	if len(next.Moves) == 0 {
		finished = 0
	} else if c.FinishMoves != nil {
		finished++
	}
	if next.MovesTotal != finished+len(next.Moves) || next.LastMove < s.LastMove {
		rt.Fatalf("%d moves finished, %d left, %d in total, last number %d", finished, len(next.Moves), next.MovesTotal, next.LastMove)
	}
	for id, m := range s.Members {
		if _, still := next.Members[id]; !still && !next.Removed[id] {
			rt.Fatalf("%s vanished", m.Name)
		}
	}
	for p := range next.Ring.Partitions() {
		var came []ring.MemberID
		for slot, id := range next.Ring.Owners(ring.PartitionID(p)) {
			if id != s.Ring.Owners(ring.PartitionID(p))[slot] {
				came = append(came, id)
			}
		}
		// When a move finishes, a rebuild of the same partition can begin.
		if len(came) > 2 || (len(came) == 2 && c.FinishMoves == nil) {
			rt.Fatalf("partition %d got %d owners at once", p, len(came))
		}
	}
	for _, m := range next.Moves {
		if m.Rebuild != (next.Members[m.From].Gone || next.Removed[m.From]) {
			rt.Fatalf("move %+v: %+v", m, next.Members[m.From])
		}
	}
	if c.CancelMoves != nil {
		for id, m := range next.Members {
			if m.Leaving && next.inRingOrMoves(id) {
				rt.Fatalf("%s leaves still", m.Name)
			}
		}
	}
}

// finishAll finishes all moves. Then the owners have to be those of Target, members that leave must own
// nothing, and members that are gone must be removed.
func finishAll(rt *rapid.T, t *testing.T, s *State) {
	target := s.Target()
	for len(s.Moves) > 0 {
		var numbers []uint64
		for _, m := range s.Active() {
			numbers = append(numbers, m.Number)
		}
		s = mustApply(t, s, finish(numbers...))
		if err := s.check(); err != nil {
			rt.Fatal(err)
		}
	}
	if !slices.EqualFunc(target, s.Target(), slices.Equal) {
		rt.Fatal("the moves came to another end than they aimed at")
	}
	for id, m := range s.Members {
		if m.Gone || (m.Leaving && s.inRingOrMoves(id)) {
			rt.Fatalf("at the end there is %+v", m)
		}
	}
}
