package handoff

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Session is an anti-entropy session: it compares two owners of a partition, and sends each the
// writes that it lacks.
//
// First, Session records each side's seen vector, which covers the writes that the side has
// merged. Then it compares the two Merkle trees, descends where they differ, and sends objects. At
// the end, each side has every write that the other's recorded vector covers, and adds that vector
// to its own.
//
// Some keys differ only because a write is on its way to one of the owners. So Session pauses between the
// comparison of the hashes and that of the keys. Most of these keys agree by then.
//
// To list all keys of a Merkle tree leaf, a vnode may have to scan its partition. So Session tries
// cheaper methods first. Each applies to the leaves that are still *unexplained*, meaning that
// their differing keys are not yet known:
//
//  1. It asks what the vnodes can list without a scan (session_tree.go).
//  2. It searches their key logs (session_log.go).
//  3. If many leaves are left, it compares them in key order, and starts over (session_scan.go). A
//     rebuild begins here.
//  4. It has the vnodes index the remaining leaves, and list all their keys.
//
// There are two special cases:
//
//   - The peer owns no slot, and holds a copy of the keys with n=all. Both sides get the values
//     that they lack. But the owner never drops a value because of a copy: it ignores what the copy
//     has *seen*.
//   - Self has given its slot away (SessionConfig.Former). Then objects are only sent from Self to Peer,
//     and neither side changes its seen vector, because Self is about to drop its data.
type Session struct {
	config   SessionConfig
	calls    callTable
	progress Progress
	sides    [2]antiEntropySide

	classes   []int               // the replication classes left to compare; the first is in progress
	ranges    []replica.LeafRange // the ranges whose hashes are compared next
	leaves    []uint32            // the differing leaves of the current Merkle tree
	recheckAt time.Time           // when the pause set by SessionConfig.SecondLook ends
	// unexplained is the set of Merkle tree leaves whose hashes differ, and whose differing keys have
	// not been found yet.
	unexplained map[uint32]bool
	search      keyLogSearch
	scan        orderedScan
	// indexed holds the leaves whose keys both vnodes have indexed, and can now list without another
	// scan.
	indexed []uint32
	// hasWithheld is true if a key was skipped because an apparent deletion could also be a record lost
	// on disk (see leafChunk.unproven).
	hasWithheld bool
	// expected estimates how many objects the session sends in all.
	expected int
	// deleted counts the compared keys of which Self has no value.
	deleted int
	// isConcurrent is true if the session neither waits for nor blocks other sessions of its vnodes.
	// That is safe, but may send an object twice.
	isConcurrent bool
	// hasSkipped is true if a Merkle tree leaf that kept changing was left for a later session (see
	// SessionConfig.Rehearsal).
	hasSkipped bool
	// hasDescended is true if Merkle tree hashes were read since the last check that neither side has
	// restarted or lost data.
	hasDescended bool
	stage        antiEntropyStage
	chunk        leafChunk
	// clean is true as long as everything that differed was compared and sent.
	clean    bool
	waiting  int  // answers that have not come yet
	busy     bool // the session could not begin: a vnode was in another session, or overloaded
	finished bool
	err      *replica.Error
}

// SessionConfig says what a Session compares, and how.
type SessionConfig struct {
	Partition ring.PartitionID
	// Self is the member that runs the session, and Peer is the other one. SelfSlot and PeerSlot
	// are their replica slots in the partition, numbered from 0. If Peer is not an owner and only holds
	// a copy of the keys with n=all, PeerSlot equals Replicas.
	Self, Peer         ring.MemberID
	SelfSlot, PeerSlot int
	// Former is true if the local member no longer owns the replica slot SelfSlot. The member then only
	// sends objects, and receives none.
	Former bool
	// Receipt, if set, is the proof that a finished move transferred all of the local member's data to
	// the peer. While it is valid, the session skips the comparison.
	Receipt  Receipt
	Replicas int    // the number of slots in a partition
	Leaves   uint32 // the number of leaves in each Merkle tree
	// FirstReplicas is the number of replicas that the cluster began with. Zero stands for Replicas.
	FirstReplicas int
	// BucketType, if set, limits the session to the keys of one bucket type. Class identifies that
	// type's Merkle tree, which all types with the same replica count share.
	BucketType string
	Class      int
	// SecondLook is the pause between comparing the hashes and comparing the keys. It lets writes in
	// flight reach both sides.
	SecondLook time.Duration
	// Rehearsal is true if another session will follow when the writes have stopped. This session may
	// then skip Merkle tree leaves that keep changing. If it does, neither side changes its seen
	// vector.
	Rehearsal bool
	Sending   Sending
}

func (c *SessionConfig) classes() replica.Classes {
	return replica.Classes{First: cmp.Or(c.FirstReplicas, c.Replicas), Replicas: c.Replicas}
}

// SecondLook is the default for SessionConfig.SecondLook. It is ample time for a write in flight
// to reach all owners.
const SecondLook = 500 * time.Millisecond

// antiEntropySide is the state of one of the two vnodes in an anti-entropy session.
type antiEntropySide struct {
	id          ring.MemberID
	captured    bool          // true once the vnode has begun the session and its status is recorded below
	seen        causal.Vector // the vnode's durable seen vector when the session began
	imported    replica.Imports
	incarnation uint64 // the vnode's replica.StatusAnswer.Incarnation when the session began
	incomplete  bool   // the vnode lacks data
	closed      int64  // the vnode's cutoff time for exactly-once requests (replica.StatusAnswer.Closed)
	hasKeyLog   bool
	keys        []uint64 // the number of keys in each Merkle tree, by class
	cursor      replica.ScanCursor
	roots       map[int]uint64
	hashes      []uint64 // the last answer to replica.Hashes
	sender      Sender   // sends objects of the other side to this one
}

type antiEntropyStage uint8

const (
	capturing antiEntropyStage = iota
	descending
	pausing
	comparing
	adopting
	releasing
)

// These limit one step of an anti-entropy session. A step lists the entries of at most leavesAtOnce
// Merkle tree leaves, compares the metadata of at most keysAtOnce keys, or asks for the hashes of
// at most rangesAtOnce ranges of leaves.
const (
	leavesAtOnce = 64
	keysAtOnce   = 256
	rangesAtOnce = 16
)

// leafChunk is the batch of differing leaves that is being compared.
type leafChunk struct {
	leaves   []uint32
	isQuick  bool                     // the vnodes may list only the keys that they can find without a scan
	listings int                      // how many times the keys of these leaves have been listed
	guesses  map[uint32][]replica.Key // the recently changed keys of each leaf, sent as replica.Entries.Keys
	entries  [2][]replica.Entry
	// unproven holds the keys whose listed state has not been verified against the hash of their Merkle
	// tree leaf. If a vnode lacks a value of such a key, its disk may have lost the record, so the
	// value must not be treated as deleted.
	unproven map[replica.Key]bool
	// unlisted holds the keys that only one side has named in a quick listing.
	unlisted map[replica.Key]differingEntry
	// A side may list only some keys of a Merkle tree leaf, and return one hash for all the others.
	// rests holds these hashes by leaf and side. lastRests holds those of the previous listing.
	rests, lastRests map[uint32][2]uint64
	keys             []replica.Key // differing keys whose metadata has not been compared yet
	heads            [2]replica.HeadsAnswer
	toSend           [2]sendQueue // what is to be sent to each side
}

// NewSession returns the op that runs an anti-entropy session between c.Self and c.Peer.
func NewSession(c SessionConfig) *Session {
	x := &Session{
		config:   c,
		clean:    true,
		progress: Progress{Kind: KindAntiEntropy, Partition: c.Partition, From: c.Self, To: c.Peer},
	}
	for i, id := range []ring.MemberID{c.Self, c.Peer} {
		x.sides[i].id = id
		x.sides[i].sender = Sender{
			to: id, sending: c.Sending, calls: &x.calls, progress: &x.progress,
			acked:  func(time.Time, []replica.Item, *Effects) {},
			failed: x.fail,
		}
	}
	return x
}

// NewConcurrentSession is like NewSession, but does not wait for the vnodes' other anti-entropy
// sessions to end. The session fails if either vnode is recovering from data loss.
func NewConcurrentSession(c SessionConfig) *Session {
	x := NewSession(c)
	x.isConcurrent = true
	return x
}

// Progress implements Op.
func (x *Session) Progress() Progress {
	p := x.progress
	if !x.finished {
		p.Left = max(x.expected, p.Total) - p.Done
	}
	return p
}

// Agreed reports whether everything that differed was compared and sent. It is false if only one
// bucket type was compared. The answer is valid once the session has finished without an error.
func (x *Session) Agreed() bool { return x.clean && x.config.BucketType == "" }

// Busy reports whether the session did not begin, because one of the vnodes is in another session
// or is overloaded. The answer is valid once the session has failed.
func (x *Session) Busy() bool { return x.busy }

// Step implements Op.
func (x *Session) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	if _, ok := e.(replica.Begin); ok {
		// The peer is asked first. If it is in another session, this vnode need not begin one.
		x.capture(1, &fx)
		return fx
	}
	x.calls.dispatch(now, e, &fx)
	for x.advance(now, &fx) {
	}
	if x.finished {
		fx.Finished, fx.Err = true, x.err
	}
	return fx
}

func (x *Session) fail(err *replica.Error, _ *Effects) {
	if x.err == nil {
		x.err = wrapError(x.config.Partition, "anti-entropy", err)
	}
}

// ask sends a message to one side. The callback gets the answer, and reports whether it is of the right type.
func (x *Session) ask(i int, m replica.Message, fx *Effects, then func(m replica.Message) bool) {
	x.askPaced(i, m, 0, fx, then)
}

// askPaced is like ask, but first charges the throttle for bytes that were read.
func (x *Session) askPaced(i int, m replica.Message, bytes int, fx *Effects, then func(m replica.Message) bool) {
	x.waiting++
	x.calls.sendPaced(fx, bytes, replica.Send{
		To:      x.sides[i].id,
		Message: m,
	}, func(_ time.Time, m replica.Message, fx *Effects) {
		x.waiting--
		if !then(m) {
			x.fail(answerError(m), fx)
		}
	})
}

// capture begins the session at one side, and records the status of its vnode.
func (x *Session) capture(i int, fx *Effects) {
	var begin replica.Message = replica.BeginSession{}
	if x.isConcurrent {
		begin = replica.Status{}
	}
	x.ask(i, begin, fx, func(m replica.Message) bool {
		a, ok := m.(replica.StatusAnswer)
		if !ok {
			x.busy = answerError(m).Kind == replica.KindOverloaded
			return false
		}
		if a.Incomplete && x.isConcurrent {
			// A vnode that has lost data may still be rebuilding its Merkle trees. BeginSession waits for
			// that, but the Status request used here does not.
			x.fail(replica.Errorf(replica.KindUnavailable,
				"can't compare replicas: member %v lacks data and is still recovering it", x.sides[i].id), fx)
		}
		s := &x.sides[i]
		s.seen = a.Seen
		s.incarnation = a.Incarnation
		s.incomplete = a.Incomplete
		s.closed = a.Closed
		s.captured = true
		s.imported = a.Imported
		s.roots = make(map[int]uint64)
		s.hasKeyLog = a.HasKeyLog
		s.keys = a.Keys
		s.cursor = a.Cursor
		for _, r := range a.Roots {
			s.roots[r.Class] = r.Hash
		}
		x.progress.Read += int64(16 + 18*len(a.Seen) + 12*len(a.Roots))
		return true
	})
}

// advance takes the next step, and reports whether another one can follow at once. It returns false
// if the session waits for an answer or for the end of the pause.
func (x *Session) advance(now time.Time, fx *Effects) bool {
	if x.err == nil {
		x.calls.sendDelayed(now, x.config.Sending.Throttle, fx)
		for i := range x.sides {
			x.sides[i].sender.advance(now, fx)
		}
	}
	if x.err != nil && x.stage != releasing {
		x.release(fx)
		return true
	}
	if x.waiting > 0 {
		return false
	}
	switch x.stage {
	case capturing:
		if !x.sides[0].captured {
			x.capture(0, fx)
			return true
		}
		x.rank()
		x.beginClasses()
		x.beginDescent()
	case descending:
		return x.descend(now, fx)
	case pausing:
		if now.Before(x.recheckAt) {
			fx.Tick = x.recheckAt
			return false
		}
		x.stage = comparing
	case comparing:
		return x.compare(fx)
	case adopting:
		x.release(fx)
	case releasing:
		x.finished = true
		return false
	}
	return true
}

// rank gives the session the priority of a rebuild if an owner lacks data, whichever side has begun it.
func (x *Session) rank() {
	if x.toCopy() || (!x.sides[0].incomplete && !x.sides[1].incomplete) {
		return
	}
	x.progress.Priority = PriorityRebuild
	x.config.Sending = x.config.Sending.at(PriorityRebuild)
	for i := range x.sides {
		x.sides[i].sender.sending = x.config.Sending
	}
}

// toCopy reports whether the peer is not an owner, and only holds a copy of the keys with n=all.
func (x *Session) toCopy() bool { return x.config.PeerSlot == x.config.Replicas }

// compare performs the next step in repairing the differing Merkle tree leaves, which it handles in
// batches. It reports false if it must wait for transfers.
func (x *Session) compare(fx *Effects) bool {
	c := &x.chunk
	switch {
	case x.maySend(0) || x.maySend(1):
		for i := range c.toSend {
			if x.maySend(i) {
				x.sendNext(i, fx)
			}
		}
	case !x.sides[0].sender.idle() || !x.sides[1].sender.idle():
		return false
	case len(c.keys) > 0:
		x.askHeads(fx)
	case len(c.leaves) > 0:
		x.askEntries(fx)
	default:
		x.findMore(fx)
	}
	return true
}

// findMore selects the next batch of differing leaves to compare, or requests the information
// needed to select it.
func (x *Session) findMore(fx *Effects) {
	switch {
	case len(x.leaves) > 0:
		n := min(len(x.leaves), leavesAtOnce)
		x.chunk = leafChunk{leaves: x.leaves[:n:n], isQuick: true}
		x.leaves = x.leaves[n:]
	case len(x.search.queue) > 0:
		x.chunk = x.search.nextChunk()
	case x.scan.isRunning:
		x.continueScan(fx)
	case len(x.indexed) > 0:
		n := min(len(x.indexed), leavesAtOnce)
		x.chunk = leafChunk{leaves: x.indexed[:n:n]}
		x.indexed = x.indexed[n:]
	case len(x.unexplained) == 0:
		x.nextClass()
	case x.searchesLogs():
		x.askLogs(fx)
	case x.isWorthAScan(len(x.unexplained)):
		x.beginScan()
	default:
		x.indexLeaves(fx)
	}
}

// confirm fails the session if a side has lost data or restarted since the session began. That
// side's hashes may now omit a lost write which its recorded seen vector still covers.
func (x *Session) confirm(fx *Effects) {
	x.hasDescended = false
	for i := range x.sides {
		x.ask(i, replica.Status{}, fx, func(m replica.Message) bool {
			a, ok := m.(replica.StatusAnswer)
			if ok && a.Incarnation != x.sides[i].incarnation {
				x.fail(replica.Errorf(replica.KindAborted, "member %v lost data or restarted during the session",
					x.sides[i].id), fx)
			}
			return ok
		})
	}
}

// mayAdopt reports whether the comparison was complete, so that each side may add the other's seen
// vector to its own.
func (x *Session) mayAdopt() bool { return x.Agreed() && !x.config.Former && !x.hasSkipped }

// adopt tells each side that it now has all writes that the other had merged when the session
// began, so that it adds them to its seen vector. This applies only to keys with a replication
// factor that both sides store, because only those were compared.
func (x *Session) adopt(fx *Effects) {
	x.stage = adopting
	if !x.mayAdopt() {
		return
	}
	for i := range x.sides {
		if i == 0 && x.toCopy() {
			continue
		}
		to, from := &x.sides[i], &x.sides[1-i]
		slot := max(x.config.SelfSlot, x.config.PeerSlot)
		m := replica.AddSeen{
			From:        from.id,
			Incarnation: to.incarnation,
			Seen:        x.config.classes().SeenAt(slot, from.seen),
			Imported:    x.config.classes().ImportsAt(slot, from.imported),
			Complete:    !from.incomplete,
			Closed:      from.closed,
		}
		x.ask(i, m, fx, func(m replica.Message) bool {
			_, ok := m.(replica.AddSeenAnswer)
			return ok
		})
	}
}

// release ends the session on both sides. Nothing depends on the answers: a vnode that does not get
// the message ends the session by itself after a while.
func (x *Session) release(fx *Effects) {
	x.stage = releasing
	x.waiting = 0
	for i := range x.sides {
		if x.sides[i].captured && !x.isConcurrent {
			x.calls.send(fx, replica.Send{To: x.sides[i].id, Message: replica.EndSession{}},
				func(time.Time, replica.Message, *Effects) {})
		}
	}
}
