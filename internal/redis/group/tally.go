package group

import (
	"time"

	"github.com/ringd/ringd/internal/redis/paged"
)

// A Tally counts keys. Its figures may be estimates.
type Tally struct {
	Keys float64
	// Expiring counts the keys with an expiry. TimeLeft is the sum of the milliseconds until then.
	Expiring, TimeLeft float64
}

// Add adds a multiple of another tally.
func (t *Tally) Add(other Tally, times float64) {
	*t = Tally{t.Keys + times*other.Keys, t.Expiring + times*other.Expiring, t.TimeLeft + times*other.TimeLeft}
}

func (t *Tally) count(e Entry, now time.Time) {
	if !e.isLive(now) {
		return
	}
	if t.Keys++; e.ExpiresAt != 0 {
		t.Expiring, t.TimeLeft = t.Expiring+1, t.TimeLeft+float64(e.ExpiresAt-now.UnixMilli())
	}
}

// sampleBytes is how much of a shelf a tally reads. The order by hashes makes its beginning a fair sample.
const sampleBytes = 64 << 10

// Tally counts the keys that exist at a time. It also returns how many bytes of the shelf it has read.
func (g *Group) Tally(now time.Time) (t Tally, bytes int, err error) {
	defer paged.Catch(&err)
	for _, e := range g.entries {
		t.count(e, now)
	}
	var sample Tally
	sampled := 0
	for item := range g.shelf.All() {
		sample.count(entryIn(item), now)
		if sampled, bytes = sampled+1, bytes+len(item.Key)+len(item.Data); bytes >= sampleBytes {
			break
		}
	}
	t.Add(sample, float64(g.shelf.Len())/float64(max(sampled, 1)))
	return t, bytes, nil
}
