package topic

import (
	"time"

	"github.com/ringd/ringd/ring"
)

// excusedFor is how long a member stays excused after a new process of it was counted. The process may take messages from then
// on, so a link that takes longer is a gap.
const excusedFor = 10 * time.Second

// An excuse says that the lack of a link to a member loses no messages: the member has stopped cleanly, or is new. DESIGN.md
// tells how an excuse begins and ends.
type excuse struct {
	// nextStart is the number of the member's first start at which messages may be published.
	nextStart uint64
	// overdue runs once that start is counted.
	overdue *time.Timer
}

// dropExcuseLocked returns the excuse that the member had, or nil.
func (h *Hub) dropExcuseLocked(id ring.MemberID) *excuse {
	e := h.mu.excuses[id]
	if delete(h.mu.excuses, id); e != nil && e.overdue != nil {
		e.overdue.Stop()
	}
	return e
}

// reviewExcusesLocked compares the excuses with the starts that the cluster has counted.
func (h *Hub) reviewExcusesLocked() {
	for id, e := range h.mu.excuses {
		member, isMember := h.mu.members[id]
		switch src, hasStarted := h.mu.sources[id], member.Starts >= e.nextStart; {
		case src == nil && (hasStarted || !isMember):
			h.dropExcuseLocked(id)
		case hasStarted && e.overdue == nil:
			e.overdue = time.AfterFunc(excusedFor, func() {
				h.mu.Lock()
				defer h.mu.Unlock()
				if h.mu.excuses[id] == e {
					src.revokeExcuseLocked()
				}
			})
		}
	}
}

// revokeExcuseLocked makes the member missing if it is excused.
func (src *source) revokeExcuseLocked() {
	if src.hub.dropExcuseLocked(src.id) != nil {
		src.loseLocked()
	}
}

// checkExcuseLocked revokes the excuse unless a confirmation shows that nothing has been published since it began.
func (src *source) checkExcuseLocked(unusedStart uint64) {
	if e := src.hub.mu.excuses[src.id]; e != nil && (unusedStart == 0 || unusedStart > e.nextStart) {
		src.revokeExcuseLocked()
	}
}

// excuseStoppedLocked takes the last frame of a member that stops cleanly.
func (src *source) excuseStoppedLocked(nextStart uint64) {
	if src.revokeExcuseLocked(); src.isMissing { // this process has not confirmed all subscriptions
		src.endGapLocked("has stopped")
	}
	src.hub.mu.excuses[src.id] = &excuse{nextStart: nextStart}
	src.hub.reviewExcusesLocked()
}
