package paged

import (
	"iter"
	"strings"
)

// An Item is an element of a sequence.
type Item struct {
	// Key is what [Seq.Seek] compares. It may be empty in a sequence that is only addressed by position.
	Key  string
	Data string
}

func (i *Item) size() int { return TextSize(i.Key) + TextSize(i.Data) }

// A Seq is a sequence of items. Positions count from 0, and have to be in range. The zero value is empty.
type Seq struct {
	root *node
	// source loads the sequence's pages. It is nil until [IntoStore] has been applied to the sequence.
	source Source
}

// SeqOf returns the in-memory sequence item(0), ..., item(count-1).
func SeqOf(count int, item func(i int) Item) Seq {
	nodes := make([]node, count)
	for i := range nodes {
		nodes[i].Item = item(i)
	}
	return Seq{root: link(nodes)}
}

// Len returns the number of items.
func (s Seq) Len() int { return s.root.len() }

// Bytes returns the size of all items: the sum of [TextSize] of their keys and their data.
func (s Seq) Bytes() int { return s.root.size() }

// Held returns the approximate size of the sequence's in-memory root, excluding its pages. For a
// sequence without pages, it equals s.Bytes().
func (s Seq) Held() int {
	if s.root == nil {
		return 0
	}
	return int(s.root.held)
}

// IsPaged reports whether the sequence is backed by a store of pages. Such a sequence may still be
// too small to have any pages.
func (s Seq) IsPaged() bool { return s.source != nil }

// IsIn reports whether all pages of the sequence, if any, are in source.
func (s Seq) IsIn(source Source) bool { return s.source == nil || s.source == source }

// open loads the given page and returns its contents as a sequence.
func (s Seq) open(page *pageRef) Seq { return Seq{s.load(page).root, s.source} }

func (s Seq) load(page *pageRef) *Page {
	loaded, err := s.source.Load(page.id)
	check(err)
	if loaded.root.len() != page.count {
		check(ErrFormat)
	}
	return loaded
}

// At returns the item at index i. An item from a page is copied, so that it does not pin the page
// in memory.
func (s Seq) At(i int) Item {
	p, offset, _ := s.root.find(i)
	if p.span == nil {
		return p.Item
	}
	for p.span != nil {
		p, offset, _ = s.load(p.span.page).root.find(p.span.from + offset)
	}
	return Item{strings.Clone(p.Key), strings.Clone(p.Data)}
}

// BytesBefore returns the total size of the first i items. i may equal s.Len().
func (s Seq) BytesBefore(i int) int {
	if i == s.Len() {
		return s.Bytes()
	}
	p, offset, bytes := s.root.find(i)
	if offset == 0 {
		return bytes
	}
	return bytes + s.open(p.span.page).BytesBefore(p.span.from+offset) - p.span.skipped
}

// All yields the items in order.
func (s Seq) All() iter.Seq[Item] { return s.Between(0, s.Len()) }

// Between yields the items at positions [from, to).
func (s Seq) Between(from, to int) iter.Seq[Item] {
	return func(yield func(Item) bool) { s.walk(from, to, false, yield) }
}

// Backward yields the items at positions [from, to) in reverse order.
func (s Seq) Backward(from, to int) iter.Seq[Item] {
	return func(yield func(Item) bool) { s.walk(from, to, true, yield) }
}

// Skim is like Between or Backward, for a caller that retains none of the items. The pages that it
// reads are therefore exempt from the memory accounting of a [MeteredSource].
func (s Seq) Skim(from, to int, isBackward bool) iter.Seq[Item] {
	s.source = unmeteredSource{s.source}
	return func(yield func(Item) bool) { s.walk(from, to, isBackward, yield) }
}

func (s Seq) walk(from, to int, isBackward bool, yield func(Item) bool) bool {
	return s.root.visit(from, to, isBackward, func(p *itemOrSpan, from, to int) bool {
		if p.span == nil {
			return yield(p.Item)
		}
		page := s.load(p.span.page)
		if meter, ok := s.source.(MeteredSource); ok {
			check(meter.Count(p.span.page.id, page))
		}
		return Seq{page.root, s.source}.walk(p.span.from+from, p.span.from+to, isBackward, yield)
	})
}

// Seek returns the number of items whose keys are less than key. The sequence must be sorted by
// key.
func (s Seq) Seek(key string) int { return (&keySearch{Seq: s, key: key}).below(s.root) }

// A keySearch holds the state of Seq.Seek within one root or page.
type keySearch struct {
	Seq
	key string
	// inPage caches the result of Seek in the most recently opened child page, because consecutive
	// spans often refer to the same child.
	page   *pageRef
	inPage int
}

func (s *keySearch) below(t *node) int {
	if t == nil {
		return 0
	}
	from, to := t.own()
	if t.span == nil && t.Key >= s.key {
		return s.below(t.left)
	}
	if t.span != nil && !s.mayBeginBelow(t.span) {
		return s.below(t.left)
	}
	if later := s.below(t.right); later > 0 || t.span == nil {
		return to + later
	}
	if s.page != t.span.page {
		s.page = t.span.page
		s.inPage = s.open(t.span.page).Seek(s.key)
	}
	if s.inPage <= t.span.from {
		return s.below(t.left)
	}
	return min(from+s.inPage-t.span.from, to)
}

// mayBeginBelow reports whether the first key of a span (a range of a page's items) may be less than
// s.key. It usually judges by the first key of the whole page. For the page opened last, it uses the
// cached position of s.key, so that the search need not visit each of that page's spans. A large
// command can leave thousands of them.
func (s *keySearch) mayBeginBelow(of *pageSpan) bool {
	if of.page == s.page {
		return of.from < s.inPage
	}
	return s.beginsBelow(of.page)
}

// beginsBelow reports whether the first key in page is less than s.key.
func (s *keySearch) beginsBelow(page *pageRef) bool {
	if len(page.first) == firstBytesMax && strings.HasPrefix(s.key, page.first) {
		return s.open(page).At(0).Key < s.key
	}
	return page.first < s.key
}

// Insert returns a copy of s with item inserted at index i.
func (s Seq) Insert(i int, item Item) Seq {
	s.root = s.split(i).root.insert(i, itemOrSpan{Item: item})
	return s
}

// Replace returns a copy of s with the item at index i replaced.
func (s Seq) Replace(i int, item Item) Seq {
	s.root = s.split(i).split(i+1).root.replace(i, itemOrSpan{Item: item})
	return s
}

// Remove returns a copy of s without the item at index i.
func (s Seq) Remove(i int) Seq { return s.Cut(i, i+1) }

// Cut returns the sequence without the items at positions [from, to). It loads only the pages at
// both ends.
func (s Seq) Cut(from, to int) Seq {
	const removalCost = 16 // cost of removing one tree node, relative to copying one
	if to-from > 1 && (to-from)*removalCost > s.root.weight() {
		s.root = treeOf(s.appendPieces(s.appendPieces(nil, 0, from), to, s.Len()))
	} else if from < to {
		s = s.split(from).split(to)
		for left := s.Len() - (to - from); s.Len() > left; {
			s.root = s.root.remove(from)
		}
	}
	return s
}

// split returns an equivalent sequence with a node boundary at position i, by splitting the
// pageSpan that covers i if necessary.
func (s Seq) split(i int) Seq {
	if s.source == nil || i == s.Len() {
		return s
	}
	if p, offset, _ := s.root.find(i); offset > 0 {
		s.root = s.root.replace(i, s.clip(p, 0, offset)).insert(i, s.clip(p, offset, p.span.count))
	}
	return s
}

// clip returns p narrowed to its items at offsets [from, to).
func (s Seq) clip(p *itemOrSpan, from, to int) itemOrSpan {
	if p.span == nil || to-from == p.span.count {
		return *p
	}
	whole, page := p.span, s.open(p.span.page)
	begin, end := whole.skipped, whole.skipped+whole.bytes
	if from > 0 {
		begin = page.BytesBefore(whole.from + from)
	}
	if to < whole.count {
		end = page.BytesBefore(whole.from + to)
	}
	return itemOrSpan{span: &pageSpan{whole.page, whole.from + from, to - from, begin, end - begin}}
}

// appendPieces appends the items and page spans that cover positions [from, to).
func (s Seq) appendPieces(pieces []itemOrSpan, from, to int) []itemOrSpan {
	s.root.visit(from, to, false, func(p *itemOrSpan, from, to int) bool {
		pieces = append(pieces, s.clip(p, from, to))
		return true
	})
	return pieces
}

func (s Seq) pieces() []itemOrSpan {
	return s.appendPieces(make([]itemOrSpan, 0, s.root.weight()), 0, s.Len())
}

// Pages calls visit for every page that s references, directly or indirectly. It may visit a page
// more than once. It does not load leaf pages.
func (s Seq) Pages(visit func(PageID)) {
	var last *pageRef
	s.root.visit(0, s.Len(), false, func(p *itemOrSpan, _, _ int) bool {
		if p.span != nil && p.span.page != last {
			last = p.span.page
			visit(last.id)
			if last.level > 0 {
				s.open(last).Pages(visit)
			}
		}
		return true
	})
}
