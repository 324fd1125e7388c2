package clientseries

import (
	"crypto/rand"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica/causal"
)

const (
	// stripes is the number of independent parts of a Pool. The hash of a request's target selects
	// the part. A target stores one id for each series that has written it. With a single part, that
	// could be as many ids as the sender has concurrent requests.
	stripes = 4096
	// idleMax limits the idle series in one stripe. With default settings, a key can't remember more
	// ids than this.
	idleMax = 1024
	// nameAt is where the name of the series begins in an id. The lowest bit of that byte is
	// Pool.IsKeyed.
	nameAt = 7
)

// Pool holds a sender's idle series. It is not persisted: a restarted sender begins new series. It
// is safe for concurrent use.
type Pool struct {
	// IsKeyed is true if the ids stand for idempotency keys.
	IsKeyed bool

	mu struct {
		sync.Mutex
		// idle holds the last request id of each idle series, by stripe.
		idle map[uint64][]causal.RequestID
	}
}

// IsKeyed reports whether id, which must belong to a series, stands for an idempotency key.
func IsKeyed(id causal.RequestID) bool { return id[nameAt]&1 == 1 }

// Name returns the bytes that all ids of a series have in common.
func Name(id causal.RequestID) [6]byte { return [6]byte(id[nameAt:]) }

// Take returns an id for a request to the named key or entity. It continues an idle series if
// possible. The series is not used again until the caller releases the id.
func (p *Pool) Take(target string, now time.Time) causal.RequestID {
	stripe := xxhash.Sum64String(target) % stripes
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
	name[0] &^= 1
	if p.IsKeyed {
		name[0] |= 1
	}
	return causal.NewSeries(now, name)
}

// Release lets another request use the id that follows id. Once the target has seen that id, it can
// forget this one.
func (p *Pool) Release(target string, id causal.RequestID) {
	stripe := xxhash.Sum64String(target) % stripes
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.idle == nil {
		p.mu.idle = make(map[uint64][]causal.RequestID)
	}
	if idle := p.mu.idle[stripe]; len(idle) < idleMax {
		p.mu.idle[stripe] = append(idle, id)
	}
}
