package keyset

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
)

// A PageUsage records which pages a snapshot of a keyset needs, and which of its keys expire.
//
// To find garbage, the caller lists the stored pages, forces a write of the keyset with StepKeep,
// and then reads the keyset. A listed page that this snapshot does not need is garbage: any Round
// that was about to reference the page will fail its conditional write, because of the forced
// write.
type PageUsage struct {
	// Expired lists up to expiredMax expired keys. ExpiredBytes[i] is the space that Expired[i] takes
	// in the keyset.
	Expired      []string
	ExpiredBytes []int
	// NextExpiry is the earliest expiry of a key, or 0.
	NextExpiry int64

	// isUnreferenced holds the candidate pages that the snapshot does not reference.
	isUnreferenced map[paged.PageID]bool
	// writers lists the transactions that hold locks in the keyset. Pages that they have written are not
	// garbage, because their writes may still reference them.
	writers []uint64
}

// expiredMax bounds PageUsage.Expired.
const expiredMax = 100_000

// PageUsage determines which of the given pages the keyset references, and which keys have expired
// at the given time in Unix milliseconds. It loads every page that holds keys, but none of the leaf
// pages of large values.
func (g *Keyset) PageUsage(now int64, pages []paged.PageID) (u PageUsage, err error) {
	defer paged.Catch(&err)
	u.isUnreferenced = make(map[paged.PageID]bool, len(pages))
	for _, id := range pages {
		u.isUnreferenced[id] = true
	}
	name := func(id paged.PageID) { delete(u.isUnreferenced, id) }
	count := func(e Entry) {
		if err == nil && e.IsPaged() {
			var v value.Value
			if v, err = e.valueIn(g.Pages); err == nil {
				value.Pages(v, name)
			}
		}
	}
	paged.Visitor(func(s paged.Seq) { s.Pages(name) }).Map(g.shelf)
	for e := range g.all() {
		count(e)
		if e.ExpiresAt != 0 && (u.NextExpiry == 0 || e.ExpiresAt < u.NextExpiry) {
			u.NextExpiry = e.ExpiresAt
		}
		if e.hasExpired(now) && len(u.Expired) < expiredMax {
			// Clone, so that the name does not pin a page in memory.
			u.Expired = append(u.Expired, strings.Clone(e.Name))
			u.ExpiredBytes = append(u.ExpiredBytes, e.size())
		}
	}
	for _, in := range g.Ledger.Intents {
		u.writers = append(u.writers, in.ID)
		for _, e := range in.Claim.Writes {
			count(e)
		}
	}
	return u, err
}

// Needs reports whether the keyset references a page, or may come to reference it. A page that was
// not passed to Keyset.PageUsage counts as needed.
func (u *PageUsage) Needs(id paged.PageID) bool {
	isNamed := !u.isUnreferenced[id]
	return isNamed || u.IsUndecided(id)
}

// IsUndecided reports whether a page was written by a transaction that is still in progress.
func (u *PageUsage) IsUndecided(id paged.PageID) bool { return slices.Contains(u.writers, id.Writer) }
