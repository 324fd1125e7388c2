package coordinator

import (
	"sync"
)

// hedgeBudget is a token bucket that limits hedged reads to a share of all reads. Each read earns a
// fraction of a token, and each hedged read takes a whole one.
type hedgeBudget struct {
	share float64 // the fraction of a token that each read earns
	most  float64 // the most tokens that the bucket can hold
	mu    struct {
		sync.Mutex
		left float64 // the tokens in the bucket
	}
}

// newHedgeBudget returns a full budget. A member may get its first reads just when another one stalls.
func newHedgeBudget() *hedgeBudget {
	b := &hedgeBudget{share: hedgeShare, most: hedgeBurst}
	b.mu.left = b.most
	return b
}

func (b *hedgeBudget) earn(reads int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.left = min(b.most, b.mu.left+float64(reads)*b.share)
}

func (b *hedgeBudget) has() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.left >= 1
}

// take may overdraw the budget. Callers ask has first, so the debt is about one read batch at most.
// Later reads pay it in full, which keeps the share.
func (b *hedgeBudget) take(reads int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.left -= float64(reads)
}
