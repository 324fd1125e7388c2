package paged

import (
	"slices"
	"strings"
)

const (
	// pageBytes is about the most that the items of a page take. Up to this size, a write costs little more than a small one.
	pageBytes = 16 << 10
	// rootBytes is the most that changes take in a root, which is written with each of them.
	rootBytes = 8 << 10
	// childrenMax bounds the pages that a root or a page names. With fewer, each write of a page takes more changes along.
	childrenMax = 24
	// wasteBytesMax is by how much the removed items may outweigh the others, in all pages that a row names together.
	wasteBytesMax = 4 * pageBytes
)

// A writer adds the pages of one sequence. A page of level 0 has only items, and any other names pages of the level below.
type writer struct {
	Seq   // is empty, and serves to open pages
	store Store
}

// A family is the spans of one page, with the items between and after them. The first family also has the items before them.
type family struct {
	page   *reference // nil if a row has only items
	pieces []piece
	// changes is how many bytes the row would lose if the family were one whole page. Live is the bytes of its spans' items.
	changes, live int
}

func familiesOf(pieces []piece) (families []family) {
	begin := 0
	for i := range pieces {
		p := &pieces[i]
		if n := len(families); n == 0 || p.span != nil && families[n-1].page != nil && families[n-1].page != p.span.page {
			families, begin = append(families, family{}), i
		}
		f := &families[len(families)-1]
		_, bytes, held := p.measure()
		if f.pieces = pieces[begin : i+1]; p.span == nil || f.page != nil {
			f.changes += held
		}
		if p.span != nil {
			f.page, f.live = p.span.page, f.live+bytes
		}
	}
	return families
}

func piecesOf(families []family) (pieces []piece) {
	for _, f := range families {
		pieces = append(pieces, f.pieces...)
	}
	return pieces
}

// waste returns by how much the removed items of the family's page outweigh the others.
func (f family) waste() int {
	if f.page == nil {
		return 0
	}
	return max(0, f.page.bytes-2*f.live)
}

// sumAndLargest returns the sum of a measure over some families, and the index of the family with the largest.
func sumAndLargest(families []family, measure func(family) int) (sum, largest int) {
	for i, f := range families {
		if sum += measure(f); measure(f) > measure(families[largest]) {
			largest = i
		}
	}
	return sum, largest
}

// fitRoot returns pieces with the same items that are few enough for a root, and whose changes take at most bytesMax.
func (w writer) fitRoot(pieces []piece, bytesMax int) []piece {
	families := familiesOf(pieces)
	for len(families) == 1 && families[0].page != nil && families[0].page.level > 0 {
		families = familiesOf(w.expand(families[0]))
	}
	level := 1
	if len(families) > 0 && families[0].page != nil {
		level = families[0].page.level + 1
	}
	for families = w.moveDown(families, level, bytesMax); len(families) > childrenMax; level++ {
		families = familiesOf(w.write(piecesOf(families), level))
	}
	return piecesOf(families)
}

// moveDown rewrites families of a row of some level, until they waste little and their changes take at most bytesMax.
func (w writer) moveDown(families []family, level, bytesMax int) []family {
	for {
		changes, from := sumAndLargest(families, func(f family) int { return f.changes })
		if changes <= bytesMax {
			var waste int
			if waste, from = sumAndLargest(families, family.waste); waste <= wasteBytesMax {
				return families
			}
		}
		pieces, to := w.expand(families[from]), from+1
		switch {
		case !isSparse(pieces, level-1):
		case to < len(families):
			pieces, to = append(pieces, w.expand(families[to])...), to+1
		case from > 0:
			pieces, from = append(w.expand(families[from-1]), pieces...), from-1
		}
		families = slices.Replace(families, from, to, familiesOf(w.write(pieces, level-1))...)
	}
}

// expand returns the pieces of a family, with each span replaced by the pieces of its page.
func (w writer) expand(f family) (pieces []piece) {
	for _, p := range f.pieces {
		if p.span == nil {
			pieces = append(pieces, p)
		} else {
			pieces = w.open(f.page).appendPieces(pieces, p.span.from, p.span.from+p.span.count)
		}
	}
	return pieces
}

// isSparse reports whether a page of some level is not worth writing for the pieces alone.
func isSparse(pieces []piece, level int) bool {
	if level > 0 {
		return len(familiesOf(pieces)) < childrenMax/4
	}
	return bytesOf(pieces) < pageBytes/4
}

func bytesOf(pieces []piece) (sum int) {
	for i := range pieces {
		_, bytes, _ := pieces[i].measure()
		sum += bytes
	}
	return sum
}

// write adds pages of some level that have the pieces, and returns a span of each. The pages are about equally full.
func (w writer) write(pieces []piece, level int) (spans []piece) {
	if level > 0 {
		families := w.moveDown(familiesOf(pieces), level, pageBytes)
		for left := pagesFor(len(families), childrenMax); left > 0; left-- {
			n := len(families) / left
			spans, families = append(spans, whole(w.add(piecesOf(families[:n]), level))), families[n:]
		}
		return spans
	}
	for left := bytesOf(pieces); len(pieces) > 0; {
		n, bytes := 1, pieces[0].size()
		for share := left / pagesFor(left, pageBytes); n < len(pieces) && bytes+pieces[n].size()/2 <= share; n++ {
			bytes += pieces[n].size()
		}
		spans, pieces, left = append(spans, whole(w.add(pieces[:n], 0))), pieces[n:], left-bytes
	}
	return spans
}

func pagesFor(amount, perPage int) int { return (amount + perPage - 1) / perPage }

func whole(page *reference) piece {
	return piece{span: &span{page: page, count: page.count, bytes: page.bytes}}
}

// add stores one page.
func (w writer) add(pieces []piece, level int) *reference {
	page := &reference{level: level, first: pieces[0].Key}
	if s := pieces[0].span; s != nil && s.from == 0 {
		page.first = s.page.first
	} else if s != nil {
		page.first = w.open(s.page).At(s.from).Key
	}
	page.first = strings.Clone(page.first[:min(len(page.first), firstBytesMax)]) // or it would keep another page in memory
	for i := range pieces {
		count, bytes, _ := pieces[i].measure()
		page.count, page.bytes = page.count+count, page.bytes+bytes
	}
	var err error
	page.id, err = w.store.Add(appendRow(append(make([]byte, 0, 2*pageBytes), pageVersion), pieces))
	check(err)
	return page
}

// copyPages copies the pages below some pieces of s, and has the pieces name the copies.
func (w writer) copyPages(s Seq, pieces []piece) {
	var original, copied *reference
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
		moved.page, pieces[i].span = copied, &moved
	}
}
