package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// clocksAsked is how many members AskClocks asks. Even if two of the four are down, the other
	// two outvote this member's clock if it is wrong.
	clocksAsked = 4
	// clocksWithin limits how long AskClocks waits. A slower answer says little about the time.
	clocksWithin = time.Second
)

// TimeOfDay estimates the time from the members' clocks: see [clock.PeerClocks.Estimate]. Call it
// after Start.
func (n *Node) TimeOfDay() clock.Estimate {
	return n.peers.gossip.Load().clocks.Estimate(clock.Now(), hasOneClock(n.State(), n.id))
}

// hasOneClock reports whether no other storage member can report its time, so that self may rely on
// its own clock. Gateways come and go, so a member does not wait for their clocks. Members of
// release 0.1 don't report their time.
func hasOneClock(s *state.State, self ring.MemberID) bool {
	for id, m := range s.Members {
		if id != self && !m.Gone && m.Role == state.RoleStorage && reportsTime(m) {
			return false
		}
	}
	return true
}

// countsClock reports whether the member self includes the other member's clock in its estimate of
// the time. Any number of gateways may run on one host, so they must not outvote storage members.
// Their clocks count only if no other storage member reports its time.
func countsClock(s *state.State, self, other ring.MemberID) bool {
	m, ok := s.Members[other]
	return ok && other != self && !m.Gone && (m.Role == state.RoleStorage || hasOneClock(s, self))
}

// countsClockOf reports whether this member's estimate of the time includes the clock of the member
// with the given gossip name.
func (b *nodeBase) countsClockOf(member string) bool {
	id, err := ring.ParseMemberID(member)
	s := b.State()
	return err == nil && s != nil && countsClock(s, b.id, id)
}

// reportsTime reports whether m tells other members the time on its clock. Members do so since
// release 0.2, which is recognized here by CapabilityShed.
func reportsTime(m state.Member) bool { return m.Capabilities.Has(state.CapabilityShed) }

// AskClocks reads the clocks of a few other members concurrently. Gossip reads only one clock a
// second, and none if its packets are dropped. The result is true if one of the members runs an
// older release, which reports its time only through gossip. Call it after Start.
func (n *Node) AskClocks(ctx context.Context) (awaitsGossip bool) {
	ctx, cancel := context.WithTimeout(ctx, clocksWithin)
	defer cancel()
	var all sync.WaitGroup
	var isOlder atomic.Bool
	for _, id := range n.clocksToAsk() {
		all.Go(func() {
			addr, ok := n.peers.resolve(id)
			if !ok {
				return
			}
			sent := clock.Now()
			a, err := n.ask(ctx, addr, callClock, callRequest{})
			switch now := clock.Now(); {
			case err == nil && a.From != n.id:
				n.peers.gossip.Load().clocks.Note(a.From.String(), a.Time.Add(now.Sub(sent)/2), now)
			case replica.KindOf(err) == replica.KindInvalid:
				isOlder.Store(true)
			}
		})
	}
	all.Wait()
	return isOlder.Load()
}

// clocksToAsk picks up to clocksAsked other members at random, preferring members that gossip sees.
func (n *Node) clocksToAsk() []ring.MemberID {
	var seen, unseen []ring.MemberID
	s, alive := n.State(), n.peers.alive()
	for id, m := range s.Members {
		switch {
		case !countsClock(s, n.id, id) || !reportsTime(m):
		case alive[id]:
			seen = append(seen, id)
		default:
			unseen = append(unseen, id)
		}
	}
	all := append(sample(seen, clocksAsked), sample(unseen, clocksAsked)...)
	return all[:min(len(all), clocksAsked)]
}
