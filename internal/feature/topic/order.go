package topic

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/peer/peerpb"
)

// This file keeps the order of publishers that may use another member for each message. Such a publisher
// gets its answer once the subscribers' members have acknowledged the message. If one of them is late,
// its subscribers get a gap wherever the order is in doubt.

const (
	// acknowledgeWithin is how long a publisher waits for the subscribers' members. It outlasts the
	// stalls of a busy host, and is far below the timeouts of clients.
	acknowledgeWithin = time.Second
	// mixedFor is how long after a change of its messages' source a subscriber is at risk from late
	// messages. It is longer than a silent link lasts.
	mixedFor = time.Minute

	overtakenText = "a member was late, so messages that were published elsewhere may have overtaken its own"
)

// PendingAcks lists the messages that other members have yet to acknowledge. The zero value is empty. It
// is not safe for concurrent use.
type PendingAcks struct {
	// batches has the newest batch of each link. The link's older batches end before it.
	batches []*awaitedBatch
}

// An awaitedBatch stands for the ordered messages that were posted to a link between two of its frames.
// Their publishers share one timer and one channel.
type awaitedBatch struct {
	link *deliveryLink
	// first and last are the positions of the messages. The hub's lock guards last and topics.
	first, last uint64
	topics      topicSet
	// awaitedUntil is peerpb.Delivery.AwaitedUntil for the messages.
	awaitedUntil int64
	timeout      *time.Timer
	// done is closed when the messages are acknowledged, the link has ended, or the timeout has passed.
	done chan struct{}
}

// IsEmpty reports whether r lists no message.
func (r *PendingAcks) IsEmpty() bool { return len(r.batches) == 0 }

// Take moves the messages of other, which are newer, to r.
func (r *PendingAcks) Take(other *PendingAcks) {
	for _, b := range other.batches {
		r.add(b)
	}
	other.empty()
}

func (r *PendingAcks) add(b *awaitedBatch) {
	i := slices.IndexFunc(r.batches, func(known *awaitedBatch) bool { return known.link == b.link })
	if i < 0 {
		r.batches = append(r.batches, b)
		return
	}
	r.batches[i] = b
}

func (r *PendingAcks) empty() {
	clear(r.batches)
	r.batches = r.batches[:0]
}

// Wait returns when the messages are queued for all their subscribers, and at the latest acknowledgeWithin
// after the last was published. Any later message then follows them, or the subscriber gets a gap. Wait
// empties r.
func (r *PendingAcks) Wait() {
	for _, b := range r.batches {
		<-b.done
	}
	r.empty()
}

// giveUpOn marks the link of b as late and tells its member, unless b has ended meanwhile.
func (h *Hub) giveUpOn(b *awaitedBatch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	o := b.link
	i := slices.Index(o.acks.awaited, b)
	if i < 0 {
		return
	}
	overtaken := new(topicSet)
	for _, late := range o.acks.awaited[:i+1] {
		overtaken.merge(&late.topics)
	}
	h.postLocked(o.mailbox, mailboxItem{control: &controlMessage{overtaken: overtaken}})
	end := o.mailbox.end()
	o.acks.wanted = end
	o.acks.lateUpTo = end
	if o.acks.probe == 0 {
		o.acks.beginProbe()
	}
	o.acks.endWaits(b.last)
}

// acknowledgementState is what a deliveryLink knows of the messages that its member has queued. Its numbers
// are positions in the link's mailbox.
type acknowledgementState struct {
	// wanted is the position of the last item that needs an acknowledgement. asked is the highest position
	// that was sent, and acknowledged the highest that has come back.
	wanted, asked, acknowledged uint64
	// awaited has the batches for which publishers wait, oldest first.
	awaited []*awaitedBatch
	// lateUpTo is the position of the last item whose publisher has not waited, or not long enough.
	lateUpTo uint64
	// probe is not 0 while the member is late, and publishers don't wait for it. They do so again if this
	// position is acknowledged within acknowledgeWithin of probedAt.
	probe    uint64
	probedAt time.Time
}

func (a *acknowledgementState) beginProbe() {
	a.probe = a.wanted
	a.probedAt = clock.Now()
}

// record handles an acknowledgement from the member.
func (a *acknowledgementState) record(position uint64) {
	if position <= a.acknowledged {
		return
	}
	a.acknowledged = position
	a.endWaits(position)
	switch {
	case a.probe == 0 || position < a.probe:
	case position >= a.wanted || time.Since(a.probedAt) < acknowledgeWithin:
		a.probe = 0
	default:
		a.beginProbe()
	}
}

// endWaits ends the wait for the batches up to a position.
func (a *acknowledgementState) endWaits(position uint64) {
	for len(a.awaited) > 0 && a.awaited[0].last <= position {
		a.awaited[0].timeout.Stop()
		close(a.awaited[0].done)
		a.awaited = slices.Delete(a.awaited, 0, 1)
	}
}

// postOrderedLocked posts an item to a link, and adds it to acks unless the member is late.
func (h *Hub) postOrderedLocked(o *deliveryLink, it mailboxItem, acks *PendingAcks) {
	a := &o.acks
	if a.probe != 0 {
		h.postLocked(o.mailbox, it)
		a.wanted = o.mailbox.end()
		a.lateUpTo = a.wanted
		return
	}
	b := h.openBatchLocked(o)
	it.awaitedUntil = b.awaitedUntil
	h.postLocked(o.mailbox, it)
	a.wanted = o.mailbox.end()
	b.last = a.wanted
	b.topics.add(it.chunk.Topic)
	acks.add(b)
}

// openBatchLocked returns the link's newest batch if none of its messages has been sent, and otherwise a new one.
func (h *Hub) openBatchLocked(o *deliveryLink) *awaitedBatch {
	a := &o.acks
	if n := len(a.awaited); n > 0 && a.awaited[n-1].first > o.mailbox.removed {
		return a.awaited[n-1]
	}
	b := &awaitedBatch{link: o, first: o.mailbox.end() + 1, awaitedUntil: h.awaitedUntil(), done: make(chan struct{})}
	b.timeout = time.AfterFunc(acknowledgeWithin, func() { h.giveUpOn(b) })
	a.awaited = append(a.awaited, b)
	return b
}

// awaitedUntil returns peerpb.Delivery.AwaitedUntil for a message that is published now.
func (h *Hub) awaitedUntil() int64 {
	now := h.config.TimeOfDay()
	if !now.Known() {
		return 0
	}
	return now.Latest.Add(acknowledgeWithin).UnixMilli()
}

// sourceHistory tells whether a subscriber's ordered messages come through several members. Those of
// one member can't overtake each other, however late they are.
type sourceHistory struct {
	// last is the source of the last message, and nil for this member. It counts only if hasLast is set.
	last      *sourceMember
	hasLast   bool
	changedAt time.Time
}

func (s *sourceHistory) record(src *sourceMember) {
	if s.hasLast && s.last != src {
		s.changedAt = clock.Now()
	}
	s.last = src
	s.hasLast = true
}

// doubtsOrderLocked reports whether a late member causes a gap for s.
func (s *Subscription) doubtsOrderLocked() bool {
	changedAt := s.mailbox.sources.changedAt
	return !s.isLossy && !changedAt.IsZero() && time.Since(changedAt) < mixedFor
}

// postOvertakenLocked sends a Gap to the subscribers that may have got late messages of the given topics
// after newer ones.
func (h *Hub) postOvertakenLocked(topics *peerpb.TopicSet) {
	gap := h.gapLocked(overtakenText)
	for _, s := range h.subscriptionsToLocked(topics) {
		if s.doubtsOrderLocked() {
			s.postGapLocked(gap)
		}
	}
}
