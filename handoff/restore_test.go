package handoff_test

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// restoreFrom runs a Restore at A, whose other owners give these answers. It returns what A is sent.
func restoreFrom(t *testing.T, answers ...replica.Message) (restored []byte, err *replica.Error) {
	return restoreBy(t, handoff.NewRestore, answers...)
}

type newRestore func(ring.MemberID, ring.PartitionID, replica.Key, []ring.MemberID) *handoff.Restore

func restoreBy(t *testing.T, begin newRestore, answers ...replica.Message) (restored []byte, err *replica.Error) {
	c := newCluster(t)
	var owners []ring.MemberID
	for _, h := range c.members[:len(answers)+1] {
		owners = append(owners, h.id)
	}
	c.intercept = func(to *host, m replica.Message) replica.Message {
		if r, ok := m.(replica.Restore); ok {
			if r.KeepsRecord {
				return replica.RestoreAnswer{Unrestored: &replica.Head{Bad: true}}
			}
			restored = r.Object
			return replica.RestoreAnswer{}
		}
		answer := answers[slices.Index(owners, to.id)-1]
		if lost, ok := answer.(silentLoss); ok {
			return lost.answer(m)
		}
		return answer
	}
	err = c.run(c.host("A"), begin(owners[0], part, key("k"), owners))
	return restored, err
}

// The restored record has the values and the spent requests of all owners, but no value that an owner has seen
// deleted. Its context covers only this key.
func TestRestoreMergesTheOwners(t *testing.T) {
	c := newCluster(t)
	gone, one, other := c.put("A", "k", "gone", nil), c.put("B", "k", "one", nil), c.put("C", "k", "other", nil)
	one.Spent = []causal.RequestID{{7}}
	stale := replica.ReadAnswer{Object: causal.AppendObject(nil, causal.Merge(gone, one))}
	reaped := replica.ReadAnswer{Object: causal.AppendObject(nil, other), Seen: gone.Context.With(causal.Dot{Actor: 9, Counter: 9})}
	want := causal.Merge(one, other)
	want.Context = want.Context.Join(gone.Context)
	for _, answers := range [][]replica.Message{{stale, reaped}, {reaped, stale}} {
		encoded, _ := restoreFrom(t, answers...)
		got, err := causal.DecodeObject(encoded)
		wantSame(t, "error, values, context, spent requests", []any{err, valuesOf(got), got.Context, got.Spent}, []any{nil, valuesOf(want), want.Context, want.Spent})
	}
}

// A restore needs good answers from enough owners that every majority includes one of them.
func TestRestoreNeedsEnoughOwners(t *testing.T) {
	for others, need := range []int{1, 1, 2, 2, 3} {
		for good := range others + 1 {
			answers := slices.Concat(slices.Repeat([]replica.Message{replica.ReadAnswer{}}, good), slices.Repeat([]replica.Message{replica.ReadAnswer{Object: []byte{255}}}, others-good))
			for range 2 {
				if restored, err := restoreFrom(t, answers...); (err == nil) != (good >= need) || restored != nil {
					t.Errorf("%d of %d other owners say that they have nothing: restored %x, error %v", good, others, restored, err)
				}
				slices.Reverse(answers)
			}
		}
	}
}

// A strict key is restored with the latest state and the highest promise, and only if all other owners answer.
func TestRestoreOfAStrictKey(t *testing.T) {
	const class = 5
	state := func(b causal.Ballot) replica.Message {
		s := causal.Sibling{Dot: b.Dot(class), Value: []byte{'0' + byte(b)}, ValueSize: 1, State: &causal.State{Version: b}}
		o := causal.Object{Context: causal.Ballots{Accepted: b}.Vector(class), Siblings: []causal.Sibling{s}}
		return replica.ReadAnswer{Object: causal.AppendObject(nil, o)}
	}
	promised := replica.ReadAnswer{Seen: causal.Ballots{Promised: 9}.Vector(class)}
	encoded, _ := restoreBy(t, handoff.NewStrictRestore, state(1), state(3), promised, state(2))
	got, err := causal.DecodeObject(encoded)
	wantSame(t, "error, values, ballots", []any{err, valuesOf(got), got.Ballots()}, []any{nil, []string{"3"}, causal.Ballots{Accepted: 3, Promised: 9}})

	away := replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "away")}
	if encoded, err := restoreBy(t, handoff.NewStrictRestore, state(1), state(3), away, state(2)); err == nil || encoded != nil {
		t.Error("the record was restored without the promises of one owner")
	}
}

// silentLoss is the answer of an owner that has lost the record, and notices it only if it verifies its records.
type silentLoss struct{ replica.ReadAnswer }

func (s silentLoss) answer(m replica.Message) replica.Message {
	if read, _ := m.(replica.Read); read.Verified {
		return replica.ReadAnswer{}
	}
	return s.ReadAnswer
}

func TestRestoreKeepsTheLastIntactCopy(t *testing.T) {
	value := newCluster(t).put("C", "k", "v", nil)
	intact := replica.ReadAnswer{Object: causal.AppendObject(nil, value)}
	restored, _ := restoreFrom(t, silentLoss{replica.ReadAnswer{Seen: value.Context}}, intact)
	wantSame(t, "the record", restored, intact.Object)
}
