package coordinator

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// opFunc is a quorum.Op whose steps a test decides.
type opFunc func(now time.Time, e replica.Event) quorum.Effects

func (f opFunc) Step(now time.Time, e replica.Event) quorum.Effects { return f(now, e) }

// A flight ticks at the time that its op asked for last, also after the result, and never after the op's end.
func TestFlightTicks(t *testing.T) {
	set := metrics.NewSet()
	synctest.Test(t, func(t *testing.T) {
		c := &Coordinator{metrics: set, tracer: new(tracing.Tracer), hedges: &hedgeBudget{share: 1, most: 1}}
		c.hedges.earn(1)
		began := time.Now()
		at := func(seconds time.Duration) time.Time { return began.Add(seconds * time.Second) }
		effects := []quorum.Effects{
			{Tick: at(9)},
			{Tick: at(2)},
			{Tick: at(2), Hedged: true},
			{Tick: at(5), Result: &quorum.Result{Siblings: 7}},
			{Tick: at(6), Repairs: 3, Finished: true},
		}
		var steps []string
		result := make(chan quorum.Result, 1)
		f := c.launch(opFunc(func(now time.Time, e replica.Event) quorum.Effects {
			steps = append(steps, fmt.Sprintf("%v %T", now.Sub(began), e))
			if tick, ok := e.(replica.Tick); ok && len(steps) != 4 { // the fourth step races with the end of the third
				equal(t, "may hedge", tick.MayHedge, len(steps) == 3)
			}
			return effects[min(len(steps), len(effects))-1]
		}), quorum.View{}, waiter{ctx: context.Background(), kind: metrics.Put, done: func(r quorum.Result, _ error) { result <- r }})
		f.step(replica.Answer{}, replica.Spent{})
		time.Sleep(time.Minute)
		f.step(replica.Answer{}, replica.Spent{})
		equal(t, "steps", steps, []string{"0s replica.Begin", "0s replica.Answer", "2s replica.Tick", "2s replica.Tick", "5s replica.Tick"})
		equal(t, "result", receive(t, "the result", result).Siblings, 7)
	})
	equal(t, "hedges", set.HedgedReads.Load(), 1)
	equal(t, "repairs", set.ReadRepairs.Load(), 3)
}
