package gossip

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

// Join exchanges the lists of members with the member that gossips at addr.
func (g *Gossip) Join(addr string) error {
	_, err := g.list.Join([]string{addr})
	return err
}

// Rejoin periodically contacts members that gossip does not see as alive, until ctx ends.
func (g *Gossip) Rejoin(ctx context.Context, clusterState func() *state.State) {
	for {
		var all sync.WaitGroup
		for _, addr := range g.toRejoin(clusterState()) {
			all.Go(func() {
				if ctx.Err() != nil {
					return
				}
				if err := g.Join(addr); err != nil {
					g.log.Debug("gossip: looking for a member", "at", addr, "error", err)
				}
			})
		}
		all.Wait()
		if !clock.Sleep(ctx, clock.UntilTick(rejoinEvery/2)+rand.N[time.Duration](2)*rejoinEvery/2) {
			return
		}
	}
}

// toRejoin returns the addresses to try in this round. In a large cluster each member tries only
// now and then, because each attempt transfers the whole member list.
func (g *Gossip) toRejoin(s *state.State) []string {
	count := rejoinAtOnce
	if seen := g.list.NumMembers(); seen > takeTurnsAbove {
		if rand.N(seen) >= rejoinAtOnce {
			return nil
		}
		count = 1
	}
	// Storage members have a sample of their own, so that no number of other addresses can hide them.
	isStorage := make(map[string]bool)
	for id, m := range s.Members {
		if m.Role == state.RoleStorage && !m.Gone {
			seen, _ := g.Peer(id)
			isStorage[seen.Gossip] = true
			isStorage[m.Gossip] = true
		}
	}
	unseen := g.unseen()
	rand.Shuffle(len(unseen), func(i, j int) { unseen[i], unseen[j] = unseen[j], unseen[i] })
	var storage, others []string
	for _, addr := range unseen {
		if isStorage[addr] {
			storage = append(storage, addr)
		} else {
			others = append(others, addr)
		}
	}
	return slices.Concat(storage[:min(count, len(storage))], others[:min(count, len(others))])
}

// unseen returns the known and seed addresses at which gossip sees no live member.
func (g *Gossip) unseen() []string {
	alive := g.Alive()
	skip := map[string]bool{"": true, g.Address(): true}
	var addrs []string
	g.mu.Lock()
	for id, p := range g.mu.peers {
		if alive[id] {
			skip[p.Gossip] = true
		} else {
			addrs = append(addrs, p.Gossip)
		}
	}
	g.mu.Unlock()
	var out []string
	for _, addr := range append(addrs, g.seeds()...) {
		if !skip[addr] {
			skip[addr] = true
			out = append(out, addr)
		}
	}
	return out
}
