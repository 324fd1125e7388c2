package keyset

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica/txn"
)

// An intent is a transaction's lock on keys of one keyset. Its field Ticket, with which package txn
// detects duplicate steps, is always 0 here, because a batch of steps takes effect at most once.
type intent = txn.Intent[LockedKeys]

// LockedKeys lists the keys that a transaction has locked in a keyset, and its pending writes. Other
// clients may still read a locked key until a write to it is staged.
type LockedKeys struct {
	// Writes holds the entries to store if the transaction commits, sorted by name.
	Writes []Entry
	names  []string // sorted
	// isWhole is set if the whole keyset is locked, including keys that don't exist yet. The names field
	// is then empty, and no other transaction holds a lock in the keyset.
	isWhole bool
}

func (c *LockedKeys) changes(name string) bool {
	_, ok := search(c.Writes, name)
	return ok
}

// blockedBy returns the result for a step that is blocked by the given transaction lock: Overdue if
// the lock's lease has expired, and Locked otherwise.
func (w *Environment) blockedBy(in *intent) Result {
	// Use the absolute difference, so that a lease renewed by a clock that ran far ahead also counts as
	// expired.
	if w.Latest.Sub(time.UnixMilli(in.Renewed)).Abs() > in.Lease {
		return Result{Outcome: Overdue, Holder: in.Transaction}
	}
	return Result{Outcome: Locked, Holder: in.Transaction}
}

func (g *Keyset) isLockedWhole() bool {
	return len(g.Ledger.Intents) > 0 && g.Ledger.Intents[0].Claim.isWhole
}

// holderOf returns a transaction lock that covers any of the named keys, or nil if none of them is
// locked.
func (g *Keyset) holderOf(names ...string) *intent {
	if g.isLockedWhole() {
		return &g.Ledger.Intents[0]
	}
	for i := range g.Ledger.Intents {
		in := &g.Ledger.Intents[i]
		for _, name := range names {
			if _, ok := slices.BinarySearch(in.Claim.names, name); ok {
				return in
			}
		}
	}
	return nil
}

// EntriesOf returns the entries of the named keys, skipping missing keys.
func (g *Keyset) EntriesOf(names []string) (entries []Entry) {
	for name := range g.loadingNames(names) {
		if e := g.Entry(name); !e.isMissing() {
			entries = append(entries, e.detached())
		}
	}
	return entries
}
