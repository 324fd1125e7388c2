package value

import "iter"

// A tree is an immutable sequence: a weight-balanced binary tree whose items are addressed by position. Nil is the empty
// tree. A change copies only the path to the changed item.
type tree[T any] struct {
	item        T
	left, right *tree[T] // neither weighs more than imbalanceMax times the other
	count       int      // of the items, with those of both subtrees
}

// Hirai and Yamamoto ("Balancing weight-balanced trees") prove that with these two numbers, one single or double
// rotation restores the balance after each insertion or removal.
const (
	imbalanceMax        = 3
	doubleRotationRatio = 2
)

// treeOf returns the tree of items, in one allocation.
func treeOf[T any](items []T) *tree[T] { return fill(make([]tree[T], len(items)), items) }

func fill[T any](nodes []tree[T], items []T) *tree[T] {
	if len(items) == 0 {
		return nil
	}
	mid := len(items) / 2
	nodes[mid] = tree[T]{items[mid], fill(nodes[:mid], items[:mid]), fill(nodes[mid+1:], items[mid+1:]), len(items)}
	return &nodes[mid]
}

func join[T any](left *tree[T], item T, right *tree[T]) *tree[T] {
	return &tree[T]{item, left, right, left.len() + 1 + right.len()}
}

// balance is like join, for subtrees that are out of balance by at most one item.
func balance[T any](left *tree[T], item T, right *tree[T]) *tree[T] {
	switch {
	case right.weight() > imbalanceMax*left.weight():
		inner := right.left
		if inner.weight() < doubleRotationRatio*right.right.weight() {
			return join(join(left, item, inner), right.item, right.right)
		}
		return join(join(left, item, inner.left), inner.item, join(inner.right, right.item, right.right))
	case left.weight() > imbalanceMax*right.weight():
		inner := left.right
		if inner.weight() < doubleRotationRatio*left.left.weight() {
			return join(left.left, left.item, join(inner, item, right))
		}
		return join(join(left.left, left.item, inner.left), inner.item, join(inner.right, item, right))
	}
	return join(left, item, right)
}

func (t *tree[T]) len() int {
	if t == nil {
		return 0
	}
	return t.count
}

func (t *tree[T]) weight() int { return t.len() + 1 }

func (t *tree[T]) at(i int) T {
	switch own := t.left.len(); {
	case i < own:
		return t.left.at(i)
	case i > own:
		return t.right.at(i - own - 1)
	}
	return t.item
}

func (t *tree[T]) replace(i int, item T) *tree[T] {
	switch own := t.left.len(); {
	case i < own:
		return join(t.left.replace(i, item), t.item, t.right)
	case i > own:
		return join(t.left, t.item, t.right.replace(i-own-1, item))
	}
	return join(t.left, item, t.right)
}

func (t *tree[T]) insert(i int, item T) *tree[T] {
	if t == nil {
		return join(nil, item, nil)
	}
	if own := t.left.len(); i > own {
		return balance(t.left, t.item, t.right.insert(i-own-1, item))
	}
	return balance(t.left.insert(i, item), t.item, t.right)
}

func (t *tree[T]) remove(i int) *tree[T] {
	switch own := t.left.len(); {
	case i < own:
		return balance(t.left.remove(i), t.item, t.right)
	case i > own:
		return balance(t.left, t.item, t.right.remove(i-own-1))
	case t.right == nil:
		return t.left
	}
	return balance(t.left, t.right.at(0), t.right.remove(0))
}

// search returns the first position whose item has reached a goal, and that item. All later items must have reached
// the goal too. If no item has, search returns the length and nil.
func (t *tree[T]) search(reached func(T) bool) (position int, first *T) {
	for t != nil {
		if reached(t.item) {
			first, t = &t.item, t.left
		} else {
			position, t = position+t.left.len()+1, t.right
		}
	}
	return position, first
}

// between yields the items from one position up to, but without, another.
func (t *tree[T]) between(from, to int) iter.Seq[T] {
	return func(yield func(T) bool) { t.walk(from, to, yield) }
}

func (t *tree[T]) all() iter.Seq[T] { return t.between(0, t.len()) }

func (t *tree[T]) walk(from, to int, yield func(T) bool) bool {
	if t == nil || to <= 0 || from >= t.count {
		return true
	}
	own := t.left.len()
	return t.left.walk(from, to, yield) &&
		(own < from || own >= to || yield(t.item)) &&
		t.right.walk(from-own-1, to-own-1, yield)
}
