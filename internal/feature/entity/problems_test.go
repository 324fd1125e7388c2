package entity

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
)

func (w *world) problems(kind reading.ProblemKind) reading.ServiceProblems {
	return w.members[0].Load().Problems()[kind]
}

// hasProblems checks the count and the keys of a kind of problem at member 0, which are given as in "2: a b".
func (w *world) hasProblems(kind reading.ProblemKind, want string) {
	w.t.Helper()
	found := w.problems(kind)
	got := fmt.Sprint(found.Count, ":")
	for _, p := range found.Oldest {
		got += " " + p.Key
	}
	if got != want {
		w.t.Errorf("%v has %+v, want %q", kind, found, want)
	}
}

func TestAStuckHandlerIsNamedUntilItReturns(t *testing.T) {
	inWorld(t, func(w *world) {
		release := make(chan struct{})
		w.services[0].Methods["hang"] = func(context.Context, any, []byte) ([]byte, error) {
			<-release
			return nil, nil
		}
		w.start(0)
		w.do("slow", "sleep 1m", kind(replica.KindUnknown))
		w.do("k", "in 1s t", "")
		call := w.newCall("k", "")
		call.Method = "hang"
		w.is(w.send(0, call), kind(replica.KindUnknown))
		w.hasProblems(reading.HandlerStuck, "1: k")
		w.hasProblems(reading.TimersLate, "1: k")
		w.hasEvents(event.HandlerStuck, "service=s key=k in=hang", 5)
		w.hasMetrics("calls_under_way 2")

		close(release)
		w.pass(30 * time.Second)
		w.hasNotes("k", "t")
		w.hasProblems(reading.HandlerStuck, "0:")
		w.hasProblems(reading.TimersLate, "0:")
	})
}

func TestEntitiesThatKeepFailingAreNamed(t *testing.T) {
	withMember(t, func(w *world) {
		w.write(at("unfit"), []byte(`{"ringd_entity":1,"state":{"Notes":7}}`))
		w.do("once", "panic", kind(replica.KindInternal))
		w.do("timer", "in 9s t:fail", "")
		for range failingFrom {
			w.hasProblems(reading.EntityFailing, "0:")
			for _, script := range []string{"panic", "grow", "fail", "unfit"} {
				w.send(0, w.newCall(script, script))
			}
			w.pass(timerRetry)
		}
		w.hasProblems(reading.EntityFailing, "4: grow panic unfit timer")
		w.hasEvents(event.EntityFailing, "key=panic", 1)
		w.pass(time.Minute)
		w.hasProblems(reading.EntityFailing, "1: timer")
	})
}

func TestABacklogOfTimersIsLate(t *testing.T) {
	withMember(t, func(w *world) {
		w.setFaults(func(o op) (none fault) {
			if o.name == "get" {
				return fault{delay: 4 * time.Second}
			}
			return none
		})
		w.locked(func() {
			for i := range scheduledMax + 1 {
				w.addLocked(shardPlace("s", "k"), wakeUpEntry{Due: 1, Nonce: 2}.element(fmt.Sprintf("%04d", i)))
			}
		})
		w.pass(pollEvery)
		w.hasProblems(reading.TimersLate, fmt.Sprint("1: ", scheduledMax))
	})
}

func TestTimersAreLateWhileTheirIndexCantBeRead(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in -1h t:sleep_4s", "") // this one is not late
		w.pass(5 * time.Second)
		w.hasProblems(reading.TimersLate, "0:")
		w.failAll("page")
		w.pass(2 * reportAfter)
		w.hasProblems(reading.TimersLate, "1: ")
	})
}

func TestProblemsAreBounded(t *testing.T) {
	withMember(t, func(w *world) {
		for i := range failingFrom * (problemsMax + 1) {
			w.do(fmt.Sprintf("%04d", i/failingFrom), "panic", kind(replica.KindInternal))
		}
		w.hasProblems(reading.EntityFailing, "1000: 0000 0001 0002 0003 0004")
	})
}
