package strict

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/txn/queue"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
)

// This file lets the transactions that wait at one member for the same keys share a read. The leader
// of a batch reads the keys of all, and answers those that need no lock: readers, and writers whose
// conditions fail. Any other transaction goes on by itself, and so does each if the read fails.

// A QueueingMember is a Member that has queues for transactions.
type QueueingMember interface {
	Member
	// Queues returns the member's two queues. Writers wait in the first, as they do in AwaitKeys.
	// Transactions that only read have the second, so that they never wait for a writer.
	Queues() (writers, readers Queue)
	// Deadline returns the request's deadline.
	Deadline() time.Time
	// HasLeft reports whether the client has canceled the request or disconnected. It must be safe for
	// concurrent use, because the leader of a batch calls it for each follower.
	HasLeft() bool
	// Detached returns a Member for a read that serves a whole batch. Its requests end at the given
	// deadline, and are not canceled if the leader's client disconnects.
	Detached(deadline time.Time) (_ Member, cancel func())
	// CountShared counts transactions that one read has answered together.
	CountShared(transactions int)
	// JointView returns what the ops of a joint write need to know, with the request's deadline.
	JointView() quorum.JointView
	// Run runs the op that forwards a transaction, and returns its result.
	Run(quorum.Op) quorum.Result
	// CommitJointly runs quorum.NewJointWrite, and returns its result. If mayShare is set, the joint write may
	// have further transactions, on other keys.
	CommitJointly(plan quorum.JointPlan, transactions []replica.JointTransaction, mayShare bool) quorum.Result
	// AllowJointWrites has the cluster state allow joint writes, in the background, if all members can.
	AllowJointWrites()
	// CountJoint counts transactions that one joint write has carried out.
	CountJoint(transactions int)
}

// A Queue orders the transactions that need the same keys. Await blocks a transaction until it leads a
// batch, a leader has handled it, or its time is up. turns.Queues implements it, and describes the methods.
type Queue interface {
	Await(p *Place, deadline func(queue.Status) time.Time) queue.Status
	End(leader *Place, alone, again []*Place)
	InUse(keys []replica.Key) int
}

// A Place is a transaction's place in a Queue.
type Place = queue.Request[replica.Key, *Queued]

// Queued is a transaction in a Queue. While it is a follower in a batch, only the leader of that batch
// may use its fields.
type Queued struct {
	transaction *transaction
	member      QueueingMember
	// changes counts the shared reads that were no snapshot of the transaction's keys.
	changes int
	// answer is nil unless a batch has answered the transaction.
	answer *sharedAnswer

	// owners is zero unless the transaction may take part in a joint write (see joint.go).
	owners ring.JointOwners
	// leftOut counts the joint writes in which the transaction was the oldest that was not carried out.
	leftOut int
}

// A sharedAnswer is what a batch has found for one of its transactions.
type sharedAnswer struct {
	result Result
	err    error
}

// Readers need not wait for writers, and queue only to share a read. These limits say when one goes on by itself.
const (
	// sharedSnapshotTries is how many batches a reader tries.
	sharedSnapshotTries = 3
	// sharedSnapshotKeysMax is how many keys a reader may have. Few wider ones fit into a batch, so they
	// would run one after the other.
	sharedSnapshotKeysMax = queue.BatchKeysMax / 10
	// readerWaitMax is how long a reader waits for earlier ones, which may hang at keys that it doesn't need.
	readerWaitMax = 250 * time.Millisecond
)

// StartBy returns when a request stops waiting for its keys: with an eighth of its time left. If it got
// them too late to finish, it would only delay those behind it.
func StartBy(now, deadline time.Time) time.Time { return deadline.Add(-deadline.Sub(now) / 8) }

// shareUntil returns when a request stops waiting for a shared read. That read may hang at a key of
// another request, so three quarters of the time remain for a read of its own.
func shareUntil(now, deadline time.Time) time.Time { return now.Add(deadline.Sub(now) / 4) }

// TransactInQueue is like Transact, but commits in a joint write if it can, and shares work with the
// transactions that wait for the same keys. isForwarded says that another member has sent r.
func TransactInQueue(m QueueingMember, r *Request, isForwarded bool) (Result, error) {
	t := newTransaction(m, r)
	q := &Queued{transaction: t, member: m}
	p := &Place{Keys: t.keys, Shares: true, Deadline: m.Deadline(), Item: q}
	switch {
	case t.onlyReads() && len(t.keys) > sharedSnapshotKeysMax:
		return t.run()
	case t.onlyReads():
		return q.read(p, isForwarded)
	}
	if answer := q.routeToCoordinator(!isForwarded); answer != nil {
		return answer.result, answer.err
	}
	if q.isJoint() || r.IsDecisive() && !r.Once && !r.Repeated {
		return q.write(p)
	}
	// Either the requests before it will hardly make its conditions fail, or its answer speaks for other
	// attempts too, which only its primary key knows of.
	return t.run()
}

// read executes a transaction that only reads. It has a queue of its own, so that it waits for no lock.
// But if writers are busy with its keys, a snapshot would probably fail, so it first tries to join them.
func (q *Queued) read(p *Place, isForwarded bool) (Result, error) {
	t := q.transaction
	writers, readers := q.member.Queues()
	if isForwarded || 2*writers.InUse(t.keys) >= len(t.keys) {
		if answer := q.readJointly(false); answer != nil {
			return answer.result, answer.err
		}
	}
	if shared := readers.InUse(t.keys); shared > 0 && 2*shared < len(t.keys) {
		return t.run() // a shared read would save little, and its own keys would fill the batch
	}
	followsUntil := shareUntil(t.Now(), p.Deadline)
	for {
		waitsUntil := t.Now().Add(min(readerWaitMax, followsUntil.Sub(t.Now())))
		until := func(status queue.Status) time.Time {
			if status == queue.Waiting {
				return waitsUntil
			}
			return followsUntil
		}
		switch status := readers.Await(p, until); {
		case status == queue.Done && q.answer != nil:
			return q.answer.result, q.answer.err
		case status != queue.Leading && q.member.HasLeft():
			return Result{}, txn.ErrBusy
		case status != queue.Leading:
			return t.run()
		case p.HasWaited():
			q.leadReaders(readers, p)
			continue
		}
		if result, isSnapshot, err := t.snapshotQueued(readers, p); isSnapshot || err != nil {
			return result, err
		}
		if answer := q.readJointly(!isForwarded); answer != nil {
			return answer.result, answer.err
		}
		return t.awaitKeysAndLock()
	}
}

func (t *transaction) snapshotQueued(readers Queue, p *Place) (_ Result, isSnapshot bool, _ error) {
	defer readers.End(p, nil, nil)
	return t.snapshot()
}

// leadReaders answers a batch of readers. It puts those back whose keys have changed during the read.
func (q *Queued) leadReaders(readers Queue, p *Place) {
	var again []*Place
	defer func() { readers.End(p, nil, again) }()
	changed, _ := q.answerByReading(dropAbandoned(p.Batch()), smallMax)
	for _, other := range changed {
		other.Item.changes++
		if other.Item.changes < sharedSnapshotTries {
			again = append(again, other)
		}
	}
}

// write executes a transaction that may take part in a joint write, or that requires a version of a key
// that it writes. If the latter has to wait, an earlier one probably replaces that version, so it is
// checked by a read before it takes locks.
func (q *Queued) write(p *Place) (Result, error) {
	t := q.transaction
	writers, _ := q.member.Queues()
	startBy := StartBy(t.Now(), p.Deadline)
	until := func(status queue.Status) time.Time {
		if status == queue.Following && q.isJoint() {
			return p.Deadline // if it left the joint write, its outcome would be unknown
		}
		return startBy
	}
	for {
		switch status := writers.Await(p, until); {
		case status == queue.Done && q.answer != nil:
			return q.answer.result, q.answer.err
		case status == queue.Done:
			return t.run()
		case status == queue.Left:
			return Result{}, txn.WithOutcome(txn.ErrBusy, q.isJoint() && p.HasLeftBatch())
		case p.Shares && (p.HasWaited() || q.isJoint()):
			q.leadWriters(writers, p)
		case q.member.HasLeft():
			writers.End(p, nil, nil)
			return Result{}, txn.ErrBusy
		default:
			return t.lock(func() { writers.End(p, nil, nil) })
		}
	}
}

// leadWriters works for the oldest writer of a batch, and for those that can share that work: a joint
// write on the same owners, or a read. It puts the others back.
func (q *Queued) leadWriters(writers Queue, p *Place) {
	var batch, others, alone, again []*Place
	defer func() { writers.End(p, alone, append(others, again...)) }()
	for _, other := range dropAbandoned(p.Batch()) {
		if len(batch) == 0 || other.Item.owners == batch[0].Item.owners {
			batch = append(batch, other)
		} else {
			others = append(others, other)
		}
	}
	switch {
	case len(batch) == 0:
	case batch[0].Item.isJoint():
		alone, again = q.commitJointly(batch)
	default:
		alone, again = q.refuseByReading(batch)
	}
}

// refuseByReading refuses the writers of a batch whose conditions fail. Of the others, some that have no
// key in common take their locks next. That makes most of the rest stale, so these share another read.
func (q *Queued) refuseByReading(batch []*Place) (alone, again []*Place) {
	holding, undecided := q.answerByReading(batch, headOnly)
	alone = undecided
	isTaken := make(map[replica.Key]bool)
	for _, other := range holding {
		if slices.ContainsFunc(other.Keys, func(k replica.Key) bool { return isTaken[k] }) {
			again = append(again, other)
			continue
		}
		alone = append(alone, other)
		for _, k := range other.Keys {
			isTaken[k] = true
		}
	}
	return alone, again
}

// answerByReading answers as many transactions of the leader's batch as it can with one sharedRead. It
// returns the others: those whose conditions hold, and those of which the read tells nothing.
func (q *Queued) answerByReading(batch []*Place, bytesMax int) (holding, undecided []*Place) {
	deadline := q.member.Deadline()
	if len(batch) == 0 {
		return nil, nil
	}
	var transactions []*transaction
	for _, p := range batch {
		transactions = append(transactions, p.Item.transaction)
		if p.Deadline.Before(deadline) {
			deadline = p.Deadline
		}
	}
	m, cancel := q.member.Detached(shareUntil(q.member.Now(), deadline))
	defer cancel()
	found, err := readForAll(m, transactions, bytesMax)
	if err != nil {
		return nil, batch // the cause may be one key, so each transaction finds out for itself
	}
	for _, p := range batch {
		t := p.Item.transaction
		if !found.suffices(t) {
			undecided = append(undecided, p)
			continue
		}
		p.Item.answer = found.answer(t)
		if p.Item.answer == nil {
			holding = append(holding, p)
		}
	}
	if len(batch) > 1 {
		q.member.CountShared(len(batch) - len(holding) - len(undecided))
	}
	return holding, undecided
}

// dropAbandoned answers the transactions whose callers have left, and returns the others.
func dropAbandoned(batch []*Place) (wanted []*Place) {
	for _, p := range batch {
		if p.Item.member.HasLeft() {
			p.Item.answer = &sharedAnswer{err: txn.ErrBusy}
		} else {
			wanted = append(wanted, p)
		}
	}
	return wanted
}
