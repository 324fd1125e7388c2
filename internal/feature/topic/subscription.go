package topic

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/glob"
	"github.com/ringd/ringd/replica"
)

// confirmWithin is how long a new subscription waits for the other members to confirm it. It is
// less than the default timeout of clients.
const confirmWithin = 3 * time.Second

var errStopping = replica.Errorf(replica.KindUnavailable, "the member is stopping")

// Subscription is one subscriber's registration at the hub.
type Subscription struct {
	hub       *Hub
	user      string
	serial    uint64
	interest  *interest
	mailbox   *mailbox
	confirmed chan struct{} // closed once all responsive members have confirmed the subscription
	// isOfListener is true if the mailbox belongs to a Listener.
	isOfListener bool
	// isLossy is true if the pattern matches Config.Lossy. The subscriber then gets no Gap (a warning
	// of missed messages) when a member is unreachable.
	isLossy bool
}

// Page is the result of one call of Subscription.Take. Gap, if not nil, precedes the messages.
type Page struct {
	Gap     *Gap
	Batches []*Batch
}

// Subscribe creates a subscription, and waits until every other member has confirmed it or is found
// unreachable. The queue and the user may be empty. The caller must close the subscription.
func (h *Hub) Subscribe(ctx context.Context, pattern Pattern, queue, user string) (*Subscription, error) {
	if err := checkQueue(queue); err != nil {
		return nil, err
	}
	s, err := h.add(pattern, queue, user, nil)
	if err != nil {
		return nil, err
	}
	if err := s.awaitConfirmation(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Subscription) awaitConfirmation(ctx context.Context) error {
	h := s.hub
	// The timer keeps running if the caller gives up early. It then marks the unresponsive members, so
	// that the caller's retry does not wait for them again.
	timeout := time.AfterFunc(confirmWithin, func() { h.giveUpOnSilent(s.serial) })
	select {
	case <-s.confirmed:
		timeout.Stop()
		return nil
	case <-h.closed:
		timeout.Stop()
		return errStopping
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s *Subscription) isConfirmed() bool {
	select {
	case <-s.confirmed:
		return true
	default:
		return false
	}
}

// add creates a subscription that delivers to the given mailbox, or to a new one if that is nil.
func (h *Hub) add(pattern Pattern, queue, user string, shared *mailbox) (*Subscription, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	key := pattern.key(queue)
	if err := h.checkCapacityLocked(key, user); err != nil {
		return nil, err
	}
	in := h.mu.own[key]
	if in == nil {
		in = &interest{pattern: pattern, queue: queue}
		h.mu.own[key] = in
		h.mu.index.add(in)
	}
	h.mu.serial++
	s := &Subscription{
		hub:       h,
		user:      user,
		serial:    h.mu.serial,
		interest:  in,
		mailbox:   shared,
		confirmed: make(chan struct{}),
	}
	s.isOfListener = shared != nil
	if !s.isOfListener {
		s.mailbox = h.openMailboxLocked()
	}
	s.isLossy = s.isOfListener &&
		slices.ContainsFunc(h.config.Lossy, func(g string) bool { return glob.Match(g, pattern.text) })
	in.subscriptions = append(in.subscriptions, s)
	in.subscribers++
	h.mu.stats.Subscriptions++
	h.mu.perUser[user]++
	h.mu.bytesPerUser[user] += key.bytes()
	h.mu.unconfirmed = append(h.mu.unconfirmed, s)

	h.openSourcesLocked()
	for _, src := range h.mu.sources {
		src.recordChangeLocked(key, false)
		if src.isMissing {
			s.postGapLocked(h.gapLocked(src.missingText()))
		}
	}
	h.releaseConfirmedLocked()
	return s, nil
}

// checkCapacityLocked returns an error if a new subscription would exceed a limit. A user may add one
// only while the free capacity exceeds what that user already uses, so no user can take them all.
func (h *Hub) checkCapacityLocked(key interestKey, user string) error {
	switch free := h.limits.subscriptions - h.mu.stats.Subscriptions; {
	case h.mu.isClosed:
		return errStopping
	case free == 0:
		return overloaded("the member has %d subscriptions, the limit for its --memory", h.limits.subscriptions)
	case user != "" && h.mu.perUser[user] >= free:
		return overloaded("user %q has %d subscriptions at this member, and the remaining %d are kept for other users",
			user, h.mu.perUser[user], free)
	case h.mu.own[key] == nil && !h.limits.interests.Fits(int64(key.bytes())):
		return overloaded("the member has no memory left for further topics and patterns (--memory)")
	case h.mu.own[key] == nil && h.mu.index.bytes+key.bytes() > h.limits.interestBytes/2:
		return overloaded("the members subscribe to %d topics and patterns, the limit for this member's --memory",
			h.mu.index.count)
	case user != "" && h.mu.own[key] == nil && h.mu.bytesPerUser[user] >= h.limits.interestBytes/2-h.mu.index.bytes:
		return overloaded("user %q can't subscribe to further topics and patterns: the remaining capacity is kept for other users", user)
	}
	return nil
}

// Close ends the subscription. Call it once.
func (s *Subscription) Close() {
	h, in := s.hub, s.interest
	h.mu.Lock()
	defer h.mu.Unlock()
	if !s.isOfListener {
		h.closeMailboxLocked(s.mailbox)
	}
	h.mu.unconfirmed = slices.DeleteFunc(h.mu.unconfirmed, func(other *Subscription) bool { return other == s })
	in.subscriptions = slices.DeleteFunc(in.subscriptions, func(other *Subscription) bool { return other == s })
	in.subscribers--
	if in.subscribers == 0 {
		delete(h.mu.own, in.key())
		h.mu.index.remove(in)
	}
	h.shrinkLocked(in)
	for _, src := range h.mu.sources {
		src.recordChangeLocked(in.key(), true)
	}
	h.mu.bytesPerUser[s.user] -= in.key().bytes()
	h.mu.perUser[s.user]--
	if h.mu.perUser[s.user] == 0 {
		delete(h.mu.perUser, s.user)
		delete(h.mu.bytesPerUser, s.user)
	}
	h.mu.stats.Subscriptions--
	if h.mu.stats.Subscriptions == 0 && !h.mu.isClosed {
		h.lingerLocked()
	}
}

// Wait blocks until Take may have something to return, or until the channel tick fires. It returns
// an error when ctx ends or the hub is closed.
func (s *Subscription) Wait(ctx context.Context, tick <-chan time.Time) (isTick bool, _ error) {
	return s.hub.wait(ctx, s.mailbox, tick)
}

func (h *Hub) wait(ctx context.Context, m *mailbox, tick <-chan time.Time) (isTick bool, _ error) {
	select {
	case <-m.ready:
		return false, nil
	case <-tick:
		return true, nil
	case <-h.closed:
		return false, errStopping
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
}

// Take returns the next queued messages. The Page is empty if there are none.
func (s *Subscription) Take() (p Page) {
	p.Gap = s.hub.take(s.mailbox, func(chunks []mailboxItem) {
		p.Batches = make([]*Batch, len(chunks))
		for i, it := range chunks {
			p.Batches[i] = &it.chunk.Batch
		}
	})
	return p
}

// take removes the next messages from m and passes them to the callback. It returns the Gap that
// precedes them, if any.
func (h *Hub) take(m *mailbox, use func(chunks []mailboxItem)) *Gap {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := h.takeLocked(m, func(chunks []mailboxItem) {
		for _, it := range chunks {
			h.mu.stats.Delivered += len(it.chunk.Messages)
		}
		use(chunks)
	})
	if first.gap != nil {
		h.mu.stats.Gaps++
	}
	return first.gap
}
