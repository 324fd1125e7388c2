package topic

import (
	"time"

	"github.com/ringd/ringd/ring"
)

// exemptFor is how long a restarted member may take to reconnect, counted from when the cluster
// records its start. The member may accept messages from then on, so if connecting takes longer,
// subscribers are told that they may have missed some.
const exemptFor = 10 * time.Second

// gapExemption records that no messages are lost while there is no link to a member, because that
// member has stopped cleanly or is new. DESIGN.md explains how an exemption begins and ends.
type gapExemption struct {
	// nextStart is the lowest start number (the cluster counts each member's starts) with which the
	// member may publish messages again.
	nextStart uint64
	// overdue is the timer that revokes the gapExemption. It is started when the cluster records that
	// the member has started again.
	overdue *time.Timer
}

// dropExemptionLocked removes the gapExemption of the given member, and returns it. It returns nil if there was none.
func (h *Hub) dropExemptionLocked(id ring.MemberID) *gapExemption {
	e := h.mu.exemptions[id]
	delete(h.mu.exemptions, id)
	if e != nil && e.overdue != nil {
		e.overdue.Stop()
	}
	return e
}

// reviewExemptionsLocked checks each gapExemption against the current members. If an exempt member
// has started again or has left, the exemption is dropped or its expiry timer is started.
func (h *Hub) reviewExemptionsLocked() {
	for id, e := range h.mu.exemptions {
		member, isMember := h.mu.members[id]
		src := h.mu.sources[id]
		hasStarted := member.Starts >= e.nextStart
		switch {
		case src == nil && (hasStarted || !isMember):
			h.dropExemptionLocked(id)
		case hasStarted && e.overdue == nil:
			e.overdue = time.AfterFunc(exemptFor, func() {
				h.mu.Lock()
				defer h.mu.Unlock()
				if h.mu.exemptions[id] == e {
					src.revokeExemptionLocked()
				}
			})
		}
	}
}

// revokeExemptionLocked stops assuming that the member publishes nothing (see gapExemption). If
// that was assumed, it marks the member as unresponsive, which tells subscribers that they may miss
// messages.
func (src *sourceMember) revokeExemptionLocked() {
	if src.hub.dropExemptionLocked(src.id) != nil {
		src.loseLocked()
	}
}

// checkExemptionLocked warns subscribers of missed messages if a member that was assumed to publish
// nothing (see gapExemption) may have published in the meantime. unusedStart is the member's
// report: the number of its current start if it has published nothing since that start, and
// otherwise 0.
func (src *sourceMember) checkExemptionLocked(unusedStart uint64) {
	if e := src.hub.mu.exemptions[src.id]; e != nil && (unusedStart == 0 || unusedStart > e.nextStart) {
		src.revokeExemptionLocked()
	}
}

// exemptStoppedLocked handles a member's notice that it is stopping cleanly, by granting it a
// gapExemption.
func (src *sourceMember) exemptStoppedLocked(nextStart uint64) {
	src.revokeExemptionLocked()
	if src.isMissing { // the member stopped before it had confirmed all subscriptions
		src.endGapLocked("has stopped")
	}
	src.hub.mu.exemptions[src.id] = &gapExemption{nextStart: nextStart}
	src.hub.reviewExemptionsLocked()
}
