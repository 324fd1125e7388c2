package topic

import (
	"context"
	"iter"
	"time"
)

// Listener is a subscriber that can add and remove patterns. All its patterns share one queue, so
// messages keep their order across patterns. It gets no Gap for a member that was already
// unreachable before a pattern took effect.
//
// Wait may be called concurrently with the other methods, which must be called one at a time.
type Listener struct {
	hub           *Hub
	mailbox       *mailbox
	subscriptions map[interestKey]*Subscription
}

// Match is a batch together with the pattern that it matched. A batch that matches several patterns
// yields a Match for each.
type Match struct {
	Pattern *Pattern
	*Batch
}

// Listen returns a listener without patterns. The caller has to close it.
func (h *Hub) Listen() *Listener {
	h.mu.Lock()
	defer h.mu.Unlock()
	return &Listener{hub: h, mailbox: h.openMailboxLocked(), subscriptions: make(map[interestKey]*Subscription)}
}

// Add subscribes to the patterns that l lacks, as Hub.Subscribe does. After an error, it has added none.
func (l *Listener) Add(ctx context.Context, user string, patterns ...Pattern) (err error) {
	var added []*Subscription
	for _, p := range patterns {
		if l.subscriptions[p.key("")] != nil {
			continue
		}
		var s *Subscription
		if s, err = l.hub.add(p, "", user, l.mailbox); err != nil {
			break
		}
		l.subscriptions[p.key("")] = s
		added = append(added, s)
	}
	if err == nil && len(added) > 0 {
		err = added[len(added)-1].awaitConfirmation(ctx) // confirming the last subscription confirms all earlier ones
	}
	if err != nil {
		for _, s := range added {
			l.Remove(s.interest.pattern.kind, s.interest.pattern.text)
		}
	}
	return err
}

// Remove ends the subscription to a pattern, if l has it. Its pending messages are discarded.
func (l *Listener) Remove(kind PatternKind, text string) {
	key := interestKey{kind: kind, pattern: text}
	if s := l.subscriptions[key]; s != nil {
		delete(l.subscriptions, key)
		s.Close()
	}
}

// Patterns returns the patterns of l, in no order.
func (l *Listener) Patterns() iter.Seq[Pattern] {
	return func(yield func(Pattern) bool) {
		for _, s := range l.subscriptions {
			if !yield(s.interest.pattern) {
				return
			}
		}
	}
}

// Wait blocks until Take may have something to return, or until tick fires. See
// [Subscription.Wait].
func (l *Listener) Wait(ctx context.Context, tick <-chan time.Time) (isTick bool, _ error) {
	return l.hub.wait(ctx, l.mailbox, tick)
}

// Take returns the next page of messages, and the gap before them. Either may be nil.
func (l *Listener) Take() (gap *Gap, heard []Match) {
	gap = l.hub.take(l.mailbox, func(chunks []mailboxItem) {
		for _, it := range chunks {
			if in := it.to.interest; l.subscriptions[in.key()] == it.to {
				heard = append(heard, Match{&in.pattern, &it.chunk.Batch})
			}
		}
	})
	return gap, heard
}

// Close ends all subscriptions of l. Call it once.
func (l *Listener) Close() {
	for _, s := range l.subscriptions {
		s.Close()
	}
	l.hub.mu.Lock()
	defer l.hub.mu.Unlock()
	l.hub.closeMailboxLocked(l.mailbox)
}
