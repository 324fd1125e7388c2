package topic

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// This file has the handshakes with which a member starts and stops without causing a gap for the
// subscribers at other members.

// handOverWithin limits each wait for the other members when this member starts or stops. If one of
// them is too slow, its subscribers may get a Gap.
const handOverWithin = 2 * time.Second

var (
	errStartNotRecorded = replica.Errorf(replica.KindUnavailable,
		"the member can't publish messages until a majority of the cluster has recorded its start")
	errIsolated = replica.Errorf(replica.KindUnavailable,
		"the gateway can't publish messages, because it has reached no storage member for minutes")
	errUnknownInviter = errors.New("can't subscribe to the sender's topics: the sender is not yet known as a member of the cluster")
)

// AnnounceStart invites the given members to connect to this one, and waits until those with
// subscribers have done so. Call it before the first Publish.
func (h *Hub) AnnounceStart(ctx context.Context, self ring.MemberID, members []ring.MemberID) {
	earlier, _ := h.config.Starts()
	// Retry on this member's first start, because the others may not have heard of it yet.
	h.inviteAll(ctx, members, &peerpb.Invitation{Member: self[:]}, earlier == 0)
}

// AnnounceStop invites the given members to connect to this one, even those without subscribers,
// and waits until they have. Local subscribers can then move to those members without missing what
// this one still publishes. Call it while the member accepts connections, and before Close.
func (h *Hub) AnnounceStop(ctx context.Context, self ring.MemberID, members []ring.MemberID) {
	h.inviteAll(ctx, members, &peerpb.Invitation{Member: self[:], IsStopping: true}, false)
}

func (h *Hub) inviteAll(ctx context.Context, members []ring.MemberID, invitation *peerpb.Invitation, retries bool) {
	ctx, cancel := context.WithTimeout(ctx, handOverWithin)
	defer cancel()
	var all sync.WaitGroup
	for _, id := range members {
		all.Go(func() {
			err := h.invite(ctx, id, invitation)
			for err != nil && retries && clock.Sleep(ctx, redialMin) {
				err = h.invite(ctx, id, invitation)
			}
		})
	}
	all.Wait()
}

// invite asks the given member to connect to this one, and waits for its answer. A member whose
// release does not support invitations answers immediately.
func (h *Hub) invite(ctx context.Context, to ring.MemberID, invitation *peerpb.Invitation) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	link, err := h.config.Dial(ctx, to)
	if err == nil {
		err = link.Send(&peerpb.Interests{Invitation: invitation, Serial: 1})
	}
	if err == nil {
		_, err = link.Recv()
	}
	return err
}

// accept handles another member's invitation to connect to it. It returns when the inviting member
// has confirmed all local subscriptions, or immediately if no link is needed.
func (h *Hub) accept(ctx context.Context, invitation *peerpb.Invitation) error {
	var id ring.MemberID
	copy(id[:], invitation.Member)
	linked, err := h.linkTo(id, invitation.IsStopping)
	if linked == nil {
		return err
	}
	select {
	case <-linked:
	case <-h.closed:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// linkTo connects to a member that has invited this one. It returns a channel that is closed once
// that member has confirmed the existing subscriptions, or nil if there is nothing to wait for.
func (h *Hub) linkTo(id ring.MemberID, isStopping bool) (linked <-chan struct{}, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, isMember := h.mu.members[id]
	switch hasSubscribers := h.mu.stats.Subscriptions > 0; {
	case h.mu.isClosed:
		return nil, nil
	case !isMember && hasSubscribers:
		return nil, errUnknownInviter
	case !isMember, !isStopping && h.mu.sources[id] == nil:
		h.dropExemptionLocked(id)
		return nil, nil
	case !hasSubscribers:
		h.lingerLocked()
	}
	src := h.sourceLocked(id)
	if src.confirmed != 0 && src.confirmed >= src.mustConfirm {
		return nil, nil
	}
	signal(src.redial)
	if src.linked == nil {
		src.linked = make(chan struct{})
	}
	return src.linked, nil
}

// Finish refuses further messages, and tells the linked members so. It returns when they have
// received all earlier messages, or after handOverWithin.
func (h *Hub) Finish() {
	earlier, present := h.config.Starts()
	h.mu.Lock()
	h.mu.isFinished = true
	links := slices.Collect(maps.Keys(h.mu.deliveryLinks))
	for _, o := range links {
		h.postLocked(o.mailbox, mailboxItem{control: &controlMessage{nextStart: max(earlier, present) + 1}})
	}
	h.mu.Unlock()
	timeout := time.After(handOverWithin)
	for _, o := range links {
		select {
		case <-o.closed:
		case <-timeout:
			return
		}
	}
}

// checkMayPublishLocked refuses to publish while other members may assume that this one is stopped
// (see gapExemption) or removed. Their subscribers would miss the messages without getting a gap.
func (h *Hub) checkMayPublishLocked() error {
	if h.mu.isFinished {
		return errStopping
	}
	if _, present := h.config.Starts(); present == 0 {
		return errStartNotRecorded
	}
	if h.config.IsIsolated != nil && h.config.IsIsolated() {
		return errIsolated
	}
	return nil
}

// unusedStartLocked returns the value for peerpb.Deliveries.UnusedStart: the number of this
// member's current start if it has published nothing since then, and otherwise 0.
func (h *Hub) unusedStartLocked() uint64 {
	if h.mu.stats.Published > 0 {
		return 0
	}
	earlier, _ := h.config.Starts()
	return earlier + 1
}
