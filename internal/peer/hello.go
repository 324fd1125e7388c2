package peer

import (
	"context"
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/ring"
)

// capabilitiesMax bounds the number of capabilities in a peer's hello.
const capabilitiesMax = 64

// hello is the validated form of a peerpb.Hello, the first message on every connection.
type hello struct {
	cluster      string
	member       ring.MemberID
	to           ring.MemberID // zero if the sender only knew the address
	start        uint64
	wire         uint32 // the negotiated protocol version
	capabilities []string
	epoch        ring.Epoch
	shared       bool
	process      uint64
	log          string // the name of the raft log; only set for raft connections
	directRaft   bool
	seen         *peerpb.Position // nil unless the sender is a witness
}

func (t *Transport) ownHello(to ring.MemberID) *peerpb.Hello {
	epoch := t.config.Epoch()
	h := &peerpb.Hello{
		ClusterId: t.config.ClusterID(), Member: t.config.Self[:], StartCount: t.config.StartCount(),
		WireMin: wire.VersionMin, WireMax: t.config.WireMax, Capabilities: t.config.Capabilities,
		Epoch: &peerpb.Epoch{Generation: epoch.Generation, Number: epoch.Number}, Process: t.process,
		Seen: t.seenForHello(to),
	}
	if !to.IsZero() {
		h.To = to[:]
	}
	return h
}

// logHello returns the hello for a connection of the raft log.
func (t *Transport) logHello(to ring.MemberID, log string, direct bool) *peerpb.Hello {
	h := t.ownHello(to)
	h.Log = log
	h.DirectRaft = direct
	return h
}

// parseHello validates a peer's hello, and chooses the highest version of the protocol that both
// members speak. The error is wire.ErrMalformed or ErrRefused.
func (t *Transport) parseHello(in *peerpb.Hello) (hello, error) {
	if in == nil {
		return hello{}, fmt.Errorf("%w: the first frame is not a hello", wire.ErrMalformed)
	}
	h := hello{
		cluster: in.GetClusterId(), start: in.GetStartCount(), capabilities: in.GetCapabilities(),
		epoch: ring.Epoch{Generation: in.GetEpoch().GetGeneration(), Number: in.GetEpoch().GetNumber()},
		log:   in.GetLog(), shared: in.GetShared(), process: in.GetProcess(), seen: in.GetSeen(),
	}
	if copy(h.member[:], in.GetMember()) != len(in.GetMember()) ||
		len(in.GetMember()) != len(h.member) || h.member.IsZero() {
		return h, fmt.Errorf("%w: hello has an invalid sender id of %d bytes", wire.ErrMalformed, len(in.GetMember()))
	}
	if n := copy(h.to[:], in.GetTo()); n != len(in.GetTo()) || (n != 0 && n != len(h.to)) {
		return h, fmt.Errorf("%w: hello has an invalid receiver id of %d bytes", wire.ErrMalformed, len(in.GetTo()))
	}
	if len(h.capabilities) > capabilitiesMax {
		return h, fmt.Errorf("%w: hello has too many capabilities: %d", wire.ErrMalformed, len(h.capabilities))
	}
	h.wire = min(t.config.WireMax, in.GetWireMax())
	h.directRaft = in.GetDirectRaft()
	if h.wire < wire.VersionMin {
		return h, refuseOldRelease("member " + h.member.String())
	}
	if h.wire < in.GetWireMin() {
		return h, refuse("member %v speaks versions %d to %d of the protocol between members, and this one %d to %d: upgrade the older one first",
			h.member, in.GetWireMin(), in.GetWireMax(), wire.VersionMin, t.config.WireMax)
	}
	return h, nil
}

// checkCluster refuses a member of another cluster. A member that belongs to no cluster yet is accepted.
func (t *Transport) checkCluster(h hello) error {
	own := t.config.ClusterID()
	if own != "" && h.cluster != "" && own != h.cluster {
		return refuse("member %v is of cluster %s, and member %v of cluster %s: they don't talk to each other; if the address is right, use a data directory of the right cluster",
			h.member, h.cluster, t.config.Self, own)
	}
	return nil
}

// checkIncoming refuses a dialer whose certificate does not match its id, that expects another
// member at this address, or that belongs to another cluster.
func (t *Transport) checkIncoming(ctx context.Context, h hello) error {
	if t.config.TLS != nil {
		if err := t.CheckCaller(ctx, t.config.TLS.NameOf(h.member)); err != nil {
			return err
		}
	}
	isForOther := !h.to.IsZero() && h.to != t.config.Self
	if isForOther && h.member == t.config.Self {
		// The text names no member, so that it is logged once, however many members have this address.
		return refuse("the address leads back to the member that dials it: if the other member runs, start each with --advertise IP:PORT, and an address of its own")
	}
	if isForOther {
		t.expecting.Store(&h.cluster)
		return refuse("this is member %v, not %v: the address has moved", t.config.Self, h.to)
	}
	return t.checkCluster(h)
}

// ExpectingCluster returns the cluster of the last dialer that has expected another member at this
// address. It returns "" if there was none.
func (t *Transport) ExpectingCluster() string {
	if id := t.expecting.Load(); id != nil {
		return *id
	}
	return ""
}

// checkOther refuses a dialer that has the same id as this member.
func (t *Transport) checkOther(h hello) error {
	if h.member == t.config.Self {
		return refuse("this is member %v already: a copy of its data directory runs elsewhere, or its own address is given for another's", h.member)
	}
	return nil
}

// checkMembers refuses a stream for requests, unless its ends are two different members of the same cluster.
func (t *Transport) checkMembers(h hello) error {
	if err := t.checkCluster(h); err != nil {
		return err
	}
	if err := t.checkOther(h); err != nil {
		return err
	}
	if h.cluster == "" {
		return refuseForNow("member %v has not joined a cluster yet", h.member)
	}
	if t.config.ClusterID() == "" {
		return refuseForNow("member %v has not joined a cluster yet", t.config.Self)
	}
	return nil
}

// checkLog refuses a peer that uses a different raft log. The first argument is the name of this
// member's log. The logs differ if one of the two members has missed a disaster recovery.
func checkLog(own string, h hello) error {
	if h.log != own {
		return &refusalError{
			reason: fmt.Sprintf("member %v uses the raft log %q, not %q: one side missed a recovery",
				h.member, h.log, own),
			otherLog: true,
		}
	}
	return nil
}
