package clientseries

import (
	"encoding/hex"
	"strings"

	"github.com/ringd/ringd/replica/causal"
)

const (
	// An idempotency key of a series is prefix, followed in hex by a time in Unix milliseconds and by
	// the random name of the series.
	prefix    = "ringd-series-"
	timeBytes = 6
	nameBytes = 5
	// insertRandomBytes take the place of the name in the idempotency key of an insert.
	insertRandomBytes = 10

	// A request id has mark as its number within the millisecond, and again before the name. Other senders
	// draw names at random, but would need 256 requests in one millisecond to reach that number.
	mark     = 0xff
	numberAt = timeBytes
)

// Parse returns the request id for an idempotency key, or false if the key belongs to no series.
func Parse(key string) (causal.RequestID, bool) {
	b := bytesIn(key)
	if len(b) != timeBytes+nameBytes {
		return causal.RequestID{}, false
	}
	var timed causal.RequestID
	copy(timed[:], b[:timeBytes])
	name := [1 + nameBytes]byte{mark}
	copy(name[1:], b[timeBytes:])
	id := causal.NewSeries(timed.Time(), name)
	id[numberAt] = mark - 1
	return id.Next(timed.Time()) // which also sets the checksum
}

// ParseInsert returns the request id for the idempotency key of an insert, or false if the key has
// another form. An insert writes a new key, which has no earlier id to forget. So its id needs no
// name, and has only random bytes after the time. They make the generated key unguessable.
func ParseInsert(key string) (causal.RequestID, bool) {
	b := bytesIn(key)
	if len(b) != timeBytes+insertRandomBytes {
		return causal.RequestID{}, false
	}
	return causal.RequestID(b), true
}

// bytesIn decodes the digits after the prefix. It returns nil if key has another form.
func bytesIn(key string) []byte {
	digits, hasPrefix := strings.CutPrefix(key, prefix)
	b, err := hex.DecodeString(digits)
	if !hasPrefix || err != nil {
		return nil
	}
	return b
}

// Has reports whether id belongs to the series of an HTTP client.
func Has(id causal.RequestID) bool {
	return id[numberAt] == mark && id[numberAt+1] == mark && id.IsInSeries()
}
