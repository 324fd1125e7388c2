package idempotency

import (
	"crypto/rand"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

const (
	// seriesStripes is the number of independent sub-pools in the requestIDPool. A key's hash
	// selects its sub-pool. A key stores one id for each series (sequence of request ids) that has
	// written it. With a single pool, that could be as many ids as the member has concurrent
	// requests.
	seriesStripes = 4096
	// idleSeriesMax limits the idle request id series in one stripe of the requestIDPool. With
	// default settings, a key can't remember more ids than this.
	idleSeriesMax = 1024
)

// requestIDPool holds the member's idle id series (sequences of request ids that are used one at a
// time). A stored key remembers only the latest id of each series. The pool is not persisted: a
// restarted member begins new series.
type requestIDPool struct {
	mu struct {
		sync.Mutex
		// idle holds the last request id of each idle series, grouped by stripe (a hash of the key).
		idle map[uint64][]causal.RequestID
		// since is the time of the first call of usedSince.
		since time.Time
	}
}

func stripeOf(k replica.Key) uint64 { return xxhash.Sum64String(k.Type+k.Bucket+k.Key) % seriesStripes }

// take returns an id for a request that writes k, continuing an idle series of ids if possible. The
// series is not used again until the caller releases the id.
func (p *requestIDPool) take(k replica.Key, now time.Time) causal.RequestID {
	stripe := stripeOf(k)
	p.mu.Lock()
	defer p.mu.Unlock()
	if idle := p.mu.idle[stripe]; len(idle) > 0 {
		last := len(idle) - 1
		p.mu.idle[stripe] = idle[:last]
		if id, ok := idle[last].Next(now); ok {
			return id
		}
	}
	var name [6]byte
	_, _ = rand.Read(name[:]) // this never returns an error
	return causal.NewSeries(now, name)
}

// release returns id to the pool, so that another request can use the next id in its series. Once k
// has seen that next id, it can forget this one.
func (p *requestIDPool) release(k replica.Key, id causal.RequestID) {
	stripe := stripeOf(k)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.idle == nil {
		p.mu.idle = make(map[uint64][]causal.RequestID)
	}
	if idle := p.mu.idle[stripe]; len(idle) < idleSeriesMax {
		p.mu.idle[stripe] = append(idle, id)
	}
}

// usedSince returns the time of the first call of this method. The cluster is known to have supported
// idempotency receipts since then.
func (p *requestIDPool) usedSince(now time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.since.IsZero() || now.Before(p.mu.since.Add(-ClockSkewMax)) { // first call, or the clock was set back
		p.mu.since = now
	}
	return p.mu.since
}
