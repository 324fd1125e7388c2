package feed

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// groupRoster lists the readers of a group, and the partitions that each holds. It is one strict
// key, which the readers change by compare-and-set. Invariant: no partition has two holders.
type groupRoster struct {
	Readers []readerLease `json:"readers"` // in the order in which they joined
}

// readerLease is one reader's entry in the roster. Only that reader changes it, except for the field Until.
// Other readers remove it if its heartbeats stop.
type readerLease struct {
	ID string `json:"id"`
	// Beat is the heartbeat number. Each heartbeat sets it above the Beat of every reader in the
	// roster.
	Beat       uint64             `json:"beat"`
	Partitions []ring.PartitionID `json:"partitions"`
	// Until, if not 0, is when the lease lapses unless its reader renews it, in Unix milliseconds.
	Until int64 `json:"until,omitempty"`
	// Request is the random id of the last poll that used this lease. It is empty for a streaming
	// reader.
	Request string `json:"request,omitempty"`
	// Confirmed is the id of the previous poll, if the reader has acknowledged that poll's batch.
	Confirmed string `json:"confirmed,omitempty"`
	// Joined is the number of a polling reader's first heartbeat.
	Joined uint64 `json:"joined,omitempty"`
}

func (s readerLease) polls() bool { return s.Request != "" }

// decodeRoster decodes a group's list of readers. If the list is missing or corrupt, it returns an
// empty one, and the readers join again.
func decodeRoster(encoded []byte) (r groupRoster) {
	if json.Unmarshal(encoded, &r) != nil {
		return groupRoster{}
	}
	return r
}

func (r groupRoster) indexOf(id string) int {
	return slices.IndexFunc(r.Readers, func(s readerLease) bool { return s.ID == id })
}

// leaseOf returns the lease of the reader with the given id. It is zero if the reader has none.
func (r groupRoster) leaseOf(id string) readerLease {
	if i := r.indexOf(id); i >= 0 {
		return r.Readers[i]
	}
	return readerLease{}
}

func (r groupRoster) without(ids ...string) groupRoster {
	return groupRoster{slices.DeleteFunc(slices.Clone(r.Readers), func(s readerLease) bool {
		return slices.Contains(ids, s.ID)
	})}
}

// heartbeat returns the roster after a heartbeat of the reader with the given id, which keeps the
// given partitions. The reader takes free partitions until it has its share. The other results are
// the reader's new lease and its share.
func (r groupRoster) heartbeat(
	id string, held []ring.PartitionID, partitions int,
) (next groupRoster, own readerLease, share int) {
	next.Readers = slices.Clone(r.Readers)
	i := next.indexOf(id)
	if i < 0 {
		i = len(next.Readers)
		next.Readers = append(next.Readers, readerLease{ID: id})
	}
	share = partitions / len(next.Readers)
	if i < partitions%len(next.Readers) {
		share++
	}
	own = readerLease{ID: id, Partitions: slices.Clone(held)}
	for _, s := range next.Readers {
		own.Beat = max(own.Beat, s.Beat+1)
	}
	next.Readers[i] = own
	taken := make(map[ring.PartitionID]bool)
	for _, s := range next.Readers {
		for _, p := range s.Partitions {
			taken[p] = true
		}
	}
	for p := range ring.PartitionID(partitions) {
		if !taken[p] && len(own.Partitions) < share {
			own.Partitions = append(own.Partitions, p)
		}
	}
	slices.SortFunc(own.Partitions, cmp.Compare)
	next.Readers[i] = own
	return next, own, share
}

// pollClaim is what a poll writes into its reader's lease. It is zero for a streaming reader.
type pollClaim struct {
	request, confirmed string
	lease              time.Duration
}

// pollHeartbeat is like heartbeat, for a polling reader. A poll's first heartbeat resumes with the
// partitions in the lease, and gives up any beyond the reader's share. isSure is true if all other
// readers have sent a heartbeat since this one joined.
//
// A poll may be too short to notice that a streaming reader has died. So it sets a deadline
// (readerLease.Until) in the leases of streaming readers, whose next heartbeat clears it.
func (r groupRoster) pollHeartbeat(
	id string, c pollClaim, isFirst bool, held []ring.PartitionID, partitions int, now clock.Span,
) (next groupRoster, own readerLease, share int, isSure bool) {
	before := r.leaseOf(id)
	if isFirst {
		_, _, share = r.heartbeat(id, nil, partitions)
		held = before.Partitions[:min(share, len(before.Partitions))]
	}
	next, own, share = r.heartbeat(id, held, partitions)
	own.Request, own.Confirmed = c.request, c.confirmed
	own.Joined = cmp.Or(before.Joined, own.Beat)
	own.Until = pollLeaseEnd(now, c.lease)
	next.Readers[next.indexOf(id)] = own
	isSure = true
	for i, s := range next.Readers {
		next.Readers[i].Until = cmp.Or(s.Until, now.Latest.Add(leaseTTL).UnixMilli())
		isSure = isSure && s.Beat >= own.Joined
	}
	return next, own, share, isSure
}

// pollLeaseEnd returns readerLease.Until for a polling reader whose lease begins now.
func pollLeaseEnd(now clock.Span, lease time.Duration) int64 {
	return now.Latest.Add(lease + heartbeatEvery).UnixMilli()
}

// lapsed returns the readers whose leases have expired. An expiry further ahead than any lease
// allows comes from a wrong clock, and counts as expired too.
func (r groupRoster) lapsed(now clock.Span) (ids []string) {
	for _, s := range r.Readers {
		until := time.UnixMilli(s.Until)
		if s.Until != 0 && (until.Before(now.Earliest) || until.After(now.Latest.Add(2*LeaseMax))) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

func (r groupRoster) withoutLapsed(now clock.Span) groupRoster { return r.without(r.lapsed(now)...) }

// heartbeatTracker records when this member first saw each reader's current heartbeat number. Only
// this member's own clock is used, so the clocks of the members need not agree.
type heartbeatTracker map[string]lastHeartbeat

type lastHeartbeat struct {
	number uint64
	since  time.Time
	// isAlive is true if the reader has sent a heartbeat since this member first read the roster.
	isAlive bool
}

// observe returns the tracker updated from r, and the streaming readers that have sent no heartbeat
// for leaseTTL.
func (b heartbeatTracker) observe(r groupRoster, now time.Time) (next heartbeatTracker, silent []string) {
	next = make(heartbeatTracker, len(r.Readers))
	for _, s := range r.Readers {
		last, ok := b[s.ID]
		if !ok || last.number != s.Beat {
			last = lastHeartbeat{number: s.Beat, since: now, isAlive: b != nil}
		}
		next[s.ID] = last
		if now.Sub(last.since) > leaseTTL && !s.polls() {
			silent = append(silent, s.ID)
		}
	}
	return next, silent
}

// areAllAlive reports whether every reader was seen to send a heartbeat, apart from the given ones.
func (b heartbeatTracker) areAllAlive(except ...string) bool {
	for id, last := range b {
		if !last.isAlive && !slices.Contains(except, id) {
			return false
		}
	}
	return true
}
