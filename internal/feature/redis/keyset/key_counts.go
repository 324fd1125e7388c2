package keyset

import (
	"time"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// KeyCounts holds statistics about keys. Its figures may be estimates.
type KeyCounts struct {
	Keys float64
	// Expiring counts the keys with an expiry. TimeLeft is the sum of their remaining TTLs, in milliseconds.
	Expiring, TimeLeft float64
}

// Add scales the other counts by the given factor and adds them to t.
func (t *KeyCounts) Add(other KeyCounts, times float64) {
	*t = KeyCounts{t.Keys + times*other.Keys, t.Expiring + times*other.Expiring, t.TimeLeft + times*other.TimeLeft}
}

func (t *KeyCounts) count(e Entry, now time.Time) {
	if !e.isLive(now) {
		return
	}
	t.Keys++
	if e.ExpiresAt != 0 {
		t.Expiring++
		t.TimeLeft += float64(e.ExpiresAt - now.UnixMilli())
	}
}

// sampleBytes is how many bytes of a large keyset's paged keys CountKeys reads. These keys are
// ordered by hash, so the first ones are an unbiased sample.
const sampleBytes = 64 << 10

// CountKeys counts the keys that exist at the given time. It estimates the keys stored in pages
// from a sample, and also returns the sample's size in bytes.
func (g *Keyset) CountKeys(now time.Time) (t KeyCounts, bytes int, err error) {
	defer paged.Catch(&err)
	for _, e := range g.entries {
		t.count(e, now)
	}
	var sample KeyCounts
	sampled := 0
	for item := range g.shelf.All() {
		sample.count(entryIn(item), now)
		sampled++
		bytes += len(item.Key) + len(item.Data)
		if bytes >= sampleBytes {
			break
		}
	}
	t.Add(sample, float64(g.shelf.Len())/float64(max(sampled, 1)))
	return t, bytes, nil
}
