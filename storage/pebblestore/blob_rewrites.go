package pebblestore

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// garbageMax is the fraction of blob file space that deleted values may occupy before Pebble
	// rewrites the files with the most garbage. Under random overwrites, a limit of 0.18 costs 2
	// copies of each value, and 0.1 would cost 4.
	garbageMax = 0.18
	// urgentGarbageMax replaces garbageMax at the end of a Reclaim on a disk that is short of space.
	urgentGarbageMax = 0.01
	// extraDepthPerPercent is added to blobDepthMax for each percentage point of garbage above
	// garbageMax, up to extraDepthMax.
	extraDepthPerPercent = blobDepthMax / 2
	extraDepthMax        = blobDepthMax
	// extraCompactionsMax bounds blobRewriteController.extraCompactions.
	extraCompactionsMax = 4
	// rewritePause is the backoff after a failed rewrite. Without it, Pebble would retry immediately.
	rewritePause = 10 * time.Second
)

// blobRewriteController controls Pebble's garbage collection of blob files. Pebble rewrites one file at a time.
type blobRewriteController struct {
	// report is called with the error of a failed rewrite.
	report func(error)
	// isAllowed is false until Open has repaired the corrupt files.
	isAllowed atomic.Bool
	// urgent counts the running calls of Store.Reclaim that found the disk short of space. The field
	// waiting counts those that are blocked in blobRewriteController.await.
	urgent, waiting atomic.Int64
	// isWanted is true while rewriteOne waits for a rewrite to begin. The field ended counts the rewrites
	// that have ended without a failure.
	isWanted atomic.Bool
	ended    atomic.Uint64
	// garbageBits is the share of garbage after the last compaction or rewrite, as math.Float64bits.
	garbageBits atomic.Uint64
	// input is the number of the blob file that is being rewritten, and output is the file that will
	// replace it.
	input        atomic.Uint64
	output       atomic.Pointer[rewrittenBlob]
	lastFailure  atomic.Pointer[rewriteFailure]
	writtenBytes atomic.Uint64
}

type rewriteFailure struct {
	err error
	at  time.Time
}

// garbageAllowed returns the share of garbage above which Pebble has to rewrite files.
func (r *blobRewriteController) garbageAllowed() float64 {
	failure := r.lastFailure.Load()
	switch {
	case !r.isAllowed.Load(), failure != nil && time.Since(failure.at) < rewritePause:
		return 1
	case r.isWanted.Load():
		return 0
	case r.waiting.Load() > 0:
		return urgentGarbageMax
	}
	return garbageMax
}

// depthAllowed returns how many overlapping blob files a table may refer to before a compaction
// copies its values.
//
// Each copied value becomes garbage in its old file. Under uniform writes, all tables reach a fixed
// limit at about the same time, and make garbage faster than rewrites can remove it. So the limit
// rises while the rewrites are behind.
func (r *blobRewriteController) depthAllowed() int {
	if r.urgent.Load() > 0 {
		return math.MaxInt32 // too little free space to copy values
	}
	return blobDepthMax + int(min(r.percentAbove(garbageMax)*extraDepthPerPercent, extraDepthMax))
}

// extraCompactions returns how many compactions may run beyond Pebble's limit: one for each
// percentage point of excess garbage. Pebble starts a rewrite only if it can start no compaction of
// tables, so within its limit, steady writes can starve the rewrites.
func (r *blobRewriteController) extraCompactions() int64 {
	excess := r.percentAbove(r.garbageAllowed())
	extra := int64(math.Ceil(excess))
	if r.urgent.Load() > 0 {
		return min(extra, 1) // each compaction needs free space
	}
	return min(extra, extraCompactionsMax)
}

// percentAbove returns by how many percentage points the share of garbage exceeds limit, or 0.
func (r *blobRewriteController) percentAbove(limit float64) float64 {
	share := math.Float64frombits(r.garbageBits.Load())
	return 100 * max(share-limit, 0)
}

// measureGarbage records the share of garbage. The caller must not hold Pebble's lock.
func (r *blobRewriteController) measureGarbage(db *pebble.DB) {
	if !r.isAllowed.Load() {
		return // db is still being opened
	}
	share := garbageShare(db.Metrics())
	r.garbageBits.Store(math.Float64bits(share))
}

func (r *blobRewriteController) begin(i pebble.BlobFileRewriteInfo) {
	r.isWanted.Store(false)
	r.input.Store(uint64(i.Input.DiskFileNum))
}

// end is called when a rewrite ends. If it failed, end reports the error and removes the output
// file, because Pebble does neither.
func (r *blobRewriteController) end(i pebble.BlobFileRewriteInfo) {
	r.input.Store(0)
	r.writtenBytes.Add(i.Output.Size)
	output := r.output.Swap(nil)
	if i.Err == nil || errors.Is(i.Err, pebble.ErrCancelledCompaction) {
		r.ended.Add(1)
		return
	}
	if output != nil {
		output.discard()
	}
	r.lastFailure.Store(&rewriteFailure{err: i.Err, at: time.Now()})
	r.report(i.Err)
}

// await waits until the garbage is down to urgentGarbageMax. Writes may keep adding garbage, so it
// waits for no more rewrites than there are files.
func (r *blobRewriteController) await(ctx context.Context, db *pebble.DB) error {
	m := db.Metrics()
	if !hasGarbage(m) {
		return nil
	}
	r.waiting.Add(1)
	defer r.waiting.Add(-1)
	r.lastFailure.Store(nil)
	if _, err := db.AsyncFlush(); err != nil { // a flush makes Pebble check for pending rewrites
		return err
	}
	rewritesMax := m.Compact.BlobFileRewriteCount + int64(m.BlobFiles.LiveCount)
	return poll(ctx, func() (bool, error) {
		if failure := r.lastFailure.Load(); failure != nil {
			return false, failure.err
		}
		m := db.Metrics()
		return !hasGarbage(m) || m.Compact.BlobFileRewriteCount >= rewritesMax, nil
	})
}

// rewriteOne has Pebble rewrite a file, however little garbage there is. It returns when a rewrite has
// ended, which may have begun earlier, or when there is no garbage.
func (r *blobRewriteController) rewriteOne(ctx context.Context, db *pebble.DB) error {
	ended := r.ended.Load()
	r.lastFailure.Store(nil)
	r.isWanted.Store(true)
	defer r.isWanted.Store(false)
	return poll(ctx, func() (bool, error) {
		if failure := r.lastFailure.Load(); failure != nil {
			return false, failure.err
		}
		if r.isWanted.Load() {
			_ = db.NewSnapshot().Close() // makes Pebble check for pending rewrites, and never fails
		}
		return r.ended.Load() > ended || garbageShare(db.Metrics()) == 0, nil
	})
}

func hasGarbage(m *pebble.Metrics) bool { return garbageShare(m) > urgentGarbageMax }

// garbageShare returns the fraction of the bytes in blob files that no table refers to.
func garbageShare(m *pebble.Metrics) float64 {
	if m.BlobFiles.ValueSize == 0 {
		return 0
	}
	garbage := m.BlobFiles.ValueSize - m.BlobFiles.ReferencedValueSize
	return float64(garbage) / float64(m.BlobFiles.ValueSize)
}
