package upkeep

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/internal/testing/countertest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestOnlyASignOfALossMakesFoldingScan(t *testing.T) {
	const silent, failing = "", "fails"
	ofDeletedType := replica.Key{Type: "deleted"}
	counters := &replica.CounterList{Keys: []replica.Key{ofDeletedType, keyOf(crdt.Part{}.Name(countertest.Name))}}
	for _, c := range []struct {
		held         [3]string
		folds, scans int
	}{
		{held: [3]string{"s123456", "s123456", "s123456"}, folds: 3},
		{held: [3]string{"s456", "s123456", "s3456"}, folds: 3},
		{held: [3]string{"s123456", "s456", "s456"}, folds: 3},
		{held: [3]string{"s45", "s45", "s123456"}, scans: 1},
		{held: [3]string{"s1235", "s45", "s45"}, scans: 1},
		{held: [3]string{"456", "s456", "s456"}, scans: 1},
		{held: [3]string{"s456", "s56", "s56"}, scans: 1}, // a loss may have uncovered a deleted increment
		{held: [3]string{"s456", "s456r", "s456r"}, scans: 1},
		{held: [3]string{"s456", "s456", silent}},
		{held: [3]string{"s456", failing, "s456"}},
	} {
		for _, pageSize := range []int{1, 2, 9} {
			h := newQuiet(t, selfOwns)
			h.machine.config.Pages.Reap = pageSize
			always[replica.Reap](h, 2, replica.ReapAnswer{Done: true, Uncompared: counters})
			on(h, 2, func(to ring.MemberID, m replica.Parts) replica.Message {
				switch held := c.held[slices.Index(selfOwns(2), to)]; held {
				case silent:
					return nil
				case failing:
					return replica.Failure{Err: replica.Errorf(replica.KindStorage, "the disk has failed")}
				default:
					return countertest.Answer(t, held, m)
				}
			})
			folds := 0
			on(h, 2, func(ring.MemberID, replica.FoldCounter) replica.Message {
				folds++
				return replica.ReapAnswer{Done: folds == 3}
			})
			h.pass(time.Minute)
			scans := len(askedOf[replica.VerifyRecords](h))
			h.want(fmt.Sprint("folds and scans of ", c.held, pageSize), []int{folds, scans}, []int{c.folds, c.scans})
		}
	}
}
