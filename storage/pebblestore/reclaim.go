package pebblestore

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

// reclaimBytes is how much Reclaim compacts at a time. A compaction needs space for its new tables
// before it can remove the old ones. The pieces are small because Reclaim is most needed when there
// is little space.
const reclaimBytes = 32 << 20

// Reclaim gives the space of data that was deleted or replaced in [lower, upper) back to the file
// system. By itself, Pebble does so only when it has to compact anyway, and then only in part: a
// deletion frees nothing before it was compacted down to the table that holds the value.
//
// Reclaim returns when the space has been freed, or when ctx ends. Reads and writes go on meanwhile.
// Where nothing was written since the last call, it costs nothing. Data that an open snapshot shows
// is not freed. If there is too little space to compact, the error is syscall.ENOSPC.
//
// A blob file holds values of many ranges. So unless the disk is short of space, blob files that
// are still partly in use are left to background garbage collection (see garbageMax).
func (s *Store) Reclaim(ctx context.Context, lower, upper []byte) error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	rewrites := &s.blobs.rewrites
	isUrgent := s.wal.isShort()
	if isUrgent {
		rewrites.urgent.Add(1)
		defer rewrites.urgent.Add(-1)
		s.tables.lowerReserve(s.reclaimReserve())
		defer s.tables.restoreReserve()
	}
	tables, err := s.db.SSTables(pebble.WithKeyRangeFilter(lower, upper))
	if err != nil {
		return fmt.Errorf("storage: reclaim: %w", err)
	}
	for _, r := range split(slices.Concat(tables...), lower, upper) {
		if err := s.compact(ctx, r); err != nil {
			return fmt.Errorf("storage: reclaim: %w", err)
		}
	}
	if !isUrgent {
		return nil
	}
	if err := s.cancelOnNoSpace(ctx, func(ctx context.Context) error { return rewrites.await(ctx, s.db) }); err != nil {
		return fmt.Errorf("storage: reclaim: %w", err)
	}
	return nil
}

// reclaimReserve returns how much space an urgent Reclaim must leave free: half of what is free now,
// but at least enough for the write-ahead log and the next flush. With the whole reserve, a disk
// that is already below it could never get space back.
func (s *Store) reclaimReserve() int64 {
	const logBytes = 16 << 20
	free, err := freeBytes(s.wal, s.wal.dir)
	if err != nil {
		return s.wal.reserve()
	}
	unflushedBytes := s.db.Metrics().WAL.Size
	return max(free/2, logBytes+int64(unflushedBytes))
}

// errNoSpace says that a compaction was given up because it would have taken space that is kept for
// more urgent writes.
var errNoSpace = fmt.Errorf("compaction cancelled: not enough free disk space: %w", syscall.ENOSPC)

// compact flushes the memtables that have keys in r, and compacts r down to the lowest level.
func (s *Store) compact(ctx context.Context, r storage.Range) error {
	return s.cancelOnNoSpace(ctx, func(ctx context.Context) error { return s.db.Compact(ctx, r.Lower, r.Upper, false) })
}

// cancelOnNoSpace runs the given function, and cancels its context as soon as any compaction runs
// out of disk space. Pebble retries its own failed compactions forever, so the function might
// otherwise wait behind them indefinitely.
func (s *Store) cancelOnNoSpace(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	noRoom := s.tables.noSpace()
	go func() {
		select {
		case <-noRoom:
			cancel(errNoSpace)
		case <-ctx.Done():
		}
	}()
	err := work(ctx)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	return err
}

// split cuts [lower, upper) into ranges. The tables that begin in one range have about reclaimBytes together.
func split(tables []pebble.SSTableInfo, lower, upper []byte) []storage.Range {
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int {
		return bytes.Compare(a.Smallest.UserKey, b.Smallest.UserKey)
	})
	var ranges []storage.Range
	size := uint64(0)
	for _, t := range tables {
		if from := t.Smallest.UserKey; size >= reclaimBytes && bytes.Compare(from, lower) > 0 {
			ranges = append(ranges, storage.Range{Lower: lower, Upper: from})
			lower = from
			size = 0
		}
		size += t.Size
		if refersToBlobs(t) {
			size += t.TableStats.RawValueSize // the compaction may copy the values
		}
	}
	return append(ranges, storage.Range{Lower: lower, Upper: upper})
}
