package workload

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/jepsen/internal/history"
)

// turn adds a turn with the lock: the client asks for it, and then holds it. The times are in seconds.
func (s *story) turn(client int, token uint64, asked, from, to time.Duration) *history.Op {
	acquire := s.add(history.Op{Kind: kindAcquire, Write: true, Client: client, Version: token})
	acquire.Begin, acquire.End = asked*time.Second, from*time.Second
	hold := s.add(history.Op{Kind: kindHold, Client: client, Version: token})
	hold.Begin, hold.End = from*time.Second, to*time.Second
	return hold
}

func TestLocks(t *testing.T) {
	shifted := []history.Fault{{Name: "kill"}, {Name: clockFault, Begin: 100 * time.Second}}
	check(t, func(ops []history.Op) []history.Anomaly { return judgeLocks(ops, shifted) }, []chapter{
		{"all well", func(s *story) { s.turn(0, 5, 0, 1, 2); s.turn(1, 9, 0, 2, 4); s.turn(0, 10, 3, 5, 6) }, nil},
		{"a token arrives after its lease has ended", func(s *story) { s.turn(1, 9, 0, 2, 6); s.turn(0, 5, 0, 4, 4) }, nil},
		{"two holders", func(s *story) { s.turn(0, 5, 0, 1, 3); s.turn(1, 9, 0, 2, 4) }, []string{isExclusive}},
		{"two turns within a long one", func(s *story) {
			s.turn(0, 5, 0, 1, 9)
			s.turn(1, 6, 0, 2, 3)
			s.turn(2, 7, 0, 4, 5)
		}, []string{isExclusive, isExclusive}},
		{"two holders after clocks were set", func(s *story) { s.turn(0, 5, 0, 99, 103); s.turn(1, 9, 0, 102, 104) }, nil},
		{"a lower token after clocks were set", func(s *story) { s.turn(0, 9, 0, 101, 102); s.turn(1, 5, 103, 104, 105) }, []string{isTokenGrowing}},
		{"a token is given twice", func(s *story) { s.turn(0, 5, 0, 1, 2); s.turn(1, 5, 0, 3, 4) }, []string{isTokenUnique}},
		{"the next holder has a lower token", func(s *story) { s.turn(0, 9, 0, 1, 2); s.turn(1, 5, 0, 3, 4) }, []string{isTokenGrowing}},
		{"a later request gets a lower token, too late to use it", func(s *story) { s.turn(0, 9, 0, 1, 2); s.turn(1, 5, 3, 4, 4) }, []string{isTokenGrowing}},
	})
}

func TestSummaryOfLocks(t *testing.T) {
	var s story
	s.turn(0, 1, 0, 10, 11)
	s.turn(2, 2, 0, 12, 13).Values = []string{leaseEnded}
	s.turn(0, 3, 0, 17, 18)
	want := []string{
		"3 turns, of which 1 lasted until the lease ended",
		"turns of the 3 processes: 0 to 2, [2 0 1]",
		"longest time without a holder: 4s, from 13s",
	}
	if got := summarizeLocks(s.ops); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
