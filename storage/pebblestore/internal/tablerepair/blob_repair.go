package tablerepair

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
)

// RepairBlob returns the replacement for a blob file, and the keys whose values are unreadable. The
// replacement has zeros for those values, because compactions may still fetch them. So the caller
// has to delete the keys.
func RepairBlob(
	file []byte, number uint64, wasRewritten bool, references []BlobReference,
) (repaired []byte, lost [][]byte, err error) {
	index, err := readBlobIndex(bytes.NewReader(file), int64(len(file)), number)
	if errors.Is(err, errOtherBlob) {
		index = new(blobIndex)
	} else if err != nil {
		index = searchBlobIndex(file, wasRewritten)
	}
	values := make(map[int][]byte)
	last := 0
	for _, r := range references {
		value := index.value(file, int64(r.block))
		if len(value) != r.size {
			value = make([]byte, r.size)
			lost = append(lost, r.key)
		}
		values[r.block] = value
		last = max(last, r.block)
	}
	out := new(objstorage.MemObj)
	w := newBlobWriter(blob.NewFileWriter, number, out)
	for id := range last + 1 {
		w.AddValue(values[id])
		w.FlushForTesting() // ends the block, even if it is empty
	}
	_, err = w.Close()
	return out.Data(), lost, err
}

// newBlobWriter calls blob.NewFileWriter. N is an internal type of Pebble, which other modules can't name.
func newBlobWriter[N ~uint64](
	create func(N, objstorage.Writable, blob.FileWriterOptions) *blob.FileWriter, number uint64, out objstorage.Writable,
) *blob.FileWriter {
	return create(N(number), out, blob.FileWriterOptions{})
}

// searchBlobIndex recovers the index of a blob file whose footer or index is corrupt. It walks the
// blocks from the start of the file, up to the index or the first corrupt block.
func searchBlobIndex(file []byte, wasRewritten bool) *blobIndex {
	found := new(blobIndex)
	for offset := 0; ; {
		if !wasRewritten {
			found.offsets = append(found.offsets, int64(offset))
		}
		b, size := readBlock(file[offset:])
		if index := decodeBlobIndex(b); index != nil {
			return index
		}
		if _, ok := decodeBlobValue(b); !ok {
			return found
		}
		offset += size
	}
}

// value returns the value in the block with the given id, or nil if it is unreadable.
func (x *blobIndex) value(file []byte, id int64) []byte {
	position := id
	if len(x.positions) > 0 {
		if id >= int64(len(x.positions)) {
			return nil
		}
		position = x.positions[id]
	}
	if position+1 >= int64(len(x.offsets)) {
		return nil
	}
	stored, err := readChecked(bytes.NewReader(file), x.offsets[position], x.offsets[position+1], IsBlock)
	if err != nil {
		return nil
	}
	value, _ := decodeBlobValue(contentsOf(stored))
	return value
}
