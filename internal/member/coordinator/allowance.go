package coordinator

import (
	"sync"
)

// allowance is a token bucket that limits hedged reads to a share of all reads. Each read earns a fraction of a
// token, and each hedged read takes a whole one.
type allowance struct {
	share float64 // the fraction of a token that each read earns
	most  float64 // the most tokens that the bucket can hold
	mu    struct {
		sync.Mutex
		left float64 // the tokens in the bucket
	}
}

func (a *allowance) earn() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.left = min(a.most, a.mu.left+a.share)
}

func (a *allowance) has() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mu.left >= 1
}

func (a *allowance) take() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.left--
}
