package group

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/redis/paged"
	"github.com/ringd/ringd/internal/redis/value"
)

// A Census says which pages a state of a group needs, and which of its keys expire.
//
// A page is garbage if it was stored before a StepKeep began, and if a state that was read after the end of that step does not need it.
// A runner's page can only come into use by the write of its round, whose condition fails after any other write.
type Census struct {
	// Expired has some keys whose time is over, and ExpiredBytes what each of them takes in the group.
	Expired      []string
	ExpiredBytes []int
	// NextExpiry is the earliest expiry of a key, or 0.
	NextExpiry int64

	// isUnnamed has those of the given pages that the state does not name.
	isUnnamed map[paged.PageID]bool
	// writers has the transactions that hold locks. They may yet stage the pages that they have stored.
	writers []uint64
}

// expiredMax bounds Census.Expired.
const expiredMax = 100_000

// Census counts the group at a time in Unix milliseconds. Pages are those that Needs will be asked about. Census loads the whole
// shelf, but no leaf of a value.
func (g *Group) Census(now int64, pages []paged.PageID) (c Census, err error) {
	defer paged.Catch(&err)
	c.isUnnamed = make(map[paged.PageID]bool, len(pages))
	for _, id := range pages {
		c.isUnnamed[id] = true
	}
	name := func(id paged.PageID) { delete(c.isUnnamed, id) }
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
		if count(e); e.ExpiresAt != 0 && (c.NextExpiry == 0 || e.ExpiresAt < c.NextExpiry) {
			c.NextExpiry = e.ExpiresAt
		}
		if e.hasExpired(now) && len(c.Expired) < expiredMax {
			c.Expired = append(c.Expired, strings.Clone(e.Name)) // or it would keep a page in memory
			c.ExpiredBytes = append(c.ExpiredBytes, e.size())
		}
	}
	for _, in := range g.Ledger.Intents {
		c.writers = append(c.writers, in.ID)
		for _, e := range in.Claim.Writes {
			count(e)
		}
	}
	return c, err
}

// Needs reports whether the state names a page, or a later state may come to name it. A page that Census was not given counts as needed.
func (c *Census) Needs(id paged.PageID) bool {
	isNamed := !c.isUnnamed[id]
	return isNamed || c.IsUndecided(id)
}

// IsUndecided reports whether a page is that of a transaction which has not ended.
func (c *Census) IsUndecided(id paged.PageID) bool { return slices.Contains(c.writers, id.Writer) }
