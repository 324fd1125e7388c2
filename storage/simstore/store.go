// Package simstore is an in-memory storage.Engine that loses unsynced batches in a simulated crash. It is
// deterministic and starts no goroutine: it syncs when a caller waits for a commit, calls Sync or Close, or
// applies a batch with bulk-loaded ranges.
package simstore

import (
	"bytes"
	"errors"
	"slices"
	"sync"

	"github.com/google/btree"

	"github.com/ringd/ringd/storage"
)

// Store is the engine. A crash keeps the durable tree and some of the batches applied since the last sync.
type Store struct {
	mu struct {
		sync.Mutex
		visible *btree.BTreeG[item]
		// Invariant: applying the unsynced batches, in order, to mu.durable yields mu.visible.
		durable *btree.BTreeG[item]
		// unsynced holds the batches that are not durable yet, oldest first. The field applied is
		// the number of the last one.
		unsynced [][]storage.Op
		applied  uint64
		syncs    uint64
		closed   bool

		ingestions int

		failNextApply error
		failNextSync  error
		failSyncs     error
		failRead      func(key []byte) bool // nil if no read fails
		readErr       error
	}
}

type item struct{ key, value []byte }

func less(a, b item) bool { return bytes.Compare(a.key, b.key) < 0 }

// degree is the degree of the B-trees. Any small number will do.
const degree = 16

var _ storage.Engine = (*Store)(nil)

// New returns an empty engine.
func New() *Store { return newFromTree(btree.NewG(degree, less)) }

// newFromTree returns an engine whose synced data is the given tree. It takes ownership of the
// tree.
func newFromTree(durable *btree.BTreeG[item]) *Store {
	s := new(Store)
	s.mu.durable = durable
	s.mu.visible = durable.Clone()
	return s
}

// Apply implements storage.Engine.
func (s *Store) Apply(b *storage.Batch) (storage.Commit, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return nil, storage.ErrClosed
	}
	if err := s.mu.failNextApply; err != nil {
		s.mu.failNextApply = nil
		return nil, err
	}
	filled, rest := b.Split(0)
	s.applyLocked(append(slices.Concat(filled...), rest...))
	if len(filled) > 0 {
		s.ingestLocked()
	}
	return &commit{store: s, number: s.mu.applied}, nil
}

// ingestLocked makes the last batch durable with all before it, without a wait for its commit. So does
// an ingestion in pebblestore: it syncs the earlier batches, a redo record and the tables. A sync that
// is to fail is left to the commit.
func (s *Store) ingestLocked() {
	if s.mu.failNextSync != nil || s.mu.failSyncs != nil {
		return
	}
	_ = s.syncLocked(s.mu.applied) // can't fail
	s.mu.ingestions++
}

// Ingestions returns how many batches with bulk-loaded ranges (see storage.Batch.Fill) were ingested.
func (s *Store) Ingestions() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.ingestions
}

// applyLocked makes a copy of changes visible, as one batch that is not durable yet.
func (s *Store) applyLocked(changes []storage.Op) {
	ops := make([]storage.Op, 0, len(changes))
	for _, op := range changes {
		ops = append(ops, storage.Op{Kind: op.Kind, Key: bytes.Clone(op.Key), Value: bytes.Clone(op.Value)})
	}
	apply(s.mu.visible, ops)
	s.mu.unsynced = append(s.mu.unsynced, ops)
	s.mu.applied++
}

// FailNextApply makes the next Apply return err and change nothing. A nil err cancels the failure.
func (s *Store) FailNextApply(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.failNextApply = err
}

func apply(tree *btree.BTreeG[item], ops []storage.Op) {
	for _, op := range ops {
		switch op.Kind {
		case storage.OpSet:
			tree.ReplaceOrInsert(item{op.Key, op.Value})
		case storage.OpDelete:
			tree.Delete(item{key: op.Key})
		case storage.OpDeleteRange:
			var gone []item
			tree.AscendRange(item{key: op.Key}, item{key: op.Value}, func(i item) bool {
				gone = append(gone, i)
				return true
			})
			for _, i := range gone {
				tree.Delete(i)
			}
		}
	}
}

// Checkpoint implements storage.Engine. There is no directory to write to: it is always refused.
func (s *Store) Checkpoint(string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return storage.ErrClosed
	}
	return errors.New("simstore: an engine in memory has no checkpoints")
}

// Usage implements storage.Engine. DiskBytes counts the bytes of keys and values.
func (s *Store) Usage() storage.Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := storage.Usage{WALSyncs: s.mu.syncs}
	s.mu.visible.Ascend(func(i item) bool {
		u.DiskBytes += uint64(len(i.key) + len(i.value))
		return true
	})
	return u
}

// Close implements storage.Engine. The engine is closed even if the final sync fails.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return nil
	}
	err := s.syncLocked(s.mu.applied)
	s.mu.closed = true
	return err
}

// Crash simulates a power failure, and returns a new engine with the surviving data. The argument
// says how many of the oldest unsynced batches survive. Crash may be called again with a different
// number.
func (s *Store) Crash(keep int) *Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closed = true
	found := s.mu.durable.Clone()
	for _, ops := range s.mu.unsynced[:keep] {
		apply(found, ops)
	}
	return newFromTree(found)
}

// Unsynced returns how many batches a crash may lose.
func (s *Store) Unsynced() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.unsynced)
}

// syncLocked makes the batches up to the given number durable.
func (s *Store) syncLocked(number uint64) error {
	first := s.mu.applied - uint64(len(s.mu.unsynced)) + 1
	if number < first {
		return nil
	}
	s.mu.syncs++
	if err := s.mu.failNextSync; err != nil {
		s.mu.failNextSync = nil
		return err
	}
	if s.mu.failSyncs != nil {
		return s.mu.failSyncs
	}
	n := int(number - first + 1)
	for _, ops := range s.mu.unsynced[:n] {
		apply(s.mu.durable, ops)
	}
	s.mu.unsynced = slices.Delete(s.mu.unsynced, 0, n)
	return nil
}
