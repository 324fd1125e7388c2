package client

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Position says how far a reader has come in a change feed. It is valid at every member, for as long as the feed's
// retention. The zero value is the start. A Position never changes.
type Position struct {
	partitions []*ringdv1.FeedPosition // sorted by partition
}

// IsZero reports whether p is the start.
func (p Position) IsZero() bool { return len(p.partitions) == 0 }

// with returns p with newer positions for some partitions.
func (p Position) with(newer []*ringdv1.FeedPosition) Position {
	if len(newer) == 0 {
		return p
	}
	all := slices.Clone(p.partitions)
	for _, n := range newer {
		i, found := slices.BinarySearchFunc(all, n, func(a, b *ringdv1.FeedPosition) int { return cmp.Compare(a.Partition, b.Partition) })
		if found {
			all[i] = n
		} else {
			all = slices.Insert(all, i, n)
		}
	}
	return Position{all}
}

// positionPrefix begins the text of every position. So the text is never empty, and never looks like a flag.
const positionPrefix = "p1."

// String returns p as one word, which [ParsePosition] reads. It has some 100 characters for each partition.
func (p Position) String() string {
	encoded, _ := proto.Marshal(&ringdv1.FeedPositions{Positions: p.partitions}) // it has no text that could be invalid
	// The final dot shows that the text is whole. Without its last partitions, it would still be a position.
	return positionPrefix + base64.RawURLEncoding.EncodeToString(encoded) + "."
}

// ParsePosition is the inverse of [Position.String]. It ignores white space around the text. The error is [ErrInvalid].
func ParsePosition(text string) (Position, error) {
	text, hasPrefix := strings.CutPrefix(strings.TrimSpace(text), positionPrefix)
	text, isWhole := strings.CutSuffix(text, ".")
	encoded, err := base64.RawURLEncoding.DecodeString(text)
	var decoded ringdv1.FeedPositions
	if !hasPrefix || !isWhole || err != nil || proto.Unmarshal(encoded, &decoded) != nil {
		return Position{}, invalid("position", "is not the whole text of a position in a change feed")
	}
	return Position{}.with(decoded.Positions), nil
}

// MarshalText implements encoding.TextMarshaler.
func (p Position) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Position) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePosition(string(text))
	return err
}
