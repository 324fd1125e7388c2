package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
)

// callsRow is a row of the table "calls": the number of calls in flight.
type callsRow int

func (n callsRow) String() string { return fmt.Sprintf("%d callers", int(n)) }

// callPairs are the counter implementations that the results compare with each other.
var callPairs = [][2]string{
	{stores.RingdAtLeastOnce, stores.ActorsWithReplicatedRedis},
	{stores.RingdAtLeastOnce, stores.ActorsWithSingleRedis},
	{stores.RingdAtLeastOnce, stores.PlainGRPC},
	{stores.RingdExactlyOnce, stores.RingdAtLeastOnce},
	{stores.RingdInMemory, stores.ActorsInMemory},
	{stores.RingdInMemory, stores.PlainGRPC},
}

// calls starts the servers of the table "calls", and measures them.
func (c *servicesConfig) calls(ctx context.Context, dir string) (string, error) {
	fmt.Fprintln(c.progress, "starting ringd, proto.actor, Redis and a gRPC server")
	ringd, err := startMembers(ctx, dir, callsTable)
	if err != nil {
		return "", err
	}
	defer ringd.Close()
	actors, err := stores.StartActors(ctx, dir)
	if err != nil {
		return "", err
	}
	defer actors.Close()
	plain, err := stores.StartCounterServer(ctx, dir)
	if err != nil {
		return "", err
	}
	defer plain.Close()
	ways := slices.Concat(ringd.Counters(), actors.Counters(), []stores.Counters{plain.Counters()})
	if c.baseline != "" {
		other, err := stores.StartBaselineWithServices(ctx, dir, c.baseline)
		if err != nil {
			return "", fmt.Errorf("--baseline: %w", err)
		}
		defer other.Close()
		for _, way := range other.Counters() {
			way.Name += baselineSuffix
			ways = append(ways, way)
		}
	}
	return c.compareCalls(ctx, ways)
}

// baselineSuffix marks the counters of --baseline.
const baselineSuffix = " (baseline)"

// pairsAmong returns callPairs, and a pair for each of the baseline's counters.
func pairsAmong(ways []stores.Counters) [][2]string {
	pairs := slices.Clone(callPairs)
	for _, way := range ways {
		if own, ok := strings.CutSuffix(way.Name, baselineSuffix); ok {
			pairs = append(pairs, [2]string{own, way.Name})
		}
	}
	return pairs
}

// compareCalls measures all rows, and then checks the counters. It returns the complete rows, also
// if there is an error.
func (c *servicesConfig) compareCalls(ctx context.Context, ways []stores.Counters) (string, error) {
	var all []*trackedCounters
	for _, way := range ways {
		t := &trackedCounters{Counters: way, tallies: make([]callCounts, c.counters)}
		// The first call of each counter loads it, so that call is not measured.
		if err := forEach(ctx, c.counters, fillWorkers, t.call); err != nil {
			return "", fmt.Errorf("%s: %w", t.Name, err)
		}
		all = append(all, t)
	}
	measured := newTurnRunner[callsRow](c.rounds, c.progress)
	for _, callers := range c.callers {
		var participants []participant
		for _, t := range all {
			participants = append(participants, participant{
				t.Name, t.Pids,
				func(ctx context.Context) (sample, error) { return t.measure(ctx, callers, c.callTime) },
			})
		}
		if err := measured.measure(ctx, callsRow(callers), participants); err != nil {
			return c.callsResults(ways, measured), err
		}
	}
	results := c.callsResults(ways, measured)
	var surpluses []string
	for _, t := range all {
		surplus, err := t.verify(ctx)
		if err != nil {
			return results, fmt.Errorf("%s: %w", t.Name, err)
		}
		if surplus > 0 {
			surpluses = append(surpluses, fmt.Sprintf("%s: %d", t.Name, surplus))
		}
	}
	if len(surpluses) > 0 {
		return results + "\nNo counter has lost a call. Calls that counted twice, or counted although they failed: " +
			strings.Join(surpluses, "; ") + ".\n", nil
	}
	return results + "\nAt the end, every counter was equal to the number of its successful calls.\n", nil
}

// trackedCounters are counters, with the outcomes of their calls. The key of counter i is its number.
type trackedCounters struct {
	stores.Counters
	tallies []callCounts // during a turn, only one caller uses each of them
	made    int          // about how many calls the earlier turns have made
}

type callCounts struct{ succeeded, failed int64 }

func (t *trackedCounters) call(ctx context.Context, i int) error {
	if err := t.Call(ctx, strconv.Itoa(i)); err != nil {
		t.tallies[i].failed++
		return err
	}
	t.tallies[i].succeeded++
	return nil
}

// measure makes one turn that lasts for d.
func (t *trackedCounters) measure(ctx context.Context, callers int, d time.Duration) (sample, error) {
	// Each turn begins at other counters, so that short turns don't always call the same few.
	each, first := len(t.tallies)/callers, t.made
	got, err := drive(ctx, t.Pids, stores.Bucket{}.Failure, callers, d, func(caller, n int) error {
		return t.call(ctx, (first+n%each*callers+caller)%len(t.tallies))
	})
	t.made += int(got.perSecond * d.Seconds())
	return got, err
}

// verify compares each counter with its calls. It returns by how much the counters exceed their
// successful calls, and an error if one has lost a call, or has counted one twice although it must
// not.
func (t *trackedCounters) verify(ctx context.Context) (int64, error) {
	if t.ReadOnly {
		return 0, nil
	}
	var surplus atomic.Int64
	err := forEach(ctx, len(t.tallies), fillWorkers, func(ctx context.Context, i int) error {
		count, err := t.Count(ctx, strconv.Itoa(i))
		if err != nil {
			return err
		}
		calls := t.tallies[i]
		isOvercounted := count > calls.succeeded+calls.failed && !t.MayRepeat
		if count < calls.succeeded || isOvercounted {
			return fmt.Errorf("%w: counter %d is %d after %d successful calls and %d failed ones",
				errWrong, i, count, calls.succeeded, calls.failed)
		}
		surplus.Add(count - calls.succeeded)
		return nil
	})
	return surplus.Load(), err
}

// callsResults returns the complete rows as Markdown.
func (c *servicesConfig) callsResults(ways []stores.Counters, t *turnRunner[callsRow]) string {
	if len(t.rows) == 0 {
		return ""
	}
	durability := figures.Table{Head: []string{"counters", "when a call is answered"}}
	for _, way := range ways {
		durability.Add(way.Name, way.Durability)
	}
	absolute := figures.Table{Head: append([]string{"in flight", "counters", "calls/s"}, sampleHead...)}
	for _, callers := range t.rows {
		for _, way := range ways {
			absolute.Add(append([]string{strconv.Itoa(int(callers)), way.Name}, t.sampleCells(callers, way.Name)...)...)
		}
	}
	relative := figures.Table{
		Head: []string{"calls of", "as a multiple of", "in flight", "per second", "per CPU time"},
	}
	for _, pair := range pairsAmong(ways) {
		for _, callers := range t.rows {
			relative.Add(append([]string{pair[0], pair[1], strconv.Itoa(int(callers))},
				t.ratioCells(callers, pair[0], pair[1])...)...)
		}
	}
	return fmt.Sprintf(`
### Calls
A call adds one to one of %s counters, which are all in memory. No two calls in flight go to the same counter. The callers are in a process of their own.
%s

- ringd: three members, defaults. The counters are entities of a strict service, except for those in memory. An exactly-once call costs more if its entity remembers more recent calls.
- %s.
- plain gRPC: unary calls over one connection to one process, which has the counters in a map.

%s
The column µs has the servers' CPU time for one call. It includes Redis, and leaves out the callers.

%s
Ratios within each round:

%s%s`, figures.Number(float64(c.counters)), t.method(c.callTime), stores.ActorsSetup(),
		durability.String(), absolute.String(), relative.String(), t.remarks())
}
