package pebblestore

import (
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

// valuesPerDeletionMax is how many keys of large values ReclaimValues may rewrite for each deleted one.
const valuesPerDeletionMax = 100

// ReclaimValues frees the space of deleted large values (see storage.ValuesRange). It does nothing until
// about one in a hundred is deleted, so a store can call it regularly. It is paced like Purge, unless
// the disk is short of space.
//
// It needs no estimate of the deleted bytes. It compacts tables that mostly have only keys. Pebble
// then knows the garbage in each blob file, and removes or rewrites those files that are worth it.
func (s *Store) ReclaimValues(ctx context.Context, pace func(PurgeStep) error) error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	levels, err := s.db.SSTables(pebble.WithKeyRangeFilter(blobKeyRange.Lower, blobKeyRange.Upper))
	if err != nil {
		return readError("listing tables", err)
	}
	var entries, flushedDeletions int64
	for level, tables := range levels {
		for _, t := range tables {
			entries += int64(t.TableStats.NumEntries)
			if level < Levels-1 {
				flushedDeletions += int64(t.TableStats.NumDeletions)
			}
		}
	}
	// The tables lack the latest deletions, and the counter lacks those from before the last start.
	counted := s.valueDeletions.Load()
	if max(counted, flushedDeletions)*valuesPerDeletionMax <= entries {
		return nil
	}
	if s.wal.isShort() {
		err = s.Reclaim(ctx, blobKeyRange.Lower, blobKeyRange.Upper)
	} else {
		err = (&purge{store: s, keys: blobKeyRange, pace: pace}).compactTables(ctx)
	}
	if err != nil {
		return err
	}
	s.valueDeletions.Add(-counted)
	return nil
}

func (s *Store) countValueDeletions(ops []storage.Op) {
	for i := range ops {
		if ops[i].Kind == storage.OpDelete && blobKeyRange.Contains(ops[i].Key) {
			s.valueDeletions.Add(1)
		}
	}
}
