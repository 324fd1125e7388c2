package sim_test

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/plants"
	"github.com/ringd/ringd/internal/testing/sim"
)

var (
	runs    = flag.Int("sim.runs", 40, "number of simulated runs, besides the seeds that found something once")
	seed    = flag.Uint64("sim.seed", 1, "seed of the first run; each run's is one more; 0 draws it")
	workers = flag.Int("sim.workers", runtime.GOMAXPROCS(0), "runs side by side")
	only    = flag.String("sim.workloads", "all", "all, strict (only strict keys: much faster), transactions (strict keys with transactions), batches (transactions that share reads), others (no strict keys), feeds (with change feeds), ranges (with listings in key order), indexes (with queries and drops), raise (with more and more replicas), sites (three linked clusters), stale (an owner that has missed changes) or many (300 members)")
	replay  = flag.Bool("sim.regressions", true, "also run the seeds that found something once")
	aged    = flag.Bool("sim.aged", true, "give four seeds in seven a cluster that behaves like an old one")
	find    = flag.String("sim.find", "", "log the runs that get into these states, which are separated by semicolons")
	history = flag.String("sim.history", "", "file for the history of the first run that fails, or of the only one")
)

// planted says that this is a run of source with a bug, which is not to look for bugs
// in turn.
var planted = os.Getenv("RINGD_PLANTED") != ""

// wanted are states that every thousand runs get into; those of the first list, a
// few runs do.
var (
	wantedSoon = []string{
		"clean stop", "context refused", "coordinated by a fallback", "crash at a moment",
		"crash with unsynced batches", "deletion forgotten", "exchange that failed", "exchange that sent objects", "scrub completed",
		"hedged read", "hint stored", "hints delivered", "large read", "message lost", "move cut short",
		"moves agreed on", "new actor", "proposal agreed on, and its answer lost", "read repair", "retry", "siblings read",
		"slot handed over", "stale ring refused", "majority read", "topology: join", "topology: leave", "a majority audited",
		"batch of elements written", "bucket type changed", "expired value swept", "table listed by a slow reader",
		"write to a large key handed over", "write with n=1", "write with n=2", "write with n=all",
		"versions: key known to be new", "versions: stored without a read", "versions: answered with a digest", "versions: table dropped",
		"trees: scan", "trees: scan of several pages", "trees: keys from a log", "trees: page in key order",
		"request that waited for a reader", "request that waited behind another for a reader", "message of a move that waited for a reader",
		"new key written in a bundle", "new key written in a bundle with if_absent", "put left out of a bundle", "loaded key deleted",
		"write of a single writer: plain", "write of a single writer: newest", "write of a single writer: registers", "write resent",
		"orphans: marked or covered", "orphans: strays found", "no tombstone left after a lost disk and deletions",
		"table ingested", "trees: page with its objects", "message of a move gathered", "message of a rebuild gathered",
	}
	wanted = []string{
		"crash between two syncs", "crash of a member that hands a slot over", "crash of a member that is to get a slot",
		"crash of a member that rebuilds", "crash while fenced, before it was agreed", "crash while reaping was half done",
		"damaged record restored", "emptied store", "fenced, and the proposal lost", "hint for a slot that moved",
		"hint that changed while it was delivered", "member that took its leave", "message reordered",
		"move cancelled under way", "move cancelled when fenced", "move that went on from its cursor", "newer ring fetched",
		"own vnode refused, another coordinates", "read that failed", "restored disk refused", "slot rebuilt", "slow sync",
		"start not agreed on in time", "sync that failed", "wiped disk",
		"batch that was not applied", "owners asked how large a key is", "recovery that went back to former owners", "slot given back",
		"journal recovered", "damaged journal", "damaged seen", "blocks lost at several members",
		"silently lost key read", "silent loss while a member is down",
		"blocks lost after all owners lost their seen", "range of a whole table lost", "suspect outdated", "suspect given up", "suspect left to an operator",
	}
)

// strictWantedSoon and strictWanted are the same for strict keys.
var (
	strictWantedSoon = []string{
		"strict: campaign", "strict: outbid", "strict: read confirmed by the leader", "strict: large read", "strict: terms closed",
		"strict: record forgotten", "strict: written again after being forgotten", "strict: owners changed", "strict: value expired",
		"strict: repeated if_match succeeded", "strict: repeated if_match refused", "strict: exactly-once write repeated",
		"strict: write with unknown outcome was applied", "strict: crash after a promise", "strict: crash after a proposal",
		"strict: write with n=2", "strict: write with n=3", "strict: offer accepted",
	}
	strictWanted = []string{
		"strict: rebuilt", "strict: restored after corruption", "strict: write with n=1", "strict: offer refused", "strict: crash after an offer",
		"strict: write went on with new owners", "blocks lost while clients write",
	}
)

// transactionsWantedSoon and transactionsWanted are the same for transactions.
var (
	transactionsWantedSoon = []string{
		"transaction: succeeded with 3 keys", "transaction: refused", "transaction: plain write that waited",
		"transaction: aborted by another request", "transaction: finished twice", "transaction: swept",
	}
	transactionsWanted = []string{
		"transaction: retry that found its commit", "transaction: staged value read", "transaction: unknown outcome, and applied",
		"transaction: stale ledger confirmed away",
	}
)

// batchesWantedSoon and batchesWanted are the same for transactions that share reads.
var (
	batchesWantedSoon = []string{"transaction: read that answered several", "transaction: left its queue"}
	batchesWanted     = []string{"transaction: put back to share again"}
)

// feedsWantedSoon and feedsWanted are the same for change feeds.
var (
	feedsWantedSoon = []string{
		"feed: deletion told", "feed: read from now", "feed: reader that went back", "feed: source changed",
		"feed: reader woken", "feed: change of a collection told",
	}
	feedsWanted = []string{
		"feed: position expired", "feed: reader that fell back to a scan", "feed: source changed during a scan", "feed: switched on later",
		"feed: source that is polled",
	}
)

// rangesWanted is the same for ranges of keys.
var rangesWanted = []string{"range: listed within a collection", "range: listed across partitions", "range: strict key listed", "range: strict key read singly"}

// indexesWanted is the same for queries and drops.
var indexesWanted = []string{
	"index: block lost", "index: outdated by an older release",
	"query: answered", "query: match confirmed by a read", "query: match refuted by a read", "drop: bucket dropped", "drop: name of a deleted type used again",
	"drop: bucket listed",
}

// raiseWanted is the same for a raise of the number of replicas.
var raiseWanted = []string{
	"raise: from 1 owners to 2", "raise: from 2 owners to 3", "raise: from 3 owners to 4", "raise: from 4 owners to 5", "raise: resumed",
}

// sitesWanted is the same for sites.
var sitesWanted = []string{
	"sites: hub", "sites: mesh", "sites: circle", "sites: siblings read", "sites: log too short", "sites: value dropped without a tombstone",
	"sites: pass ended with an incarnation", "sites: only copy of a site lost", "sites: counter removed", "sites: put back from a copy",
	"sites: write that only other sites have kept", "sites: move of the home handed over", "sites: move of the home forced",
	"sites: move of the home called off", "sites: promotion that loses nothing", "sites: old home steps down",
	"sites: exactly-once increments cleared", "sites: last-write-wins",
}

// mirrorsWanted are the states of mirrors that take more runs.
var mirrorsWanted = []string{"sites: write that only a mirror has kept", "sites: stopped mirror promoted", "sites: stopped mirror follows"}

// staleWanted is the same for runs with a stale owner.
var staleWanted = []string{"stale owner: row read", "stale owner: beside an emptied one", "range: listed across partitions"}

// feedsEvery says which of the seeds of all workloads also get a run with change feeds, with ranges, with indexes, with a raise, with sites,
// with transactions, with batches, and with a stale owner.
const feedsEvery = 10

// wantedStates returns the states that so many runs have to get into.
func wantedStates(workloads sim.Workloads, runs int) []string {
	var soon, later []string
	if workloads != sim.OnlyStrict {
		soon, later = wantedSoon, wanted
	}
	if workloads != sim.WithoutStrict {
		soon, later = slices.Concat(soon, strictWantedSoon), slices.Concat(later, strictWanted)
	}
	if workloads != sim.OnlyStrict && *aged {
		soon = append(slices.Clip(soon), "context shortened")
	}
	if workloads == sim.OnlyStrict {
		soon, later = append(soon, "strict: write with n=5"), append(later, "strict: excused by a recovery")
	}
	switch workloads {
	case sim.AllWorkloads:
		soon, later = slices.Concat(soon, feedsWantedSoon, transactionsWantedSoon, batchesWantedSoon), slices.Concat(later, transactionsWanted, feedsWanted, rangesWanted, indexesWanted, raiseWanted, sitesWanted, staleWanted, batchesWanted, jointsWantedSoon)
	case sim.WithSites:
		soon, later = sitesWanted, mirrorsWanted
	case sim.WithTransactions:
		soon, later = slices.Concat(transactionsWantedSoon, transactionsWanted), nil
	case sim.WithBatches:
		soon, later = slices.Concat(batchesWantedSoon, batchesWanted), nil
	case sim.WithJoints:
		soon, later = jointsWantedSoon, jointsWanted
	case sim.WithRaise:
		soon, later = raiseWanted, nil
	case sim.WithStaleOwner:
		soon, later = staleWanted, nil
	case sim.ManyMembers:
		return nil
	case sim.WithIndexes:
		soon, later = indexesWanted, nil
	case sim.WithRanges:
		soon, later = rangesWanted, nil
	case sim.WithFeeds:
		soon, later = feedsWantedSoon, feedsWanted
	}
	// Writes of strict keys add no actors to a seen vector, so it is never long enough to be left out.
	if *aged && !workloads.HasOnlyStrict() {
		soon = append(slices.Clip(soon), "seen vector left out")
	}
	switch {
	case runs >= 1000:
		return slices.Concat(soon, later)
	case runs >= 40:
		return soon
	}
	return nil
}

// The states that runs with joint writes have to get into, within 40 runs and within 1,000.
var (
	jointsWantedSoon = []string{
		"joint: accepted", "joint: aborted", "joint: found accepted", "joint: recovered with one owner",
		"joint: confirmed by a read", "joint: several transactions", "joint: transaction forwarded", "joint: crash between two steps",
		"joint: start with a pending record", "joint: start with a decided record",
	}
	jointsWanted = []string{"joint: corrupt record"}
)

// chosenWorkloads returns the workloads that the flag names. A search for a planted bug has the workloads for which the
// plant's seed was chosen.
func chosenWorkloads(t *testing.T) sim.Workloads {
	if p, err := plants.Named(os.Getenv("RINGD_PLANTED")); err == nil && p.Simulated != nil {
		switch {
		case p.Simulated.Strict:
			return sim.OnlyStrict
		case p.Simulated.Transactions:
			return sim.WithTransactions
		case p.Simulated.Batches:
			return sim.WithBatches
		case p.Simulated.Joints:
			return sim.WithJoints
		case p.Simulated.Sites:
			return sim.WithSites
		case p.Simulated.Raise:
			return sim.WithRaise
		case p.Simulated.Indexes:
			return sim.WithIndexes
		case p.Simulated.Ranges:
			return sim.WithRanges
		case p.Simulated.Feeds:
			return sim.WithFeeds
		case p.Simulated.StaleOwner:
			return sim.WithStaleOwner
		}
		return sim.WithoutStrict
	}
	workloads := sim.Workloads(*only)
	if !slices.Contains([]sim.Workloads{sim.AllWorkloads, sim.OnlyStrict, sim.WithTransactions, sim.WithBatches, sim.WithJoints, sim.WithoutStrict, sim.WithFeeds, sim.WithRanges, sim.WithIndexes, sim.WithRaise, sim.WithSites, sim.WithStaleOwner, sim.ManyMembers}, workloads) {
		t.Fatalf("-sim.workloads is %q: use all, strict, transactions, batches, joints, others, feeds, ranges, indexes, raise, sites, stale or many", *only)
	}
	return workloads
}

// outcome is what many runs came to.
type outcome struct {
	mu      sync.Mutex
	reached map[string]int // times
	in      map[string]int // runs
	runs    int
	empty   int // runs that tell nothing
	failed  bool
}

// shortRuns is the number of runs with -short.
const shortRuns = 5

func TestMain(m *testing.M) {
	// A run keeps little memory and allocates much: with the default, the collector takes a third of the time.
	debug.SetGCPercent(1000)
	flag.Parse()
	if testing.Short() {
		*runs = min(*runs, shortRuns)
		*replay = false
	}
	m.Run()
}

// TestRuns checks many runs: whatever a seed says goes wrong in them.
func TestRuns(t *testing.T) {
	first := *seed
	if first == 0 {
		first = uint64(time.Now().UnixNano())
	}
	t.Logf("%d runs, with seeds from %d", *runs, first)
	workloads := chosenWorkloads(t)
	var configs []sim.Config
	for i := range uint64(*runs) {
		configs = append(configs, sim.DefaultConfig(first+i, workloads))
		if workloads == sim.AllWorkloads && i%feedsEvery == feedsEvery-1 {
			configs = append(configs, sim.DefaultConfig(first+i, sim.WithFeeds), sim.DefaultConfig(first+i, sim.WithRanges), sim.DefaultConfig(first+i, sim.WithIndexes))
			configs = append(configs, sim.DefaultConfig(first+i/feedsEvery, sim.WithRaise)) // its seed chooses the replicas
			configs = append(configs, sim.DefaultConfig(first+i, sim.WithSites), sim.DefaultConfig(first+i, sim.WithTransactions))
			configs = append(configs, sim.DefaultConfig(first+i, sim.WithStaleOwner), sim.DefaultConfig(first+i, sim.WithBatches))
			configs = append(configs, sim.DefaultConfig(first+i/feedsEvery, sim.WithJoints)) // its seed chooses the members
		}
	}
	var all []plannedRun
	if *replay && !planted && *runs > 1 {
		all = pinnedRuns(workloads)
	}
	for _, c := range configs {
		if *aged && !planted && c.Seed%7 < 4 { // the seeds of plants stand for young clusters
			c.Aged = true
		}
		all = append(all, plannedRun{config: c})
	}
	out := outcome{reached: make(map[string]int), in: make(map[string]int)}
	next := make(chan plannedRun)
	var running sync.WaitGroup
	for range *workers {
		running.Go(func() {
			for r := range next {
				if !out.hasFailed() {
					out.run(t, r)
				}
			}
		})
	}
	for _, r := range all {
		next <- r
	}
	close(next)
	running.Wait()
	if t.Failed() {
		return // The output ends with the violation.
	}
	for _, state := range slices.Sorted(maps.Keys(out.reached)) {
		t.Logf("reached %8d times, in %6d of %d runs: %s", out.reached[state], out.in[state], out.runs, state)
	}
	t.Logf("%d of %d runs tell nothing: of too many operations the outcome is unknown", out.empty, out.runs)
	for _, state := range wantedStates(workloads, *runs) {
		if out.reached[state] == 0 {
			t.Errorf("no run got into this state: %s", state)
		}
	}
}

func (o *outcome) hasFailed() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failed
}

// plannedRun is a run, and the states that it has to get into.
type plannedRun struct {
	config    sim.Config
	situation []string
}

// missedStates returns those of the given states that a run has not got into.
func missedStates(report sim.Report, states []string) []string {
	return slices.DeleteFunc(slices.Clone(states), func(state string) bool { return report.Reached[state] > 0 })
}

// run carries out one run and adds it to the others.
func (o *outcome) run(t *testing.T, r plannedRun) {
	c := r.config
	s := c.Seed
	report, err := sim.Run(c)
	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil {
		t.Errorf("seed %d: %v", s, err)
		o.failed = true
		return
	}
	o.runs++
	for state, n := range report.Reached {
		o.reached[state] += n
		o.in[state]++
	}
	if *find != "" && len(missedStates(report, strings.Split(*find, ";"))) == 0 {
		t.Logf("found: workloads %s, seed %d, aged %v", c.Workloads, s, c.Aged)
	}
	if missed := missedStates(report, r.situation); len(missed) > 0 {
		t.Errorf("the pinned seed %d no longer gets into %q, probably because random draws have changed\n"+
			"find another: go test ./internal/testing/sim -v -run '^TestRuns$' -sim.regressions=false -sim.workloads %s -sim.aged=%v -sim.find %q",
			s, missed, c.Workloads, c.Aged, strings.Join(r.situation, ";"))
	}
	if report.TellsNothing() {
		o.empty++
		t.Logf("seed %d: of %d of %d operations the outcome is unknown: not a pass (faults: %q)", s, report.Unknown, report.Operations, report.Faults)
	}
	if o.failed {
		return
	}
	if *history != "" && (*runs == 1 || len(report.Violations) > 0) {
		if err := os.WriteFile(*history, report.History, 0o644); err != nil {
			t.Error(err)
		}
	}
	if len(report.Violations) == 0 {
		return
	}
	o.failed = true
	for _, v := range report.Violations {
		t.Errorf("seed %d: %s", s, v)
	}
	for _, k := range report.Keys[:min(1, len(report.Keys))] {
		t.Logf("the history of %s:\n%s", k, historyOf(report.History, k))
	}
	t.Logf("faults: %q\nreplay: go test ./internal/testing/sim -run '^TestRuns$' -sim.runs 1 -sim.seed %d -sim.workloads %s -sim.aged=%v -sim.history /tmp/sim.history", report.Faults, s, c.Workloads, c.Aged)
}

// historyLines bounds what is printed of a history: its end, which tells most.
const historyLines = 150

// historyOf is what a history has of one key, and of faults and members.
func historyOf(all []byte, key string) string {
	var lines []string
	for line := range strings.Lines(string(all)) {
		_, what, _ := strings.Cut(line, " ")
		who, _, _ := strings.Cut(what, " ")
		isClient := strings.HasPrefix(who, "c")
		if !isClient || strings.Contains(line, " "+key+" ") || strings.Contains(line, " "+key+":") {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines[max(0, len(lines)-historyLines):], "")
}

// TestSameSeedSameHistory runs some seeds twice.
func TestSameSeedSameHistory(t *testing.T) {
	seeds := uint64(5)
	if testing.Short() {
		seeds = 1
	}
	for i := range seeds {
		first, err := sim.Run(sim.DefaultConfig(*seed+i, sim.AllWorkloads))
		if err != nil {
			t.Fatal(err)
		}
		again, err := sim.Run(sim.DefaultConfig(*seed+i, sim.AllWorkloads))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(first.History, again.History) {
			t.Fatalf("seed %d: two histories, of %d and %d bytes:\n%s", *seed+i, len(first.History), len(again.History), fork(first.History, again.History))
		}
		if first.Operations < 1000 || len(first.Faults) < 3 {
			t.Fatalf("seed %d: %d operations and %d kinds of fault, want 1000 and 3", *seed+i, first.Operations, len(first.Faults))
		}
		last := first.History[bytes.LastIndexByte(first.History[:len(first.History)-1], '\n')+1:]
		at, err := time.ParseDuration(string(last[:bytes.IndexByte(last, ' ')]))
		if err != nil || at < time.Minute {
			t.Fatalf("seed %d: the last event is at %v, want a minute at the least (%v)", *seed+i, at, err)
		}
	}
}

// Mirrors and transactions are the only parts of a run that have coroutines. Every third seed with sites has mirrors.
func TestSameSeedSameHistoryWithMirrors(t *testing.T) {
	checkSameHistory(t, sim.DefaultConfig(3**seed, sim.WithSites), " copies from ")
}

func TestSameSeedSameHistoryWithTransactions(t *testing.T) {
	checkSameHistory(t, sim.DefaultConfig(*seed, sim.WithTransactions), " in a transaction")
}

func TestSameSeedSameHistoryWithJoints(t *testing.T) {
	checkSameHistory(t, sim.DefaultConfig(*seed, sim.WithJoints), " in a transaction")
}

func TestSameSeedSameHistoryWithBatches(t *testing.T) {
	checkSameHistory(t, sim.DefaultConfig(*seed, sim.WithBatches), " in a transaction")
}

func checkSameHistory(t *testing.T, c sim.Config, wanted string) {
	var histories [2][]byte
	for i := range histories {
		report, err := sim.Run(c)
		if err != nil {
			t.Fatal(err)
		}
		histories[i] = report.History
	}
	if !bytes.Contains(histories[0], []byte(wanted)) {
		t.Fatalf("the history lacks %q", wanted)
	}
	if !bytes.Equal(histories[0], histories[1]) {
		t.Fatalf("two histories:\n%s", fork(histories[0], histories[1]))
	}
}

// fork is where two histories part.
func fork(a, b []byte) string {
	x, y := bytes.Split(a, []byte("\n")), bytes.Split(b, []byte("\n"))
	for i := range min(len(x), len(y)) {
		if !bytes.Equal(x[i], y[i]) {
			return fmt.Sprintf("line %d:\n%s\n%s", i, x[i], y[i])
		}
	}
	return "one ends before the other"
}
