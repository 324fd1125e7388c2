package handoff_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/ring"
)

// Of two owners, the one with the lower slot begins the comparison.
func TestPairs(t *testing.T) {
	c := newCluster(t)
	for self, want := range map[string]string{"A": "BC", "B": "C", "C": "", "F": ""} {
		peers := make([]string, partitions)
		for _, p := range handoff.Pairs(c.ring, c.host(self).id) {
			peers[p.Partition] += c.byID(p.Peer).name
		}
		wantSame(t, "the peers of "+self, slices.Compact(peers), []string{want})
	}
}

// Each call to a schedule makes a pair due at a certain time, and not before. A due pair is returned once.
func TestWhenAPairIsDue(t *testing.T) {
	now, pair := time.Unix(1000, 0), handoff.Pair{Peer: ring.MemberID{1}}
	later := now.Add(29 * time.Second)
	for name, c := range map[string]struct {
		call    func(*handoff.Schedule)
		seconds time.Duration
	}{
		"new":              {func(*handoff.Schedule) {}, 30},
		"set again":        {func(s *handoff.Schedule) { s.Set(later, time.Minute, []handoff.Pair{pair}) }, 30},
		"another interval": {func(s *handoff.Schedule) { s.Set(now, 4*time.Second, []handoff.Pair{pair}) }, 2},
		"a new copy": {func(s *handoff.Schedule) {
			s.Set(now, time.Minute, []handoff.Pair{{Copy: true}})
			s.Done(now, pair, true)
			s.Busy(now, pair)
		}, 5},
		"soon":                   {func(s *handoff.Schedule) { s.Soon(now, pair.Peer) }, 5},
		"soon, but due sooner":   {func(s *handoff.Schedule) { s.Soon(later, pair.Peer) }, 30},
		"soon, for another peer": {func(s *handoff.Schedule) { s.Soon(now, ring.MemberID{2}) }, 30},
		"agreed":                 {func(s *handoff.Schedule) { s.Done(now, pair, true) }, 60},
		"failed":                 {func(s *handoff.Schedule) { s.Done(now, pair, false) }, 5},
		"busy":                   {func(s *handoff.Schedule) { s.Busy(now, pair) }, 1},
		"agreed after a round":   {func(s *handoff.Schedule) { s.Done(now.Add(2*time.Second), pair, true) }, 60},
		"agreed before a round":  {func(s *handoff.Schedule) { s.Done(now.Add(3*time.Second), pair, true) }, 65},
		"busy in a round": {func(s *handoff.Schedule) {
			s.Done(now, pair, true)
			s.Busy(now.Add(time.Minute), pair)
		}, 65},
		"busy after the peer came back": {func(s *handoff.Schedule) {
			s.Done(now, pair, true)
			s.Soon(now, pair.Peer)
			s.Busy(now, pair)
		}, 1},
		"an interval too short for rounds": {func(s *handoff.Schedule) {
			s.Set(now, 7*time.Second, []handoff.Pair{pair})
			s.Done(now, pair, true)
		}, 7},
	} {
		s := handoff.NewSchedule(0, func() float64 { return 0.5 })
		s.Set(now, time.Minute, []handoff.Pair{pair})
		c.call(s)
		due := func(after time.Duration) bool {
			_, ok := s.Next(now.Add(c.seconds*time.Second + after))
			return ok
		}
		wantSame(t, name, []bool{due(-time.Millisecond), due(time.Millisecond), due(time.Hour)}, "[false true false]")
	}
}

// Pairs take turns even if all are always due. Oldest reports the pair that never succeeds, until it is removed.
func TestPairsTakeTurns(t *testing.T) {
	now, pairs := time.Unix(1000, 0), []handoff.Pair{{Partition: 0}, {Partition: 1}, {Partition: 2}}
	s := handoff.NewSchedule(0, func() float64 { return 0.5 })
	s.Set(now, time.Minute, pairs)
	for i := range 6 {
		now = now.Add(time.Hour)
		pair, _ := s.Next(now)
		wantSame(t, "the next pair", pair, pairs[i%3])
		s.Done(now, pair, pair != pairs[0])
	}
	wantSame(t, "oldest", s.Oldest(now), 6*time.Hour)
	s.Set(now, time.Minute, pairs[1:])
	wantSame(t, "oldest of the rest", s.Oldest(now), time.Hour)
}

// A vnode takes part in one comparison at a time. With n=all, it has more pairs than an interval has rounds.
func TestNoPairOfAPartitionStarves(t *testing.T) {
	now, pairs := time.Unix(1000, 0), make([]handoff.Pair, 20)
	for i := range pairs {
		pairs[i] = handoff.Pair{Peer: ring.MemberID{byte(i + 1)}, Copy: true}
	}
	s := handoff.NewSchedule(0, func() float64 { return 0.5 })
	s.Set(now, time.Minute, pairs)
	for range 600 {
		now = now.Add(time.Second)
		first, ok := s.Next(now)
		if !ok {
			continue
		}
		for other, ok := s.Next(now); ok; other, ok = s.Next(now) {
			s.Busy(now, other)
		}
		s.Done(now, first, true)
		if oldest := s.Oldest(now); oldest > 90*time.Second {
			t.Fatalf("a pair has not been compared for %v", oldest)
		}
	}
}
