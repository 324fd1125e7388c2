// Package tablerepair makes a sound Pebble table or blob file from the readable blocks of a corrupt one.
//
// The new table has the size and the sequence numbers of the old one, so it can replace the old
// file without a change of Pebble's manifest. The package knows only the table format that the
// store writes.
package tablerepair

import (
	"bytes"
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"

	"github.com/ringd/ringd/storage"
)

const format = sstable.TableFormatPebblev7

var (
	errTooLarge = errors.New("the repaired table is larger than the corrupt one, whose size it must match")
	errOrder    = errors.New("the blocks of the table are out of order")
)

// Repair returns the replacement for a table's file, and the key ranges in which writes or
// deletions may be lost. These ranges may reach beyond the table's bounds. The size and the identity
// are those in Pebble's manifest. The options must have their defaults set.
//
// If the table refers to blob files, the replacement's list of the values in use may be incomplete.
// The caller has to compact the table before Pebble rewrites a blob file.
func Repair(file []byte, size int, id Identity, o *pebble.Options) (repaired []byte, lost []storage.Range, err error) {
	options := o.MakeWriterOptions(0, format)
	if len(file) != size {
		resized := make([]byte, size)
		if !isIntact(file, o) { // an intact table of another size is another table
			copy(resized, file)
		}
		file = resized
	}
	layout := readLayout(file, o.MakeReaderOptions())
	repaired, lost, err = rewrite(file, layout, id, options)
	if errors.Is(err, errOrder) || errors.Is(err, ErrOtherTable) {
		// While searching for the next block after a corrupt one, the repair may have mistaken a stored
		// value for a block. Retry without searching.
		layout.begins = nil
		repaired, lost, err = rewrite(file, layout, id, options)
	}
	if errors.Is(err, errTooLarge) {
		if isIntact(file, o) {
			return file, nil, nil // the file was only unreadable for a while
		}
		options.FilterPolicy = nil
		options.BlockSize *= 4
		repaired, lost, err = rewrite(file, layout, id, options)
	}
	if err != nil {
		// The store can't open without a replacement. As a last resort, treat all blocks as unreadable, and
		// write an empty table.
		return rewrite(make([]byte, size), tableLayout{dataEnd: size}, id, options)
	}
	return repaired, lost, nil
}

// isIntact reports whether file is a table with right checksums.
func isIntact(file []byte, o *pebble.Options) bool {
	r, err := sstable.NewMemReader(file, o.MakeReaderOptions())
	if err != nil {
		return false
	}
	defer r.Close()
	return r.ValidateBlockChecksums() == nil
}

// rewriter copies blocks into a new table.
type rewriter struct {
	id      Identity
	options sstable.WriterOptions
	table   sstable.RawWriter
	// next is the least key above all keys that were copied.
	next []byte
	// isInGap says that a data block was lost since the last copied key.
	isInGap bool
	lost    []storage.Range
}

func rewrite(file []byte, l tableLayout, id Identity, options sstable.WriterOptions) ([]byte, []storage.Range, error) {
	out := new(objstorage.MemObj)
	w := rewriter{id: id, options: options, table: sstable.NewRawWriter(out, options)}
	if err := errors.Join(w.copyBlocks(file, l), w.table.Close()); err != nil {
		return nil, nil, err
	}
	table := out.Data()
	if len(table) > len(file) {
		return nil, nil, errTooLarge
	}
	// Pad the table to its original size. Pebble locates the footer from the end of the file, and all
	// blocks from its beginning, so the padding goes between them.
	blocksEnd := len(table) - format.FooterSize()
	footer := bytes.Clone(table[blocksEnd:])
	padded := append(table[:blocksEnd], make([]byte, len(file)-len(table))...)
	return append(padded, footer...), w.lost, nil
}

// copyBlocks copies all readable blocks, and records the lost ranges. It relies on the order of a
// table's blocks: data, index, filter, range deletions, range keys, properties.
func (w *rewriter) copyBlocks(file []byte, l tableLayout) error {
	dataEnd := l.dataEnd
	expectsDeletions := l.mayHaveRangeDeletions
	lacksDeletions := false
	for offset, b := range l.blocks(file) {
		var err error
		switch kind := kindOf(b); {
		case b == nil:
			w.isInGap = w.isInGap || offset < dataEnd
			lacksDeletions = lacksDeletions || expectsDeletions
		case kind == dataBlock && offset < dataEnd:
			lacksDeletions = false
			err = w.copyKeys(b)
		case kind == indexBlock:
			dataEnd = min(dataEnd, offset)
		case kind == rangeDeletionBlock && expectsDeletions && !hasRangeKeys(b):
			expectsDeletions = false
			lacksDeletions = false
			err = w.copyRangeDeletions(b)
		case kind == propertiesBlock:
			expectsDeletions = false
		}
		if err != nil {
			return err
		}
	}
	w.endGap(storage.AllRange().Upper)
	if lacksDeletions {
		w.lost = []storage.Range{storage.AllRange()}
	}
	return nil
}

func (w *rewriter) endGap(upper []byte) {
	if w.isInGap {
		w.lost = append(w.lost, storage.Range{Lower: bytes.Clone(w.next), Upper: bytes.Clone(upper)})
		w.isInGap = false
	}
}

// copyKeys copies the newest version of each key in a data block. Only snapshots need the others,
// and none survives a restart.
func (w *rewriter) copyKeys(b []byte) error {
	var decoder colblk.DataBlockDecoder
	decoder.Init(w.options.KeySchema, b)
	var it colblk.DataBlockIter
	handles := newHandleRecorder(sstable.DebugHandlesBlobContext.BlobHandleFn)
	it.InitOnce(w.options.KeySchema, w.options.Comparer, handles)
	if err := it.Init(&decoder, block.IterTransforms{HideObsoletePoints: true}); err != nil {
		return err
	}
	for kv := it.First(); kv != nil; kv = it.Next() {
		if bytes.Compare(kv.K.UserKey, w.next) < 0 {
			return errOrder
		}
		if !w.id.allows(kv.K) {
			return ErrOtherTable
		}
		w.endGap(kv.K.UserKey)
		if err := w.add(kv.K, kv.InPlaceValue(), handles.take()); err != nil {
			return err
		}
		w.next = storage.Successor(kv.K.UserKey)
	}
	return it.Close()
}

// add adds a key with its value, or with its blob handle if it has one.
func (w *rewriter) add(key sstable.InternalKey, value []byte, handle *blob.InlineHandle) error {
	if handle == nil {
		return w.table.Add(key, value, false)
	}
	return w.addHandle(key, *handle)
}

// addHandle adds a key whose value is in a blob file.
//
// Pebble asserts that a table mentions its blob files in order: file 0 before file 1, and so on.
// The assertion fails if a lost block held the first mention of a file. addHandle ignores the
// failure, because Pebble has added the key by then. Only the table's list of values in use is left
// incomplete (see Repair). Pebble reports the failure as an error, or as a panic in a build with
// the race detector.
func (w *rewriter) addHandle(key sstable.InternalKey, handle blob.InlineHandle) error {
	defer func() {
		if cause := recover(); cause != nil && !isSkippedReference(cause) {
			panic(cause)
		}
	}()
	err := w.table.AddWithBlobHandle(key, handle, 0, false)
	if isSkippedReference(err) {
		return nil
	}
	return err
}

func isSkippedReference(cause any) bool {
	err, ok := cause.(error)
	return ok && strings.Contains(err.Error(), "jump from greatest reference ID")
}

// spansOf returns an iterator over a block of range deletions or range keys.
func spansOf(b []byte) (*colblk.KeyspanIter, error) {
	buffer := block.Alloc(len(b), nil)
	copy(buffer.BlockData(), b)
	if err := colblk.InitKeyspanBlockMetadata(buffer.BlockMetadata(), buffer.BlockData()); err != nil {
		buffer.Release()
		return nil, err
	}
	return colblk.NewKeyspanIter(bytes.Compare, buffer.MakeHandle(), block.NoFragmentTransforms), nil
}

// hasRangeKeys tells a block of range keys from one of range deletions, which has the same header. The
// store only deletes range keys, to cause compactions, so the repair drops them.
func hasRangeKeys(b []byte) bool {
	it, err := spansOf(b)
	if err != nil {
		return false
	}
	defer it.Close()
	span, _ := it.First()
	return span != nil && span.SmallestKey().Kind() != pebble.InternalKeyKindRangeDelete
}

func (w *rewriter) copyRangeDeletions(b []byte) error {
	it, err := spansOf(b)
	if err != nil {
		return err
	}
	defer it.Close()
	span, err := it.First()
	for ; span != nil; span, err = it.Next() {
		if !w.id.allows(span.SmallestKey()) {
			return ErrOtherTable
		}
		if err := w.table.EncodeSpan(*span); err != nil {
			return err
		}
	}
	return err
}
