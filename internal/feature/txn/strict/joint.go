package strict

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/txn/queue"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/joint"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
)

// This file commits transactions in joint writes (see package joint). A transaction goes to the
// coordinator of its keys, and waits in that member's queue. The leader of each batch commits all of it
// in one joint write. What a joint write can't do takes locks, in the same queue.

const (
	// jointBytesMax bounds the values of a transaction that may take part in a joint write.
	jointBytesMax = joint.BytesMax / 2
	// jointLifeMin is how long its values have to live. A joint write leaves out keys that may have expired,
	// so each later transaction on a short-lived key would try in vain.
	jointLifeMin = time.Second
	// jointTries is how many joint writes may leave a transaction out before it takes locks.
	jointTries = 2
	// jointRetryAfter is the pause after a joint write that has carried out nothing. It lets another
	// owner's write, or the release of a lock, reach the coordinator.
	jointRetryAfter = time.Millisecond
)

func (q *Queued) isJoint() bool { return q.owners != ring.JointOwners{} }

// routeToCoordinator sets q.owners if this member may commit the transaction in a joint write. If
// another member may, and mayForward is set, it sends the transaction there, and returns the answer.
// Otherwise it returns nil.
//
// A retry always takes locks: its answer speaks for other attempts too, which only a step at the primary
// key can rule out.
func (q *Queued) routeToCoordinator(mayForward bool) *sharedAnswer {
	t := q.transaction
	r := t.request
	if r.Repeated || r.bytes() > jointBytesMax || r.expiresBefore(t.TimeReached().Add(jointLifeMin)) {
		return nil
	}
	v := q.member.JointView()
	plan, ok := v.Plan(t.Now(), t.keys)
	switch {
	case !ok:
	case !plan.IsAllowed:
		q.member.AllowJointWrites()
	case plan.Owners.Coordinator() == v.Self:
		q.owners = plan.Owners
	case mayForward:
		result := q.member.Run(quorum.NewTransactForward(v, plan, (*replica.Transact)(r), t.onlyReads() || r.isRepeatable()))
		return answerIn(result, 0)
	}
	return nil
}

// readJointly has a transaction that only reads take part in a joint write, which shows its keys at one
// moment however often they change. It returns nil if that has not worked in time.
func (q *Queued) readJointly(mayForward bool) *sharedAnswer {
	t := q.transaction
	if answer := q.routeToCoordinator(mayForward && len(t.request.Operations) > 0); answer != nil {
		answer.err = txn.WithOutcome(answer.err, false)
		return answer
	}
	if !q.isJoint() {
		return nil
	}
	writers, _ := q.member.Queues()
	// A leader may go on using its followers' fields after they have left.
	reader := &Queued{transaction: t, member: q.member, owners: q.owners}
	p := &Place{Keys: t.keys, Shares: true, Deadline: q.member.Deadline(), Item: reader}
	until := t.Now().Add(min(readerWaitMax, shareUntil(t.Now(), p.Deadline).Sub(t.Now())))
	for {
		switch status := writers.Await(p, func(queue.Status) time.Time { return until }); {
		case status == queue.Leading && p.Shares:
			reader.leadWriters(writers, p)
		case status == queue.Leading:
			writers.End(p, nil, nil)
			return nil
		case status == queue.Done && reader.answer != nil && reader.answer.err == nil:
			return reader.answer
		default:
			return nil
		}
	}
}

// answerIn returns the answer to the transaction with the given position in an op's result, or nil if
// that transaction has had no effect yet.
func answerIn(r quorum.Result, i int) *sharedAnswer {
	switch {
	case r.Err != nil:
		return &sharedAnswer{err: new(*r.Err)}
	case len(r.Transactions) == 0 || r.Transactions[i] == nil:
		return nil
	case r.Transactions[i].Refusal != nil:
		return &sharedAnswer{err: r.Transactions[i].Refusal}
	}
	return &sharedAnswer{result: Result(*r.Transactions[i])}
}

// commitJointly commits a batch in one joint write. Of the transactions that this leaves out, it returns
// those that take locks next, and those that try again.
func (q *Queued) commitJointly(batch []*Place) (alone, again []*Place) {
	v := q.member.JointView()
	plan, ok := v.Plan(q.member.Now(), keysOf(batch))
	if !ok || plan.Owners.Coordinator() != v.Self {
		return batch, nil
	}
	transactions := make([]replica.JointTransaction, len(batch))
	for i, p := range batch {
		t := p.Item.transaction
		transactions[i] = replica.JointTransaction{
			Transact:     (*replica.Transact)(t.request),
			Primary:      t.keys[0],
			IsRepeatable: !t.onlyReads() && t.request.isRepeatable(),
		}
	}
	// What has failed once goes by itself, so that its keys don't keep unrelated ones from committing.
	isFirstTry := !slices.ContainsFunc(batch, func(p *Place) bool { return p.Item.leftOut > 0 })
	result := q.member.CommitJointly(plan, transactions, isFirstTry)
	for i, p := range batch {
		if p.Item.answer = answerIn(result, i); p.Item.answer == nil {
			again = append(again, p)
		}
	}
	if result.Err == nil {
		q.member.CountJoint(len(batch) - len(again))
	}
	if len(again) == 0 {
		return nil, nil
	}
	// Only the oldest has had a fair try: the others may have found no room, or the locks of the one
	// before. If they took locks too, these would keep the next batches out.
	oldest := again[0].Item
	if oldest.leftOut++; oldest.leftOut >= jointTries {
		return again[:1:1], again[1:]
	}
	if len(again) == len(batch) {
		q.member.Pause(jointRetryAfter)
	}
	return nil, again
}

// keysOf returns the distinct keys of a batch.
func keysOf(batch []*Place) []replica.Key {
	if len(batch) == 1 {
		return batch[0].Keys
	}
	var keys []replica.Key
	for _, p := range batch {
		keys = append(keys, p.Keys...)
	}
	return distinct(keys)
}
