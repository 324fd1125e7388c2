package strict

import (
	"errors"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// A transaction holds the state of a Request in progress. It implements txn.Host.
type transaction struct {
	txnHost
	request *Request
	keys    []replica.Key // the request's distinct keys, primary key first
	// began is when the transaction began, in Unix milliseconds. It sees those of its own writes that
	// had not expired then, however long it waits for its locks.
	began int64
	// verdicts holds the answer to each lock request of the current attempt that was granted or
	// rejected.
	verdicts map[replica.Key]replica.StepAnswer
	// patchErr is the error of a patch that has failed in the current attempt, or nil.
	patchErr *replica.Error
}

// Transact executes a transaction. Its error says whether the transaction may have been applied.
//
// Transact succeeds only once all keys hold their new values. Listings, indexes, change feeds and
// backups therefore see every acknowledged transaction without having to inspect locks.
func Transact(m Member, r *Request) (Result, error) { return newTransaction(m, r).run() }

func newTransaction(m Member, r *Request) *transaction {
	return &transaction{txnHost: txnHost{m}, request: r, keys: r.Keys(), began: m.TimeReached().UnixMilli()}
}

func (t *transaction) onlyReads() bool { return !t.request.isWritten(t.keys[0]) }

// run executes the transaction by itself.
func (t *transaction) run() (Result, error) {
	if t.onlyReads() {
		if result, isSnapshot, err := t.snapshot(); isSnapshot || err != nil {
			return result, err
		}
	}
	return t.awaitKeysAndLock()
}

func (t *transaction) awaitKeysAndLock() (Result, error) {
	end, isInTime := t.AwaitKeys(t.keys)
	if !isInTime {
		end()
		return Result{}, txn.ErrBusy
	}
	return t.lock(end)
}

// lock executes the transaction with locks, and then leaves the queue.
func (t *transaction) lock(leaveQueue func()) (Result, error) {
	result, err := t.runAttempts(leaveQueue)
	switch {
	case errors.Is(err, txn.ErrRefused):
		return t.refusal()
	case errors.Is(err, txn.ErrUnfinished):
		return Result{}, txn.WithOutcome(err, true)
	}
	return result, err
}

func (t *transaction) runAttempts(leaveQueue func()) (result Result, err error) {
	defer leaveQueue()
	err = txn.Run(t, func(a *txn.Attempt) (err error) {
		result.States, err = t.attempt(a)
		return err
	})
	return result, err
}

func (t *transaction) attempt(a *txn.Attempt) ([]*causal.Sibling, error) {
	a.Lease += t.request.Slack()
	t.verdicts = make(map[replica.Key]replica.StepAnswer, len(t.keys))
	t.patchErr = nil
	if err := a.Lock(t.keys); err != nil {
		if errors.Is(err, txn.ErrRefused) {
			// Check that the primary (the key that decides the commit) is still locked. If not, the
			// condition may have failed only because another attempt of this request committed.
			if lost := a.Confirm(); lost != nil {
				return nil, lost
			}
		}
		return nil, err
	}
	// Read without resolving locks, because this transaction holds them. If it has lost them, Commit or
	// Confirm fails below.
	found, err := t.read(keep(t.keys, t.request.getsOldValue), false)
	if err != nil {
		return nil, err
	}
	patched, err := t.readPatched()
	if err != nil {
		return nil, err
	}
	states, err := t.statesAfter(found, patched, a.Ticket)
	if err != nil {
		return nil, err
	}
	if written := keep(t.keys, t.request.isWritten); len(written) > 0 {
		return states, a.Commit(written)
	}
	return states, a.Confirm()
}

// Take adds the request's conditions and writes to the steps.
func (t *transaction) Take(steps []txn.Step) []txn.StepResult {
	writes := writesOf(steps)
	for i := range writes {
		if kind := steps[i].Kind; kind == replica.StepLock || kind == replica.StepCommit {
			t.complete(&writes[i])
		}
	}
	answers := t.take(writes)
	t.refuseFailedPatches(writes, answers)
	for i, a := range answers {
		if steps[i].Kind == replica.StepLock && a.Err == nil && a.Outcome != replica.OutcomeBlocked {
			t.verdicts[steps[i].Key] = a.StepAnswer
		}
	}
	return answers
}

// complete fills in w, a lock or commit step, with the request's id and with its conditions and
// write for w.Key.
func (t *transaction) complete(w *replica.Write) {
	r, step := t.request, w.Step
	own := r.writeOf(w.Key)
	isPrimary := w.Key == t.keys[0]
	if own != nil {
		w.Request = r.ID
		w.Once = r.Once && isPrimary
	}
	if step.Kind != replica.StepLock {
		return
	}
	for _, i := range r.conditionsOf(w.Key) {
		step.Conditions = append(step.Conditions, r.Conditions[i].Condition)
	}
	step.Stages = own != nil
	if step.Stages {
		w.Delete = own.Delete
		w.Value = own.Value
		w.Patch = own.Patch
		w.ContentType = own.ContentType
		w.Meta = own.Meta
		w.Expiry = own.Expiry
	}
	w.Repeated = w.Once && r.Repeated // a retry may exceed the key's usual limit of remembered request ids
	if isPrimary && r.Repeated && r.isDecisive(w.Key) {
		step.Since = r.versionOf(w.Key) + 1
	}
}

func keep(keys []replica.Key, isKept func(replica.Key) bool) (kept []replica.Key) {
	for _, k := range keys {
		if isKept(k) {
			kept = append(kept, k)
		}
	}
	return kept
}
