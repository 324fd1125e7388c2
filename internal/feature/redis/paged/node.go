package paged

// An itemOrSpan, also called a piece, is one element of a root or a page. If its span field is set,
// it refers to a range of items in a child page. Otherwise it is a single item.
type itemOrSpan struct {
	Item
	span *pageSpan
}

// A pageSpan refers to a range of consecutive items in a page.
type pageSpan struct {
	page           *pageRef
	from, count    int // index of the span's first item in the page, and number of items
	skipped, bytes int // size in bytes of the page's items before the span, and within it
}

// spanBytes is the approximate encoded size of a span, excluding its page reference.
const spanBytes = 10

// measure returns the number of items that p covers, their total size, and the encoded size of p
// itself.
func (p *itemOrSpan) measure() (count, bytes, held int) {
	if p.span != nil {
		return p.span.count, p.span.bytes, spanBytes
	}
	bytes = p.size()
	return 1, bytes, bytes
}

// A node is the root of an immutable weight-balanced binary tree of itemOrSpan values, indexed by
// item position. A nil node is the empty tree. An update copies only the path to the changed node.
type node struct {
	itemOrSpan
	left, right *node // neither weighs more than imbalanceMax times the other
	// These fields total the node and both subtrees: the number of items, their size, the number of
	// itemOrSpan values, and their encoded size.
	count, bytes int
	pieces, held int32
}

// Hirai and Yamamoto ("Balancing weight-balanced trees") prove that with these two numbers, one
// single or double rotation restores the balance after each insertion or removal.
const (
	imbalanceMax        = 3
	doubleRotationRatio = 2
)

// treeOf builds a balanced tree from pieces, with a single allocation.
func treeOf(pieces []itemOrSpan) *node {
	nodes := make([]node, len(pieces))
	for i := range pieces {
		nodes[i].itemOrSpan = pieces[i]
	}
	return link(nodes)
}

// link builds a balanced tree in place from nodes in which only the itemOrSpan field is set.
func link(nodes []node) *node {
	if len(nodes) == 0 {
		return nil
	}
	mid := len(nodes) / 2
	return nodes[mid].adopt(link(nodes[:mid]), link(nodes[mid+1:]))
}

// adopt sets the subtrees of the new node t, computes its totals, and returns t.
func (t *node) adopt(left, right *node) *node {
	count, bytes, held := t.measure()
	t.left = left
	t.right = right
	t.count = count
	t.bytes = bytes
	t.pieces = 1
	t.held = int32(held)
	for _, sub := range [...]*node{left, right} {
		if sub != nil {
			t.count += sub.count
			t.bytes += sub.bytes
			t.pieces += sub.pieces
			t.held += sub.held
		}
	}
	return t
}

func join(left *node, p itemOrSpan, right *node) *node {
	return (&node{itemOrSpan: p}).adopt(left, right)
}

// balance builds a tree from left, p and right, rotating it if necessary. The subtrees may be out
// of balance by at most one insertion or removal.
func balance(left *node, p itemOrSpan, right *node) *node {
	switch {
	case right.weight() > imbalanceMax*left.weight():
		inner := right.left
		if inner.weight() < doubleRotationRatio*right.right.weight() {
			return join(join(left, p, inner), right.itemOrSpan, right.right)
		}
		return join(join(left, p, inner.left), inner.itemOrSpan, join(inner.right, right.itemOrSpan, right.right))
	case left.weight() > imbalanceMax*right.weight():
		inner := left.right
		if inner.weight() < doubleRotationRatio*left.left.weight() {
			return join(left.left, left.itemOrSpan, join(inner, p, right))
		}
		return join(join(left.left, left.itemOrSpan, inner.left), inner.itemOrSpan, join(inner.right, p, right))
	}
	return join(left, p, right)
}

func (t *node) len() int {
	if t == nil {
		return 0
	}
	return t.count
}

func (t *node) size() int {
	if t == nil {
		return 0
	}
	return t.bytes
}

func (t *node) weight() int {
	if t == nil {
		return 1
	}
	return int(t.pieces) + 1
}

func (t *node) hasSpans() bool {
	return !t.visit(0, t.len(), false, func(p *itemOrSpan, _, _ int) bool { return p.span == nil })
}

// own returns the item positions [from, to) that t itself covers, excluding its subtrees.
func (t *node) own() (from, to int) { return t.left.len(), t.count - t.right.len() }

// find returns the item or span that covers position i, the offset of i within it, and the total
// size of all items that precede it.
func (t *node) find(i int) (_ *itemOrSpan, offset, bytesBefore int) {
	for {
		switch from, to := t.own(); {
		case i < from:
			t = t.left
		case i >= to:
			i -= to
			bytesBefore += t.bytes - t.right.size()
			t = t.right
		default:
			return &t.itemOrSpan, i - from, bytesBefore + t.left.size()
		}
	}
}

// replace returns a copy of t in which p replaces the item or span that covers position i.
func (t *node) replace(i int, p itemOrSpan) *node {
	switch from, to := t.own(); {
	case i < from:
		return join(t.left.replace(i, p), t.itemOrSpan, t.right)
	case i >= to:
		return join(t.left, t.itemOrSpan, t.right.replace(i-to, p))
	}
	return join(t.left, p, t.right)
}

// insert returns a copy of t with p inserted at position i, which must not be in the middle of a
// pageSpan.
func (t *node) insert(i int, p itemOrSpan) *node {
	if t == nil {
		return join(nil, p, nil)
	}
	if _, to := t.own(); i >= to {
		return balance(t.left, t.itemOrSpan, t.right.insert(i-to, p))
	}
	return balance(t.left.insert(i, p), t.itemOrSpan, t.right)
}

// remove returns a copy of t without the item or span that covers position i.
func (t *node) remove(i int) *node {
	switch from, to := t.own(); {
	case i < from:
		return balance(t.left.remove(i), t.itemOrSpan, t.right)
	case i >= to:
		return balance(t.left, t.itemOrSpan, t.right.remove(i-to))
	case t.right == nil:
		return t.left
	}
	next, _, _ := t.right.find(0)
	return balance(t.left, *next, t.right.remove(0))
}

// visit calls yield for each item or span p that overlaps positions [from, to), passing the overlap
// as offsets into p. It stops and returns false if yield does.
func (t *node) visit(from, to int, isBackward bool, yield func(p *itemOrSpan, from, to int) bool) bool {
	if t == nil || to <= 0 || from >= t.count {
		return true
	}
	begin, end := t.own()
	first, last := t.left, t.right
	firstAt, lastAt := 0, end
	if isBackward {
		first, last = last, first
		firstAt, lastAt = lastAt, firstAt
	}
	return first.visit(from-firstAt, to-firstAt, isBackward, yield) &&
		(max(from, begin) >= min(to, end) || yield(&t.itemOrSpan, max(from, begin)-begin, min(to, end)-begin)) &&
		last.visit(from-lastAt, to-lastAt, isBackward, yield)
}
