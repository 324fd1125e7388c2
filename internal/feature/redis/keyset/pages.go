package keyset

import (
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
)

const (
	// plainBytesMax is the size above which a value, or a keyset of several keys, is split into
	// separately stored pages.
	plainBytesMax = 32 << 10
	// besidePagesBytesMax replaces plainBytesMax for the values of a keyset that has pages already.
	// Such a keyset pays for garbage collection anyway, so it may as well keep its writes small.
	besidePagesBytesMax = 8 << 10
	// pagedOutBytesMin applies when a transaction's writes exceed stagedBytesMax. To shrink them,
	// each newly written value of at least this size is moved into pages.
	pagedOutBytesMin = 1 << 10
)

// HasPages reports whether the keyset may have data in separately stored pages. It is also true
// while a transaction locks the whole keyset, because only the paged encoding can represent that
// lock.
func (g *Keyset) HasPages() bool {
	return g.KeptUntil != 0 || g.isLockedWhole() || g.shelf.IsPaged() || ArePaged(g.entries) ||
		slices.ContainsFunc(g.Ledger.Intents, func(in intent) bool { return ArePaged(in.Claim.Writes) })
}

// ArePaged reports whether any of the entries is paged.
func ArePaged(entries []Entry) bool { return slices.ContainsFunc(entries, Entry.IsPaged) }

// IsEdited reports whether the batches executed in r have written or removed keys.
func (r *Round) IsEdited() bool { return r.keyset.isEdited }

// NeedsSettling reports whether the keyset may have data that [Round.Settle] would move into pages.
func (r *Round) NeedsSettling() bool {
	return r.hasChanged && r.keyset.isEdited && (r.keyset.bytes > plainBytesMax || r.keyset.HasPages())
}

// Settle moves large values, and the keys of a large keyset, into pages. It then calls awaitPages,
// which must block until the pages are stored. If Settle fails, the keyset is unchanged and can
// still be stored, although it may be large.
func (r *Round) Settle(awaitPages func() error) error {
	settled := *r.keyset
	err := settled.settle(r.compactions)
	if failure := awaitPages(); err == nil {
		err = failure
	}
	if err == nil {
		*r.keyset = settled
	}
	return err
}

// inlineBytesMax returns the size above which a collection of g gets pages of its own.
func (g *Keyset) inlineBytesMax() int {
	if g.shelf.IsPaged() || ArePaged(g.entries) {
		return besidePagesBytesMax
	}
	return plainBytesMax
}

func (g *Keyset) settle(compactions []*Step) (err error) {
	defer paged.Catch(&err)
	bytesMax := g.inlineBytesMax()
	g.entries = slices.Clone(g.entries)
	for _, s := range compactions {
		if err := g.compact(s); err != nil {
			return err
		}
	}
	for i := range g.entries {
		// Skip locked keys: the transaction's writes may reference the value's current pages, so those
		// pages must not become garbage.
		if e := &g.entries[i]; e.isFresh() && g.holderOf(e.Name) == nil {
			e.decoded = value.Settle(e.decoded, g.Pages, bytesMax)
			if value.IsPaged(e.decoded) {
				e.encoded = value.Append(nil, e.decoded)
			}
		}
	}
	g.bytes = SizeOf(g.entries)
	g.settleShelf()
	return nil
}

// SettleWrites prepares a transaction's writes for staging, by moving large values into pages. The
// caller must then wait until the pages are stored.
func (g *Keyset) SettleWrites(writes []Entry) (settled []Entry, err error) {
	defer paged.Catch(&err)
	settled = slices.Clone(writes)
	for i := range settled {
		if e := &settled[i]; e.isFresh() {
			e.decoded = value.Settle(e.decoded, g.Pages, plainBytesMax)
		}
	}
	staged := Detached(slices.Clone(settled))
	if SizeOf(staged) <= stagedBytesMax {
		return staged, nil
	}
	for i := range settled {
		if e := &settled[i]; e.isFresh() && e.valueBytes() >= pagedOutBytesMin {
			e.decoded = value.PageOut(e.decoded, g.Pages)
		}
	}
	return Detached(settled), nil
}

// carryOut applies the writes of a committed transaction to the keyset.
//
// The transaction has split values above plainBytesMax into pages, but the keyset may have a lower
// limit. carryOut decodes the collections that exceed it, because Settle splits only values that
// are not encoded yet.
func (r *Round) carryOut(in *intent) {
	g := r.keyset
	hasLowerLimit := g.inlineBytesMax() == besidePagesBytesMax
	for e := range g.loadingEntries(in.Claim.Writes) {
		mayNeedPages := len(e.encoded) > besidePagesBytesMax && !e.IsPaged() && e.Type() != value.TypeString
		if mayNeedPages && hasLowerLimit {
			if v, err := e.valueIn(g.Pages); err == nil { // a later command will report any corruption
				e.encoded, e.decoded = nil, v
			}
		}
		g.putOne(e)
	}
}

// Detached unties the entries from their page source, so that other goroutines or members can use
// them. It modifies the slice in place.
func Detached(entries []Entry) []Entry {
	for i, e := range entries {
		entries[i] = e.detached()
	}
	return entries
}

// BytesToCopy returns the total size of the written values that must be copied, because their pages
// belong to a keyset other than g.
func (g *Keyset) BytesToCopy(writes []Entry) (bytes int) {
	for _, e := range writes {
		if e.isFresh() && !value.IsIn(e.decoded, g.Pages) {
			bytes += e.decoded.Size()
		}
	}
	return bytes
}

// keep executes a StepKeep: it removes the expired keys among s.Names, protects the keyset's pages
// for s.KeepFor, and forces a write of the keyset.
func (r *Round) keep(s *Step) Result {
	r.expire(s.Names...)
	if s.KeepFor > 0 {
		r.keyset.KeptUntil = max(r.keyset.KeptUntil, r.draft.Latest.Add(s.KeepFor).UnixMilli())
	}
	r.hasEffect = true
	return Result{}
}
