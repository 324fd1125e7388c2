package store

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/txn/queue"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// These limits bound what one call can cost the others of its group commit. A call that exceeds
// one does not fail, but runs alone.
const (
	// groupWaitMax is how long a group commit waits for locks, pages or staged writes. The key may be
	// one that most of its calls don't need.
	groupWaitMax = time.Second
	// groupPassFor is how long a pass goes on to further calls. Each of them has tryFor.
	groupPassFor = 2 * tryFor
	// groupPassesMax bounds the passes, each of which locks the keys that the one before has missed.
	groupPassesMax = 8
	// groupMissesMax is how many accesses to unlocked keys one call may make in a pass.
	groupMissesMax = 10 * queue.BatchKeysMax
)

var (
	errNeedsOwnTransaction = errors.New("executing commands: they need a transaction of their own")
	errCommitUnderWay      = txn.WithOutcome(replica.Errorf(replica.KindUnknown,
		"committing the transaction: its keys' owners have not answered in time"), true)
)

// A groupCommit executes a batch of calls that have waited for the same keys, and commits them
// together. It locks the keys of all, and executes the calls in passes, until a pass misses no lock.
//
// Each call has its own grants, watches, quota check and messages. The transaction never decides that a
// call fails: it undoes the call, which then runs alone and gets its own error. So do all calls if the
// transaction fails without effect. Only an unknown outcome of the commit is the same for all.
//
// The transaction has the deadline of its leader, which is the latest. Any other call ends at its own,
// or up to commitOverrun later if it has been executed.
type groupCommit struct {
	*transaction
	// parts holds the calls that still take part.
	parts []*groupPart
	// alone and again hold the calls that go back into the queue. See queue.Queue.End.
	alone, again []*callPlace
}

// A groupPart is one call of a groupCommit, with what it has produced in the last pass.
type groupPart struct {
	*callPlace
	callOutput
}

// transactInGroup leads a batch. It returns the calls that have no answer yet.
func (p *activeCall) transactInGroup(batch []*callPlace) (alone, again []*callPlace) {
	t := &groupCommit{transaction: p.newTransaction()}
	t.group = t
	t.hasWaited = true
	var keys []command.Key
	for _, one := range batch {
		if c := one.Item; c.claim() {
			if !c.isTooLate() {
				t.parts = append(t.parts, &groupPart{callPlace: one})
				t.heldAt = cmp.Or(t.heldAt, c.gate())
				keys = append(keys, one.Keys...)
			}
			c.release()
		}
	}
	if err := t.run(keys, t.try); err != nil {
		t.fail(err)
	}
	return t.alone, t.again
}

func (t *groupCommit) try(keys []command.Key) error {
	for pass := 1; len(t.parts) > 0; pass++ {
		if err := t.lock(keys); err != nil {
			return err
		}
		if err := t.resetDraft(); err != nil {
			return err
		}
		t.executeAll(pass < groupPassesMax)
		keys = t.missed
		if len(keys) == 0 && len(t.parts) > 0 {
			return t.commitAll()
		}
		t.draft.Undo()
	}
	return nil
}

// commitAll commits the calls of the last pass. If another request aborts the attempt, they are without
// effect again, also while the next attempt waits for its locks.
func (t *groupCommit) commitAll() error {
	err := t.commit()
	if !errors.Is(err, txn.ErrAborted) {
		return err
	}
	for _, p := range t.parts {
		if c := p.Item; c.claim() {
			c.decide(txn.ErrBusy)
			c.release()
		}
	}
	return err
}

// executeAll makes one pass, and removes the calls that take no further part. mayMiss says whether
// another pass may follow.
func (t *groupCommit) executeAll(mayMiss bool) {
	t.usePagesUntil(clock.Now().Add(groupWaitMax), &t.memory)
	isTimeUp, replyBytesLeft := timeLimit(groupPassFor), keyset.CallBytesMax
	claimed := slices.DeleteFunc(t.parts, func(p *groupPart) bool { return !p.Item.claim() })
	t.parts = nil
	for i, p := range claimed {
		switch {
		case p.Item.isGivenUp():
		case i > 0 && isTimeUp():
			t.again = append(t.again, p.callPlace)
		case t.executeOne(p, replyBytesLeft, mayMiss):
			t.parts = append(t.parts, p)
			replyBytesLeft -= keyset.SizeOfReplies(p.result.Replies)
		default:
			t.alone = append(t.alone, p.callPlace)
		}
	}
	if len(t.missed) == 0 {
		for _, p := range t.parts {
			p.Item.beginCommit()
		}
	}
	for _, p := range claimed {
		p.Item.release()
	}
}

// executeOne adds the changes of a call to the draft, and the keys that it lacks to t.missed. If the
// call has to run alone, it adds nothing and reports false.
func (t *groupCommit) executeOne(p *groupPart, replyBytesMax int, mayMiss bool) (takesPart bool) {
	missedBefore := len(t.missed)
	draft := t.draft.Nested()
	draft.IsTimeUp = timeLimit(tryFor)
	x := draft.Execution(p.Item.call.DB)
	x.Patience = tryFor
	x.List = func([]string) (resp.Reply, error) { return resp.Reply{}, errNeedsOwnTransaction }
	var err error
	p.callOutput, err = p.Item.evaluate(draft, x, replyBytesMax, func(args []string) (resp.Reply, error) {
		reply, err := x.Run(args)
		if err != nil { // also a refusal, whose cause may be the memory that other calls hold
			err = errNeedsOwnTransaction
		}
		return reply, err
	})
	if err == nil {
		// The owners see only the sum of all changes, in which another call's deletion could hide this growth.
		err = draft.CheckQuotas(t.member.CheckQuota)
	}
	misses := len(t.missed) - missedBefore
	if err != nil || t.copiesMuch(draft) || misses > groupMissesMax || (misses > 0 && !mayMiss) {
		draft.Undo()
		t.missed = t.missed[:missedBefore]
		return false
	}
	t.draft.Absorb(draft)
	return true
}

// copiesMuch reports whether the draft moves a large value to another keyset, which can take minutes.
func (t *groupCommit) copiesMuch(draft *keyset.Draft) bool {
	copied := 0
	for id, writes := range draft.Writes() {
		if g := t.copies[id]; g != nil {
			copied += g.BytesToCopy(writes)
		}
	}
	return copied > sharingBytesMax
}

// succeed gives each call its result, as soon as the commit is decided. So a call whose deadline comes
// while a keyset can't finish still succeeds.
func (t *groupCommit) succeed() {
	if len(t.parts) > 1 {
		t.counters.SharedCommits.Add(int64(len(t.parts)))
	}
	for _, p := range t.parts {
		if c := p.Item; c.claim() {
			c.result = p.publish(c.caller)
			c.decide(nil)
			t.recordContention(c.id)
			c.release()
		}
	}
}

// fail has each call run alone, unless the transaction may have committed.
func (t *groupCommit) fail(err error) {
	for _, p := range t.parts {
		c := p.Item
		if !c.claim() {
			continue
		}
		if txn.MayBeApplied(err) {
			c.decide(err)
		} else {
			c.decide(txn.ErrBusy)
			t.alone = append(t.alone, p.callPlace)
		}
		c.release()
	}
}
