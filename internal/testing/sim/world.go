package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Config describes a run. Equal configurations give equal histories.
type Config struct {
	Seed       uint64
	Members    int // at the beginning
	Replicas   int // at the beginning
	RaiseTo    int // the number of replicas in the end; 0 for no change
	Partitions int
	Keys       int // few, so that clients contend for them
	Clients    int
	Operations int           // over all clients
	Length     time.Duration // the shortest time before faults end
	SyncMax    time.Duration // the longest time for a sync, without faults
	DelayMax   time.Duration // the longest delay of a message, without faults
	// Faults lists the kinds of fault to inject. If it is empty, the seed chooses them.
	Faults []Fault
	// Workloads says which kinds of key the clients use.
	Workloads Workloads
	// Aged makes the cluster behave like one with many actors. Most members leave out their seen
	// vectors wherever they may, and clients often get shortened contexts.
	Aged bool
}

// Workloads is a choice of the workloads of a run.
type Workloads string

// The choices of workloads.
const (
	AllWorkloads Workloads = "all"
	// OnlyStrict has only strict keys, and more requests for them.
	OnlyStrict Workloads = "strict"
	// WithTransactions is OnlyStrict with transactions among the requests.
	WithTransactions Workloads = "transactions"
	// WithBatches is WithTransactions with the members' queues, in which transactions share reads. Most
	// requests go to one member. The queues spare most conflicts, so WithTransactions goes without them.
	WithBatches Workloads = "batches"
	// WithJoints is WithBatches with joint writes. The keys begin with the same three owners.
	WithJoints Workloads = "joints"
	// WithoutStrict has neither strict keys nor the faults that aim at them. So a change to these
	// does not alter what a seed stands for.
	WithoutStrict Workloads = "others"
	// WithFeeds has all workloads, with fewer requests. Their bucket types keep change feeds, and readers follow these.
	WithFeeds Workloads = "feeds"
	// WithRanges has all workloads, with fewer requests. Some tables have collections, and readers list ranges of keys.
	WithRanges Workloads = "ranges"
	// WithIndexes adds secondary indexes with their queries, dropped buckets and deleted bucket types.
	WithIndexes Workloads = "indexes"
	// WithRaise raises the number of replicas from 1 to 3, from 3 to 5, or from 1 to 5. The seed
	// also chooses whether the run has feeds or indexes.
	WithRaise Workloads = "raise"
	// WithSites has three linked clusters, which differ in members, partitions and replicas.
	WithSites Workloads = "sites"
	// WithStaleOwner has one fault and no other workloads: see runStaleOwner. A run is very short.
	WithStaleOwner Workloads = "stale"
	// ManyMembers has 300 members, and no bucket types with n=all. A run takes a minute or two.
	ManyMembers Workloads = "many"
)

// HasOnlyStrict reports whether all keys of a run are strict.
func (w Workloads) HasOnlyStrict() bool {
	return w == OnlyStrict || w == WithTransactions || w == WithBatches || w == WithJoints
}

// DefaultConfig returns a run of one minute with five members, a few busy clients, and faults
// chosen by the seed. With only strict keys, every third seed has five replicas on six members.
func DefaultConfig(seed uint64, workloads Workloads) Config {
	c := Config{
		Seed: seed, Members: 5, Replicas: 3, Partitions: 8, Keys: 6, Clients: 10, Operations: 1000,
		Length: time.Minute, SyncMax: 25 * time.Millisecond, DelayMax: 10 * time.Millisecond, Workloads: workloads,
	}
	if workloads == WithFeeds || workloads == WithRanges || workloads == WithIndexes {
		c.Clients, c.Operations = 4, 300
	}
	if workloads == WithRaise {
		shapes := [...][3]int{{1, 1, 3}, {3, 3, 5}, {4, 1, 3}, {6, 3, 5}, {2, 1, 5}}
		shape := shapes[seed%uint64(len(shapes))]
		c.Members = shape[0]
		c.Replicas = shape[1]
		c.RaiseTo = shape[2]
		c.Clients = 6
		c.Operations = 600
	}
	if workloads == WithSites {
		c.Keys = 0
	}
	if workloads == WithStaleOwner {
		c.Keys = 0
		c.Faults = []Fault{FaultCrash, FaultEmptied}
		c.Aged = true
	}
	if workloads == ManyMembers {
		c.Members, c.Partitions = 300, 256
	}
	if c.Workloads.HasOnlyStrict() {
		c.Keys = 0
		c.Clients = 0
		c.Operations = 0
		if seed%3 == 0 {
			c.Members, c.Replicas = 6, 5
		}
	}
	if workloads == WithJoints {
		shapes := [...][2]int{{3, 0}, {4, 0}, {5, 0}, {3, 0}, {4, 0}, {5, 5}}
		shape := shapes[seed%uint64(len(shapes))]
		c.Members = shape[0]
		c.Replicas = 3
		c.RaiseTo = shape[1]
	}
	return c
}

// Report is the outcome of a run.
type Report struct {
	History    []byte   // what happened, a line each
	Faults     []Fault  // the kinds of fault in the run
	Violations []string // the promises that ringd broke
	// Keys lists the keys that the violations mention.
	Keys []string
	// Operations counts the clients' operations. Unknown counts those with an unknown outcome.
	Operations, Unknown int
	// Reached counts the states that a run is meant to get into.
	Reached map[string]int
}

// unknownMax is the percentage of unknown outcomes above which a run proves nothing.
const unknownMax = 20

// TellsNothing reports whether too many operations had an unknown outcome for the run to count as a pass.
func (r Report) TellsNothing() bool { return r.Unknown*100 > r.Operations*unknownMax }

// world is a simulated cluster.
type world struct {
	*timeline
	config Config
	// federation and site are set if the cluster is one of several sites.
	federation *federation
	site       string
	// homeTerm is the site's last term as the home of the type in federation.homes. Each promotion begins
	// a new term.
	homeTerm int
	members  []*member // including those that have left
	named    int
	byID     map[ring.MemberID]*member
	raft     *fakeRaftLog
	net      *network
	faults   faultState
	key      causal.ContextKey
	check    *checker
	// counted are the increments of each counter.
	counted       []incrementCounts
	tables        []*tableWorkload
	dropWorkloads []*dropWorkload
	singles       []*singleWriterKey
	limits        limits
	feeds         feedState
	// loaded are the keys of the bundles so far.
	loaded []string
	// strictKeys is empty in a run without strict keys. strictClients counts the clients that were started for them.
	strictKeys    []*strictKey
	strictClients int
	// reaped counts the deleted keys that each owner has reaped.
	reaped map[ring.PartitionID]map[ring.MemberID]int
	// recovered is true once a recovery has gone back to earlier owners or bucket types. These
	// owners may lack acknowledged writes, so majority reads may be stale until repair ends.
	recovered bool
	// lostTypes are the bucket types that only a lost log knew, until an operator has created them again.
	lostTypes []replica.BucketType
	// healed is true once faults have ended. settled is true once members begin no new work.
	healed, settled bool
	// committedAt is when an operator has last committed a change of the members or the replicas.
	committedAt time.Time
	clients     int // the number of clients that have operations left
}

// newWorld returns a cluster without members, whose faults and limits are drawn.
func newWorld(tl *timeline, config Config) *world {
	w := &world{
		timeline: tl, config: config,
		byID:   make(map[ring.MemberID]*member),
		reaped: make(map[ring.PartitionID]map[ring.MemberID]int),
		key:    causal.NewContextKey([]byte("simulated cluster")),
	}
	w.net = &network{w: w, links: make(map[[2]*member]*link), delayMax: config.DelayMax}
	w.pickFaults()
	w.pickLimits()
	return w
}

// Run carries out one run.
func Run(config Config) (Report, error) {
	switch config.Workloads {
	case WithSites:
		return runSites(config)
	case WithStaleOwner:
		return runStaleOwner(config)
	}
	w := newWorld(newTimeline(config.Seed), config)
	w.pickStrictKeys()
	w.pickFeeds()
	w.check = newChecker(w)
	if err := w.build(); err != nil {
		return Report{}, err
	}
	if w.hasJoints() {
		w.alignStrictKeys()
	}
	w.scheduleFaults()
	w.runRaise()
	if !config.Workloads.HasOnlyStrict() {
		w.startClients()
		w.runAudits()
		w.runCounting()
		w.runLeases()
		w.runSingles()
		w.runTables()
		w.runDropWorkloads()
		w.runLoader()
	}
	if w.hurriesOrphans() {
		w.runStrays()
	}
	w.runStrict()
	w.runFeeds()
	for w.clients > 0 || w.now.Before(begin.Add(config.Length)) {
		w.drainUntil(w.now.Add(100 * time.Millisecond))
	}
	w.heal()
	w.settle()
	w.converge()
	w.reapAll()
	w.converge()
	w.checkTrees()
	w.check.final()
	w.finalCounts()
	w.finalRows()
	w.useStrictKeys()
	w.outliveRetention()
	w.forget()
	w.awaitNoTombstones()
	w.finalFeeds()
	w.finalStrict()
	w.check.final()
	w.finalCounts()
	w.finalRows()
	w.loseBlocks()
	w.loseSilently()
	return w.report(), nil
}

func (w *world) report() Report {
	return Report{
		History: w.history.Bytes(), Faults: w.faults.kinds, Violations: w.check.violations,
		Keys:       slices.Sorted(maps.Keys(w.check.keys)),
		Operations: w.check.operations, Unknown: w.check.unknown, Reached: w.reached,
	}
}

// build starts the first members, and gives them the slots.
func (w *world) build() error {
	var err error
	w.raft, err = newFakeRaftLog(w)
	if err != nil {
		return err
	}
	for range w.config.Members {
		if _, err := w.join(); err != nil {
			return err
		}
	}
	planned, err := w.raft.state.Planned()
	if err != nil {
		return err
	}
	placement, err := ring.Plan(planned.Ring, planned.Candidates())
	if err != nil {
		return err
	}
	c := w.raft.state.CommitOf(placement, false)
	if err := w.raft.apply(state.Command{CommitPlan: &c}); err != nil {
		return err
	}
	for _, m := range w.members {
		m.state = w.raft.state
		m.start()
	}
	w.drainUntil(w.now.Add(time.Second))
	return nil
}

func (w *world) chance(percent int) bool { return !w.healed && w.rng.IntN(100) < percent }

// heal ends all faults and starts all members.
func (w *world) heal() {
	w.healed = true
	w.log("heal")
	for _, number := range slices.Sorted(maps.Keys(w.faults.undo)) {
		w.close(number)
	}
	for _, l := range w.net.links {
		l.cuts = 0
	}
	w.raft.outUntil = time.Time{}
	for _, m := range w.members {
		m.lagUntil = time.Time{}
		m.ignorantUntil = time.Time{}
		m.pausedUntil = time.Time{}
		m.disk.FailNextSync(nil)
		m.disk.FailNextApply(nil)
		if !m.restored {
			m.start()
		}
		if m.dead {
			w.replaceLater(m)
		}
	}
}
