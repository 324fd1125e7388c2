package clock

import (
	"math"
	"testing"
	"time"
)

// Next and Doubled give the same pauses, which stay at Max and never overflow.
func TestBackoff(t *testing.T) {
	const longest = time.Duration(math.MaxInt64)
	for b, pauses := range map[Backoff][]time.Duration{
		{Min: 10, Max: 75}:           {10, 20, 40, 75},
		{Min: 10, Max: 40}:           {10, 20, 40},
		{Min: 10, Max: 41}:           {10, 20, 40, 41},
		{Min: 10, Max: 10}:           {10},
		{Min: 1 << 61, Max: longest}: {1 << 61, 1 << 62, longest},
	} {
		var pause time.Duration
		for n := range 100 {
			want := pauses[min(n, len(pauses)-1)]
			if pause = b.Next(pause); pause != want || b.Doubled(n) != want {
				t.Fatalf("pause %d of %+v: Next gives %d and Doubled %d, want %d", n, b, pause, b.Doubled(n), want)
			}
		}
	}
}
