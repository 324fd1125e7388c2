package handoff_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/ring"
)

// TestCopyPairs: with each holder of a copy the first owner that is up begins, and nobody else.
func TestCopyPairs(t *testing.T) {
	c := newCluster(t)
	var holders []ring.MemberID
	for _, h := range c.members {
		holders = append(holders, h.id)
	}
	for _, down := range [][]string{nil, {"A"}, {"B"}, {"A", "B"}, {"C", "F"}} {
		up := func(id ring.MemberID) bool { return !slices.Contains(down, c.byID(id).name) }
		var begins string
		for _, name := range []string{"C", "B", "A"} {
			if !slices.Contains(down, name) {
				begins = name
			}
		}
		for _, h := range c.members {
			pairs := handoff.CopyPairs(c.ring, h.id, holders, up)
			want := 0
			if h.name == begins {
				want = 2 * partitions // F and G
			}
			if slices.Contains(down, h.name) {
				continue
			}
			if len(pairs) != want {
				t.Errorf("%v down: %s begins %d comparisons with copies, not %d", down, h.name, len(pairs), want)
			}
		}
	}
}

// TestManyCopiesTakeTurns: a partition costs about ten comparisons in an interval, and no copy counts as overdue.
func TestManyCopiesTakeTurns(t *testing.T) {
	for _, copies := range []int{10, 100} {
		pairs := make([]handoff.Pair, copies)
		for i := range pairs {
			pairs[i] = handoff.Pair{Peer: ring.MemberID{byte(i)}, Copy: true}
		}
		s, now, compared := handoff.NewSchedule(0, rand.New(rand.NewPCG(1, 2)).Float64), time.Unix(0, 0), 0
		s.Set(now, time.Minute, pairs)
		for range 3600 {
			now = now.Add(time.Second)
			for pair, ok := s.Next(now); ok; pair, ok = s.Next(now) {
				s.Done(now, pair, true)
				compared++
			}
			if oldest := s.Oldest(now); oldest > 2*time.Minute {
				t.Fatalf("one of %d copies is overdue: %v", copies, oldest)
			}
		}
		if routine := compared - copies; routine < 550 || routine > 650 {
			t.Errorf("%d copies: %d routine comparisons in an hour", copies, routine)
		}
	}
}
