package extsort

import (
	"bytes"
	"cmp"
	"slices"
)

// blockBytes is the size at which a block is full. A merge has one block of each run in memory.
const blockBytes = 32 << 10

// sortedRun is a sorted sequence of entries in a spillFile.
type sortedRun struct {
	space  Space
	file   *spillFile
	number int
	blocks []extent // blocks not yet read

	block  []byte
	unread []byte // unread suffix of block
	// key and value hold the current entry, as set by r.advance.
	key, value []byte
}

// advance reads the next entry, and reports whether there is one.
func (r *sortedRun) advance() (ok bool, err error) {
	if len(r.unread) == 0 {
		if len(r.blocks) == 0 {
			return false, nil
		}
		r.block, err = r.file.read(r.blocks[0], r.block)
		if err != nil {
			return false, r.space.fileError(err)
		}
		r.blocks = r.blocks[1:]
		r.unread = r.block
	}
	var length int
	r.key, r.value, length = cutEntry(r.unread)
	r.unread = r.unread[length:]
	return true, nil
}

// merge merges the sorted runs, and calls visit for each entry in key order.
func merge(runs []*sortedRun, visit func(key, value []byte) error) error {
	var queue []*sortedRun // sorted, with the least entry last
	enqueue := func(r *sortedRun) error {
		if ok, err := r.advance(); !ok {
			return err
		}
		at, _ := slices.BinarySearchFunc(queue, r, func(a, b *sortedRun) int {
			return cmp.Or(bytes.Compare(b.key, a.key), b.number-a.number)
		})
		queue = slices.Insert(queue, at, r)
		return nil
	}
	for _, r := range runs {
		if err := enqueue(r); err != nil {
			return err
		}
	}
	for len(queue) > 0 {
		least := queue[len(queue)-1]
		queue = queue[:len(queue)-1]
		if err := visit(least.key, least.value); err != nil {
			return err
		}
		if err := enqueue(least); err != nil {
			return err
		}
	}
	return nil
}
