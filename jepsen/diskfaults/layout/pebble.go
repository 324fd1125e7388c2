package layout

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
)

// ofLog returns the chunks of a MANIFEST or a write-ahead log. A chunk's header begins with a
// checksum of four bytes, a length of two, and a type. In a write-ahead log, the log's number
// follows. No chunk crosses the end of a block.
func ofLog(content []byte) Records {
	const blockBytes = 32 << 10
	headerBytes := []int{7, 11, 19} // for the types 1 to 4, 5 to 8, and 9 to 12
	r := Records{}
	var payloads []Span
	for at := 0; at+headerBytes[0] <= len(content); {
		blockEnd := min(at-at%blockBytes+blockBytes, len(content))
		chunkType := int(content[at+6])
		isPadding := at+headerBytes[0] > blockEnd || chunkType == 0 || chunkType > 12
		if isPadding {
			at = blockEnd
			continue
		}
		begin := at + headerBytes[(chunkType-1)/4]
		end := begin + int(binary.LittleEndian.Uint16(content[at+4:]))
		if end > blockEnd {
			break // a kill has torn the last write
		}
		isNumbered := begin-at > headerBytes[0]
		if isNumbered && !bytes.Equal(content[at+7:at+11], content[7:11]) {
			break // the trailer, or the rest of a recycled file
		}
		r.add("header", at, begin-at)
		payloads = append(payloads, Span{begin, end})
		at = end
	}
	for i, p := range payloads {
		kind := "middle-record"
		switch i {
		case 0:
			kind = "first-record"
		case len(payloads) - 1:
			kind = "last-record"
		}
		r.add(kind, p.Begin, p.End-p.Begin)
	}
	return r
}

// ofTable returns the blocks of an sstable.
func ofTable(content []byte) (Records, error) {
	var options pebble.Options
	options.EnsureDefaults()
	reader, err := sstable.NewMemReader(content, options.MakeReaderOptions())
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	blocks, err := reader.Layout()
	if err != nil {
		return nil, err
	}
	r := Records{}
	add := func(kind string, handles ...block.Handle) {
		for _, h := range handles {
			r.add(kind, int(h.Offset), int(h.Length))
		}
	}
	for _, b := range blocks.Data {
		add("data", b.Handle)
	}
	for _, b := range blocks.Filter {
		add("filter", b.Handle)
	}
	add("index", blocks.Index...)
	add("index", blocks.TopIndex)
	add("range-deletions", blocks.RangeDel)
	add("blob-references", blocks.BlobReferenceIndex)
	add("properties", blocks.Properties)
	add("metaindex", blocks.MetaIndex)
	add("footer", blocks.Footer)
	return r, nil
}

// ofBlobFile returns the parts of a blob file. Its footer begins with a checksum of four bytes and
// the offset of the index.
func ofBlobFile(content []byte) (Records, error) {
	const footerBytes, magic = 38, "\xf0\x9f\xaa\xb3\xf0\x9f\xa6\x80"
	footer := len(content) - footerBytes
	if footer < 0 || !bytes.HasSuffix(content, []byte(magic)) {
		return nil, errors.New("the blob file has no footer")
	}
	index := int(binary.LittleEndian.Uint64(content[footer+4:]))
	r := Records{}
	r.add("value", 0, index)
	r.add("index", index, footer-index)
	r.add("footer", footer, footerBytes)
	return r, nil
}
