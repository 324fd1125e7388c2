package upkeep

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/countertest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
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
		{held: [3]string{"s456", "456", "456"}, scans: 1},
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

func TestYoungIncrementsAreNotCompared(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.machine.config.Pages.Reap = 1
	upTo := time.Unix(4, 0)
	counters := &replica.CounterList{Keys: []replica.Key{keyOf(crdt.Part{}.Name(countertest.Name))}, UpTo: upTo}
	always[replica.Reap](h, 2, replica.ReapAnswer{Done: true, Uncompared: counters})
	var last string
	on(h, 2, func(_ ring.MemberID, m replica.Parts) replica.Message {
		answer := countertest.Answer(t, "s456", m)
		last = max(last, answer.Names[0])
		return answer
	})
	var foldedUpTo time.Time
	on(h, 2, func(_ ring.MemberID, m replica.FoldCounter) replica.Message {
		foldedUpTo = m.UpTo
		return replica.ReapAnswer{Done: true}
	})
	h.pass(time.Minute)
	h.want("the last record that was read", last, countertest.Increment(5).Name(countertest.Name))
	h.want("the limit of the fold", foldedUpTo, upTo)
}

func TestCounterIsComparedOnlyWhileThatCanLeadToAFold(t *testing.T) {
	counters := &replica.CounterList{Keys: []replica.Key{keyOf(crdt.Part{}.Name(countertest.Name))}}
	for name, prepare := range map[string]func(*harness){
		"an owner is down": func(h *harness) { h.down[selfOwns(2)[2]] = true },
		"the vnode verifies its records": func(h *harness) {
			h.hold = func(a Action) bool {
				ask, _ := a.Do.(Ask)
				return ask.Message == replica.VerifyRecords{}
			}
			h.step(Noticed{vnode.Notice{Kind: vnode.NoticeUnverified, Partition: 2}})
		},
	} {
		h := newQuiet(t, selfOwns)
		always[replica.Reap](h, 2, replica.ReapAnswer{Done: true, Uncompared: counters})
		h.pass(time.Second)
		prepare(h)
		before := len(askedOf[replica.Parts](h))
		h.pass(time.Hour)
		h.want("questions while "+name, len(askedOf[replica.Parts](h))-before, 0)
	}
}

func TestUndecodableRecordOfACounterMakesFoldingScan(t *testing.T) {
	h := newQuiet(t, selfOwns)
	counter := keyOf(crdt.Part{}.Name(countertest.Name))
	always[replica.Reap](h, 2, replica.ReapAnswer{Done: true, Uncompared: &replica.CounterList{Keys: []replica.Key{counter}}})
	always[replica.Parts](h, 2, replica.PartsAnswer{Names: []string{"x"}, Objects: [][]byte{[]byte("corrupt")}, Done: true})
	h.pass(time.Minute)
	h.want("folds and scans", []int{len(askedOf[replica.FoldCounter](h)), len(askedOf[replica.VerifyRecords](h))}, []int{0, 1})
}
