package feed

import (
	"context"
	"sync"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// readerPagesMax is how many partitions one reader reads at the same time.
	readerPagesMax = 16
	// batchBytes limits the size of a page read from an owner, and of a batch sent to a reader. A batch
	// with a single change may be larger.
	batchBytes = 1 << 20
	// wideRoundsMax is how many of a member's readers may use the higher memory limits (wideRound) at
	// the same time. The others use narrowRound, so stalled readers take little memory and block no
	// other reader.
	wideRoundsMax = 64
	// pagesMax limits the concurrent page reads of all feed readers at a member. More could fill
	// the mailboxes of the vnodes.
	pagesMax = 256
	// partitionPagesMax limits the concurrent page reads of one partition, so that a stalled partition
	// can't use up pagesMax.
	partitionPagesMax = 32
)

// roundLimits limits the memory that a reader uses in one round of reading its partitions: the
// number of concurrent page reads, and the size of each page.
type roundLimits struct{ pages, bytes int }

var (
	wideRound   = roundLimits{readerPagesMax, batchBytes}
	narrowRound = roundLimits{1, 64 << 10}
)

// beginRound returns the limits for a reader's next round of page reads. The caller must call the
// returned function after sending those pages.
func (w *ChangeWaiter) beginRound() (_ roundLimits, end func()) {
	select {
	case w.wide <- struct{}{}:
		return wideRound, func() { <-w.wide }
	default:
		return narrowRound, func() {}
	}
}

// pageLimiter enforces pagesMax and partitionPagesMax across all readers of a member.
type pageLimiter struct {
	all         chan struct{}
	byPartition sync.Map // of chan struct{}
}

func (l *pageLimiter) of(p ring.PartitionID) chan struct{} {
	permits, ok := l.byPartition.Load(p)
	if !ok {
		permits, _ = l.byPartition.LoadOrStore(p, make(chan struct{}, partitionPagesMax))
	}
	return permits.(chan struct{})
}

// limitedBackend is a Backend that gets permits from a pageLimiter before it reads a page.
type limitedBackend struct {
	Backend
	limiter *pageLimiter
}

// Changes implements Backend.
func (b limitedBackend) Changes(
	ctx context.Context, p ring.PartitionID, request replica.Changes,
) (quorum.Changes, error) {
	for _, permits := range [...]chan struct{}{b.limiter.of(p), b.limiter.all} {
		select {
		case permits <- struct{}{}:
			defer func() { <-permits }()
		case <-ctx.Done():
			return quorum.Changes{}, replica.Errorf(replica.KindUnavailable, "waiting to read changes: %v",
				context.Cause(ctx))
		}
	}
	return b.Backend.Changes(ctx, p, request)
}
