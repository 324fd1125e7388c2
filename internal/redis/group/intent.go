package group

import (
	"cmp"
	"slices"
	"time"
)

// A Transaction is one attempt to execute commands on several groups.
type Transaction struct {
	ID uint64 // random
	// Began is when the first attempt began, in Unix milliseconds.
	Began int64
	// Lease is how long others wait for a lock before they abort the transaction. Safety does not depend on it.
	Lease time.Duration
	// Primary is the group that decides. It is locked before any other. So if it has neither an intent nor a commit of the
	// transaction, the transaction will never commit, or all its writes are carried out.
	Primary ID
}

// IsOlderThan orders transactions that wait for each other.
func (t Transaction) IsOlderThan(other Transaction) bool {
	return cmp.Or(cmp.Compare(t.Began, other.Began), cmp.Compare(t.ID, other.ID)) < 0
}

// An Intent locks keys of one group for a transaction. Others may read them until the transaction has staged their writes.
type Intent struct {
	Transaction
	// Writes are what the keys become if the transaction commits, sorted by name.
	Writes []Entry
	names  []string // sorted
	since  int64    // in Unix milliseconds
}

// A Commit says that a transaction is committed.
type Commit struct {
	ID uint64
	// Others are the groups in which it has staged writes.
	Others []ID
}

// IsOverdue reports whether the lease is over.
func (in *Intent) IsOverdue(now time.Time) bool {
	held := now.Sub(time.UnixMilli(in.since))
	return held > in.Lease || held < -in.Lease // a clock that was ahead must not keep the key locked
}

// blocks returns the result of a step that needs one of the locked keys.
func (in *Intent) blocks(now time.Time) Result {
	if in.IsOverdue(now) {
		return Result{Outcome: Overdue, Holder: in.Transaction}
	}
	return Result{Outcome: Locked, Holder: in.Transaction}
}

func (in *Intent) writes(name string) bool {
	_, ok := search(in.Writes, name)
	return ok
}

// holderOf returns an intent that locks one of the keys, or nil.
func (g *Group) holderOf(names ...string) *Intent {
	for i := range g.Intents {
		for _, name := range names {
			if _, ok := slices.BinarySearch(g.Intents[i].names, name); ok {
				return &g.Intents[i]
			}
		}
	}
	return nil
}

// IntentOf returns the intent of a transaction, or nil.
func (g *Group) IntentOf(t Transaction) *Intent {
	if i := slices.IndexFunc(g.Intents, func(in Intent) bool { return in.ID == t.ID }); i >= 0 {
		return &g.Intents[i]
	}
	return nil
}

// HasCommitted reports whether the group, which is the primary of t, has a note of its commit.
func (g *Group) HasCommitted(t Transaction) bool {
	return slices.ContainsFunc(g.Commits, func(c Commit) bool { return c.ID == t.ID })
}

// EntriesOf returns the entries of those keys that have one.
func (g *Group) EntriesOf(names []string) (entries []Entry) {
	for _, name := range names {
		if e := g.Entry(name); !e.isMissing() {
			entries = append(entries, e)
		}
	}
	return entries
}
