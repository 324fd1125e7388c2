package request

import (
	"crypto/rand"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

const (
	// seriesStripes is the number of groups of keys that share their series. With fewer, a key would collect the series of all
	// requests that the member runs at the same time.
	seriesStripes = 4096
	// idleSeriesMax bounds the idle series of one stripe. By default, a key could not remember more.
	idleSeriesMax = 1024
)

// seriesPool has the member's series of request ids that no request is using. It lives in memory only: a restarted member begins
// new series.
type seriesPool struct {
	mu struct {
		sync.Mutex
		// idle has, for each stripe, the last id of each series.
		idle map[uint64][]causal.RequestID
		// since is the result of usedSince.
		since time.Time
	}
}

func stripeOf(k replica.Key) uint64 { return xxhash.Sum64String(k.Type+k.Bucket+k.Key) % seriesStripes }

// take returns an id for a request that writes k. Its series ends unless the caller releases the id.
func (p *seriesPool) take(k replica.Key, now time.Time) causal.RequestID {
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

// release lets another request continue the series of id, and so lets k forget id.
func (p *seriesPool) release(k replica.Key, id causal.RequestID) {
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

// usedSince returns the time of its first call. The cluster has kept receipts at least since then.
func (p *seriesPool) usedSince(now time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.since.IsZero() || now.Before(p.mu.since.Add(-aheadMax)) { // the clock was wrong
		p.mu.since = now
	}
	return p.mu.since
}
