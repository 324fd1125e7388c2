package cluster

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/gossip"
	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

// seedsMax limits the gossip addresses that a member remembers besides those of known members. The oldest
// are dropped first.
const seedsMax = 256

// peerDirectory is the part of a Node that knows where the other members are, and which of them are up.
type peerDirectory struct {
	*nodeBase
	// gossip is nil until peerDirectory.open has run. Calls from other members may arrive before that.
	gossip atomic.Pointer[gossip.Gossip]
	// roles returns the members' roles in raft.
	roles func() map[ring.MemberID]string
	// savePaused is true while saving the peers' addresses is postponed; see pauseSaving.
	savePaused atomic.Bool
	mu         struct {
		sync.Mutex
		named []string // gossip addresses reported by other members
	}
}

// open starts gossip. Gossip advertises the argument, the number of times that this member is
// recorded to have started.
func (ps *peerDirectory) open(starts uint64) error {
	known, err := ps.config.Dir.Peers()
	if err != nil {
		// The cluster state and --join have addresses too, and gossip fills the file again.
		event.FileDamaged.Report(ps.log, "error", err)
	}
	g, err := gossip.Start(gossip.Config{
		Self:         ps.id,
		ClusterID:    ps.config.Dir.ClusterID(),
		Bind:         ps.config.Gossip,
		Advertise:    ps.config.GossipAdvertise,
		Keys:         ps.keyring,
		CountsClock:  ps.countsClockOf,
		IsMember:     ps.isMember,
		IsUnrecorded: ps.isUnrecordedAddress,
		Admit:        ps.config.GossipConn,
		Known:        known,
		Log:          ps.log,
		Changed:      ps.notify,
		Seeds:        ps.seeds,
		Local: gossip.Meta{
			GRPC:     ps.config.GRPC,
			HTTP:     ps.config.HTTP,
			Starts:   starts,
			Release:  ps.release(),
			Sentinel: ps.config.Sentinel,
		},
		Tune:    ps.config.tuneGossip,
		Members: len(ps.State().Members),
	})
	if err != nil {
		return err
	}
	ps.gossip.Store(g)
	return nil
}

// start begins to look for the other members, and to report changes. Call it after ps.open.
func (ps *peerDirectory) start() {
	ps.running.Go(func() { ps.gossip.Load().Rejoin(ps.ctx, ps.State) })
	ps.running.Go(ps.findMembers)
	ps.running.Go(func() { ps.watchChanges(ps.save) })
}

// stop announces that this member is stopping, and shuts gossip down.
func (ps *peerDirectory) stop() {
	if g := ps.gossip.Load(); g != nil {
		g.Close()
	}
}

// save writes the addresses of the current members to the data directory, if they have changed.
func (ps *peerDirectory) save() {
	ps.forgetDeparted()
	if ps.savePaused.Load() {
		return
	}
	g := ps.gossip.Load()
	if peers := g.ChangedPeers(); peers != nil {
		if len(peers) > askedMax {
			ps.pauseSaving()
		}
		if err := ps.config.Dir.SetPeers(peers); err != nil {
			event.AddressesUnsaved.Report(ps.log, "error", err)
			g.SetPeersChanged()
		}
	}
}

// pauseSaving delays the next save, so that the file is not rewritten for each member when many
// start together. In a large cluster, a few outdated addresses do no harm.
func (ps *peerDirectory) pauseSaving() {
	const pause = 15 * time.Second
	ps.savePaused.Store(true)
	ps.running.Go(func() {
		clock.Sleep(ps.ctx, pause)
		ps.savePaused.Store(false)
		ps.notify()
	})
}

// Resolve returns the gRPC address of the given member. For a live member, it uses the address from
// gossip. Otherwise it chooses between the last gossiped address and the one in the cluster state,
// preferring the one from the member's more recent start.
func (n *Node) Resolve(id ring.MemberID) (string, bool) { return n.peers.resolve(id) }

func (ps *peerDirectory) resolve(id ring.MemberID) (string, bool) {
	var seen datadir.Peer
	if g := ps.gossip.Load(); g != nil {
		seen, _ = g.Peer(id)
		if seen.GRPC != "" && g.Sees(id) {
			return seen.GRPC, true
		}
	}
	var grpc string
	var starts uint64
	if s := ps.State(); s != nil {
		grpc, starts = s.Members[id].GRPC, s.Members[id].Starts
	}
	if seen.GRPC != "" && seen.Starts >= starts {
		return seen.GRPC, true
	}
	return grpc, grpc != ""
}

// HasLostAddress reports whether the given member is down, and a member that is up has its last address.
// That is the case after a disk or a host was replaced.
func (n *Node) HasLostAddress(id ring.MemberID) bool {
	s, alive := n.State(), n.Alive()
	addr, isKnown := n.Resolve(id)
	if s == nil || !isKnown || alive[id] {
		return false
	}
	for other, m := range s.Members {
		if m.GRPC == addr && (alive[other] || other == n.id) {
			return true
		}
	}
	return false
}

// Alive returns the members that gossip sees, including this one.
func (n *Node) Alive() map[ring.MemberID]bool { return n.peers.alive() }

func (ps *peerDirectory) alive() map[ring.MemberID]bool {
	if g := ps.gossip.Load(); g != nil {
		return g.Alive()
	}
	return nil
}

// Clocks compares this member's clock with those of the members that it sees.
func (n *Node) Clocks() clock.Verdict {
	if g := n.peers.gossip.Load(); g != nil {
		return g.Clocks().Judge(clock.Now())
	}
	return new(clock.PeerClocks).Judge(clock.Now())
}

// GossipAddress returns the address of this member's gossip. It is empty before Start.
func (n *Node) GossipAddress() string {
	if g := n.peers.gossip.Load(); g != nil {
		return g.Address()
	}
	return ""
}

// joinAddrs resolves the addresses of --join, and omits this member's own. A host name may resolve
// to several members. A name that can't be resolved is returned unchanged, so that dialing it
// reports the error.
func (ps *peerDirectory) joinAddrs(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	found := make([][]string, len(ps.config.Join))
	var all sync.WaitGroup
	for i, addr := range ps.config.Join {
		all.Go(func() {
			var err error
			found[i], err = ps.transport.Lookup(ctx, addr)
			if err != nil {
				found[i] = []string{addr}
			}
		})
	}
	all.Wait()
	var out []string
	for _, addr := range slices.Concat(found...) {
		if addr != ps.config.GRPC && !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out
}

// findMembers asks the members at the --join addresses for gossip addresses, until gossip sees
// another member. If this member is alone in its cluster, it also tells those members about the
// cluster: it may have created a separate cluster only because it could not reach them.
func (ps *peerDirectory) findMembers() {
	warned := false
	for len(ps.config.Join) > 0 && ps.ctx.Err() == nil {
		q := callRequest{Known: new(state.IDOf(ps.State()))}
		alone := len(ps.State().Members) == 1
		if alone {
			q.Founder = &datadir.FounderClaim{GRPC: ps.config.GRPC}
		}
		for _, addr := range ps.joinAddrs(ps.ctx) {
			a, err := ps.ask(ps.ctx, addr, callState, q)
			if err == nil {
				ps.addSeeds(a.Gossip)
			} else if isOtherCluster(err) && alone && !warned {
				warned = true
				event.OtherClusterFound.Report(ps.log, "at", addr, "error", err)
			}
		}
		if len(ps.alive()) > 1 {
			return
		}
		clock.Sleep(ps.ctx, time.Second)
	}
}

// addSeeds remembers gossip addresses reported by other members.
func (ps *peerDirectory) addSeeds(addrs []string) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, a := range addrs {
		if !slices.Contains(ps.mu.named, a) {
			ps.mu.named = append(ps.mu.named, a)
		}
	}
	ps.mu.named = ps.mu.named[max(0, len(ps.mu.named)-seedsMax):]
}

// seeds returns the gossip addresses to try in order to find members that gossip does not see.
func (ps *peerDirectory) seeds() []string {
	ps.mu.Lock()
	out := slices.Clone(ps.mu.named)
	ps.mu.Unlock()
	if s := ps.State(); s != nil {
		alive := ps.alive()
		for id, m := range s.Members {
			if !alive[id] && m.Gossip != "" {
				out = append(out, m.Gossip)
			}
		}
	}
	return out
}

// storageMembers returns up to raftlog.VotersMax members that run raft, in random order.
// Those that are up come first.
func (ps *peerDirectory) storageMembers() []ring.MemberID {
	var ids []ring.MemberID
	for id, m := range ps.State().Members {
		if m.Role == state.RoleStorage && !m.Gone {
			ids = append(ids, id)
		}
	}
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	alive := ps.alive()
	down := func(id ring.MemberID) int {
		if alive[id] {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(ids, func(a, b ring.MemberID) int { return cmp.Compare(down(a), down(b)) })
	return ids[:min(len(ids), raftlog.VotersMax)]
}

// isMember reports whether id is a current or former member, according to the cluster state.
func (b *nodeBase) isMember(id ring.MemberID) bool {
	s := b.State()
	_, ok := s.Members[id]
	return ok || s.Removed[id]
}

// forgetDeparted removes the addresses of the members that have left the cluster. Seeds at which
// gossip has seen a member are removed too: they are now that member's address, and go with it.
func (ps *peerDirectory) forgetDeparted() {
	g := ps.gossip.Load()
	ps.mu.Lock()
	if len(ps.mu.named) > 0 {
		seen := g.LiveAddresses()
		ps.mu.named = slices.DeleteFunc(ps.mu.named, func(addr string) bool { return slices.Contains(seen, addr) })
	}
	ps.mu.Unlock()
	g.ForgetDeparted(ps.State(), ps.roles())
}
