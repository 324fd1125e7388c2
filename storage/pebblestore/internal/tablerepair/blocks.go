package tablerepair

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"math/bits"
	"slices"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
)

// tableLayout is what the readable metadata of a table says about its blocks.
type tableLayout struct {
	// dataEnd is an upper bound for the offsets of data blocks.
	dataEnd               int
	mayHaveRangeDeletions bool
	// begins has the offsets at which a block with keys or range deletions may begin, in order.
	begins []int
	// hasIndex is true if begins comes from the table's index. Otherwise it has all offsets that
	// look like the beginning of a block, and some of them lie within blocks.
	hasIndex bool
}

func readLayout(file []byte, o sstable.ReaderOptions) tableLayout {
	l := tableLayout{dataEnd: len(file), mayHaveRangeDeletions: mayHaveRangeDeletions(file)}
	l.readMetadata(file, o)
	if l.hasIndex {
		return l
	}
	for offset := range len(file) - format.FooterSize() {
		if looksLikeBlock(file[offset:]) {
			l.begins = append(l.begins, offset)
		}
	}
	return l
}

// readMetadata adds what the properties and the index say, as far as they are intact.
func (l *tableLayout) readMetadata(file []byte, o sstable.ReaderOptions) {
	r, err := sstable.NewMemReader(file, o)
	if err != nil {
		return
	}
	defer r.Close()
	if properties, err := r.ReadPropertiesBlock(context.Background(), nil); err == nil {
		l.dataEnd = int(properties.DataSize)
	}
	index, err := r.Layout()
	if err != nil {
		return
	}
	l.hasIndex = true
	l.begins = []int{int(index.RangeDel.Offset)}
	for _, b := range index.Data {
		l.begins = append(l.begins, int(b.Offset))
	}
	slices.Sort(l.begins)
}

// mayHaveRangeDeletions returns false if the table's footer is intact, and says that there are none.
func mayHaveRangeDeletions(file []byte) bool {
	const attributesAt, checksumAt, versionAt = 41, 45, 49
	footer := file[len(file)-format.FooterSize():]
	crc := crc32.Update(crc32.Checksum(footer[:checksumAt], castagnoli), castagnoli, footer[versionAt:])
	attributes := sstable.Attributes(binary.LittleEndian.Uint32(footer[attributesAt:]))
	return !isChecksum(footer[checksumAt:], crc) || attributes.Has(sstable.AttributeRangeDels)
}

// The search for the end of a corrupt block finds nothing. These limits keep the time of all
// searches linear in the size of a table that has lost its index.
const (
	// fullSearchesMax is how many searches may fail at the end of the file.
	fullSearchesMax = 4
	// falseBeginsMax is how many offsets of tableLayout.begins each later search may pass.
	falseBeginsMax = 16
)

// blocks yields the offset and the contents of each readable block, and nil for each unreadable part of the file.
func (l *tableLayout) blocks(file []byte) iter.Seq2[int, []byte] {
	end := len(file) - format.FooterSize()
	beginAfter := func(offset, skipped int) int {
		i, _ := slices.BinarySearch(l.begins, offset+1)
		if i+skipped >= len(l.begins) {
			return end
		}
		return min(l.begins[i+skipped], end)
	}
	return func(yield func(int, []byte) bool) {
		failures := 0
		for offset := 0; offset < end; {
			limit := end
			if l.hasIndex {
				limit = beginAfter(offset, 0)
			} else if failures >= fullSearchesMax {
				limit = beginAfter(offset, falseBeginsMax)
			}
			b, size := readBlock(file[offset:limit])
			if !yield(offset, b) {
				return
			}
			if b == nil {
				failures++
				offset = beginAfter(offset, 0)
			} else {
				offset += size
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
