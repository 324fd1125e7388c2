package upkeep

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

var orphan = causal.Vector{{Actor: 0x103, Counter: 7}}

// withOrphan returns a harness in which a tombstone of partition 2 names an orphan, and what its vnode has seen.
func withOrphan(t *testing.T) (*harness, *causal.Vector) {
	h, seen := newQuiet(t, selfOwns), new(causal.Vector)
	h.runOps = true
	h.change(func(s *state.State) {
		for id, m := range s.Members {
			m.WireVersion = 12
			s.Members[id] = m
		}
	})
	on(h, 2, func(ring.MemberID, replica.Reap) replica.Message {
		if seen.Dominates(orphan) {
			return replica.ReapAnswer{Done: true}
		}
		return replica.ReapAnswer{Kept: 1, Stuck: 1, Orphans: orphan, Done: true}
	})
	on(h, 2, func(to ring.MemberID, _ replica.Status) replica.Message {
		if to != self {
			return replica.StatusAnswer{Incarnation: 1}
		}
		return replica.StatusAnswer{Incarnation: 1, Seen: *seen}
	})
	on(h, 2, func(to ring.MemberID, m replica.AddSeen) replica.Message {
		if to == self && m.Incarnation == 1 {
			*seen = seen.Join(m.Seen)
		}
		return replica.AddSeenAnswer{}
	})
	always[replica.FindStrays](h, 2, replica.FindStraysAnswer{})
	return h, seen
}

func TestOrphansAreGivenUpInTheOrderOfTheModel(t *testing.T) {
	h, seen := withOrphan(t)
	h.machine.config.Pace.Orphans = 90 * time.Second
	h.pass(2 * time.Minute)
	h.want("searches while messages may be in flight", len(taken[replica.FindStrays](h)), 0)
	h.begun = nil
	h.pass(5 * time.Minute)
	var steps []string
	for _, do := range h.begun {
		if _, ok := as[replica.FindStrays](do); ok {
			steps = append(steps, "ask")
		} else if _, ok := as[*handoff.Session](do); ok {
			steps = append(steps, "session")
		} else if m, ok := as[replica.AddSeen](do); ok {
			steps = append(steps, fmt.Sprint("covers:", m.Seen.Dominates(orphan)))
		}
	}
	asks, sessions := slices.Repeat([]string{"ask"}, 4), []string{"session", "session"}
	h.want("steps", steps, slices.Concat(asks, sessions, []string{"covers:false"}, sessions, asks, sessions, []string{"covers:true"}))
	h.want("seen", *seen, orphan.Join(replica.ClassesOf(h.look.State.Ring).MarksOf(orphan, nil)))
}

func TestOrphansAreKeptWhileAWriteMayBeElsewhere(t *testing.T) {
	for name, spoil := range map[string]func(*harness, *causal.Vector){
		"a member is down":         func(h *harness, _ *causal.Vector) { h.down[memberC] = true },
		"a member does not answer": func(h *harness, _ *causal.Vector) { always[replica.FindStrays](h, 2, nil) },
		"strays appear after the mark": func(h *harness, seen *causal.Vector) {
			on(h, 2, func(to ring.MemberID, _ replica.FindStrays) replica.Message {
				return replica.FindStraysAnswer{Any: to == memberC && len(*seen) > 0}
			})
		},
		"a member has release 0.8": func(h *harness, _ *causal.Vector) {
			h.change(func(s *state.State) {
				s.Members[memberC] = state.Member{ID: memberC, Role: state.RoleStorage, WireVersion: 11}
			})
		},
		"the owners are incomplete": func(h *harness, _ *causal.Vector) {
			always[replica.Status](h, 2, replica.StatusAnswer{Incarnation: 1, Incomplete: true})
		},
		"a session leaves out a corrupt record": func(h *harness, _ *causal.Vector) {
			sound := h.answer
			h.corruptAtPeers(2)
			corrupt := h.answer
			h.answer = func(a Ask) replica.Message {
				switch a.Message.(type) {
				case replica.Reap, replica.FindStrays, replica.AddSeen:
					return sound(a)
				case replica.Status:
					a.Message = replica.BeginSession{}
				}
				return corrupt(a)
			}
		},
		"the owners change during each attempt": func(h *harness, _ *causal.Vector) {
			next, number := memberC, uint64(0)
			on(h, 2, func(to ring.MemberID, _ replica.FindStrays) replica.Message {
				if to == self {
					number++
					former := h.look.State.Ring.Owners(2)[2]
					h.arrive(2, 2, next, number)
					h.step(h.look)
					next = former
				}
				return replica.FindStraysAnswer{}
			})
		},
		"a copy does not answer": func(h *harness, _ *causal.Vector) {
			h.addType(replica.NewBucketTypeEverywhere("all", 3))
			answer := h.answer
			h.answer = func(a Ask) replica.Message {
				if a.To == memberC && a.Message == replica.Message(replica.Status{}) {
					return replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "down")}
				}
				return answer(a)
			}
		},
		"another member is the first owner": func(h *harness, _ *causal.Vector) {
			h.arrive(2, 0, memberC, 1)
			h.arrive(2, 1, self, 2)
		},
	} {
		h, seen := withOrphan(t)
		spoil(h, seen)
		h.pass(5 * time.Minute)
		h.want(name+": covered", seen.Dominates(orphan), false)
	}
}

func TestWriteThatAnOwnerHasSeenGetsNoMark(t *testing.T) {
	h, seen := withOrphan(t)
	answer := h.answer
	h.answer = func(a Ask) replica.Message {
		if a.To == memberB && a.Message == replica.Message(replica.Status{}) {
			return replica.StatusAnswer{Incarnation: 1, Seen: orphan}
		}
		return answer(a)
	}
	h.pass(5 * time.Minute)
	h.want("seen", *seen, orphan)
}
