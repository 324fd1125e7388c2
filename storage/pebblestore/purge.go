package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

// A purge removes from the store's files all that was deleted or overwritten before it began. It
// has five stages, each of which reads its remaining work from the files:
//
//  1. It compacts the tables that may have old versions or deletions.
//  2. It has Pebble rewrite the blob files with values that no table refers to.
//  3. It has Pebble begin a new MANIFEST, because that file names the first and last key of each former table.
//  4. It replaces the write-ahead logs.
//  5. It waits until Pebble has removed the replaced files.
//
// See "Purges" in DESIGN.md for what this assumes of Pebble.

const (
	// manifestBytesMin is the size below which Pebble keeps its MANIFEST. A purge has to fill that much.
	manifestBytesMin = 4 << 10
	// stepBytesMin is the least that a step of a purge counts as written, so that a limit on the bytes
	// also limits the flushes and the syncs.
	stepBytesMin = 4 << 20
)

// unusedRange is a range without keys, because no keyspace begins with its byte.
var unusedRange = storage.Range{Lower: []byte{0}, Upper: []byte{1}}

// PurgeState lets a purge resume after a restart. A new purge has the zero value.
type PurgeState struct {
	// Before is above the sequence numbers of all writes from before the purge.
	Before pebble.SeqNum `json:"before"`
	// BlobsBelow is above the numbers of the blob files that may have values which those writes have
	// replaced. It is 0 until the tables are done.
	BlobsBelow uint64 `json:"blobs_below"`
}

// PurgeStep describes a step that a purge has taken.
type PurgeStep struct {
	State PurgeState
	// WrittenBytes is what the store's compactions have written during the step.
	WrittenBytes int64
	// Progress estimates how much of the purge is done, from 0 to 1.
	Progress float64
}

// purge is one call of Store.Purge or Store.ReclaimValues.
type purge struct {
	store *Store
	state PurgeState
	// keys limits the tables that are compacted.
	keys         storage.Range
	reserveBytes int64
	pace         func(PurgeStep) error
	progress     float64
}

// Purge removes all that was deleted or overwritten before its start from the store's files, apart
// from the copies of corrupt ones (see RemoveDamagedTables). It may rewrite every file. Reads and
// writes go on meanwhile, but open snapshots and iterators delay it. Only one call of Purge or
// ReclaimValues may run at a time.
//
// Purge calls pace after each step, and stops if that returns an error. A later call with the state of
// any step resumes the purge. If a step would leave less than reserveBytes free, the error is
// syscall.ENOSPC.
func (s *Store) Purge(ctx context.Context, state PurgeState, reserveBytes int64, pace func(PurgeStep) error) error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	p := &purge{store: s, state: state, keys: storage.AllRange(), reserveBytes: reserveBytes, pace: pace}
	for _, stage := range []func(context.Context) error{
		p.compactTables, p.rewriteBlobs, p.replaceManifest, s.replaceLogs, s.awaitRemovals,
	} {
		if err := stage(ctx); err != nil {
			return fmt.Errorf("storage: purge: %w", err)
		}
	}
	return nil
}

// step runs work with the purge's reserve of disk space, and then calls p.pace.
func (p *purge) step(ctx context.Context, work func(context.Context) error) error {
	s := p.store
	if err := s.tables.checkSpace(s.wal.dir, p.reserveBytes); err != nil {
		return err
	}
	before := s.Metrics().CompactedBytes
	s.tables.raisedReserve.Store(p.reserveBytes)
	err := s.cancelOnNoSpace(ctx, work)
	s.tables.raisedReserve.Store(0)
	if err != nil {
		return err
	}
	written := int64(s.Metrics().CompactedBytes - before)
	return p.pace(PurgeStep{State: p.state, WrittenBytes: max(written, stepBytesMin), Progress: p.progress})
}

// begin flushes the earlier writes, and sets p.state.Before.
func (p *purge) begin(ctx context.Context) error {
	if err := p.store.flush(ctx); err != nil {
		return err
	}
	files, err := p.store.currentFiles()
	p.state.Before = 1
	for _, t := range files.tables {
		p.state.Before = max(p.state.Before, t.LargestSeqNum+1)
	}
	return err
}

// mayHaveGarbage reports whether t may have a deletion or a replaced version from before the purge.
//
// A compaction sets a key's sequence number to 0 if it has dropped all older versions, and never does
// so for a deletion. A virtual table shares its file with keys that are no longer part of the store.
func (p *purge) mayHaveGarbage(t tableInfo) bool {
	hasOldWrites := t.SmallestSeqNum < p.state.Before
	isCompacted := t.LargestSeqNum == 0 && !t.isVirtual
	return hasOldWrites && !isCompacted || t.hasRangeKeys
}

// compactTables compacts tables in the order of their keys, until none may have garbage.
func (p *purge) compactTables(ctx context.Context) error {
	s := p.store
	if p.state.Before == 0 {
		if err := p.step(ctx, p.begin); err != nil {
			return err
		}
	}
	for {
		// A compaction keeps the versions that a snapshot shows.
		err := poll(ctx, func() (bool, error) { return len(s.openSnapshots()) == 0, nil })
		if err != nil {
			return err
		}
		files, err := s.currentFiles()
		if err != nil {
			return err
		}
		left := slices.DeleteFunc(slices.Clone(files.tables), func(t tableInfo) bool {
			return !p.mayHaveGarbage(t) || !p.keys.Contains(t.keys.Lower)
		})
		if len(left) == 0 {
			return nil
		}
		p.progress = files.shareBelow(left[0].keys.Lower)
		if err := p.step(ctx, func(ctx context.Context) error { return s.compactFirst(ctx, left) }); err != nil {
			return err
		}
	}
}

// compactFirst compacts the first of the given tables, which are in the order of their keys.
func (s *Store) compactFirst(ctx context.Context, tables []tableInfo) error {
	first := tables[0]
	if !first.isInLastLevel {
		// One key selects the whole table. A wider range would also flush the memtable of a busy store.
		return s.db.Compact(ctx, first.keys.Lower, storage.Successor(first.keys.Lower), false)
	}
	// A rewrite costs a flush, so it takes the following tables along.
	keys, size := first.keys, first.Size
	for i, t := range tables[1:] {
		size += t.Size
		isNext := t.isInLastLevel && t.position == tables[i].position+1
		if !isNext || size > reclaimBytes {
			break
		}
		keys.Upper = t.keys.Upper
	}
	return s.rewrite(ctx, keys)
}

// rewrite compacts all tables in r, even those of the last level. Pebble rewrites these only if a
// write overlaps them. The store has no range keys, so deleting those is a write that changes nothing.
func (s *Store) rewrite(ctx context.Context, r storage.Range) error {
	if err := s.db.RangeKeyDelete(r.Lower, r.Upper, pebble.NoSync); err != nil {
		return err
	}
	return s.db.Compact(ctx, r.Lower, r.Upper, false)
}

// rewriteBlobs has Pebble rewrite blob files, until those that have garbage now are gone. Pebble
// chooses the file with the most garbage, which may be a newer one.
func (p *purge) rewriteBlobs(ctx context.Context) error {
	s := p.store
	rewriteOne := func(ctx context.Context) error { return s.blobs.rewrites.rewriteOne(ctx, s.db) }
	if p.state.BlobsBelow == 0 {
		// A rewrite that is in progress may keep values that have become garbage since its start.
		if err := p.step(ctx, rewriteOne); err != nil {
			return err
		}
		files, err := s.currentFiles()
		if err != nil {
			return err
		}
		p.state.BlobsBelow = 1
		for number := range files.blobBytes {
			p.state.BlobsBelow = max(p.state.BlobsBelow, number+1)
		}
	}
	left, err := s.blobsWithGarbage()
	if err != nil {
		return err
	}
	for {
		files, err := s.currentFiles()
		if err != nil {
			return err
		}
		left = slices.DeleteFunc(left, func(number uint64) bool {
			return number >= p.state.BlobsBelow || files.blobBytes[number] == 0
		})
		p.progress = files.shareWithout(left)
		if len(left) == 0 {
			return nil
		}
		if err := p.step(ctx, rewriteOne); err != nil {
			return err
		}
	}
}

// replaceManifest makes Pebble begin a new MANIFEST, and removes the earlier ones. Pebble does so only
// once the file lists more changes than there are tables, so replaceManifest causes changes.
func (p *purge) replaceManifest(ctx context.Context) error {
	s := p.store
	for old := s.synced.Manifest(); s.synced.Manifest() == old; {
		if err := p.step(ctx, func(ctx context.Context) error { return s.rewrite(ctx, unusedRange) }); err != nil {
			return err
		}
	}
	paths, err := s.synced.FormerManifests()
	return errors.Join(err, s.removeFiles(paths))
}

// replaceLogs begins a write-ahead log in a new file, and removes the earlier ones.
func (s *Store) replaceLogs(ctx context.Context) error {
	s.wal.refusesReuse.Store(true)
	defer s.wal.refusesReuse.Store(false)
	if err := s.flush(ctx); err != nil {
		return err
	}
	return s.removeFlushedLogs()
}

// awaitRemovals waits until each table and blob file that the directory has now is in use or removed.
// Pebble removes a replaced file in the background, after its last reader has ended.
func (s *Store) awaitRemovals(ctx context.Context) error {
	names, err := s.wal.List(s.wal.dir)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !isTable(name) && !isBlob(name) })
	return poll(ctx, func() (bool, error) {
		files, err := s.currentFiles()
		inUse := files.names()
		names = slices.DeleteFunc(names, func(name string) bool {
			if inUse[name] {
				return true
			}
			_, err := s.wal.Stat(s.wal.PathJoin(s.wal.dir, name))
			return errors.Is(err, os.ErrNotExist)
		})
		return len(names) == 0, err
	})
}

// pollEvery is how often the store checks for something that Pebble does not announce.
const pollEvery = 50 * time.Millisecond

// poll calls isDone until that returns true or an error, or until ctx ends.
func poll(ctx context.Context, isDone func() (bool, error)) error {
	for {
		if done, err := isDone(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollEvery):
		}
	}
}
