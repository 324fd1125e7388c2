package topic

import (
	"context"
	"time"

	"github.com/ringd/ringd/ring"
)

// lingerFor is how long the links to other members stay open after the last local subscription
// ends. Without it, a program that subscribes for one answer at a time would make its member dial
// all others each time.
const lingerFor = 30 * time.Second

// sourceMember is another member, from which this one gets messages. The hub's lock guards the
// fields below the channels.
type sourceMember struct {
	hub    *Hub
	id     ring.MemberID
	name   string
	cancel context.CancelFunc
	// A signal on the first channel wakes the goroutine that sends subscription changes. A signal on
	// the second cuts the reconnect backoff short.
	changed, redial chan struct{}

	// linked, if not nil, is closed once the member has confirmed all subscriptions up to mustConfirm.
	linked chan struct{}
	// unsent holds the subscription changes that have yet to be sent to the member. The value is true
	// if the pattern has lost a subscriber. The map is nil while there is no link.
	unsent map[interestKey]bool
	// confirmed is the number of the latest subscription that the member has confirmed on the present link.
	confirmed uint64
	// isSilent is true while the member is considered unresponsive, so that new subscriptions don't
	// wait for its confirmation. Its next confirmation clears the flag. mustConfirm is the sequence
	// number of the last subscription that did not wait.
	isSilent    bool
	mustConfirm uint64
	// isMissing is true while local subscribers may be missing messages from the member. It is set
	// when the member becomes unresponsive, unless it is known to publish nothing (see gapExemption).
	// It is cleared once the member has confirmed all subscriptions up to mustConfirm. Both changes
	// send the subscribers a Gap (notice of missed messages).
	isMissing bool
}

// Member describes another member: its name, and how many of its starts the cluster has recorded.
type Member struct {
	Name   string
	Starts uint64
}

// SetMembers sets the other members at which messages can be published. It keeps the map.
// Call it also when a member has come up, to have it dialed immediately.
func (h *Hub) SetMembers(members map[ring.MemberID]Member) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.members = members
	for _, src := range h.mu.sources {
		signal(src.redial)
	}
	for id := range members {
		if h.mu.stats.Subscriptions > 0 && !h.mu.isClosed && h.mu.sources[id] == nil {
			h.mu.exemptions[id] = &gapExemption{nextStart: 1}
			h.sourceLocked(id)
		}
	}
	h.reviewExemptionsLocked()
}

func (h *Hub) openSourcesLocked() {
	h.stopLingeringLocked()
	for id := range h.mu.members {
		h.sourceLocked(id)
	}
}

// sourceLocked returns the sourceMember for the given id. If there is none, it creates one and
// starts connecting to the member.
func (h *Hub) sourceLocked(id ring.MemberID) *sourceMember {
	if src := h.mu.sources[id]; src != nil {
		return src
	}
	ctx, cancel := context.WithCancel(context.Background())
	src := &sourceMember{
		hub:      h,
		id:       id,
		name:     h.mu.members[id].Name,
		cancel:   cancel,
		changed:  make(chan struct{}, 1),
		redial:   make(chan struct{}, 1),
		isSilent: h.mu.exemptions[id] != nil,
	}
	h.mu.sources[id] = src
	h.running.Go(func() { src.keepLinked(ctx) })
	return src
}

func (h *Hub) lingerLocked() {
	h.stopLingeringLocked()
	last := h.mu.serial
	h.mu.linger = time.AfterFunc(lingerFor, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.mu.serial == last {
			h.closeSourcesLocked()
		}
	})
}

func (h *Hub) stopLingeringLocked() {
	if h.mu.linger != nil {
		h.mu.linger.Stop()
	}
}

func (h *Hub) closeSourcesLocked() {
	h.stopLingeringLocked()
	for _, src := range h.mu.sources {
		src.cancel()
	}
	clear(h.mu.sources)
	h.mu.stats.MissingMembers = 0
	h.reviewExemptionsLocked()
}

// releaseConfirmedLocked unblocks the Subscribe calls whose subscriptions have been confirmed by
// all responsive members.
func (h *Hub) releaseConfirmedLocked() {
	byAll := h.mu.serial
	for _, src := range h.mu.sources {
		if !src.isSilent {
			byAll = min(byAll, src.confirmed)
		}
	}
	for len(h.mu.unconfirmed) > 0 && h.mu.unconfirmed[0].serial <= byAll {
		close(h.mu.unconfirmed[0].confirmed)
		h.mu.unconfirmed[0] = nil
		h.mu.unconfirmed = h.mu.unconfirmed[1:]
	}
}

// giveUpOnSilent stops waiting for the members that have not confirmed the subscription with the
// given number. The links to them stay open.
func (h *Hub) giveUpOnSilent(serial uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, src := range h.mu.sources {
		if src.confirmed < serial {
			src.loseLocked()
		}
	}
}

func (src *sourceMember) missingText() string { return "member " + src.name + " is not connected" }

// loseLocked marks the member as unresponsive. Unless it has a gapExemption, all subscribers are
// told that they may miss its messages.
func (src *sourceMember) loseLocked() {
	h := src.hub
	src.isSilent = true
	if !src.isMissing && h.mu.exemptions[src.id] == nil {
		src.isMissing = true
		h.mu.stats.MissingMembers++
		h.postGapToAllLocked(src.missingText())
	}
	h.releaseConfirmedLocked()
}

// confirmLocked records that the member knows all subscriptions up to the given sequence number.
func (src *sourceMember) confirmLocked(serial uint64) {
	src.confirmed = serial
	if src.isSilent {
		src.isSilent = false
		src.mustConfirm = src.hub.mu.serial
	}
	if serial >= src.mustConfirm {
		src.hub.dropExemptionLocked(src.id)
		if src.isMissing {
			src.endGapLocked("was not connected until now")
		}
		if src.linked != nil {
			close(src.linked)
			src.linked = nil
		}
	}
	src.hub.releaseConfirmedLocked()
}

func (src *sourceMember) endGapLocked(how string) {
	src.isMissing = false
	src.hub.mu.stats.MissingMembers--
	src.hub.postGapToAllLocked("member " + src.name + " " + how)
}

// unlink records that the link to the member has ended, and reports whether to reconnect. A member
// that has left the cluster is forgotten only at this point, because it keeps accepting messages
// until it learns of its own removal.
func (src *sourceMember) unlink() (again bool) {
	h := src.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.sources[src.id] != src {
		return false
	}
	src.unsent = nil
	src.confirmed = 0
	src.loseLocked()
	if _, isMember := h.mu.members[src.id]; isMember {
		return true
	}
	if e := h.dropExemptionLocked(src.id); e != nil && e.overdue != nil {
		src.loseLocked() // the member restarted, and may have published without a link
	}
	delete(h.mu.sources, src.id)
	if src.isMissing {
		src.endGapLocked("has left the cluster")
	}
	return false
}
