package gossip

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

// Meta is the metadata that a member gossips about itself. Its encoded form must fit into 512 bytes.
type Meta struct {
	Format int    `json:"f"`
	GRPC   string `json:"g"`
	HTTP   string `json:"h"`
	Starts uint64 `json:"s"`
	// Counted is true if Starts has risen in this process, and so is not just what its directory says.
	Counted bool `json:"c,omitempty"`
	// Version is the version of the cluster state that the member's raft log has reached. Gateways
	// omit it. A raft non-voter sends it only while its log is stuck.
	Version *uint64 `json:"v,omitempty"`
	// Release is the version of the member's program.
	Release string `json:"r,omitempty"`
	// Sentinel is the member's Redis Sentinel address. It is omitted if the metadata would be too
	// large.
	Sentinel string `json:"n,omitempty"`
	// Offer is set while the member is available as a server for Redis Sentinel clients. It is the
	// first field to be omitted if the metadata is too large.
	Offer Offer `json:"o,omitzero"`
}

const metaFormat = 1

// memberlistDelegate receives memberlist's calls for a Gossip.
type memberlistDelegate struct{ *Gossip }

var (
	_ memberlist.Delegate      = memberlistDelegate{}
	_ memberlist.EventDelegate = memberlistDelegate{}
	_ memberlist.PingDelegate  = memberlistDelegate{}
)

// record stores a node's metadata. It reports whether the member's addresses or start count have changed.
func (g *Gossip) record(n *memberlist.Node) (changed bool) {
	id, err := ring.ParseMemberID(n.Name)
	var m Meta
	if err == nil {
		err = json.Unmarshal(n.Meta, &m)
	}
	if err != nil || m.Format != metaFormat {
		event.GossipStranger.Report(g.log, "node", n.Name, "address", n.Address())
		return false
	}
	if id == g.self {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.releases[id] = m.Release
	g.mu.offers[id] = m.Offer
	if m.Counted {
		g.mu.countedStarts[id] = m.Starts
	}
	delete(g.mu.versions, id)
	if m.Version != nil {
		g.mu.versions[id] = *m.Version
	}
	p := datadir.Peer{ID: id, GRPC: m.GRPC, Gossip: n.Address(), Starts: m.Starts, Sentinel: m.Sentinel}
	if g.mu.peers[id] == p {
		return false
	}
	g.mu.peers[id] = p
	g.mu.dirty = true
	return true
}

// NotifyJoin implements memberlist.EventDelegate.
func (g memberlistDelegate) NotifyJoin(n *memberlist.Node) {
	g.record(n)
	g.setAlive(n, true)
}

// setAlive records whether the node n is up.
func (g *Gossip) setAlive(n *memberlist.Node, isAlive bool) {
	id, err := ring.ParseMemberID(n.Name)
	if err != nil {
		return
	}
	g.mu.Lock()
	if isAlive {
		g.mu.alive[id] = true
	} else {
		delete(g.mu.alive, id)
	}
	g.mu.Unlock()
	g.changed()
}

// NotifyUpdate implements memberlist.EventDelegate.
func (g memberlistDelegate) NotifyUpdate(n *memberlist.Node) {
	if g.record(n) {
		g.changed()
	}
}

// NotifyLeave implements memberlist.EventDelegate.
func (g memberlistDelegate) NotifyLeave(n *memberlist.Node) { g.setAlive(n, false) }

// NodeMeta implements memberlist.Delegate.
func (g memberlistDelegate) NodeMeta(limit int) []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	b, err := json.Marshal(g.mu.local)
	if len(b) > limit {
		g.mu.local.Offer = Offer{}
		b, err = json.Marshal(g.mu.local)
	}
	if len(b) > limit {
		g.mu.local.Sentinel = ""
		b, err = json.Marshal(g.mu.local)
	}
	if err != nil || len(b) > limit {
		event.GossipAddressesTooLong.Report(g.log, "bytes", len(b), "limit", limit)
		return nil
	}
	return b
}

// AckPayload implements memberlist.PingDelegate. The payload is the time by this member's clock, in Unix
// milliseconds.
func (g memberlistDelegate) AckPayload() []byte {
	return strconv.AppendInt(nil, clock.Now().UnixMilli(), 10)
}

// NotifyPingComplete implements memberlist.PingDelegate.
func (g memberlistDelegate) NotifyPingComplete(other *memberlist.Node, rtt time.Duration, payload []byte) {
	if millis, err := strconv.ParseInt(string(payload), 10, 64); err == nil && other.Name != g.self.String() {
		g.clocks.Note(other.Name, time.UnixMilli(millis).Add(rtt/2), clock.Now())
	}
}

// NotifyMsg implements memberlist.Delegate. It does nothing, because ringd sends no user messages
// or user state through memberlist.
func (g memberlistDelegate) NotifyMsg([]byte) {}

// GetBroadcasts implements memberlist.Delegate.
func (g memberlistDelegate) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState implements memberlist.Delegate.
func (g memberlistDelegate) LocalState(bool) []byte { return nil }

// MergeRemoteState implements memberlist.Delegate.
func (g memberlistDelegate) MergeRemoteState([]byte, bool) {}
