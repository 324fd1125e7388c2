package cluster

import (
	"context"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// A member doubts its cluster state from the moment that it sees another state of the same version,
// until stateComparer has asked the others. Meanwhile it passes its state on to nobody. This file
// has the checks that raise the doubt, and those that honor it.

// fieldStateHash is the field of the error for a caller whose state differs.
const fieldStateHash = "state_hash"

var errStateInDoubt = replica.Errorf(replica.KindUnavailable,
	"the member has seen a cluster state that differs from its own, and asks the others which is right")

// DoubtsState reports whether the result of State may be wrong, and so must not be sent to other members.
func (b *nodeBase) DoubtsState() bool { return b.doubts.Load() > 0 || b.isDiscarded.Load() }

// AwaitTrustedState waits until the member does not doubt its state, the node has failed, or ctx ends.
func (n *Node) AwaitTrustedState(ctx context.Context) {
	for n.DoubtsState() && len(n.failed) == 0 {
		if !clock.Sleep(ctx, retryEvery) {
			return
		}
	}
}

// doubt makes the member doubt its state, and wakes stateComparer. A gateway has none: see gateway_state.go.
func (b *nodeBase) doubt() {
	if b.isGateway() {
		return
	}
	b.doubts.Add(1)
	select {
	case b.doubted <- struct{}{}:
	default:
	}
}

// noteDifference records that another member has a different state. That is no reason for doubt if
// a majority has confirmed the served state. Otherwise one wrong member could hold up the leader.
func (b *nodeBase) noteDifference() {
	if b.confirmed.Load() != b.State() {
		b.doubt()
	}
}

// hashedServed returns the served state, which must not be nil, with its hash.
func (b *nodeBase) hashedServed() *hashedState {
	s, cached := b.State(), b.lastHashed.Load()
	if cached == nil || cached.State != s {
		cached = b.history.find(state.IDOf(s))
		if cached == nil || cached.State != s {
			cached = newHashedState(s)
		}
		b.lastHashed.Store(cached)
	}
	return cached
}

// contradictsLog reports whether the served state differs from what the member's own log gives for
// that version. The served state may come from the disk, or from another member.
func (b *nodeBase) contradictsLog() bool {
	if b.State() == nil {
		return false
	}
	served := b.hashedServed()
	logged := b.history.find(served.id)
	return logged != nil && !logged.equals(served)
}

// checkAgainstLog raises a doubt, and returns an error, if the served state contradicts the log.
func (b *nodeBase) checkAgainstLog() error {
	if !b.contradictsLog() {
		return nil
	}
	b.doubt()
	return errStateInDoubt
}

// checkExchange returns an error unless this member may take a state from the caller of q, or give it one.
func (b *nodeBase) checkExchange(q callRequest) error {
	if q.Served != nil {
		if own := b.voteOn(q.Served.ID); own.Hash != "" && own.Hash != q.Served.Hash {
			if !isGatewayIn(b.State(), q.From) {
				b.noteDifference()
			}
			return &replica.Error{
				Kind:    replica.KindUnavailable,
				Field:   fieldStateHash,
				Message: "the caller's cluster state differs from that of member " + b.config.Name,
			}
		}
	}
	return b.checkTrusted()
}

// checkTrusted returns an error while the member doubts its state.
func (b *nodeBase) checkTrusted() error {
	if b.DoubtsState() {
		return errStateInDoubt
	}
	return nil
}
