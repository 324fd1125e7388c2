package upkeep

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// Machine is the state machine that schedules a member's background maintenance. It is not safe for
// concurrent use.
type Machine struct {
	config Config
	now    time.Time
	// look is the most recent Look event.
	look Look

	// actions collects the results of the current call to Step.
	actions []Action
	// open maps the id of each unfinished action to its completion callback.
	open map[uint64]func(Done)
	last uint64 // the most recently assigned action id
	// transfers is the number of running transfers that the setting transfer_concurrency limits.
	transfers int
	// transfersOf counts the running transfers by kind.
	transfersOf map[handoff.Kind]int

	arrivals    slotArrivals
	moves       moveTracker
	former      unownedDataCleanup
	losses      dataLossTracker
	antiEntropy antiEntropyState
	hints       hintedHandoffState
	corruption  corruptionTracker
	reaping     tombstoneGCState
	sweeping    expirySweepState
	settling    intentCleanup
	indexing    indexBuildState
	clearing    deletedTypeCleanup
	emptied     emptiedBuckets
	leaving     decommissionState

	scrubbing scrubState
	backlogs  backlogTracker
	// unverified is the queue of the vnodes that verify their records. The first one is scanning.
	unverified []ring.PartitionID
	// verification is the progress of that scan.
	verification Verification
}

// New returns the maintenance state machine for a member whose process has just started. The first
// event passed to Step must be a [Look].
func New(c Config) *Machine {
	m := &Machine{config: c, open: make(map[uint64]func(Done))}
	m.transfersOf = make(map[handoff.Kind]int)
	m.arrivals.notified = make(map[ring.Slot]uint64)
	m.moves = newMoveTracker()
	m.former = newUnownedDataCleanup()
	m.losses.lacking = make(map[ring.PartitionID]*incompleteVnode)
	m.losses.unchecked = make(map[ring.PartitionID]bool)
	m.antiEntropy = newAntiEntropyState(c.Random)
	m.hints = newHintedHandoffState()
	m.corruption.records = make(map[recordKey]*pendingRestore)
	m.reaping.running = make(map[ring.PartitionID]bool)
	m.reaping.kept = make(map[ring.PartitionID]replica.ReapAnswer)
	m.reaping.orphans = make(map[ring.PartitionID]*orphanSet)
	m.sweeping.left = make(map[ring.PartitionID]leftKeys)
	m.settling.watched = make(map[ring.PartitionID]replica.Key)
	m.indexing.pending = make(map[ring.PartitionID]bool)
	m.emptied.buckets = make(map[recordKey]bool)
	m.backlogs = backlogTracker{pairs: make(map[handoff.Pair]*missedChangeCount), up: make(map[ring.MemberID]bool)}
	if c.Scrub != nil {
		m.scrubbing.record = *c.Scrub
	}
	return m
}

// Event is an input to [Machine.Step]: one of [Look], [Done], [Noticed], [Compare], [CheckTree],
// [Sweep] and [StartScrub].
type Event interface{ event() }

// Look is the event that makes the machine start any work that is due. The caller sends one soon
// after other events, and at least once a second.
type Look struct {
	State *state.State
	// Up reports whether another member can be reached, as far as this member knows.
	Up func(ring.MemberID) bool
	// Overloaded is true if the member is shedding client requests. Background work then uses a smaller
	// share of the resources.
	Overloaded bool
	// ExpiredBy returns a time that most members' clocks have reached. Values that expire up to then
	// may be deleted permanently. It returns false if no such time is known.
	ExpiredBy func() (time.Time, bool)
}

// Done says that an action has ended.
type Done struct {
	ID uint64
	// Answer is the answer to an Ask, or nil if there was none.
	Answer replica.Message
	// Err is the error of a failed action, other than an [Ask]. It is nil if the action succeeded.
	Err error
	// Scrub is the result of a ScrubTables.
	Scrub ScrubRecord
}

// Noticed is the event that delivers a notification from one of the member's vnodes.
type Noticed struct{ vnode.Notice }

func (Look) event()      {}
func (Done) event()      {}
func (Noticed) event()   {}
func (Compare) event()   {}
func (CheckTree) event() {}

// Action is what the caller of Step has to do. When it has ended, the caller sends a Done with the same ID.
type Action struct {
	ID uint64
	// Do is an Ask, Transfer, GiveBack, Reclaim, ReclaimBucket, Delete, Settle, Confirm, Propose,
	// Pause, ScrubTables or SaveScrub.
	Do any
}

// Ask is an action: send a message to a vnode of any member, this one included.
type Ask struct {
	To        ring.MemberID
	Partition ring.PartitionID
	// Fallback is true if the message is for the part of the vnode that keeps hints, not for the owner
	// of a replica slot.
	Fallback bool
	Message  replica.Message
}

// Transfer is an action: run an op of package handoff to its end. The op may send objects, or only compare
// vnodes.
type Transfer struct {
	Partition ring.PartitionID
	Op        handoff.Op
	// Epoch is the epoch of the ring that Op was made for. Its messages have to carry it, even if
	// the member has a newer ring by now. Zero stands for the member's ring.
	Epoch ring.Epoch
}

// Propose is an action: propose a command to the raft log, and wait until it is decided.
type Propose struct{ Command state.Command }

// Step takes an event and returns what has to be done.
func (m *Machine) Step(now time.Time, e Event) []Action {
	m.now, m.actions = now, nil
	switch e := e.(type) {
	case Look:
		m.lookFor(e)
	case Done:
		if then, ok := m.open[e.ID]; ok {
			delete(m.open, e.ID)
			then(e)
		}
	case Noticed:
		m.notice(e.Notice)
	case Compare:
		m.compare(e)
	case CheckTree:
		m.checkTree(e)
	case Sweep:
		m.sweepOwned(e)
	case StartScrub:
		m.askForScrub(e)
	}
	return m.actions
}

// lookFor begins all work that is due.
func (m *Machine) lookFor(l Look) {
	m.look = l
	m.followMoves()
	if !l.State.Ring.HasOwners() {
		clear(m.former.suspects) // no partition ever had an owner, so there is no leftover data to look for
		m.leave()
		return
	}
	m.notifyArrivals()
	m.workOnMoves()
	m.finishMoves()
	m.findLosses()
	m.followOwners()
	m.startCompares()
	m.startDeliveries()
	m.startSuspectChecks()
	m.startRestores()
	m.startReaping()
	m.startSweep()
	m.startSettling()
	m.startIndexing()
	m.startIndexSweep()
	m.startClearing()
	m.startReclaimingBuckets()
	m.startScrub()
	m.countBacklogs()
	m.clearFormer()
	m.leave()
}

// notice handles a notification from a local vnode.
func (m *Machine) notice(n vnode.Notice) {
	switch n.Kind {
	case vnode.NoticeHintStored:
		m.hints.noted[n.Partition] = true
	case vnode.NoticeDamaged:
		m.recordCorruption(n.Partition, n.Key)
	case vnode.NoticeUnindexed:
		m.indexing.pending[n.Partition] = true
		m.indexing.sweep.pending = true
	case vnode.NoticeUnsettled:
		m.settling.watched[n.Partition] = replica.Key{}
	case vnode.NoticeUnverified:
		m.queueVerification(n.Partition)
	case vnode.NoticeEmptied:
		m.recordEmptied(n.Partition, n.Key)
	case vnode.NoticeDropped:
		m.forgetCorruption(n.Partition)
	case vnode.NoticeIncomplete, vnode.NoticeVnodeFailed:
		// A failed vnode only finds out that it can serve again when it gets a message, so ask it again.
		m.losses.settled = false
	case vnode.NoticeWhole, vnode.NoticeLossAccepted:
		delete(m.losses.lacking, n.Partition)
	}
}

// clusterState returns the cluster state from the most recent Look event.
func (m *Machine) clusterState() *state.State { return m.look.State }

func (m *Machine) ring() *ring.Ring { return m.look.State.Ring }

// ownerFor returns the member that should receive the data for replica slot s. If disaster recovery
// has restored a ring without that slot, it returns the first owner, which holds all keys.
func (m *Machine) ownerFor(s ring.Slot) ring.MemberID {
	owners := m.ring().Owners(s.Partition)
	if s.Index >= len(owners) {
		return owners[0]
	}
	return owners[s.Index]
}

// reaches reports whether a member can be reached, this one included.
func (m *Machine) reaches(id ring.MemberID) bool { return id == m.config.Self || m.look.Up(id) }

func (m *Machine) leaves() uint32 { return m.config.leaves(m.ring()) }

func (c *Config) leaves(r *ring.Ring) uint32 { return cmp.Or(c.Leaves, replica.Leaves(r.Partitions())) }

// do adds an action to those that Step returns. The callback runs when the action has ended.
func (m *Machine) do(what any, then func(Done)) {
	m.last++
	m.open[m.last] = then
	m.actions = append(m.actions, Action{ID: m.last, Do: what})
}

// ask sends a message to the vnode of p at a member, and passes the answer to the callback. The
// callback's argument ok is false if the vnode did not answer, or refused.
func ask[A replica.Message](
	m *Machine, to ring.MemberID, p ring.PartitionID, question replica.Message, then func(answer A, ok bool),
) {
	m.do(Ask{To: to, Partition: p, Message: question}, func(d Done) {
		answer, ok := d.Answer.(A)
		then(answer, ok)
	})
}

// askOwn is like the function ask, but addresses the local vnode of partition p.
func askOwn[A replica.Message](m *Machine, p ring.PartitionID, question replica.Message, then func(answer A, ok bool)) {
	ask(m, m.config.Self, p, question, then)
}

// transfersMax returns the limit of transfers. It is lower while the member is overloaded.
// Transfers that have already begun go on, even above the lower limit.
func (m *Machine) transfersMax() int {
	return Share(m.look.Overloaded, m.clusterState().Settings.TransferConcurrency)
}

// hasCapacity reports whether another scheduled anti-entropy session may begin. Such sessions yield to
// transfers of all kinds.
func (m *Machine) hasCapacity() bool { return m.transfers < m.transfersMax() }

// hasCapacityFor reports whether another transfer of the given kind may begin. Each kind is limited
// separately, so that it never waits behind another kind, which may run for hours.
func (m *Machine) hasCapacityFor(kind handoff.Kind) bool {
	return m.transfersOf[kind] < m.transfersMax()
}

// transfer begins an op of package handoff, and runs the callback when the op has ended. The caller
// has checked that there is capacity for it.
func (m *Machine) transfer(p ring.PartitionID, op handoff.Op, then func(error)) {
	kind := op.Progress().Kind
	m.transfers++
	m.transfersOf[kind]++
	m.do(Transfer{Partition: p, Op: op, Epoch: m.ring().Epoch()}, func(d Done) {
		m.transfers--
		m.transfersOf[kind]--
		then(d.Err)
	})
}

// propose proposes a command to the raft log, and runs the callback when the command is decided.
func (m *Machine) propose(c state.Command, then func(error)) {
	m.do(Propose{Command: c}, func(d Done) { then(d.Err) })
}

// overloadedShare is the factor by which the budgets for background work are reduced while the
// member sheds client requests. A quarter of each budget is enough for moves and repairs to finish.
const overloadedShare = 4

// Share returns how much of a budget background work may use, depending on whether the member is overloaded.
func Share[N int | int64](overloaded bool, budget N) N {
	if overloaded {
		return max(budget/overloadedShare, 1)
	}
	return budget
}

// each runs the asynchronous function do on every element of things, in order, with at most limit
// calls unfinished at a time. A call finishes by calling done(). When all have finished, then() is
// called.
func each[T any](limit int, things []T, do func(thing T, done func()), then func()) {
	var next, running int
	var starting, ended bool
	var start func()
	start = func() {
		starting = true
		for running < limit && next < len(things) {
			running++
			next++
			do(things[next-1], func() {
				running--
				if !starting {
					start()
				}
			})
		}
		starting = false
		if running == 0 && !ended {
			ended = true
			then()
		}
	}
	start()
}
