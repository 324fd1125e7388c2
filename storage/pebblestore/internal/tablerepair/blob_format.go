package tablerepair

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"

	"github.com/ringd/ringd/storage"
)

// A blob file has blocks of one value each, an index block, and a footer. Tables name a value by
// the id of its block. That is the block's position in the file as it was first written. After a
// rewrite, only the index can map ids to positions.

const (
	// BlobFooterBytes is the size of a blob file's footer.
	BlobFooterBytes = 38
	// BlobMagic is the end of the footer.
	BlobMagic = "\xf0\x9f\xaa\xb3\xf0\x9f\xa6\x80"

	checksumBytes = 4
)

// IsBlock reports whether b is a stored block with the right checksum.
func IsBlock(b []byte) bool {
	end := len(b) - checksumBytes
	return end > 0 && isChecksum(b[end:], crc32.Checksum(b[:end], castagnoli))
}

// IsBlobFooter reports whether b is the intact footer of the blob file with the given number.
func IsBlobFooter(b []byte, number uint64) bool {
	if !isAnyBlobFooter(b) {
		return false
	}
	const numberAt = 22
	stored := binary.LittleEndian.Uint64(b[numberAt:])
	return stored == number || stored == 0 // a file that release 0.5 has repaired has the number 0
}

func isAnyBlobFooter(b []byte) bool {
	return len(b) == BlobFooterBytes && isChecksum(b, crc32.Checksum(b[checksumBytes:], castagnoli))
}

var errOtherBlob = fmt.Errorf("%w: the file has the contents of another blob file", storage.ErrCorrupt)

// CheckBlob reads all of the blob file with the given number. If a byte is wrong, the error is storage.ErrCorrupt.
func CheckBlob(file io.ReaderAt, size int64, number uint64) error {
	index, err := readBlobIndex(file, size, number)
	for i := 1; err == nil && i < len(index.offsets); i++ {
		_, err = readChecked(file, index.offsets[i-1], index.offsets[i], IsBlock)
	}
	return err
}

// readChecked reads the bytes in [begin, end) of file. It returns storage.ErrCorrupt if isIntact
// rejects them.
func readChecked(file io.ReaderAt, begin, end int64, isIntact func([]byte) bool) ([]byte, error) {
	if 0 <= begin && begin < end {
		b := make([]byte, end-begin)
		if _, err := file.ReadAt(b, begin); err != nil && err != io.EOF {
			return nil, err
		}
		if isIntact(b) {
			return b, nil
		}
	}
	return nil, fmt.Errorf("%w: bytes %d to %d have a wrong checksum", storage.ErrCorrupt, begin, end)
}

type blobIndex struct {
	// offsets has the beginning of each value block, and the end of the last one.
	offsets []int64
	// positions has the position of each block id. It is empty if ids equal positions.
	positions []int64
}

func readBlobIndex(file io.ReaderAt, size int64, number uint64) (*blobIndex, error) {
	footer, err := readChecked(file, size-BlobFooterBytes, size, isAnyBlobFooter)
	if err != nil {
		return nil, err
	}
	if !IsBlobFooter(footer, number) {
		return nil, errOtherBlob
	}
	begin := int64(binary.LittleEndian.Uint64(footer[checksumBytes:]))
	stored, err := readChecked(file, begin, size-BlobFooterBytes, IsBlock)
	if err != nil {
		return nil, err
	}
	index := decodeBlobIndex(contentsOf(stored))
	if index == nil {
		return nil, fmt.Errorf("%w: the last block of the blob file is not an index", storage.ErrCorrupt)
	}
	return index, nil
}

func contentsOf(stored []byte) []byte {
	end := len(stored) - block.TrailerLen
	return decompress(block.CompressionIndicator(stored[end]), stored[:end])
}

// decodeBlobIndex decodes an index block, or returns nil if b is not one. An index begins with the
// number of ids, the version (1), and the number of columns (2).
func decodeBlobIndex(b []byte) *blobIndex {
	const countBytes = 4
	if len(b) < countBytes || !bytes.HasPrefix(b[countBytes:], []byte{1, 2, 0}) {
		return nil
	}
	decoder := colblk.DecodeBlock(b, countBytes)
	column := func(column, rows int) []int64 {
		stored := colblk.DecodeColumn(&decoder, column, rows, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
		numbers := make([]int64, rows)
		for i := range numbers {
			numbers[i] = int64(stored.At(i))
		}
		return numbers
	}
	return &blobIndex{positions: column(0, int(binary.LittleEndian.Uint32(b))), offsets: column(1, decoder.Rows()+1)}
}

// decodeBlobValue returns the value in b, and false if b is not a whole block with one value.
func decodeBlobValue(b []byte) (value []byte, ok bool) {
	const oneColumnAndRow = "\x01\x01\x00\x01\x00\x00\x00"
	if !bytes.HasPrefix(b, []byte(oneColumnAndRow)) {
		return nil, false
	}
	defer func() { _ = recover() }() // Pebble's decoder panics if the column does not end with the block
	decoder := colblk.DecodeBlock(b, 0)
	return decoder.RawBytes(0).At(0), true
}
