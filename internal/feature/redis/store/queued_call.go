package store

import (
	"errors"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/txn/queue"
	"github.com/ringd/ringd/replica/txn"
)

// sharingBytesMax is the size of the largest call that commits with others. A full batch of them is
// within keyset.CallBytesMax.
const sharingBytesMax = keyset.CallBytesMax / queue.BatchRequestsMax

// givingWayMax is how many locking transactions with Call.GivesWay run at a member at once. Many connections share
// their syncs even if each sends one write at a time, so further transactions would only cost more.
const givingWayMax = 4

// A callPlace is a call's place in the member's queue of transactions.
type callPlace = queue.Request[command.Key, *queuedCall]

// A queuedCall is a call that waits for a transaction.
type queuedCall struct {
	*activeCall
	// token is a semaphore for all other fields.
	token chan struct{}
	// hasEnded keeps a group commit from using the call any further.
	hasEnded bool
	// decided is set while a group commit commits the call's writes. decide closes it.
	decided chan struct{}
	// result and err are what the call returns if it ends now.
	result keyset.Result
	err    error
}

// transact executes the call in a joint write or a locking transaction. It works for all commands.
func (p *activeCall) transact() (keyset.Result, error) { return p.transactOn(p.call.plan.keys) }

// transactOn is like transact, but a locking transaction begins with the given keys.
func (p *activeCall) transactOn(keys []command.Key) (keyset.Result, error) {
	if result, err := p.tryJointWrite(); err != nil || isFinal(result) {
		return result, err
	}
	if p.call.GivesWay {
		return p.transactIfFree(keys)
	}
	return p.transactWithLocks(keys)
}

// transactIfFree is transactWithLocks for a call that gives way. If such calls queued for a hot key, it would
// be locked all the time, and single commands would starve.
func (p *activeCall) transactIfFree(keys []command.Key) (keyset.Result, error) {
	s := p.store
	running := s.givingWay.Add(1)
	defer s.givingWay.Add(-1)
	wouldWait := s.keyQueues.InUse(keys) > 0 || p.gate().IsHeld()
	if !p.call.MayWrite() || p.call.TakesNoLocks || running > givingWayMax || wouldWait {
		return keyset.Result{Outcome: keyset.Aborted}, nil
	}
	result, err := p.transactWithLocks(keys)
	if errors.Is(err, txn.ErrBusy) && !txn.MayBeApplied(err) {
		return keyset.Result{Outcome: keyset.Aborted}, nil
	}
	return result, err
}

// transactWithLocks executes the call in a transaction that begins by locking the given keys.
func (p *activeCall) transactWithLocks(keys []command.Key) (keyset.Result, error) {
	result, err := p.transactQueued(keys)
	if !errors.Is(err, errHeld) {
		return result, err
	}
	p.awaitHold()
	return p.transactQueued(keys)
}

// transactQueued waits for this member's earlier transactions on the given keys. The call then runs
// alone, or in a group commit that it or another call leads.
func (p *activeCall) transactQueued(keys []command.Key) (keyset.Result, error) {
	arrived, queues := clock.Now(), &p.store.keyQueues
	c := &queuedCall{activeCall: p, token: make(chan struct{}, 1), err: txn.ErrBusy}
	own := &callPlace{Keys: keys, Shares: p.call.mayShareCommit(), Deadline: p.deadline, Item: c}
	status := queues.Await(own, p.waitsUntil)
	for status == queue.Leading && len(own.Batch()) > 1 {
		alone, again := p.transactInGroup(own.Batch())
		queues.End(own, alone, again)
		status = queues.Await(own, p.waitsUntil)
	}
	if status != queue.Leading {
		return c.end()
	}
	defer queues.End(own, nil, nil)
	// If a group commit has put the call back into the queue, the call may get its keys after its
	// time to wait has passed. It then fails without taking locks.
	if p.isTooLate() || own.HasWaited() && clock.Now().After(p.waitsUntil(queue.Waiting)) {
		return keyset.Result{}, txn.ErrBusy
	}
	return p.transactAlone(keys, time.Since(arrived) >= contendedWaitMin)
}

// mayShareCommit reports whether the call may run in a group commit. It has to be a small call on
// several keysets that neither selects, flushes nor lists a database. A call with IsAbandoned runs alone,
// because it has to fail without effect if its client hangs up before the commit.
func (c *Call) mayShareCommit() bool {
	p := &c.plan
	isBounded := p.bytes <= sharingBytesMax && !p.hasSelect && !p.flushes && p.rights&command.ListRight == 0
	return p.isSpread && isBounded && c.IsAbandoned == nil
}

// end returns the outcome of a call that does not run alone. If its commit is under way, end first
// waits up to commitOverrun for the decision.
func (c *queuedCall) end() (keyset.Result, error) {
	c.claim()
	if decided := c.decided; decided != nil {
		c.release()
		select {
		case <-decided:
		case <-time.After(commitOverrun):
		}
		c.claim()
	}
	defer c.release()
	c.hasEnded = true
	return c.result, c.err
}

// claim keeps the call from ending until release is called. It reports false if the call has ended.
func (c *queuedCall) claim() bool {
	c.token <- struct{}{}
	if c.hasEnded {
		c.release()
		return false
	}
	return true
}

func (c *queuedCall) release() { <-c.token }

// beginCommit makes the outcome of a claimed call unknown, until decide is called.
func (c *queuedCall) beginCommit() {
	c.err = errCommitUnderWay
	c.decided = make(chan struct{})
}

// decide sets the error of a claimed call, which is nil if it has committed.
func (c *queuedCall) decide(err error) {
	c.err = err
	if c.decided != nil {
		close(c.decided)
		c.decided = nil
	}
}
