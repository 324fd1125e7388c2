package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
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
	return n.peers.gossip.Load().Clocks().Estimate(clock.Now(), hasOneClock(n.State(), n.id))
}

// hasOneClock reports whether there is no other storage member, so that self may rely on
// its own clock. Gateways come and go, so a member does not wait for their clocks.
func hasOneClock(s *state.State, self ring.MemberID) bool {
	for id, m := range s.Members {
		if id != self && !m.Gone && m.Role == state.RoleStorage {
			return false
		}
	}
	return true
}

// countsClock reports whether the member self includes the other member's clock in its estimate of
// the time. Any number of gateways may run on one host, so they must not outvote storage members.
// Their clocks count only if there is no other storage member.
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

// AskClocks reads the clocks of a few other members concurrently. Gossip reads only one clock a
// second, and none if its packets are dropped. Call it after Start.
func (n *Node) AskClocks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, clocksWithin)
	defer cancel()
	var all sync.WaitGroup
	for _, id := range n.clocksToAsk() {
		all.Go(func() {
			addr, ok := n.peers.resolve(id)
			if !ok {
				return
			}
			sent := clock.Now()
			a, err := n.ask(ctx, addr, callClock, callRequest{})
			if now := clock.Now(); err == nil && a.From != n.id {
				n.peers.gossip.Load().Clocks().Note(a.From.String(), a.Time.Add(now.Sub(sent)/2), now)
			}
		})
	}
	all.Wait()
}

// clocksToAsk picks up to clocksAsked other members at random, preferring members that gossip sees.
func (n *Node) clocksToAsk() []ring.MemberID {
	var seen, unseen []ring.MemberID
	s, alive := n.State(), n.peers.alive()
	for id := range s.Members {
		switch {
		case !countsClock(s, n.id, id):
		case alive[id]:
			seen = append(seen, id)
		default:
			unseen = append(unseen, id)
		}
	}
	all := append(sample(seen, clocksAsked), sample(unseen, clocksAsked)...)
	return all[:min(len(all), clocksAsked)]
}
