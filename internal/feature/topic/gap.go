package topic

import "github.com/ringd/ringd/internal/peer/peerpb"

// Gap tells a subscriber that it may have missed messages.
type Gap struct {
	Reason string
	// IsOngoing is true if messages may still be getting lost, because a member is unreachable. Another
	// Gap follows when that changes.
	IsOngoing bool
}

func (h *Hub) gapLocked(reason string) *controlMessage {
	return &controlMessage{gap: &Gap{Reason: reason, IsOngoing: h.mu.stats.MissingMembers > 0}}
}

// postGapLocked tells the subscriber that it may have missed messages. If the mailbox already ends
// with a gap, the new one replaces it.
func (s *Subscription) postGapLocked(gap *controlMessage) {
	if s.isOfListener && !s.isConfirmed() {
		return
	}
	if items := s.mailbox.items; len(items) > 0 && items[len(items)-1].chunk == nil {
		items[len(items)-1].control = gap
		return
	}
	s.hub.postLocked(s.mailbox, mailboxItem{control: gap})
}

// postGapToAllLocked sends a Gap for all topics. It is called when another member becomes unreachable,
// comes back or goes away.
func (h *Hub) postGapToAllLocked(reason string) { h.postGapToTopicsLocked(nil, reason) }

// postGapToTopicsLocked sends a Gap to the local subscribers of the given topics, except lossy ones (see
// Config.Lossy). Nil stands for all topics.
func (h *Hub) postGapToTopicsLocked(topics *peerpb.TopicSet, reason string) {
	gap := h.gapLocked(reason)
	for _, s := range h.subscriptionsToLocked(topics) {
		if !s.isLossy {
			s.postGapLocked(gap)
		}
	}
}

// postGapToQueueLocked sends a Gap to the local subscribers of the given queue group, after another
// of its subscribers has left.
func (h *Hub) postGapToQueueLocked(queue string) {
	gap := h.gapLocked("another subscriber of the queue has gone, perhaps with messages")
	for _, in := range h.mu.index.byQueue[queue] {
		for _, s := range in.subscriptions {
			s.postGapLocked(gap)
		}
	}
}

// shrinkLocked is called when a subscriber has left. If it belonged to a queue group and may have
// left with undelivered messages, the group's other subscribers at all members get a Gap.
func (h *Hub) shrinkLocked(shrunk *interest) {
	if !shrunk.wasChosen {
		return
	}
	h.postGapToQueueLocked(shrunk.queue)
	told := make(map[*deliveryLink]bool)
	for _, in := range h.mu.index.byQueue[shrunk.queue] {
		if in.link != nil && !told[in.link] {
			told[in.link] = true
			h.postLocked(in.link.mailbox, mailboxItem{control: &controlMessage{shrunkQueue: shrunk.queue}})
		}
	}
}
