package store

import (
	"errors"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/txn"
	"github.com/ringd/ringd/internal/txn/queue"
)

// sharingBytesMax is the size of the largest call that commits with others. A full batch of them is
// within group.CallBytesMax.
const sharingBytesMax = group.CallBytesMax / queue.BatchRequestsMax

// A callPlace is a call's place in the member's queue of transactions.
type callPlace = queue.Request[command.Key, *queuedCall]

// A queuedCall is a call that waits for a transaction.
type queuedCall struct {
	*activeCall
	// token is a semaphore for all other fields. The call takes it for good when it ends, so a joint
	// transaction never uses a call that has ended.
	token chan struct{}
	// result and err are what the call returns if it ends now.
	result group.Result
	err    error
}

// transact executes the call in a locking transaction, which works for all commands.
func (p *activeCall) transact() (group.Result, error) { return p.transactOn(p.call.plan.keys) }

// transactOn is like transact, but begins by locking the given keys.
func (p *activeCall) transactOn(keys []command.Key) (group.Result, error) {
	result, err := p.transactInTurn(keys)
	if !errors.Is(err, errHeld) {
		return result, err
	}
	p.awaitHold()
	return p.transactInTurn(keys)
}

// transactInTurn waits for this member's earlier transactions on the given keys. The call then runs
// alone, or in a joint transaction that it or another call leads.
func (p *activeCall) transactInTurn(keys []command.Key) (group.Result, error) {
	arrived, turns := clock.Now(), &p.store.turns
	c := &queuedCall{activeCall: p, token: make(chan struct{}, 1), err: txn.ErrBusy}
	own := &callPlace{Keys: keys, Shares: p.call.mayShareCommit(), Deadline: p.deadline, Item: c}
	status := turns.Await(own, p.waitsUntil)
	for status == queue.Leading && len(own.Batch()) > 1 {
		alone, again := p.transactJointly(own.Batch())
		turns.End(own, alone, again)
		status = turns.Await(own, p.waitsUntil)
	}
	if status != queue.Leading {
		c.token <- struct{}{}
		return c.result, c.err
	}
	defer turns.End(own, nil, nil)
	if p.isTooLate() {
		return group.Result{}, txn.ErrBusy
	}
	return p.transactAlone(keys, time.Since(arrived) >= turnWaitMin)
}

// mayShareCommit reports whether the call may run in a joint transaction. One that can be abandoned may
// not, because it has to be asked until the commit.
func (c *Call) mayShareCommit() bool {
	p := &c.plan
	isBounded := p.bytes <= sharingBytesMax && !p.hasSelect && !p.flushes && p.rights&command.ListRight == 0
	return p.isSpread && isBounded && c.IsAbandoned == nil
}

// claim keeps the call from ending until release is called. It reports false if the call has ended.
func (c *queuedCall) claim() bool {
	select {
	case c.token <- struct{}{}:
		return true
	default:
		return false
	}
}

func (c *queuedCall) release() { <-c.token }
