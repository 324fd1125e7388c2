package replica

import (
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Position says how far a reader has come in the feed of one partition. It is valid at every owner
// of the partition. The zero value is the start, where the reader has received nothing.
// internal/feature/feed/DESIGN.md explains the fields.
type Position struct {
	// Told is a version vector for the whole partition. The reader has received the effect of every
	// write that the vector covers.
	Told causal.Vector
	// The field At is when the reader last caught up, and the field Until is when the position expires.
	// Both are in Unix milliseconds, and are 0 for a new reader.
	At, Until int64
	// Owner is the member that the reader has followed last. The reader prefers it, because another
	// owner would deliver some changes again.
	Owner ring.MemberID
	// Last identifies the last change log entry that the reader has processed. It is zero if the vector
	// in the field Told covers that entry.
	Last causal.Dot
	Pass Pass
}

// Pass is a feed reader's progress through all data that an owner had at one moment. It may span
// many answers. The zero value means that no pass is in progress.
type Pass struct {
	// Began is when the pass started, in Unix milliseconds. Goal covers the writes that the owner had
	// merged at that time, and Incarnation reveals a later restart of the owner.
	Began       int64
	Goal        causal.Vector
	Incarnation uint64
	// Scans is true if the pass scans the owner's objects instead of reading its change log. Bucket and
	// Key then name the last object scanned, and are initially empty.
	Scans       bool
	Bucket, Key string
}

// IsUnderWay reports whether the pass has begun and not ended.
func (p Pass) IsUnderWay() bool { return p.Began != 0 }

// HasExpired reports whether the reader has lagged for longer than the given retention, or than the
// retention in effect when p was issued. Owners may then have discarded deletions that the reader
// has not received.
func (p Position) HasExpired(now time.Time, retention time.Duration) bool {
	return p.At != 0 && now.UnixMilli() > min(p.Until, p.At+retention.Milliseconds())
}

const positionVersion = 1

// AppendPosition appends the encoding of p. Readers store it, so later releases have to decode it.
//
//	version (1B) | Owner (16B)
//	varints: At | Until | Last.Actor | Last.Counter | Pass.Began | Pass.Incarnation | Pass.Scans (0 or 1)
//	each after its length as a varint: Told | Pass.Goal | Pass.Bucket | Pass.Key
func AppendPosition(dst []byte, p Position) []byte {
	scans := uint64(0)
	if p.Pass.Scans {
		scans = 1
	}
	dst = append(append(dst, positionVersion), p.Owner[:]...)
	for _, n := range [...]uint64{
		uint64(p.At), uint64(p.Until), uint64(p.Last.Actor), p.Last.Counter, uint64(p.Pass.Began), p.Pass.Incarnation, scans,
	} {
		dst = binary.AppendUvarint(dst, n)
	}
	for _, part := range [...][]byte{
		causal.AppendVector(nil, p.Told), causal.AppendVector(nil, p.Pass.Goal),
		[]byte(p.Pass.Bucket), []byte(p.Pass.Key),
	} {
		dst = append(binary.AppendUvarint(dst, uint64(len(part))), part...)
	}
	return dst
}

var errPosition = errors.New("decoding change feed position: malformed encoding")

// DecodePosition is the inverse of AppendPosition.
func DecodePosition(src []byte) (Position, error) {
	var p Position
	if len(src) <= len(p.Owner) || src[0] != positionVersion {
		return Position{}, errPosition
	}
	src = src[1+copy(p.Owner[:], src[1:]):]
	isShort := false
	number := func(most uint64) uint64 {
		n, size := binary.Uvarint(src)
		if size <= 0 || n > most {
			isShort = true
			return 0
		}
		src = src[size:]
		return n
	}
	part := func() (b []byte) {
		if n := number(math.MaxInt); n > uint64(len(src)) {
			isShort = true
		} else {
			b, src = src[:n], src[n:]
		}
		return b
	}
	const millisMax = 1 << 53
	p.At = int64(number(millisMax))
	p.Until = int64(number(millisMax))
	p.Last = causal.Dot{Actor: causal.Actor(number(math.MaxUint64)), Counter: number(math.MaxInt64)}
	p.Pass.Began = int64(number(millisMax))
	p.Pass.Incarnation = number(math.MaxUint64)
	p.Pass.Scans = number(1) == 1
	told, toldErr := causal.DecodeVector(part())
	goal, goalErr := causal.DecodeVector(part())
	p.Told = told
	p.Pass.Goal = goal
	p.Pass.Bucket = string(part())
	p.Pass.Key = string(part())
	if isShort || len(src) > 0 || toldErr != nil || goalErr != nil {
		return Position{}, errPosition
	}
	return p, nil
}
