package pebblestore

import "github.com/cockroachdb/pebble/v2"

// Position returns a number that grows with the store's synced writes. Unless the disk loses synced
// writes, the next Open finds the store at this position or a later one.
func (s *Store) Position() uint64 { return s.position.Load() }

// FoundAt returns the Position at which Open has found the store, before it wrote to it. It is above 0.
func (s *Store) FoundAt() uint64 { return s.foundAt }

// findPosition reads Pebble's next sequence number, which only a snapshot reveals. Pebble has flushed
// the logs that it replayed, so all earlier writes are synced.
func (s *Store) findPosition() {
	snapshot := s.db.NewSnapshot()
	s.foundAt = uint64(s.db.Metrics().Snapshots.EarliestSeqNum)
	_ = snapshot.Close() // never fails
	s.position.Store(s.foundAt)
}

// advancePosition counts a batch that is synced. A batch that is too large for a memtable no longer
// has its sequence number, so it only counts with the next one.
func (s *Store) advancePosition(b *pebble.Batch) {
	if b.Empty() || b.Count() == 0 {
		return
	}
	end := uint64(b.SeqNum()) + uint64(b.Count())
	for old := s.position.Load(); old < end && !s.position.CompareAndSwap(old, end); {
		old = s.position.Load()
	}
}
