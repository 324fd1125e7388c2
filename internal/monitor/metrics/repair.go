package metrics

import (
	"slices"

	"github.com/ringd/ringd/handoff"
)

// repairFamilies returns the metrics for hinted handoff, anti-entropy, scrubs, purges and rebalancing.
func repairFamilies() []*Family {
	return slices.Concat(
		section("Hinted handoff", whileServing,
			plain("hints", "Hints that the member keeps for owners that are down, as last counted (hint_every).",
				func(s *scrape) int64 { return s.Upkeep.Hints }),
			plain("hints_bytes", "Size of the stored hints.",
				func(s *scrape) int64 { return s.Upkeep.HintBytes }),
			plain("hints_limit_bytes", "The setting hint_bytes_max.",
				func(s *scrape) int64 { return s.State.Settings.HintBytesMax }),
			counted("hints_stored_total", "Hints stored for owners that could not be reached.",
				func(s *Set) *Counter { return &s.HintsStored }),
			counted("hints_refused_total", "Hints refused because hint_bytes_max was reached.",
				func(s *Set) *Counter { return &s.HintsRefused }),
			counted("hints_dropped_total", "Hints dropped because they were corrupt.",
				func(s *Set) *Counter { return &s.HintsDropped }),
			counted("hints_delivered_total", "Hints that were delivered to their owners, and are durable there.",
				func(s *Set) *Counter { return &s.HintsDelivered }),
			counted("hints_delivered_bytes_total", "Bytes of the hints delivered.",
				func(s *Set) *Counter { return &s.HintBytesDelivered }),
		),
		section("Anti-entropy and repair", whileServing,
			plain("anti_entropy_oldest_seconds",
				"Longest time for which one of the anti-entropy sessions that this member begins has not succeeded.",
				func(s *scrape) float64 { return s.Upkeep.OldestCompare.Seconds() }),
			plain("anti_entropy_interval_seconds", "The setting anti_entropy_every. With 0, no sessions are scheduled.",
				func(s *scrape) float64 { return s.State.Settings.AntiEntropyEvery.Seconds() }),
			counted("anti_entropy_sessions_total", "Anti-entropy sessions with another owner that succeeded.",
				func(s *Set) *Counter { return &s.Sessions }),
			counted("anti_entropy_sessions_failed_total", "Anti-entropy sessions that failed.",
				func(s *Set) *Counter { return &s.SessionsFailed }),
			counted("anti_entropy_keys_differed_total", "Keys that two owners did not agree on.",
				func(s *Set) *Counter { return &s.KeysDiffered }),
			counted("anti_entropy_objects_sent_total", "Objects sent to owners that lacked them.",
				func(s *Set) *Counter { return &s.ObjectsSent }),
			counted("anti_entropy_bytes_sent_total", "Bytes of the objects sent.",
				func(s *Set) *Counter { return &s.BytesSent }),
			counted("anti_entropy_bytes_read_total",
				"Bytes of Merkle tree hashes, tree entries and object metadata that were compared.",
				func(s *Set) *Counter { return &s.BytesCompared }),
			plain("tombstones", "Tombstones that are kept because some owner may not have seen the deletion.",
				func(s *scrape) int { return s.Upkeep.Tombstones }),
			counted("deletes_reaped_total", "Tombstones removed because every owner had seen them.",
				func(s *Set) *Counter { return &s.Reaped }),
			counted("expired_deleted_total", "Keys deleted because all their values had expired.",
				func(s *Set) *Counter { return &s.Expired }),
			plain("expiry_lag_seconds", "For how long this member has been deleting expired keys, or retrying, without finishing a sweep.",
				func(s *scrape) float64 { return s.Upkeep.ExpiryLag.Seconds() }),
			counted("records_corrupt_total", "Records found corrupt.",
				func(s *Set) *Counter { return &s.RecordsCorrupt }),
			counted("records_restored_total", "Corrupt records restored from other owners.",
				func(s *Set) *Counter { return &s.RecordsRestored }),
		),
		section("Scrubs", whileServing,
			plain("scrub_age_seconds",
				"Time since the member last completed a scrub or, without one, since it could first have begun one.",
				func(s *scrape) float64 { return s.Upkeep.Scrub.Age.Seconds() }),
			plain("scrub_interval_seconds", "The setting scrub_every. With 0, no scrub is scheduled.",
				func(s *scrape) float64 { return s.State.Settings.ScrubEvery.Seconds() }),
			plain("scrub_progress_ratio", "How far the scrub in progress has come, from 0 to 1. It is 0 without one.",
				func(s *scrape) float64 { return s.Upkeep.Scrub.Progress }),
			plain("scrub_findings",
				"Corrupt tables, corrupt keys and partitions with missing records, in the last scrub and the one in progress.",
				func(s *scrape) int { return s.Upkeep.Scrub.LastFindings + s.Upkeep.Scrub.Findings }),
		),
		section("Purges", withStorage,
			plain("purge_age_seconds",
				"Age of the time up to which the member is purged or, without a purge, the time since it could first have begun one.",
				func(s *scrape) float64 { return s.Storage.Disk.Purge.Age.Seconds() }),
			plain("purge_progress_ratio", "How far the purge in progress has come, from 0 to 1. It is 0 without one.",
				func(s *scrape) float64 { return s.Storage.Disk.Purge.Progress }),
		),
		section("Rebalancing", whileServing,
			plain("moves_pending", "Moves and rebuilds in the whole cluster that have not ended.",
				func(s *scrape) int { return len(s.State.Moves) }),
			counted("moves_handed_over_total", "Slots whose data was brought to their new owner.",
				func(s *Set) *Counter { return &s.MovesHandedOver }),
			counted("moves_failed_total", "Attempts to hand a slot over that failed.",
				func(s *Set) *Counter { return &s.MovesFailed }),
			counted("moved_objects_total", "Objects brought to new owners of slots, counted when an attempt ends.",
				func(s *Set) *Counter { return &s.MovedObjects }),
			counted("moved_bytes_total", "Bytes of the objects brought to new owners.",
				func(s *Set) *Counter { return &s.MovedBytes }),
			labelled("transfers_running", "kind", "Transfers and anti-entropy sessions that the member is carrying out.",
				func(s *scrape, emit emitFunc) {
					running := make(map[handoff.Kind]float64)
					for _, t := range s.Transfers.Running {
						running[t.Kind]++
					}
					for _, kind := range transferKinds {
						emit(running[kind], string(kind))
					}
				}),
		),
	)
}

var transferKinds = []handoff.Kind{
	handoff.KindHints, handoff.KindAntiEntropy, handoff.KindVerify, handoff.KindRestore,
	handoff.KindMove, handoff.KindSalvage,
}
