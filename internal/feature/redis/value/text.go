package value

import (
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A StringValue is a Redis string in either representation: a [String], or a long string that is
// split into chunks.
type StringValue interface {
	Value
	// Slice returns the bytes [from, to).
	Slice(from, to int) string
	// Patch returns the text with patch written at offset. A gap before offset is filled with zeros.
	Patch(offset int, patch string) StringValue
}

// A String is a binary-safe Redis string.
type String string

// patchedBytesMax is the length up to which String.Patch copies the whole string. Longer strings
// are split into chunks first.
const patchedBytesMax = 32 << 10

// Type implements [Value].
func (String) Type() Type { return TypeString }

// Len implements [Value].
func (s String) Len() int { return len(s) }

// Size implements [Value].
func (s String) Size() int { return headerBytes + len(s) }

// Slice implements [StringValue].
func (s String) Slice(from, to int) string { return string(s[from:to]) }

// Patch implements [StringValue].
func (s String) Patch(offset int, patch string) StringValue {
	if max(len(s), offset+len(patch)) > patchedBytesMax {
		return s.inChunks().Patch(offset, patch)
	}
	return String(patched(string(s), offset, patch))
}

func patched(text string, offset int, patch string) string {
	gap := strings.Repeat("\x00", max(0, offset-len(text)))
	return text[:min(offset, len(text))] + gap + patch + text[min(offset+len(patch), len(text)):]
}

func (String) isPaged() bool { return false }

func (s String) appendContent(buf []byte) []byte { return append(buf, s...) }

func (s String) appendRoots(buf []byte) []byte { return s.inChunks().appendRoots(buf) }

func (s String) moved(m paged.Mover) Value { return s.inChunks().moved(m) }

func (d *decoder) string() Value { return String(d.Take(uint64(len(d.Rest)))) }

// chunkBytes is the length of every chunk of a longString except the last. It is small because
// changing even one bit adds a whole chunk to the value's inline data.
const chunkBytes = 1 << 10

var zeros = strings.Repeat("\x00", chunkBytes)

// A longString is a string stored in chunks, so that a command loads only the chunks that it needs.
type longString struct {
	chunks paged.Seq
	length int
}

func (s String) inChunks() longString {
	return longString{paged.SeqOf((len(s)+chunkBytes-1)/chunkBytes, func(i int) paged.Item {
		return paged.Item{Data: s.Slice(i*chunkBytes, min((i+1)*chunkBytes, len(s)))}
	}), len(s)}
}

func (longString) Type() Type { return TypeString }

func (l longString) Len() int { return l.length }

func (l longString) Size() int { return headerBytes + l.length }

func (l longString) Slice(from, to int) string {
	var text strings.Builder
	text.Grow(to - from)
	skipped := from % chunkBytes
	for chunk := range l.chunks.Between(from/chunkBytes, (to+chunkBytes-1)/chunkBytes) {
		text.WriteString(chunk.Data[skipped:min(len(chunk.Data), skipped+to-from-text.Len())])
		skipped = 0
	}
	return text.String()
}

func (l longString) Patch(offset int, patch string) StringValue {
	end := offset + len(patch)
	for begin := min(offset, l.length) / chunkBytes * chunkBytes; begin < end; begin += chunkBytes {
		i, chunk := begin/chunkBytes, paged.Item{}
		if i < l.chunks.Len() {
			chunk = l.chunks.At(i)
		}
		if from, to := max(offset, begin), min(end, begin+chunkBytes); from < to {
			chunk.Data = patched(chunk.Data, from-begin, patch[from-offset:to-offset])
		} else {
			chunk.Data += zeros[len(chunk.Data):]
		}
		if i < l.chunks.Len() {
			l.chunks = l.chunks.Replace(i, chunk)
		} else {
			l.chunks = l.chunks.Insert(i, chunk)
		}
	}
	l.length = max(l.length, end)
	return l
}

func (l longString) isPaged() bool { return l.chunks.IsPaged() }

func (l longString) appendContent(buf []byte) []byte {
	for chunk := range l.chunks.All() {
		buf = append(buf, chunk.Data...)
	}
	return buf
}

func (l longString) appendRoots(buf []byte) []byte { return l.chunks.Append(buf) }

func (l longString) moved(m paged.Mover) Value { return longString{m.Seq(l.chunks), l.length} }

func (d *decoder) longStringRoots() Value {
	l := longString{d.Seq(), d.size - headerBytes}
	d.Expect(l.length >= 0 && l.chunks.Len() == (l.length+chunkBytes-1)/chunkBytes)
	return l
}
