package paged

import (
	"encoding/binary"
	"errors"
)

// Pages and roots are encoded as follows, where a number is a varint and a text is a
// length-prefixed string:
//
//	page       the version, and a row
//	root       1 if it is paged and otherwise 0, and a row
//	row        the number of its pieces, and for each of them one of:
//	             0, key and data as texts
//	             1, a reference, and a span
//	             2, and a span of the same page as the span before
//	reference  writer, serial, level, count and bytes as numbers, and the beginning of the first key as a text
//	span       from, count, skipped and bytes as numbers
const pageVersion = 1

const (
	anItem = iota
	aFirstSpan
	aFurtherSpan
)

// ErrFormat means that bytes are corrupt, or were written by a newer release.
var ErrFormat = errors.New("decoding Redis value: corrupt, or not of a known format")

// A pageRef identifies and summarizes a child page. Within one parent, all spans (item ranges) of
// the same child share one pageRef.
type pageRef struct {
	id           PageID
	level        int
	count, bytes int    // totals over all items, including those in descendant pages
	first        string // the first firstBytesMax bytes of the first item's key
}

const firstBytesMax = 48

// A Page is a decoded page. It is safe for concurrent use.
type Page struct {
	root  *node
	bytes int
}

// DecodePage decodes bytes that were passed to [Store.Add]. The result does not alias them.
func DecodePage(stored []byte) (*Page, error) {
	r := Decoder{Rest: string(stored)}
	r.Expect(r.Number() == pageVersion)
	root := r.row(true)
	if r.IsDamaged || r.Rest != "" {
		return nil, ErrFormat
	}
	return &Page{root, len(stored)}, nil
}

// Bytes returns the length of the stored form.
func (p *Page) Bytes() int { return p.bytes }

// IsLeaf reports whether the page references no other page.
func (p *Page) IsLeaf() bool { return !p.root.hasSpans() }

// Memory returns the approximate memory usage of the decoded page, in bytes.
func (p *Page) Memory() int {
	const nodeBytes = 80
	return p.bytes + p.root.weight()*nodeBytes
}

// Append appends the stored form of the root. [Decoder.Seq] reads it.
func (s Seq) Append(buf []byte) []byte {
	if s.IsPaged() {
		return appendRow(append(buf, 1), s.pieces())
	}
	return appendRow(append(buf, 0), s.pieces())
}

// Append appends the stored form of the root. [Decoder.Map] reads it.
func (m Map) Append(buf []byte) []byte { return m.items.Append(buf) }

func appendRow(buf []byte, pieces []itemOrSpan) []byte {
	buf = AppendNumbers(buf, len(pieces))
	var page *pageRef
	for _, p := range pieces {
		switch {
		case p.span == nil:
			buf = AppendText(AppendText(append(buf, anItem), p.Key), p.Data)
			continue
		case p.span.page != page:
			page = p.span.page
			buf = binary.AppendUvarint(binary.AppendUvarint(append(buf, aFirstSpan), page.id.Writer),
				uint64(page.id.Serial))
			buf = AppendText(AppendNumbers(buf, page.level, page.count, page.bytes), page.first)
		default:
			buf = append(buf, aFurtherSpan)
		}
		buf = AppendNumbers(buf, p.span.from, p.span.count, p.span.skipped, p.span.bytes)
	}
	return buf
}

// Seq decodes a sequence that was encoded by [Seq.Append].
func (r *Decoder) Seq() (s Seq) {
	if r.upTo(1) == 1 && r.Expect(r.Source != nil) {
		s.source = r.Source
	}
	s.root = r.row(s.IsPaged())
	return s
}

// Map decodes a map that was encoded by [Map.Append].
func (r *Decoder) Map() Map { return Map{r.Seq()} }

func (r *Decoder) row(mayHaveSpans bool) *node {
	const pieceBytesMin, levelMax = 3, 32
	nodes := make([]node, r.upTo(len(r.Rest)/pieceBytesMin))
	var page *pageRef
	for i := range nodes {
		kind := r.upTo(aFurtherSpan)
		if kind == anItem {
			nodes[i].Item = Item{r.Text(), r.Text()}
			continue
		}
		if kind == aFirstSpan {
			page = &pageRef{PageID{r.Number(), uint32(r.Number())}, r.upTo(levelMax), r.Int(), r.Int(), r.Text()}
		}
		s := &pageSpan{page, r.Int(), r.Int(), r.Int(), r.Int()}
		if r.Expect(mayHaveSpans && page != nil && s.count > 0 && s.from+s.count <= page.count) {
			nodes[i].span = s
		}
	}
	return link(nodes)
}
