package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/ringd/ringd/storage"
)

// Pebble allocates space for a whole memtable to each write-ahead log when it begins the log. It
// also keeps up to memtablesMax+1 old logs, and writes over them later. Both save time at a sync,
// but together they take as much as six memtables. If the disk is nearly full, that is most of the
// space that is left.

// lowSpaceFactor defines when the disk is short of space: when less than lowSpaceFactor times
// Options.ReserveBytes is free. New logs then get no space in advance.
const lowSpaceFactor = 8

// allocationStep is the most space that a log gets at once. The first memtables after a start are
// small, but Pebble requests as much space for each of their logs as for a full memtable.
const allocationStep = 72 << 20

// emptyLogBytes is the most space that the logs take if they have no writes, and no space in advance.
const emptyLogBytes = 256 << 10

// ShrinkLogs frees the space of the write-ahead logs, if the disk is short of space.
// To do so, it flushes what is in memory to tables. It returns early if ctx ends.
func (s *Store) ShrinkLogs(ctx context.Context) error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	if !s.wal.isShort() || s.wal.allocatedBytes() <= emptyLogBytes {
		return nil
	}
	// The old logs go first, because the flush may need their space.
	if err := s.removeFlushedLogs(); err != nil {
		return err
	}
	if err := s.flush(ctx); err != nil {
		return err
	}
	return s.removeFlushedLogs()
}

// removeFlushedLogs removes the old logs that Pebble keeps for reuse. See walFS.ReuseForWrite.
func (s *Store) removeFlushedLogs() error {
	paths, err := s.synced.FlushedLogs()
	if err != nil {
		return fmt.Errorf("storage: listing old logs: %w", err)
	}
	s.wal.reuse.Lock()
	defer s.wal.reuse.Unlock()
	return s.removeFiles(paths)
}

// removeFiles removes old files, unless Pebble has done so.
func (s *Store) removeFiles(paths []string) error {
	for _, path := range paths {
		if err := s.wal.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("storage: removing an old file: %w", err)
		}
	}
	return nil
}

// EmptyLogs flushes what is in memory to tables, so that no write depends on a write-ahead log. It
// is for a store that is about to be closed. It does nothing if the flush would have to wait for
// disk space or for compactions, and returns early if ctx ends.
func (s *Store) EmptyLogs(ctx context.Context) error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	m := s.db.Metrics()
	mayStall := m.MemTable.Count >= memtablesMax-1 || m.Levels[0].Sublevels >= sublevelsMax-memtablesMax
	free, err := freeBytes(s.wal, s.wal.dir)
	lacksSpace := err == nil && free < int64(m.MemTable.Size)+s.wal.reserve()
	if mayStall || lacksSpace {
		return nil
	}
	return s.flush(ctx)
}

// ReplaceVanishedLogs returns the write-ahead logs that another program has removed or rotated. Syncs of such a
// log still succeed, but a crash would lose its writes. So it flushes them to tables, and begins a new log. If the
// whole directory is gone, that ends the process, like any failure to write a log.
func (s *Store) ReplaceVanishedLogs(ctx context.Context) (paths []string, _ error) {
	if !s.gate.Enter() {
		return nil, storage.ErrClosed
	}
	defer s.gate.Leave()
	if paths = s.wal.takeVanishedLogs(); len(paths) == 0 {
		return nil, nil
	}
	return paths, s.flush(ctx)
}

// flush begins a new log, and waits until the earlier ones are flushed or ctx ends.
func (s *Store) flush(ctx context.Context) error {
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return fmt.Errorf("storage: flush: %w", err)
	}
	select {
	case <-flushed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// isShort reports whether the disk is short of space.
func (c *walFS) isShort() bool {
	free, err := freeBytes(c, c.dir)
	return err == nil && free < lowSpaceFactor*c.reserve()
}

// allocatedBytes returns the disk space allocated to the write-ahead logs. It ignores Stat errors,
// because a log may be removed at any time.
func (c *walFS) allocatedBytes() (bytes uint64) {
	names, _ := c.List(c.dir)
	for _, name := range names {
		if !isLog(name) {
			continue
		}
		if info, err := c.Stat(c.PathJoin(c.dir, name)); err == nil {
			bytes += allocatedTo(info)
		}
	}
	return bytes
}

// Preallocate implements vfs.File. It allocates the first step, and Write allocates the others.
func (f *walFile) Preallocate(offset, length int64) error {
	if f.small {
		return nil
	}
	f.requested = offset + length
	return f.allocateStep()
}

// allocateStep allocates the next part of the space that Pebble has requested.
func (f *walFile) allocateStep() error {
	offset := f.allocated
	f.allocated = min(offset+allocationStep, f.requested)
	return f.File.Preallocate(offset, f.allocated-offset)
}
