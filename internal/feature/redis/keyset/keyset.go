package keyset

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/replica/txn"
)

// A Keyset holds one Redis key, or all keys that share a hash tag, and is stored as one strict
// (linearizable) ringd key. The zero value is a keyset that does not exist. Even reads may modify a
// Keyset, so it is not safe for concurrent use. Methods may block to load pages, and panic if that
// fails; see paged.Catch.
type Keyset struct {
	// Ledger holds the transaction locks on the keyset's keys, and the commit records of transactions
	// that are decided at this keyset. A key is locked by at most one transaction.
	Ledger txn.LedgerOf[LockedKeys]
	// StoredResults holds the results of executed batches, to detect retries. There is at most one per
	// sending member.
	StoredResults []StoredResult
	// Pages stores the pages into which large keysets and values are split. It may be nil while the
	// keyset has no pages.
	Pages paged.Store
	// KeptUntil, if not 0, suspends garbage collection of the keyset's pages until that time, in Unix
	// milliseconds.
	KeptUntil int64

	entries []Entry   // sorted by name
	shelf   paged.Map // the entries of a large keyset that were moved into pages; disjoint from entries
	bytes   int       // SizeOf(entries)
	time    int64     // when the last Round began, in Unix milliseconds
	// isEdited is set if entries were written or removed since the last Round of commands began.
	isEdited bool
	// edited lists the keys that the last Round of commands wrote or removed. isFlushed says that
	// the Round also removed every key stored in pages (g.shelf). Those keys are not in edited.
	edited    []string
	isFlushed bool
}

// Entry returns the entry of the named key. If the key does not exist, only Name is set in the
// result.
func (g *Keyset) Entry(name string) Entry {
	if i, ok := search(g.entries, name); ok {
		return g.entries[i]
	}
	return g.shelved(name)
}

// Put adds, replaces or removes entries, whether they are locked or not.
func (g *Keyset) Put(entries ...Entry) {
	for e := range g.loadingEntries(entries) {
		g.putOne(e)
	}
}

// putOne is Put for one entry. It allocates less.
func (g *Keyset) putOne(e Entry) {
	if g.shelf.Len() > 0 {
		g.unshelve(e.Name)
	}
	g.put(e)
}

// put is like Put for a key that is known not to be stored in the keyset's pages (g.shelf). It never
// loads a page.
func (g *Keyset) put(e Entry) {
	i, exists := search(g.entries, e.Name)
	g.edited = append(g.edited, e.Name)
	g.isEdited = true
	g.bytes += e.size()
	if exists {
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

// removeIf removes the matching entries from g.entries, and reports whether it removed any. It
// ignores keys that are stored in pages.
func (g *Keyset) removeIf(matches func(Entry) bool) bool {
	before := g.bytes
	g.entries = slices.DeleteFunc(g.entries, func(e Entry) bool {
		if !matches(e) {
			return false
		}
		g.edited = append(g.edited, e.Name)
		return true
	})
	g.bytes = SizeOf(g.entries)
	return g.bytes < before
}

// Edits returns a function that reports whether the last [Round] of commands may have written or
// removed a key.
func (g *Keyset) Edits() func(name string) bool {
	slices.Sort(g.edited)
	return func(name string) bool {
		_, isEdited := slices.BinarySearch(g.edited, name)
		return isEdited || g.isFlushed
	}
}

// Live returns the keys that exist at the given time, sorted by name. In a large keyset, it loads
// every page that holds keys.
func (g *Keyset) Live(now time.Time) []Entry {
	live := slices.DeleteFunc(slices.Collect(g.all()), func(e Entry) bool { return !e.isLive(now) })
	slices.SortFunc(live, compareNames)
	return live
}

// HasExpired reports whether the keyset still holds an expired entry. It ignores keys that are stored in pages.
func (g *Keyset) HasExpired(now time.Time) bool {
	return slices.ContainsFunc(g.entries, func(e Entry) bool { return e.hasExpired(now.UnixMilli()) })
}

// IsSettled reports whether the keyset holds no transaction locks and no commit records.
func (g *Keyset) IsSettled() bool { return g.Ledger.IsEmpty() }

// expiryMax is the latest expiry that a ringd key can have: the end of the year 9999.
const expiryMax = 253402300799999

// ExpiresAt returns when the stored keyset may be deleted, in Unix milliseconds, or 0 for never.
// Even an empty keyset is kept for StoredResultLife. So if two reads less than StoredResultLife apart both
// find no keyset, it did not exist in between.
func (g *Keyset) ExpiresAt() int64 {
	if !g.IsSettled() || g.shelf.HasPages() { // keys stored in pages are expired by the page garbage collector instead
		return 0
	}
	last := max(g.time+StoredResultLife.Milliseconds(), g.KeptUntil)
	for _, r := range g.StoredResults {
		last = max(last, r.expiresAt())
	}
	for e := range g.all() {
		if e.ExpiresAt == 0 || e.ExpiresAt >= expiryMax {
			return 0
		}
		last = max(last, e.ExpiresAt+1)
	}
	return last
}
