package txn

import (
	"flag"
	"testing"

	"github.com/ringd/ringd/replica"
)

var large = flag.Bool("model.large", false, "allow one more fault in each scenario, which takes half a minute and much memory")

// A scenario has actors that begin at any time. Keys have a value at the beginning, unless they are named here.
type scenario struct {
	name            string
	actors          []actor
	faults          int8
	absent, expired replica.Key
	// forgets is the key that may forget, once.
	forgets replica.Key
	// bugs are those that this scenario has to find.
	bugs []bug
}

var (
	transfer = transaction("unchanged a, unchanged b, put a, put b", 0)
	claim    = transaction("absent b, put a, put b", 0).once()
)

var scenarios = []scenario{
	{
		name: "a transaction and the sweep", faults: 1, forgets: a,
		actors: []actor{transaction("unchanged a, put a, get b, put b", 1), sweeper(a, b)},
		bugs:   []bug{noNote, forgetFirst, noForget, decideOnlyLooks, commitAnyIntent, unknownIsAborted, finishUnawaited, commitNotRepeated},
	},
	{
		name:   "opposite orders",
		actors: []actor{transaction("unchanged a, put a, put b", 2), transaction("unchanged b, put b, delete a", 2)},
	},
	{
		name: "write skew", faults: 1,
		actors: []actor{transaction("exists b, delete a", 0), transaction("exists a, delete b", 2)},
		bugs:   []bug{primaryLast},
	},
	{
		name: "a plain write", faults: 1,
		actors: []actor{transaction("get a, get b, put a, put b", 0), plain("put b", 2)},
		bugs:   []bug{writePastLock, finishAnyIntent, alwaysRelease},
	},
	{
		name: "a plain get", forgets: b,
		actors: []actor{transfer, plain("get b", 0), plain("delete b", 2)},
		bugs:   []bug{readPastIntent},
	},
	{
		name: "a snapshot", faults: 1,
		actors: []actor{transfer, transaction("get a, get b", 0)},
		bugs:   []bug{readOnce},
	},
	{
		name: "a snapshot of a key that comes and goes", absent: b, forgets: b,
		actors: []actor{transaction("get a, get b", 0), plain("put b", 0), plain("put a", 0).next(), plain("delete a", 0).next(), plain("delete b", 0).next()},
		bugs:   []bug{noMerged},
	},
	{
		name: "an expired value", faults: 2, expired: b,
		actors: []actor{claim, plain("get b", 2)},
	},
	{
		name: "the retry of a decisive request", faults: 1, forgets: a,
		actors: []actor{transfer, transaction(transfer.name, 2).retry()},
		bugs:   []bug{commitNotRecorded, retryNotRepeated},
	},
	{
		name:   "a first attempt that overtakes its retry",
		actors: []actor{transaction(transfer.name, 2), transfer.retry()},
		bugs:   []bug{noConfirm},
	},
	{
		name: "the retry of an exactly-once request", faults: 1, absent: b,
		actors: []actor{claim, transaction(claim.name, 2).once().retry()},
	},
	{
		name:   "a refused retry whose condition holds later",
		actors: []actor{claim, transaction(claim.name, 1).once().retry(), plain("delete b", 0)},
	},
	{
		name: "three keys", faults: 1,
		actors: []actor{transaction("exists c, put a, put b", 0), plain("delete c", 2)},
		bugs:   []bug{conditionNotHeld},
	},
}

func TestScenarios(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			if *large {
				s.faults++
			}
			r := (&model{scenario: s}).explore()
			if t.Logf("%d states, %d steps deep", r.States, r.Depth); r.Violation != nil {
				t.Fatal(r.Violation)
			}
			for _, b := range s.bugs {
				if r := (&model{scenario: s, bug: b}).explore(); r.Violation == nil {
					t.Errorf("not found: %s", b)
				} else {
					t.Logf("%s, after %d states: %.90q", b, r.States, r.Violation)
				}
			}
		})
	}
}
