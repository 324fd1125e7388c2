package strict

import (
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/replica/txn"
)

// Resolve returns the value of k that a client must see, given a read that found a transaction's lock or a
// commit record (causal.Object.IsUnsettled). bytesMax is the limit that the read used.
//
// Resolve normally neither writes nor waits. The exception is a locked key whose value has expired:
// only the key's Paxos leader may expire a value, and only once the lock is released, so Resolve
// waits for that.
func Resolve(m Member, k replica.Key, found quorum.Result, bytesMax int) (quorum.Result, error) {
	h := txnHost{m}
	readAgain := func() quorum.Result { return m.Read([]replica.Key{k}, bytesMax)[0] }
	for w := new(txn.Waiter); found.Err == nil; {
		ledger, decodeErr := txn.LedgerIn(found.Object.State())
		if decodeErr != nil {
			return quorum.Result{}, decodeErr
		}
		if len(ledger.Intents) == 0 {
			return found, nil
		}
		in := ledger.Intents[0]
		state := found.Object.State().State
		// Look up whether the staged write has committed. That is unnecessary if k is the transaction's
		// primary key: the commit unlocks it, so while it is locked its old value is current.
		if state.Staged != nil && k != in.Primary {
			primary := h.ReadLedgers([]replica.Key{in.Primary})[0]
			if primary.Err != nil {
				return quorum.Result{}, primary.Err
			}
			commit := primary.CommitOf(in.ID)
			isCommitted := commit != nil && commit.TicketOf(k) == in.Ticket
			if !isCommitted {
				// A missing commit record is not conclusive: since k was read, the transaction may
				// have committed, applied its writes and deleted the record. Reread k to find out.
				again := readAgain()
				s := again.Object.State()
				isCommitted = s != nil && s.State.Version == in.Ticket
				if again.Err != nil || (!isCommitted && versionOf(again) != versionOf(found)) {
					found = again
					continue
				}
			}
			if isCommitted {
				found = resultOf(found.Object, *state.Staged, in.Ticket)
			}
		}
		if s := found.Object.State(); s.Tombstone || !s.Expired(m.TimeReached().UnixMilli()) {
			return found, nil
		}
		if err := w.Wait(h, txn.BlockingLock{Key: k, Holder: in.Transaction}); err != nil {
			return quorum.Result{}, err
		}
		found = readAgain()
	}
	return quorum.Result{}, found.Err
}

// versionOf returns a number that differs between two reads of a key if the key was written in
// between, even if it has no value before and after.
func versionOf(r quorum.Result) causal.Ballot {
	if s := r.Object.State(); s != nil {
		return max(s.State.Version, s.State.Forgotten)
	}
	return r.Merged
}

// resultOf builds a read result from o, with its value replaced by s at the given version. The key
// still remembers its earlier writes.
func resultOf(o causal.Object, s causal.Sibling, version causal.Ballot) quorum.Result {
	s.Dot = o.Siblings[0].Dot
	stored := o.State().State
	s.State = &causal.State{Version: version, Recent: stored.Recent, Once: stored.Once}
	o.Siblings = []causal.Sibling{s}
	return quorum.Result{Object: o, Context: register.ContextFor(o)}
}

// WriteBehindLock retries a non-transactional write that failed with replica.ReasonKeyLocked,
// waiting until the lock is released.
func WriteBehindLock(m Member, write replica.Write) (quorum.Result, error) {
	h, keys := txnHost{m}, []replica.Key{write.Key}
	end, isInTime := m.AwaitKeys(keys)
	defer end()
	for w := new(txn.Waiter); isInTime; isInTime = m.Pause(0) {
		current := h.ReadLedgers(keys)[0]
		if current.Err != nil {
			return quorum.Result{}, txn.WithOutcome(current.Err, false)
		}
		if len(current.Intents) > 0 {
			if err := w.Wait(h, txn.BlockingLock{Key: write.Key, Holder: current.Intents[0].Transaction}); err != nil {
				return quorum.Result{}, err
			}
		}
		switch r := m.Write([]replica.Write{write})[0]; {
		case r.Err == nil:
			return r, nil
		case replica.ReasonOf(r.Err) != replica.ReasonKeyLocked || r.Err.MaybeApplied:
			return r, r.Err
		}
	}
	return quorum.Result{}, txn.ErrBusy
}
