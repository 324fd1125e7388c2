package upkeep

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Status describes the member's remaining background work, and which of its data is incomplete.
type Status struct {
	// Hints is how many hints the member keeps for owners, and HintBytes is their size.
	Hints, HintBytes int64
	// Hinted has the partitions for which the member keeps hints, in order.
	Hinted []ring.PartitionID
	// Uncounted has the partitions that may have hints which are not counted yet, in order.
	Uncounted []ring.PartitionID
	// OldestCompare is the longest time that any pair of replicas in this member's schedule has
	// gone without a successful anti-entropy session.
	OldestCompare time.Duration
	// Tombstones is how many tombstones are still needed, because some owner may not have seen the
	// deletion. Stuck counts those that stay longer, because their causal context includes a write
	// that no owner has recorded as merged (see replica.ReapAnswer).
	Tombstones, Stuck int
	// ExpiryLag is for how long sweeps have been working, or retrying, without deleting all expired keys.
	ExpiryLag time.Duration
	// Mending lists the partitions whose vnodes are recovering lost data from other owners. Lost lists
	// those that can't recover, because too few other owners have complete data (see
	// replica.LossStuck).
	Mending, Lost []ring.PartitionID
	// Unchecked is true after a start, until all vnodes were asked whether they lack data. Mending and
	// Lost may miss partitions until then.
	Unchecked bool
	// Corrupt counts the corrupt records that have not been restored yet. Former counts the partitions
	// in which the member may still store data that it no longer owns.
	Corrupt, Former int
	Scrub           ScrubStatus
}

// Totals counts what has happened since the process started.
type Totals struct {
	Reaped            int64 // tombstones removed
	Damaged, Restored int64 // records found corrupt, and those of them that were restored
}

// Totals returns the machine's counters since the process started.
func (m *Machine) Totals() Totals {
	return Totals{Reaped: m.reaping.reaped, Damaged: m.corruption.found, Restored: m.corruption.restored}
}

// Status returns the present status.
func (m *Machine) Status(now time.Time) Status {
	s := Status{
		OldestCompare: m.antiEntropy.schedule.Oldest(now),
		Unchecked:     !m.losses.asked,
		Corrupt:       len(m.corruption.records),
		Former:        len(m.former.suspects),
		Scrub:         m.scrubStatus(now),
	}
	if since := m.sweeping.unfinishedSince; !since.IsZero() {
		s.ExpiryLag = now.Sub(since)
	}
	for p, a := range m.hints.counted {
		before := s.Hints
		for slot := range a.Count {
			s.Hints += a.Count[slot]
			s.HintBytes += a.Bytes[slot]
		}
		if s.Hints > before {
			s.Hinted = append(s.Hinted, p)
		}
	}
	slices.Sort(s.Hinted)
	s.Uncounted = slices.Sorted(maps.Keys(m.hints.noted))
	for _, a := range m.reaping.kept {
		s.Tombstones += a.Kept
		s.Stuck += a.Stuck
	}
	for _, p := range m.lackingPartitions() {
		if m.losses.lacking[p].loss == replica.LossStuck {
			s.Lost = append(s.Lost, p)
		} else {
			s.Mending = append(s.Mending, p)
		}
	}
	return s
}
