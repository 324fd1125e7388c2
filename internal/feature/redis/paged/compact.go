package paged

// CompactedPagesMax is about how many pages of one sequence a [Compactor] replaces.
const CompactedPagesMax = 128

// A StalePage is a page that still has items which were removed from its sequence.
type StalePage struct {
	ID PageID
	// Position is that of the sequence's first item in the page.
	Position int
}

// StalePages returns the sequence's stale pages, in its order. It loads no leaf.
func (s Seq) StalePages() []StalePage {
	return pageWriter{Seq: s}.appendStale(nil, s.pieces(), 0)
}

func (w pageWriter) appendStale(stale []StalePage, pieces []itemOrSpan, position int) []StalePage {
	for _, f := range childRangesOf(pieces) {
		if f.isStale() {
			stale = append(stale, StalePage{f.page.id, position})
		}
		if f.page != nil && f.page.level > 0 {
			stale = w.appendStale(stale, w.expand(f), position)
		}
		position += f.count()
	}
	return stale
}

func (f childRange) isStale() bool { return f.page != nil && f.live < f.page.bytes }

func (f childRange) count() (sum int) {
	for i := range f.pieces {
		count, _, _ := f.pieces[i].measure()
		sum += count
	}
	return sum
}

// A Compactor is a Mover that replaces the stale pages of a sequence from the position From on, up to
// CompactedPagesMax. The sequence's pages have to be in Store.
type Compactor struct {
	Store Store
	From  int
}

// Seq implements [Mover].
func (c Compactor) Seq(s Seq) Seq {
	if !s.IsPaged() {
		return s
	}
	run := compaction{pageWriter{s, c.Store}, c.From, CompactedPagesMax}
	pieces, _ := run.replaceStale(s.pieces(), 0)
	return Seq{treeOf(pieces), s.source}
}

// Map implements [Mover].
func (c Compactor) Map(m Map) Map { return Map{c.Seq(m.items)} }

type compaction struct {
	pageWriter
	from, pagesLeft int
}

// replaceStale takes the contents of a root or page that begins at the given position. It replaces the
// stale pages below it, and the pages that lead to them.
func (c *compaction) replaceStale(pieces []itemOrSpan, position int) (replaced []itemOrSpan, hasChanged bool) {
	for _, f := range childRangesOf(pieces) {
		begin := position
		position += f.count()
		isReached := f.page != nil && position > c.from && c.pagesLeft > 0
		if !isReached || f.page.level == 0 && !f.isStale() {
			replaced = append(replaced, f.pieces...)
			continue
		}
		inner, hasInnerChanged := c.replaceStale(c.expand(f), begin)
		if !hasInnerChanged && !f.isStale() {
			replaced = append(replaced, f.pieces...)
			continue
		}
		replaced = append(replaced, c.write(inner, f.page.level)...)
		hasChanged = true
		c.pagesLeft--
	}
	return replaced, hasChanged
}
