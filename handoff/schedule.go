package handoff

import (
	"slices"
	"time"

	"github.com/ringd/ringd/ring"
)

// Pair identifies a recurring anti-entropy session that this member initiates with a peer, for one
// partition. Between two owners, the one with the lower replica slot initiates. A session with a
// non-owner that holds an n=all copy is initiated by the first owner that is up.
type Pair struct {
	Partition ring.PartitionID
	Peer      ring.MemberID
	Copy      bool // the peer is not an owner, and only holds the keys with n=all
}

// Pairs returns the anti-entropy sessions that the given member initiates with other owners,
// ordered by partition and replica slot.
func Pairs(r *ring.Ring, self ring.MemberID) []Pair {
	var pairs []Pair
	if !r.HasOwners() {
		return nil
	}
	for p := range r.Partitions() {
		mine := false
		for _, id := range r.Owners(ring.PartitionID(p)) {
			if mine {
				pairs = append(pairs, Pair{Partition: ring.PartitionID(p), Peer: id})
			}
			mine = mine || id == self
		}
	}
	return pairs
}

// CopyPairs returns the anti-entropy sessions that the member self initiates with non-owners that
// hold n=all copies. Each member in holders has a copy of every partition that it does not own. The
// function up reports whether a member is reachable.
func CopyPairs(r *ring.Ring, self ring.MemberID, holders []ring.MemberID, up func(ring.MemberID) bool) []Pair {
	var pairs []Pair
	if !r.HasOwners() || len(holders) == 0 {
		return nil
	}
	for p := range r.Partitions() {
		owners := r.Owners(ring.PartitionID(p))
		first := slices.IndexFunc(owners, func(id ring.MemberID) bool { return id == self || up(id) })
		if first < 0 || owners[first] != self {
			continue
		}
		for _, id := range holders {
			if !slices.Contains(owners, id) {
				pairs = append(pairs, Pair{Partition: ring.PartitionID(p), Peer: id, Copy: true})
			}
		}
	}
	return pairs
}

// Schedule decides when the anti-entropy session of each [Pair] runs. It is not safe for concurrent
// use.
type Schedule struct {
	every  time.Duration
	random func() float64 // in [0, 1)
	pairs  map[Pair]*scheduleEntry
	order  []*scheduleEntry
	// next is the index into s.order at which the search for a due session resumes. The search is
	// round-robin, so that no session starves.
	next int
}

// scheduleEntry holds the time of a pair's next anti-entropy session.
type scheduleEntry struct {
	pair    Pair
	at      time.Time
	agreed  time.Time // when the last successful anti-entropy session ended or, without one, when the pair was added
	running bool
	// isRoutine is true if the pair is due only because its interval has passed.
	isRoutine bool
	// intervals is the period of this pair's routine sessions, as a multiple of Schedule.every: see
	// copiesPerInterval.
	intervals int
}

// copiesPerInterval is the maximum number of a partition's n=all copies that routine anti-entropy
// checks in each interval. If there are more, they take turns, so that the number of sessions does
// not grow with the size of the cluster.
const copiesPerInterval = 10

// retryAfter is the approximate delay before a failed anti-entropy session is retried.
const retryAfter = 5 * time.Second

// busyAfter is the approximate delay before an anti-entropy session is retried if a vnode was busy
// with another one. It is about the duration of a session.
const busyAfter = time.Second

// soonWithin is the period over which the schedule spreads anti-entropy sessions that become due
// together. For example, a member that comes back has hundreds of partitions to compare.
const soonWithin = 10 * time.Second

// NewSchedule returns a schedule without pairs. The argument every is the time between two
// anti-entropy sessions of a pair, and random returns a number in [0,1).
func NewSchedule(every time.Duration, random func() float64) *Schedule {
	return &Schedule{every: every, random: random, pairs: make(map[Pair]*scheduleEntry)}
}

// Set replaces the scheduled sessions and their interval. An interval of 0 disables them. A new
// pair is first compared at a random time within one interval. A new n=all copy is compared within
// soonWithin, because it can't serve reads before its first session.
func (s *Schedule) Set(now time.Time, every time.Duration, pairs []Pair) {
	known := s.pairs
	if every != s.every {
		known = make(map[Pair]*scheduleEntry)
	}
	s.every = every
	s.pairs = make(map[Pair]*scheduleEntry, len(pairs))
	s.order = make([]*scheduleEntry, len(pairs))
	copies := make(map[ring.PartitionID]int)
	for _, pair := range pairs {
		if pair.Copy {
			copies[pair.Partition]++
		}
	}
	for i, pair := range pairs {
		d, ok := known[pair]
		if !ok {
			within := every
			if pair.Copy {
				within = min(every, soonWithin)
			}
			d = &scheduleEntry{pair: pair, at: now.Add(time.Duration(s.random() * float64(within))), agreed: now}
		}
		d.intervals = 1
		if pair.Copy {
			d.intervals = (copies[pair.Partition] + copiesPerInterval - 1) / copiesPerInterval
		}
		s.pairs[pair], s.order[i] = d, d
	}
}

// Soon schedules all sessions with the given peer to start within soonWithin.
func (s *Schedule) Soon(now time.Time, peer ring.MemberID) {
	for _, d := range s.order {
		if d.pair.Peer != peer {
			continue
		}
		d.isRoutine = false
		if at := now.Add(time.Duration(s.random() * float64(soonWithin))); at.Before(d.at) {
			d.at = at
		}
	}
}

// Next returns an anti-entropy session that is due, and marks it as in progress until Done or Busy
// is called. It returns false if none is due.
func (s *Schedule) Next(now time.Time) (Pair, bool) {
	if s.every == 0 {
		return Pair{}, false
	}
	for i := range s.order {
		if d := s.order[(s.next+i)%len(s.order)]; !d.running && !now.Before(d.at) {
			d.running = true
			s.next = (s.next + i + 1) % len(s.order)
			return d.pair, true
		}
	}
	return Pair{}, false
}

// Done records that the given anti-entropy session has ended, and schedules the next one. The
// argument agreed is true if it succeeded.
func (s *Schedule) Done(now time.Time, pair Pair, agreed bool) {
	d, ok := s.pairs[pair]
	if !ok {
		return
	}
	wasRoutine := d.isRoutine
	d.running, d.isRoutine = false, agreed
	jitter := 0.9 + 0.2*s.random()
	if !agreed {
		d.at = now.Add(time.Duration(jitter * float64(min(retryAfter, s.every))))
		return
	}
	d.agreed = now
	skipped := float64(d.intervals - 1)
	if skipped > 0 && !wasRoutine {
		skipped *= s.random() // spread out copies that were compared at the same time
	}
	d.at = RoundsOf(s.every).Nearest(now.Add(time.Duration((skipped + jitter) * float64(s.every))))
}

// Busy reschedules an anti-entropy session that could not begin because one of its vnodes was in
// another session. The retry comes after about busyAfter, except that a routine session first waits
// for the next common start time (see [Rounds]). It waits like that only once, because an interval
// may have too few start times for all of a partition's sessions.
func (s *Schedule) Busy(now time.Time, pair Pair) {
	d, ok := s.pairs[pair]
	if !ok {
		return
	}
	d.running = false
	if r := RoundsOf(s.every); d.isRoutine && r.Apart > 0 {
		d.at = r.Nearest(now.Add(r.Apart))
		d.isRoutine = false
	} else {
		d.at = now.Add(time.Duration((0.5 + s.random()) * float64(busyAfter)))
	}
}

// Oldest returns the longest time that any [Pair] has gone without a successful anti-entropy session.
// Intervals that were skipped on purpose (see copiesPerInterval) don't count.
func (s *Schedule) Oldest(now time.Time) time.Duration {
	var oldest time.Duration
	for _, d := range s.order {
		oldest = max(oldest, now.Sub(d.agreed)-time.Duration(d.intervals-1)*s.every)
	}
	return oldest
}
