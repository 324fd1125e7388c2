package idempotency

import (
	"testing"
	"time"
)

// The zero id dates from 1970, which a very long once_window includes.
func TestKeyWithoutTimestampIsNeverCurrent(t *testing.T) {
	const century = 100 * 365 * 24 * time.Hour
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for text, want := range map[string]bool{
		"3f2b8c1e-5d4a-4b6f-9a7c-1e2d3c4b5a69": false,
		"the order 17 of the customer alice":   false,
		"018f2b8c-5d4a-7b6f-9a7c-1e2d3c4b5a69": true,
	} {
		if got := idempotencyKeyFrom([]byte(text)).isCurrent(now, century); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
