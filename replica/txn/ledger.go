package txn

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A LedgerOf is the transaction state stored with one key: its locks (intents) and commit records.
// C is the type of extra data in each lock, such as the locked names or the staged writes.
type LedgerOf[C any] struct {
	Intents []Intent[C]
	// Commits holds the commit records of transactions that were decided at this key. A record is kept
	// for as long as its transaction may still have locks on other keys.
	Commits []CommitRecord
}

// A Ledger holds a key's transaction locks and commit records, without any extra data in the locks.
type Ledger = LedgerOf[struct{}]

// An Intent is the lock of a transaction.
type Intent[C any] struct {
	replica.Transaction
	Ticket causal.Ballot // identifies this lock; see replica.Lock
	// Renewed is when the transaction last renewed its lease, in Unix milliseconds. It is meaningful
	// only at the primary key, which decides the transaction.
	Renewed int64
	Claim   C
}

// CommitRecord is the record that a transaction has committed.
type CommitRecord struct {
	ID uint64
	// Others lists the other keys at which the transaction has staged writes.
	Others []replica.Lock
}

// TicketOf returns the ticket (lock id) under which the transaction staged a write at k, or 0 if it
// staged none.
func (c *CommitRecord) TicketOf(k replica.Key) causal.Ballot {
	if i := slices.IndexFunc(c.Others, func(l replica.Lock) bool { return l.Key == k }); i >= 0 {
		return c.Others[i].Ticket
	}
	return 0
}

// IsEmpty reports whether no transaction has left anything in the ledger.
func (l *LedgerOf[C]) IsEmpty() bool { return len(l.Intents) == 0 && len(l.Commits) == 0 }

// SpansKeys reports whether l, the ledger of key k, shows a transaction that involves other keys:
// it holds a commit record, or a lock whose primary key is not k.
func (l *LedgerOf[C]) SpansKeys(k replica.Key) bool {
	return len(l.Commits) > 0 || slices.ContainsFunc(l.Intents, func(in Intent[C]) bool { return in.Primary != k })
}

// IntentOf returns the lock held by the transaction with the given id, or nil.
func (l *LedgerOf[C]) IntentOf(id uint64) *Intent[C] {
	if i := slices.IndexFunc(l.Intents, func(in Intent[C]) bool { return in.ID == id }); i >= 0 {
		return &l.Intents[i]
	}
	return nil
}

// CommitOf returns the commit record of the transaction with the given id, or nil.
func (l *LedgerOf[C]) CommitOf(id uint64) *CommitRecord {
	if i := slices.IndexFunc(l.Commits, func(c CommitRecord) bool { return c.ID == id }); i >= 0 {
		return &l.Commits[i]
	}
	return nil
}

// WithoutClaims returns a copy of l without the extra data in each lock (Intent.Claim).
func (l *LedgerOf[C]) WithoutClaims() Ledger {
	bare := Ledger{Commits: l.Commits}
	for _, in := range l.Intents {
		bare.Intents = append(bare.Intents, Intent[struct{}]{
			Transaction: in.Transaction,
			Ticket:      in.Ticket,
			Renewed:     in.Renewed,
		})
	}
	return bare
}

// Take applies step s to the ledger at the given time, in Unix milliseconds. When a lock's staged
// write must take effect, Take calls carryOut with that lock. It does not handle replica.StepLock,
// because only the caller knows which locks conflict.
//
// A duplicate or delayed step never changes the key's value. A step returns OutcomeDone if it finds
// what it needs, and otherwise OutcomeAborted:
//   - StepExtend, StepFinish and StepRelease need the transaction's lock.
//   - StepCommit needs the lock or the commit record.
//   - StepDecide needs the commit record.
//   - StepForget needs nothing.
func (l *LedgerOf[C]) Take(s *replica.Step, now int64, carryOut func(*Intent[C])) (_ replica.Outcome, hasChanged bool) {
	id := s.Transaction.ID
	own := l.IntentOf(id)
	isCommitted := l.CommitOf(id) != nil
	hasLock := own != nil && own.Ticket == s.Ticket
	switch s.Kind {
	case replica.StepExtend:
		if hasLock {
			// Always advance, so that waiters see the renewal even if the clock is stuck.
			own.Renewed = max(now, own.Renewed+1)
		}
		return doneIf(hasLock), hasLock
	case replica.StepCommit:
		if isCommitted || !hasLock {
			return doneIf(isCommitted), false
		}
		if len(s.Others) > 0 {
			l.Commits = append(l.Commits, CommitRecord{id, s.Others})
		}
		carryOut(own)
		return replica.OutcomeDone, l.remove(id)
	case replica.StepDecide:
		return doneIf(isCommitted), l.remove(id)
	case replica.StepFinish:
		if hasLock {
			carryOut(own)
		}
		return doneIf(hasLock), l.remove(id)
	case replica.StepRelease:
		return doneIf(hasLock), l.remove(id)
	case replica.StepForget:
		l.Commits = slices.DeleteFunc(l.Commits, func(c CommitRecord) bool { return c.ID == id })
		return replica.OutcomeDone, isCommitted
	}
	return replica.OutcomeRefused, false
}

func doneIf(ok bool) replica.Outcome {
	if ok {
		return replica.OutcomeDone
	}
	return replica.OutcomeAborted
}

// remove deletes the lock of the transaction with the given id, and reports whether there was one.
func (l *LedgerOf[C]) remove(id uint64) bool {
	before := len(l.Intents)
	l.Intents = slices.DeleteFunc(l.Intents, func(in Intent[C]) bool { return in.ID == id })
	return len(l.Intents) < before
}
