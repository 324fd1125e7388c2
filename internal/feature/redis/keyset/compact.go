package keyset

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// This file finds and removes what a keyset stores beyond its keys' values, for a purge.

// HasLeftovers reports whether any write of the keyset would drop old data: an expired key that is not
// in a page, or an expired stored result with a value.
func (g *Keyset) HasLeftovers(now time.Time) bool {
	return g.HasExpired(now) || slices.ContainsFunc(g.StoredResults, func(stored StoredResult) bool {
		if stored.expiresAt() > now.UnixMilli() {
			return false
		}
		return slices.ContainsFunc(readList(&decoder{rest: stored.results}, (*decoder).result), Result.hasValue)
	})
}

func (r Result) hasValue() bool {
	return len(r.Entries) > 0 || slices.ContainsFunc(r.Replies, func(reply resp.Reply) bool {
		return len(reply.Elements) > 0 || reply.Text != "" && reply.Kind != resp.KindStatus
	})
}

// StaleSeq lists the stale pages of one sequence. Names has the key that it belongs to, and is empty
// for the shelf.
type StaleSeq struct {
	Names []string
	Pages []paged.StalePage
}

// StaleValues returns the stale pages of the keys' values. It loads every page that holds keys.
func (g *Keyset) StaleValues() (stale []StaleSeq, err error) {
	defer paged.Catch(&err)
	for e := range g.all() {
		if !e.IsPaged() {
			continue
		}
		v, err := e.valueIn(g.Pages)
		if err != nil {
			return nil, err
		}
		value.Visit(v, func(s paged.Seq) {
			if pages := s.StalePages(); len(pages) > 0 {
				stale = append(stale, StaleSeq{[]string{e.Name}, pages})
			}
		})
	}
	return stale, nil
}

// StaleShelf returns the stale pages of the shelf.
func (g *Keyset) StaleShelf() (stale []StaleSeq, err error) {
	defer paged.Catch(&err)
	paged.Visitor(func(s paged.Seq) { stale = []StaleSeq{{Pages: s.StalePages()}} }).Map(g.shelf)
	return stale, nil
}

// compact executes a StepCompact. It only notes the step, because pages are written in Round.Settle.
func (r *Round) compact(s *Step) Result {
	r.compactions = append(r.compactions, s)
	r.keyset.isEdited = true
	r.hasEffect = true
	return Result{}
}

// compact replaces the stale pages that a StepCompact selects. It skips a locked key, as settle does.
func (g *Keyset) compact(s *Step) error {
	compactor := paged.Compactor{Store: g.Pages, From: s.From}
	if len(s.Names) == 0 {
		g.shelf = compactor.Map(g.shelf)
		return nil
	}
	e := g.Entry(s.Names[0])
	if !e.IsPaged() || g.holderOf(e.Name) != nil {
		return nil
	}
	v, err := e.valueIn(g.Pages)
	if err == nil {
		e.encoded = nil
		e.decoded = value.Compact(v, compactor)
		g.putOne(e)
	}
	return err
}
