package metrics

import (
	"slices"
	"strconv"
)

// storageFamilies returns the metrics for vnodes, caches, the store and the disk.
func storageFamilies() []*Family {
	return slices.Concat(
		section("Vnodes and their queues", withStorage,
			plain("vnode_executors", "Goroutines that run the vnodes. Each has a share of the partitions, and one mailbox.",
				func(s *scrape) int { return s.Storage.Executors.Executors }),
			plain("vnode_messages_total", "Messages that the vnodes have taken from their mailboxes.",
				func(s *scrape) uint64 { return s.Storage.Executors.Requests }),
			plain("vnode_steps_total", "Steps of the executors. A step takes all messages that wait, and makes at most one batch.",
				func(s *scrape) uint64 { return s.Storage.Executors.Steps }),
			plain("vnode_queue_seconds_total", "Time that messages have waited in the mailboxes.",
				func(s *scrape) float64 { return s.Storage.Executors.QueueTime.Seconds() }),
			plain("vnode_busy_seconds_total",
				"Time that the steps took. The executors are saturated when its rate nears their number.",
				func(s *scrape) float64 { return s.Storage.Executors.BusyTime.Seconds() }),
			plain("vnode_blocking_reads_total",
				"Reads of the store for which an executor has waited, because one request needed more than 48 MiB.",
				func(s *scrape) uint64 { return s.Storage.Executors.BlockingReads }),
			plain("vnode_holds",
				"Unfinished transactions in one phase that hold keys here, counted once for each partition. They stay while this member reaches no other owner.",
				func(s *scrape) int { return s.Storage.Executors.Holds }),
			plain("mailbox_messages", "Messages that wait in the fullest mailbox.",
				func(s *scrape) int { return s.Storage.Executors.Queued }),
			plain("mailbox_limit", "Messages that a mailbox can hold.",
				func(s *scrape) int { return s.Storage.Executors.QueuedMax }),
			counted("mailbox_refusals_total", "Messages refused because a mailbox was full.",
				func(s *Set) *Counter { return &s.MailboxRefusals }),
			plain("vnodes_failed", "Vnodes that refuse requests because the disk has returned errors.",
				func(s *scrape) int { return s.Storage.Disk.FailedVnodes }),
			labelled("vnodes_incomplete", "state",
				"Vnodes that lack data and answer no reads. In the state mending, anti-entropy brings the data back. The state stuck needs an operator.",
				func(s *scrape, emit emitFunc) {
					emit(float64(len(s.Upkeep.Mending)), "mending")
					emit(float64(len(s.Upkeep.Lost)), "stuck")
				}),
			counted("vnode_read_failures_total", "Reads of the disk that failed, or found a bad record.",
				func(s *Set) *Counter { return &s.ReadFailures }),
			counted("vnode_new_actors_total",
				"New actors that vnodes took because they could not prove that their counters were intact.",
				func(s *Set) *Counter { return &s.NewActors }),
			plain("vnode_seen_entries_max",
				"Entries of the longest seen vector. Each crash adds some for good, and so does each start of a linked site's member.",
				func(s *scrape) int { return s.Storage.Executors.Seen.EntriesMax }),
			counted("vnode_tree_scans_total",
				"Times that a vnode has read all its records for its Merkle trees: to name the keys that differ, after a crash, or for a check.",
				func(s *Set) *Counter { return &s.TreeScans }),
			counted("vnode_own_dots_total",
				"Writes that a vnode received under its own actor, but does not remember making: its data was rolled back.",
				func(s *Set) *Counter { return &s.OwnDots }),
		),
		section("Caches", withStorage,
			plain("record_cache_hits_total", "Reads of records that were in memory.",
				func(s *scrape) uint64 { return s.Storage.Executors.Cache.Hits }),
			plain("record_cache_misses_total", "Reads of records that were not in memory, including those of keys that do not exist.",
				func(s *scrape) uint64 { return s.Storage.Executors.Cache.Misses }),
			plain("record_cache_bytes", "Size of the records in memory.",
				func(s *scrape) int { return s.Storage.Executors.Cache.Bytes }),
			plain("record_cache_limit_bytes",
				"Memory for the cache of records and the version tables. A sixth of it is for the index.",
				func(s *scrape) int64 { return s.Storage.CacheLimitBytes }),
			plain("version_table_bytes", "Size of the version tables.",
				func(s *scrape) int { return s.Storage.Executors.Versions.Bytes }),
			plain("version_tables", "Vnodes whose version table has all their keys.",
				func(s *scrape) int { return s.Storage.Executors.Versions.Complete }),
			plain("version_table_hits_total", "Reads of the store that the version tables have spared.",
				func(s *scrape) uint64 {
					u := s.Storage.Executors.Versions
					return u.Absent + u.Stores + u.Digests
				}),
			plain("store_cache_hits_total", "Blocks that the store found in its block cache.",
				func(s *scrape) int64 { return s.Storage.Store.CacheHits }),
			plain("store_cache_misses_total", "Blocks that the store had to read from its files.",
				func(s *scrape) int64 { return s.Storage.Store.CacheMisses }),
			plain("store_cache_bytes", "Size of the blocks in the block cache.",
				func(s *scrape) int64 { return s.Storage.Store.CacheBytes }),
		),
		section("The store (Pebble)", withStorage,
			plain("store_bytes", "Space that the store takes on the disk.",
				func(s *scrape) uint64 { return s.Storage.Store.DiskBytes }),
			plain("store_data_bytes", "Size of the live tables, and of the writes that are not in a table yet.",
				func(s *scrape) uint64 { return s.Storage.Store.DataBytes }),
			labelled("store_level_bytes", "level", "Size of the tables of each level, 0 to 6.",
				func(s *scrape, emit emitFunc) {
					for level, n := range s.Storage.Store.LevelBytes {
						emit(float64(n), strconv.Itoa(level))
					}
				}),
			labelled("store_level_tables", "level", "Tables of each level.",
				func(s *scrape, emit emitFunc) {
					for level, n := range s.Storage.Store.LevelTables {
						emit(float64(n), strconv.Itoa(level))
					}
				}),
			plain("store_read_amplification", "Sorted runs that a read may have to search. It rises when compactions fall behind.",
				func(s *scrape) int { return s.Storage.Store.ReadAmplification }),
			plain("store_memtable_bytes", "Memory of the memtables.",
				func(s *scrape) int64 { return s.Storage.Store.MemtableBytes }),
			plain("store_flushes_total", "Memtables that were written to tables.",
				func(s *scrape) int64 { return s.Storage.Store.Flushes }),
			plain("store_compactions_total", "Compactions that have ended.",
				func(s *scrape) int64 { return s.Storage.Store.Compactions }),
			plain("store_compaction_seconds_total", "Time that compactions took.",
				func(s *scrape) float64 { return s.Storage.Store.CompactionTime.Seconds() }),
			plain("store_compaction_debt_bytes", "Data that waits to be compacted. If it keeps growing, the disk does not keep up.",
				func(s *scrape) uint64 { return s.Storage.Store.CompactionDebtBytes }),
			plain("store_ingests_total", "Ingests of tables that moves, rebuilds and restores have brought.",
				func(s *scrape) int64 { return s.Storage.Store.Ingests }),
			labelled("store_written_bytes_total", "by", "Bytes that the store has written: by wal, flush, compaction or ingest.",
				func(s *scrape, emit emitFunc) {
					emit(float64(s.Storage.Store.WALBytes), "wal")
					emit(float64(s.Storage.Store.FlushedBytes), "flush")
					emit(float64(s.Storage.Store.CompactedBytes), "compaction")
					emit(float64(s.Storage.Store.IngestedBytes), "ingest")
				}),
			plain("store_wal_syncs_total", "Syncs (fsync) of the write-ahead log.",
				func(s *scrape) uint64 { return s.Storage.Store.WALSyncs }),
			plain("store_wal_sync_seconds_total", "Time that syncs of the write-ahead log took.",
				func(s *scrape) float64 { return s.Storage.Store.WALSyncTime.Seconds() }),
		),
		section("The disk", withStorage,
			plain("collection_largest_bytes",
				"Estimated size on disk of the member's largest collection. It is 0 if none is above a quarter of --alarm-collection-size.",
				func(s *scrape) int64 { return s.Collections.LargestBytes() }),
			plain("disk_free_bytes", "Free space on the file system of the data directory.",
				func(s *scrape) int64 { return s.Storage.Disk.FreeBytes }),
			plain("disk_reserve_bytes", "The setting disk_reserve_bytes: writes are refused while less is free.",
				func(s *scrape) int64 { return s.Storage.Disk.ReserveBytes }),
			plain("disk_full", "1 while the member refuses writes because its disk is full.",
				func(s *scrape) float64 { return oneIf(s.Storage.Disk.Full) }),
			histogram(commitOpts),
			plain("disk_commit_pending_seconds",
				"How long the oldest batch that is not durable yet has waited. It rises while the disk hangs.",
				func(s *scrape) float64 { return s.Storage.Executors.Unsynced.Seconds() }),
		),
	)
}
