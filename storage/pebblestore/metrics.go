package pebblestore

import (
	"time"

	"github.com/ringd/ringd/storage"
)

// Levels is the number of levels of Pebble's tree. New tables enter at level 0.
const Levels = 7

// Metrics holds Pebble's statistics for a store. Counts and times begin when the store is opened.
type Metrics struct {
	storage.Usage
	// DataBytes is the size of the live tables and blob files, and of the writes that are not in a
	// table yet. Unlike DiskBytes, it leaves out the files that wait to be reused or deleted.
	DataBytes uint64
	// LogRoomBytes is the part of DiskBytes that is preallocated to write-ahead logs.
	LogRoomBytes uint64
	// LevelBytes and LevelTables describe the tables of each level.
	LevelBytes, LevelTables [Levels]int64
	// ReadAmplification is how many sorted runs a read may have to search.
	ReadAmplification int
	// AreCompactionsBehind is true if level 0 grows faster than it is compacted.
	AreCompactionsBehind bool
	// MemtableBytes and CacheBytes are the memory of the memtables and of the block cache.
	MemtableBytes, CacheBytes int64
	// Flushes, Compactions and Ingests count completed operations.
	Flushes, Compactions, Ingests int64
	CompactionTime                time.Duration
	// FlushedBytes, CompactedBytes and IngestedBytes count the bytes of the tables and blob files
	// that were made in each way.
	FlushedBytes, CompactedBytes, IngestedBytes uint64
}

// Metrics returns the present metrics. It may wait for the disk. After Close, it returns only the sync metrics.
func (s *Store) Metrics() Metrics {
	out := Metrics{Usage: s.wal.usage()}
	if !s.gate.Enter() {
		return out
	}
	defer s.gate.Leave()
	m := s.db.Metrics()
	out.WALBytes = m.WAL.BytesWritten
	out.DataBytes = m.Table.Local.LiveSize + m.BlobFiles.LiveSize + m.WAL.Size
	// Pebble counts the present write-ahead log with the size that the file had when it was opened.
	out.DiskBytes = m.DiskSpaceUsage() + m.WAL.Size - min(m.WAL.Size, m.WAL.PhysicalSize)
	// Pebble's total leaves out the blob files that existed when the store was opened, so add them.
	out.DiskBytes += m.BlobFiles.LiveSize - m.BlobFiles.Local.LiveSize
	// Pebble does not count the space that is allocated beyond the end of a log, and still counts the
	// logs that removeFlushedLogs has removed.
	counted := m.WAL.ObsoletePhysicalSize + max(m.WAL.Size, m.WAL.PhysicalSize)
	allocated := s.wal.allocatedBytes()
	out.LogRoomBytes = allocated - min(allocated, counted)
	out.DiskBytes = out.DiskBytes - counted + allocated
	out.CacheHits = m.BlockCache.Hits
	out.CacheMisses = m.BlockCache.Misses
	out.CacheBytes = m.BlockCache.Size
	out.CompactionDebtBytes = m.Compact.EstimatedDebt
	out.CompactionTime = m.Compact.Duration
	out.ReadAmplification = m.ReadAmp()
	out.AreCompactionsBehind = m.Levels[0].Sublevels > sublevelsPerCompaction
	out.MemtableBytes = int64(m.MemTable.Size)
	out.Flushes = m.Flush.Count
	out.Compactions = m.Compact.Count
	out.Ingests = int64(m.Ingest.Count)
	out.CompactedBytes = s.blobs.rewrites.writtenBytes.Load()
	for i := range out.LevelBytes {
		level := &m.Levels[i]
		out.LevelBytes[i] = level.TablesSize
		out.LevelTables[i] = level.TablesCount
		out.FlushedBytes += level.TableBytesFlushed + level.BlobBytesFlushed
		// Pebble counts flushed blob files as compacted too.
		out.CompactedBytes += level.TableBytesCompacted + level.BlobBytesCompacted - level.BlobBytesFlushed
		out.IngestedBytes += level.TableBytesIngested
	}
	return out
}

// Usage implements storage.Engine.
func (s *Store) Usage() storage.Usage { return s.Metrics().Usage }
