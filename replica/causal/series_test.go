package causal_test

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

func TestASeriesRisesWhateverTheClockDoes(t *testing.T) {
	at := time.UnixMilli(1 << 40)
	id := causal.NewSeries(at, [6]byte{1, 2, 3, 4, 5, 6})
	if got := hex.EncodeToString(id[:]); got != "01000000000000010203040506865e0b" {
		t.Errorf("stored ids would no longer be recognised: got %s", got)
	}
	for _, d := range []time.Duration{0, time.Microsecond, -time.Millisecond, time.Hour} {
		next, ok := id.Next(at.Add(d))
		if !ok || !next.Supersedes(id) || id.Supersedes(next) || next.Supersedes(next) {
			t.Fatalf("after %v: %x does not follow %x", d, next, id)
		}
		id = next
	}
	if _, ok := id.Next(at); ok {
		t.Error("a series goes on an hour ahead of the clock")
	}
	if id.Supersedes(causal.NewSeries(at, [6]byte{7})) || causal.NewRequestID(id.Time(), [10]byte{}).Supersedes(causal.NewRequestID(at, [10]byte{})) {
		t.Error("an id supersedes one that is not of its series")
	}
}
