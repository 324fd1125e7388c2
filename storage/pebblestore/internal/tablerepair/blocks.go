package tablerepair

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"math/bits"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
)

// tableLayout is what the readable metadata of a table says about its blocks.
type tableLayout struct {
	// dataEnd is an upper bound for the offsets of data blocks.
	dataEnd               int
	mayHaveRangeDeletions bool
	// mayBegin reports whether a block with keys or range deletions may begin at an offset.
	mayBegin func(offset int) bool
}

func readLayout(file []byte, o sstable.ReaderOptions) tableLayout {
	l := tableLayout{
		dataEnd:               len(file),
		mayHaveRangeDeletions: mayHaveRangeDeletions(file),
		mayBegin:              func(offset int) bool { return looksLikeBlock(file[offset:]) },
	}
	r, err := sstable.NewMemReader(file, o)
	if err != nil {
		return l
	}
	defer r.Close()
	if properties, err := r.ReadPropertiesBlock(context.Background(), nil); err == nil {
		l.dataEnd = int(properties.DataSize)
	}
	if index, err := r.Layout(); err == nil {
		begins := map[uint64]bool{index.RangeDel.Offset: true}
		for _, b := range index.Data {
			begins[b.Offset] = true
		}
		l.mayBegin = func(offset int) bool { return begins[uint64(offset)] }
	}
	return l
}

// mayHaveRangeDeletions returns false if the table's footer is intact, and says that there are none.
func mayHaveRangeDeletions(file []byte) bool {
	const attributesAt, checksumAt, versionAt = 41, 45, 49
	footer := file[len(file)-format.FooterSize():]
	crc := crc32.Update(crc32.Checksum(footer[:checksumAt], castagnoli), castagnoli, footer[versionAt:])
	attributes := sstable.Attributes(binary.LittleEndian.Uint32(footer[attributesAt:]))
	return !isChecksum(footer[checksumAt:], crc) || attributes.Has(sstable.AttributeRangeDels)
}

// blocks yields the offset and the contents of each readable block, and nil for each unreadable part of the file.
func (l tableLayout) blocks(file []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		end := len(file) - format.FooterSize()
		for offset := 0; offset < end; {
			b, size := readBlock(file[offset:end])
			if !yield(offset, b) {
				return
			}
			offset += max(size, 1)
			for b == nil && offset < end && !l.mayBegin(offset) {
				offset++
			}
		}
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// isChecksum reports whether stored begins with crc, in the masked form in which Pebble stores it.
func isChecksum(stored []byte, crc uint32) bool {
	return binary.LittleEndian.Uint32(stored) == bits.RotateLeft32(crc, 17)+0xa282ead8
}

// readBlock returns the contents and the stored size of the block at the start of the given bytes, or nil
// if it is corrupt. It needs no index: a block ends with a byte that names its compression, and the
// checksum of all bytes before.
func readBlock(rest []byte) (contents []byte, size int) {
	crc, summed := uint32(0), 0
	for end := 1; end+block.TrailerLen <= len(rest); end++ {
		compression := block.CompressionIndicator(rest[end])
		if compression > block.SnappyCompressionIndicator {
			continue
		}
		crc = crc32.Update(crc, castagnoli, rest[summed:end+1])
		summed = end + 1
		if isChecksum(rest[summed:], crc) {
			return decompress(compression, rest[:end]), end + block.TrailerLen
		}
	}
	return nil, 0
}

func decompress(compression block.CompressionIndicator, stored []byte) []byte {
	size, err := block.DecompressedLen(compression, stored)
	if err != nil {
		return nil
	}
	contents := make([]byte, size)
	if block.DecompressInto(compression, stored, contents) != nil {
		return nil
	}
	return contents
}

type blockKind uint8

const (
	otherBlock blockKind = iota
	dataBlock
	indexBlock
	rangeDeletionBlock
	propertiesBlock // the properties block, or the metaindex block after it
)

// kindOf identifies the block b by its header: a version byte (1), a 2-byte column count, and a
// 4-byte row count. In data and range deletion blocks, the header is preceded by a 4-byte integer
// with a small value.
func kindOf(b []byte) blockKind {
	switch {
	case len(b) < 7 || b[6] != 0:
		return otherBlock
	case bytes.HasPrefix(b[3:], []byte{0, 1, 7, 0}):
		return dataBlock
	case bytes.HasPrefix(b[3:], []byte{0, 1, 5, 0}):
		return rangeDeletionBlock
	case bytes.HasPrefix(b, []byte{1, 4, 0}):
		return indexBlock
	case bytes.HasPrefix(b, []byte{1, 2, 0}):
		return propertiesBlock
	}
	return otherBlock
}

// looksLikeBlock reports whether the given bytes begin like a data or range deletion block. The
// header is recognizable even in a Snappy-compressed block, where it follows the length and a tag
// of one to five bytes.
func looksLikeBlock(rest []byte) bool {
	if kind := kindOf(rest); kind == dataBlock || kind == rangeDeletionBlock {
		return true
	}
	_, n := binary.Uvarint(rest)
	if n <= 0 || n+5 > len(rest) || rest[n]&3 != 0 {
		return false
	}
	const shortLiteralMax = 59
	tagBytes := 1 + max(0, int(rest[n]>>2)-shortLiteralMax)
	return kindOf(rest[n+tagBytes:]) == dataBlock
}
