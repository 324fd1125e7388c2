package value

import (
	"cmp"
	"math"
	"strconv"
)

// A StreamID names an entry of a stream. No entry has the zero value.
type StreamID struct {
	Time     uint64 // usually in Unix milliseconds
	Sequence uint64
}

// MaxStreamID is the highest id.
var MaxStreamID = StreamID{math.MaxUint64, math.MaxUint64}

const idBytes = 16

// String returns the id as clients write it.
func (id StreamID) String() string {
	return string(strconv.AppendUint(append(strconv.AppendUint(make([]byte, 0, 41), id.Time, 10), '-'),
		id.Sequence, 10))
}

// IsZero reports whether the id is 0-0.
func (id StreamID) IsZero() bool { return id == StreamID{} }

// Below reports whether the id comes before another.
func (id StreamID) Below(other StreamID) bool {
	return cmp.Or(cmp.Compare(id.Time, other.Time), cmp.Compare(id.Sequence, other.Sequence)) < 0
}

// Next returns the id that follows id. MaxStreamID wraps around to 0-0.
func (id StreamID) Next() StreamID {
	id.Sequence++
	if id.Sequence == 0 {
		id.Time++
	}
	return id
}

// Previous is the reverse of Next.
func (id StreamID) Previous() StreamID {
	id.Sequence--
	if id.Sequence == math.MaxUint64 {
		id.Time--
	}
	return id
}

// key encodes the id in idBytes bytes that sort in the order of ids.
func (id StreamID) key() string { return wordText(id.Time) + wordText(id.Sequence) }

// idIn decodes the id in the last idBytes bytes of text.
func idIn(text string) StreamID {
	return StreamID{wordIn(text[max(0, len(text)-idBytes):]), wordIn(text[max(0, len(text)-idBytes/2):])}
}
