package group

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/txn"
)

// A Group is the value of one strict key. The zero value is a group that does not exist. Even reading may change it, so it is not
// safe for concurrent use.
type Group struct {
	// Ledger has the locks of transactions, and the commits whose primary this group is. No key is in two intents.
	Ledger txn.LedgerOf[Claim]
	// Receipts has at most one for each sender.
	Receipts []Receipt

	entries []Entry // sorted by name
	bytes   int     // SizeOf(entries)
	time    int64   // of the last round, in Unix milliseconds
}

// Entry returns the entry of a key, which may be missing.
func (g *Group) Entry(name string) Entry {
	if i, ok := search(g.entries, name); ok {
		return g.entries[i]
	}
	return Entry{Name: name}
}

// Put adds, replaces or removes entries, whether they are locked or not.
func (g *Group) Put(entries ...Entry) {
	for _, e := range entries {
		i, exists := search(g.entries, e.Name)
		if g.bytes += e.size(); exists {
			g.bytes -= g.entries[i].size()
		}
		switch {
		case exists && e.isMissing():
			g.entries = slices.Delete(g.entries, i, i+1)
		case exists:
			g.entries[i] = e
		case !e.isMissing():
			g.entries = slices.Insert(g.entries, i, e)
		}
	}
}

// removeIf removes the entries that match, and reports whether there were any.
func (g *Group) removeIf(matches func(Entry) bool) bool {
	before := g.bytes
	g.entries = slices.DeleteFunc(g.entries, matches)
	g.bytes = SizeOf(g.entries)
	return g.bytes < before
}

// Live returns the keys that exist at a time, in the order of their names.
func (g *Group) Live(now time.Time) []Entry {
	return slices.DeleteFunc(slices.Clone(g.entries), func(e Entry) bool { return !e.HasValue() || e.hasExpired(now.UnixMilli()) })
}

// HasExpired reports whether the group still has an entry whose time is over.
func (g *Group) HasExpired(now time.Time) bool {
	return slices.ContainsFunc(g.entries, func(e Entry) bool { return e.hasExpired(now.UnixMilli()) })
}

// IsSettled reports whether no transaction has left anything in the group.
func (g *Group) IsSettled() bool { return g.Ledger.IsEmpty() }

// expiryMax is the latest expiry that a strict key can have: the end of the year 9999.
const expiryMax = 253402300799999

// ExpiresAt returns when nothing in the group is needed any more, in Unix milliseconds. 0 is never. Even an empty group stays for
// ReceiptLife, so a reader who finds no group twice within a shorter time knows that there was none in between.
func (g *Group) ExpiresAt() int64 {
	if !g.IsSettled() {
		return 0
	}
	last := g.time + ReceiptLife.Milliseconds()
	for _, r := range g.Receipts {
		last = max(last, r.expiresAt())
	}
	for _, e := range g.entries {
		if e.ExpiresAt == 0 || e.ExpiresAt >= expiryMax {
			return 0
		}
		last = max(last, e.ExpiresAt+1)
	}
	return last
}
