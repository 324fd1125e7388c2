package quorum_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A member gets one message for all its partitions. The third owner is asked only for the partition that another has
// refused, and the whole read fails if that owner can't answer either.
func TestRangesAskEachMemberOnce(t *testing.T) {
	owners := []quorum.Candidate{{ID: ring.MemberID{1}, Up: true}, {ID: ring.MemberID{2}, Up: true}, {ID: ring.MemberID{3}, Up: true}}
	var views []quorum.View
	for p := range ring.PartitionID(3) {
		views = append(views, quorum.View{Self: owners[0].ID, Partition: p, Owners: owners, Quorums: replica.Quorums{N: 3, R: 2}, ReadAfter: time.Second})
	}
	answer := func(seq uint32, all ...replica.Message) replica.Event {
		return replica.Answer{Seq: seq, Message: replica.RangesAnswer{Answers: all}}
	}
	none, fenced := replica.PartsAnswer{Done: true}, replica.Failure{Err: replica.Errorf(replica.KindNotOwner, "fenced")}
	for i, last := range []replica.Event{answer(3, none), answer(3, fenced), answer(3), answer(3, replica.PartsAnswer{}), replica.Lost{Seq: 3}} {
		op := quorum.NewRangesRead(nil, replica.BucketType{}, views, replica.Range{})
		var sent []string
		var fx quorum.Effects
		for _, e := range []replica.Event{replica.Begin{}, answer(1, none, none, none), answer(2, none, fenced, none), last} {
			fx = op.Step(time.Unix(1, 0), e)
			for _, s := range fx.Sends {
				sent = append(sent, fmt.Sprint(s.To[0], s.Message.(replica.Ranges).Partitions))
			}
		}
		if want := []string{"1 [0 1 2]", "2 [0 1 2]", "3 [1]"}; !slices.Equal(sent, want) {
			t.Errorf("sent %q, want %q", sent, want)
		}
		if fx.Result == nil || (fx.Result.Err == nil) != (i == 0) {
			t.Errorf("after %+v, the result is %+v", last, fx.Result)
		}
	}
}

// One owner has dropped the keys of one cell for another site, without tombstones. The other owner has missed that.
func TestRangesJudgeEachKeyByItsCell(t *testing.T) {
	placement, err := ring.New(ring.Config{Partitions: 8, Replicas: 2})
	if err != nil {
		t.Fatal(err)
	}
	shared := replica.BucketType{Name: "t", Sharing: replica.Sharing{ID: 1, Seed: 5}}
	foreign := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: causal.Dot{Actor: 9, Counter: 1}})
	stale, current := replica.PartsAnswer{Done: true}, replica.PartsAnswer{Done: true, Imported: replica.CellVectors{foreign.Context, nil}}
	var want, got []string
	for letter := 'a'; letter <= 'z'; letter++ {
		stale.Names, stale.Objects = append(stale.Names, string(letter)), append(stale.Objects, causal.AppendObject(nil, foreign))
		if shared.Hash(placement, "b", string(letter))%16 >= 8 {
			want = append(want, string(letter))
		}
	}
	owners := []quorum.Candidate{{ID: ring.MemberID{1}, Up: true}, {ID: ring.MemberID{2}, Up: true}}
	op := quorum.NewRangesRead(placement, shared, []quorum.View{{Owners: owners, Quorums: replica.Quorums{N: 2, R: 2}}}, replica.Range{Bucket: "b"})
	fx := op.Step(time.Unix(1, 0), replica.Begin{})
	for i, a := range []replica.Message{stale, current, current} { // the last answer is the verified one
		fx = op.Step(time.Unix(1, 0), replica.Answer{Seq: uint32(i + 1), Message: replica.RangesAnswer{Answers: []replica.Message{a}}})
	}
	for _, part := range fx.Result.Ranges[0].Parts {
		got = append(got, part.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the range has %q, want %q", got, want)
	}
}
