package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A copy of a data directory has the id of its original, and looks like a member that has moved. The
// two can only be told apart while the original runs. So a starting member first asks its recorded
// address, and each other member does so before it believes a new address. DESIGN.md has the limits.

// fieldRunsElsewhere is the field of the error for a process whose member runs at another address.
const fieldRunsElsewhere = "runs_elsewhere"

// copiesGuide says what to do about two directories of one member.
const copiesGuide = "docs/cluster.md#if-a-copy-has-taken-over"

// memberProcess is one process that runs under a member's id.
type memberProcess struct {
	Member ring.MemberID `json:"member"`
	// Process is a random number that tells two processes of a member apart.
	Process uint64 `json:"process"`
	GRPC    string `json:"grpc"`
}

// checkNotRunningElsewhere returns an error if another process of this member answers at its recorded
// address. It also asks an unchanged address, because a cloned host may advertise that of its original.
func (sc *startRecorder) checkNotRunningElsewhere(ctx context.Context) error {
	self := memberProcess{Member: sc.id, Process: sc.process, GRPC: sc.config.GRPC}
	if err := sc.checkOnlyProcess(ctx, self, sc.State().Members[sc.id].GRPC, callTimeout); err != nil {
		return sc.config.Dir.MarkDuplicate(err)
	}
	return nil
}

// checkCallerIsNoCopy returns an error if the call could change this member's addresses or state, and
// another process of the caller's member answers at the address known so far. A gateway refuses nobody.
func (n *Node) checkCallerIsNoCopy(ctx context.Context, kind string, q callRequest) error {
	if n.isGateway() || q.Process == 0 || !slices.Contains([]string{callReturn, callRecovered, callFork, callApply}, kind) {
		return nil
	}
	known, _ := n.peers.resolve(q.From)
	isAtOwnAddress := q.GRPC == known || q.GRPC == n.State().Members[q.From].GRPC
	if isAtOwnAddress {
		// On a cloned host, the original's host name may lead to the clone itself.
		if kind != callReturn || !n.Alive()[q.From] {
			return nil
		}
		known = q.GRPC
	}
	return n.checkOnlyProcess(ctx, memberProcess{Member: q.From, Process: q.Process, GRPC: q.GRPC}, known, probeWithin)
}

// checkOnlyProcess returns an error if a process of p's member other than p answers at addr in time.
func (b *nodeBase) checkOnlyProcess(ctx context.Context, p memberProcess, addr string, timeout time.Duration) error {
	if addr == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	a, err := b.ask(ctx, addr, callClock, callRequest{Rival: &p})
	if err != nil || a.From != p.Member || a.Process == p.Process {
		return nil
	}
	// A refusal of another kind would also end a caller that serves, and that one may be the original.
	refusal := replica.Errorf(replica.KindUnavailable,
		"member %s already runs at %s, so one of the two data directories is a copy of the other: if this is the copy, don't start it; if this is the original, keep it, and see %s",
		b.State().NameOf(p.Member), addr, copiesGuide)
	refusal.Field = fieldRunsElsewhere
	return refusal
}

// checkNotDisplaced asks the member at addr, and returns an error if a later start of this member has
// been recorded at another address. That happens if a copy starts while its original is paused or isolated.
func (b *nodeBase) checkNotDisplaced(addr string) error {
	a, err := b.ask(b.ctx, addr, callState, callRequest{Known: new(state.IDOf(b.State()))})
	if _, hasLeader := leaderIn(a.Roles); err != nil || !hasLeader {
		return nil
	}
	s, err := state.Decode(a.State)
	if err != nil || !s.NewerThan(b.State()) {
		return nil
	}
	m := s.Members[b.id]
	if _, err := b.config.Dir.Starts().Learn(m.Starts, m.Nonce); err != nil && m.GRPC != b.config.GRPC {
		return fmt.Errorf("another process has taken this member's place, at %s: %w", m.GRPC, err)
	}
	return nil
}

// isUnrecordedAddress reports whether this storage member's state has another address for the given member.
func (b *nodeBase) isUnrecordedAddress(id ring.MemberID, grpc string) bool {
	m, isMember := b.State().Members[id]
	return isMember && m.GRPC != grpc && !b.isGateway()
}

// reportRival logs that another process has tried to act as this member. The argument may be nil.
func (b *nodeBase) reportRival(p *memberProcess) {
	if p != nil && p.Member == b.id && p.Process != b.process {
		event.MemberDuplicated.Report(b.log, "other_process_at", p.GRPC, "see", copiesGuide)
	}
}

// reportNewAddress logs that the member starts at another address than the last time.
func (b *nodeBase) reportNewAddress() {
	if before := b.State().Members[b.id].GRPC; before != "" && before != b.config.GRPC {
		event.AddressChanged.Report(b.log, "before", before, "now", b.config.GRPC)
	}
}

func runsElsewhere(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	return ok && e.Field == fieldRunsElsewhere
}
