// Package clientseries defines the request ids of the series that HTTP clients keep (see
// [causal.NewSeries]). A write of a strict key under such an id needs no receipt.
package clientseries

import (
	"encoding/hex"
	"strings"

	"github.com/ringd/ringd/causal"
)

const (
	// An idempotency key of a series is prefix, followed in hex by a time in Unix milliseconds and by
	// the random name of the series.
	prefix    = "ringd-series-"
	timeBytes = 6
	nameBytes = 5

	// Mark precedes the name in a request id, at markAt. No other sender begins a name with it.
	Mark   = 0xc0
	markAt = 7
)

// Parse returns the request id for an idempotency key, or false if the key belongs to no series.
func Parse(key string) (causal.RequestID, bool) {
	digits, hasPrefix := strings.CutPrefix(key, prefix)
	b, err := hex.DecodeString(digits)
	if !hasPrefix || err != nil || len(b) != timeBytes+nameBytes {
		return causal.RequestID{}, false
	}
	var timed causal.RequestID
	copy(timed[:], b[:timeBytes])
	name := [1 + nameBytes]byte{Mark}
	copy(name[1:], b[timeBytes:])
	return causal.NewSeries(timed.Time(), name), true
}

// Has reports whether id belongs to a client's series.
func Has(id causal.RequestID) bool { return id[markAt] == Mark && id.IsInSeries() }
