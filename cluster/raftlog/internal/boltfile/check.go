// Package boltfile checks the structure of a bbolt file before bbolt opens it.
//
// Bbolt has checksums only for its two meta pages, and trusts all others. With a corrupt page it
// may crash, loop for ever, or overwrite a page that is in use. Its own Tx.Check is no help,
// because that panics in a goroutine of its own.
package boltfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
)

// Sizes and flags of version 2 of bbolt's format.
const (
	pageBytesMin = 1 << 10
	pageBytesMax = 64 << 10
	headerBytes  = 16 // of a page: id (8), kind (2), number of elements (2), number of further pages (4)
	elementBytes = 16
	bucketBytes  = 16 // root page (8), sequence (8)
	metaBytes    = 56 // without the checksum that follows

	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10

	plainValue  = 0
	bucketValue = 1

	// longFreelist, as a number of elements, says that the true number is in the first element.
	longFreelist = 0xffff
)

var order = binary.NativeEndian

// Check returns the number of the last transaction in the content of a bbolt file, or an error if
// the file's structure is corrupt. It does not check values. The file must have no nested buckets.
func Check(content []byte) (transaction uint64, err error) {
	m, ok := newestMeta(content)
	if !ok {
		return 0, errors.New("it has no valid meta page")
	}
	if m.pages > uint64(len(content))/m.pageBytes {
		return 0, fmt.Errorf("it has %d bytes, which is too short for its %d pages", len(content), m.pages)
	}
	f := file{meta: m, content: content, claimed: map[uint64]bool{0: true, 1: true}}
	if err := f.checkFreelist(); err != nil {
		return 0, err
	}
	return m.transaction, f.checkTree(m.root, nil, &tree{values: bucketValue})
}

// meta is the content of a meta page.
type meta struct {
	pageBytes, root, freelist, pages, transaction uint64
}

// newestMeta returns the meta page that bbolt would use. One of the two may be torn by a power loss.
func newestMeta(content []byte) (newest meta, found bool) {
	newest, found = metaAt(content, 0)
	for size := uint64(pageBytesMin); size <= pageBytesMax; size *= 2 {
		if m, ok := metaAt(content, size); ok && m.pageBytes == size && m.transaction > newest.transaction {
			return m, true
		}
	}
	return newest, found
}

func metaAt(content []byte, offset uint64) (meta, bool) {
	if uint64(len(content)) < offset+pageBytesMin {
		return meta{}, false
	}
	b := content[offset+headerBytes:]
	sum := fnv.New64a()
	sum.Write(b[:metaBytes])
	m := meta{
		pageBytes:   uint64(order.Uint32(b[8:])),
		root:        order.Uint64(b[16:]),
		freelist:    order.Uint64(b[32:]),
		pages:       order.Uint64(b[40:]),
		transaction: order.Uint64(b[48:]),
	}
	if sum.Sum64() != order.Uint64(b[metaBytes:]) || m.pageBytes < pageBytesMin {
		return meta{}, false
	}
	return m, true
}

// file is a bbolt file that is being checked.
type file struct {
	meta
	content []byte
	// claimed holds the pages that were found in a tree or in the freelist. No page may be found twice.
	claimed map[uint64]bool
}

func (f *file) claim(id uint64) error {
	if id >= f.pages || f.claimed[id] {
		return fmt.Errorf("page %d does not exist, or is used twice", id)
	}
	f.claimed[id] = true
	return nil
}

// claimPage claims a page and the pages into which it overflows, and returns their bytes.
func (f *file) claimPage(id uint64) ([]byte, error) {
	if err := f.claim(id); err != nil {
		return nil, err
	}
	page := f.content[id*f.pageBytes:]
	if order.Uint64(page) != id {
		return nil, fmt.Errorf("page %d has a wrong id", id)
	}
	further := uint64(order.Uint32(page[12:]))
	for i := range further {
		if err := f.claim(id + 1 + i); err != nil {
			return nil, err
		}
	}
	return page[:(1+further)*f.pageBytes], nil
}

func kindOf(page []byte) uint16 { return order.Uint16(page[8:]) }

func countOf(page []byte) uint64 { return uint64(order.Uint16(page[10:])) }

func (f *file) checkFreelist() error {
	page, err := f.claimPage(f.freelist)
	if err != nil {
		return err
	}
	count, ids := countOf(page), page[headerBytes:]
	if count == longFreelist {
		count = order.Uint64(ids)
		ids = ids[8:]
	}
	if kindOf(page) != freelistPage || count > uint64(len(ids))/8 {
		return errors.New("the freelist has a wrong header")
	}
	for i := range count {
		if err := f.claim(order.Uint64(ids[8*i:])); err != nil {
			return err
		}
	}
	return nil
}

// tree is a B+tree whose keys are being checked in order.
type tree struct {
	values  uint32 // the flags of all its values
	lastKey []byte
}

// checkTree checks a page and all pages below it. firstKey is the key under which its parent lists
// it, or nil for a root.
func (f *file) checkTree(id uint64, firstKey []byte, t *tree) error {
	page, err := f.claimPage(id)
	if err != nil {
		return err
	}
	if err := f.checkNode(page, firstKey, t); err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	return nil
}

func (f *file) checkNode(page, firstKey []byte, t *tree) error {
	elements, err := elementsOf(page)
	if err != nil {
		return err
	}
	if firstKey != nil && (len(elements) == 0 || !bytes.Equal(elements[0].key, firstKey)) {
		return errors.New("its parent lists it under another key")
	}
	for _, e := range elements {
		if kindOf(page) == branchPage {
			err = f.checkTree(e.child, e.key, t)
		} else {
			err = f.checkRecord(e, t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *file) checkRecord(e element, t *tree) error {
	if e.flags != t.values || bytes.Compare(e.key, t.lastKey) <= 0 {
		return errors.New("a key has wrong flags, or is out of order")
	}
	t.lastKey = e.key
	if e.flags == plainValue {
		return nil
	}
	if len(e.value) < bucketBytes {
		return errors.New("a bucket is too short")
	}
	if root := order.Uint64(e.value); root != 0 {
		return f.checkTree(root, nil, &tree{values: plainValue})
	}
	return f.checkNode(e.value[bucketBytes:], nil, &tree{values: plainValue}) // a small bucket is stored inline
}

// element is a key with its child page in a branch, or with its flags and its value in a leaf.
type element struct {
	key, value []byte
	flags      uint32
	child      uint64
}

// elementsOf parses a branch or a leaf. Keys and values must follow the table of elements without a
// gap, as bbolt writes them. So a wrong count, offset or size contradicts its neighbour.
func elementsOf(page []byte) ([]element, error) {
	if len(page) < headerBytes {
		return nil, errors.New("the header is missing")
	}
	isBranch := kindOf(page) == branchPage && countOf(page) > 0
	next := headerBytes + countOf(page)*elementBytes
	if (!isBranch && kindOf(page) != leafPage) || next > uint64(len(page)) {
		return nil, errors.New("the header is wrong")
	}
	elements := make([]element, countOf(page))
	for i := range elements {
		e := &elements[i]
		at := uint64(headerBytes + i*elementBytes)
		fields := page[at:]
		var valueBytes uint64
		if isBranch { // offset (4), size of the key (4), child (8)
			e.child = order.Uint64(fields[8:])
		} else { // flags (4), offset (4), size of the key (4), size of the value (4)
			e.flags = order.Uint32(fields)
			valueBytes = uint64(order.Uint32(fields[12:]))
			fields = fields[4:]
		}
		keyEnd := next + uint64(order.Uint32(fields[4:]))
		if at+uint64(order.Uint32(fields)) != next || keyEnd+valueBytes > uint64(len(page)) {
			return nil, fmt.Errorf("element %d has a wrong offset or size", i)
		}
		e.key = page[next:keyEnd]
		next = keyEnd + valueBytes
		e.value = page[keyEnd:next]
	}
	return elements, nil
}
