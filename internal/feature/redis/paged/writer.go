package paged

import (
	"slices"
	"strings"
)

const (
	// pageBytes is the approximate maximum size of a page's items. A write of this size costs little
	// more than a small write.
	pageBytes = 16 << 10
	// rootBytes bounds the changes that are buffered in a root, because every change rewrites the root.
	rootBytes = 8 << 10
	// childrenMax bounds the children of a root or a page. With fewer children, each page write absorbs
	// more buffered changes.
	childrenMax = 24
	// wasteBytesMax bounds the total waste in the children of one root or page. A child's waste is
	// the size of its removed items minus that of its live items, or 0 if at least half is live.
	wasteBytesMax = 4 * pageBytes
)

// A pageWriter writes the pages of one sequence. Pages of level 0 are leaves and hold only items.
// Higher pages reference pages of the next lower level.
type pageWriter struct {
	Seq   // empty; only used to open pages
	store Store
}

// A childRange is the part of a parent (a root or page) that belongs to one child page: the spans
// that refer to the child, and the buffered items between and after them. The first childRange also
// holds any items before the first span.
type childRange struct {
	page   *pageRef // nil if the parent has no child pages
	pieces []itemOrSpan
	// The field changes is the number of bytes that the parent would save by rewriting the child. The
	// field live is the size of the child's items that are still referenced.
	changes, live int
}

func childRangesOf(pieces []itemOrSpan) (children []childRange) {
	begin := 0
	for i := range pieces {
		p := &pieces[i]
		n := len(children)
		beginsNewPage := n > 0 && p.span != nil && children[n-1].page != nil && children[n-1].page != p.span.page
		if n == 0 || beginsNewPage {
			children = append(children, childRange{})
			begin = i
		}
		f := &children[len(children)-1]
		_, bytes, held := p.measure()
		f.pieces = pieces[begin : i+1]
		if p.span == nil || f.page != nil {
			f.changes += held
		}
		if p.span != nil {
			f.page = p.span.page
			f.live += bytes
		}
	}
	return children
}

func piecesOf(children []childRange) (pieces []itemOrSpan) {
	for _, f := range children {
		pieces = append(pieces, f.pieces...)
	}
	return pieces
}

// waste returns the bytes by which the removed items of the child page exceed its live items.
func (f childRange) waste() int {
	if f.page == nil {
		return 0
	}
	return max(0, f.page.bytes-2*f.live)
}

// sumAndLargest returns the sum of measure(child) over all children, and the index of the child
// with the largest result.
func sumAndLargest(children []childRange, measure func(childRange) int) (sum, largest int) {
	for i, f := range children {
		sum += measure(f)
		if measure(f) > measure(children[largest]) {
			largest = i
		}
	}
	return sum, largest
}

// fitRoot shrinks the contents of a root by writing pages, until it has at most childrenMax
// children and bytesMax of buffered changes. It returns the new contents.
func (w pageWriter) fitRoot(pieces []itemOrSpan, bytesMax int) []itemOrSpan {
	children := childRangesOf(pieces)
	for len(children) == 1 && children[0].page != nil && children[0].page.level > 0 {
		children = childRangesOf(w.expand(children[0]))
	}
	level := 1
	if len(children) > 0 && children[0].page != nil {
		level = children[0].page.level + 1
	}
	for children = w.moveDown(children, level, bytesMax); len(children) > childrenMax; level++ {
		children = childRangesOf(w.write(piecesOf(children), level))
	}
	return piecesOf(children)
}

// moveDown pushes the buffered changes of a root or page at the given level into new copies of its
// children. It stops once the changes take at most bytesMax, and the dead space at most
// wasteBytesMax.
func (w pageWriter) moveDown(children []childRange, level, bytesMax int) []childRange {
	for {
		changes, from := sumAndLargest(children, func(f childRange) int { return f.changes })
		if changes <= bytesMax {
			var waste int
			if waste, from = sumAndLargest(children, childRange.waste); waste <= wasteBytesMax {
				return children
			}
		}
		pieces, to := w.expand(children[from]), from+1
		switch {
		case !isSparse(pieces, level-1):
		case to < len(children):
			pieces, to = append(pieces, w.expand(children[to])...), to+1
		case from > 0:
			pieces, from = append(w.expand(children[from-1]), pieces...), from-1
		}
		children = slices.Replace(children, from, to, childRangesOf(w.write(pieces, level-1))...)
	}
}

// expand returns the contents of f, with each span replaced by the part of the child page that it
// refers to.
func (w pageWriter) expand(f childRange) (pieces []itemOrSpan) {
	for _, p := range f.pieces {
		if p.span == nil {
			pieces = append(pieces, p)
		} else {
			pieces = w.open(f.page).appendPieces(pieces, p.span.from, p.span.from+p.span.count)
		}
	}
	return pieces
}

// isSparse reports whether the pieces would fill less than a quarter of a page at the given level.
func isSparse(pieces []itemOrSpan, level int) bool {
	if level > 0 {
		return len(childRangesOf(pieces)) < childrenMax/4
	}
	return bytesOf(pieces) < pageBytes/4
}

func bytesOf(pieces []itemOrSpan) (sum int) {
	for i := range pieces {
		_, bytes, _ := pieces[i].measure()
		sum += bytes
	}
	return sum
}

// write distributes the pieces evenly over new pages of the given level, and returns a span for
// each page.
func (w pageWriter) write(pieces []itemOrSpan, level int) (spans []itemOrSpan) {
	if level > 0 {
		children := w.moveDown(childRangesOf(pieces), level, pageBytes)
		for left := pagesFor(len(children), childrenMax); left > 0; left-- {
			n := len(children) / left
			spans = append(spans, whole(w.add(piecesOf(children[:n]), level)))
			children = children[n:]
		}
		return spans
	}
	for left := bytesOf(pieces); len(pieces) > 0; {
		n, bytes := 1, pieces[0].size()
		for share := left / pagesFor(left, pageBytes); n < len(pieces) && bytes+pieces[n].size()/2 <= share; n++ {
			bytes += pieces[n].size()
		}
		spans = append(spans, whole(w.add(pieces[:n], 0)))
		pieces = pieces[n:]
		left -= bytes
	}
	return spans
}

func pagesFor(amount, perPage int) int { return (amount + perPage - 1) / perPage }

func whole(page *pageRef) itemOrSpan {
	return itemOrSpan{span: &pageSpan{page: page, count: page.count, bytes: page.bytes}}
}

// add stores one page.
func (w pageWriter) add(pieces []itemOrSpan, level int) *pageRef {
	page := &pageRef{level: level, first: pieces[0].Key}
	if s := pieces[0].span; s != nil && s.from == 0 {
		page.first = s.page.first
	} else if s != nil {
		page.first = w.open(s.page).At(s.from).Key
	}
	// Clone, so that the key does not pin another page in memory.
	page.first = strings.Clone(page.first[:min(len(page.first), firstBytesMax)])
	for i := range pieces {
		count, bytes, _ := pieces[i].measure()
		page.count += count
		page.bytes += bytes
	}
	var err error
	page.id, err = w.store.Add(appendRow(append(make([]byte, 0, 2*pageBytes), pageVersion), pieces))
	check(err)
	return page
}

// copyPages copies the pages that pieces refers to into w.store, recursively, and updates pieces in
// place to refer to the copies. pieces is the contents of the root or of one page of s.
func (w pageWriter) copyPages(s Seq, pieces []itemOrSpan) {
	var original, copied *pageRef
	for i, p := range pieces {
		if p.span == nil {
			continue
		}
		if p.span.page != original {
			original = p.span.page
			inner := s.open(original).pieces()
			w.copyPages(s, inner)
			copied = w.add(inner, original.level)
		}
		moved := *p.span
		moved.page = copied
		pieces[i].span = &moved
	}
}
