package topic

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/peer/peerpb"
)

// deliveryLink carries messages from this member to a subscribing member, which has dialed the
// link. The hub's lock guards its fields.
type deliveryLink struct {
	mailbox   *mailbox
	interests map[interestKey]*interest
	closed    chan struct{}
	acks      acknowledgementState
}

var errTooManyInterests = errors.New("the members subscribe to more topics and patterns than fit into this member's --memory")

// Serve sends another member the messages that it asks for, until the link breaks. The function
// hangUp must close the link and cancel ctx.
func (h *Hub) Serve(ctx context.Context, link AcceptedLink, hangUp context.CancelCauseFunc) {
	o := h.openDeliveryLink()
	if o == nil {
		hangUp(errStopping)
		return
	}
	var sending sync.WaitGroup
	sending.Go(func() { hangUp(h.sendDeliveries(ctx, o, link)) })
	var err error
	for err == nil {
		var frame *peerpb.Interests
		if frame, err = link.Recv(); err == nil && frame.Invitation != nil {
			err = h.accept(ctx, frame.Invitation)
		}
		if err == nil {
			err = h.applyInterests(o, frame)
		}
	}
	if err == errTooManyInterests {
		event.TopicsFull.Report(h.config.Logger, "patterns", h.Stats().Interests)
	}
	hangUp(err)
	sending.Wait()
	h.closeDeliveryLink(o)
}

// openDeliveryLink registers a new link to a subscribing member. It returns nil once Hub.Finish has
// been called.
func (h *Hub) openDeliveryLink() *deliveryLink {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.isFinished {
		return nil
	}
	o := &deliveryLink{
		mailbox:   h.openMailboxLocked(),
		interests: make(map[interestKey]*interest),
		closed:    make(chan struct{}),
	}
	o.mailbox.isOfLink = true
	h.mu.deliveryLinks[o] = struct{}{}
	return o
}

func (h *Hub) sendDeliveries(ctx context.Context, o *deliveryLink, link AcceptedLink) error {
	for {
		select {
		case <-o.mailbox.ready:
		case <-ctx.Done():
			return ctx.Err()
		}
		frame := new(peerpb.Deliveries)
		h.mu.Lock()
		frame.IsLate = o.mailbox.removed < o.acks.lateUpTo
		first := h.takeLocked(o.mailbox, func(chunks []mailboxItem) { frame.Deliveries = deliveriesOf(chunks) })
		if o.acks.asked < o.acks.wanted {
			o.acks.asked = o.mailbox.removed
			frame.Position = o.acks.asked
		}
		h.mu.Unlock()
		frame.Confirmed = first.confirmed
		frame.HasDropped = first.gap != nil
		frame.Dropped = first.dropped.proto()
		frame.Overtaken = first.overtaken.proto()
		frame.ShrunkQueue = first.shrunkQueue
		frame.UnusedStart = first.unusedStart
		frame.NextStart = first.nextStart
		if err := link.Send(frame); err != nil {
			return err
		}
	}
}

// deliveriesOf returns the deliveries for a frame. Consecutive ordered messages of a topic share one,
// which saves both members more time than the acknowledgements cost. The receiver interleaves them
// for overlapping subscriptions; see chunkMessagesMaxLocked.
func deliveriesOf(chunks []mailboxItem) []*peerpb.Delivery {
	var all []*peerpb.Delivery
	for len(chunks) > 0 {
		first := chunks[0]
		r := first.chunk
		messages := slices.Clip(r.Messages)
		chunks = chunks[1:]
		for len(chunks) > 0 && canJoin(first, chunks[0]) && len(messages)+len(chunks[0].chunk.Messages) <= MessagesMax {
			messages = append(messages, chunks[0].chunk.Messages...)
			chunks = chunks[1:]
		}
		all = append(all, &peerpb.Delivery{
			Topic:        r.Topic,
			Messages:     messages,
			Publisher:    r.Publisher,
			Epoch:        r.Epoch,
			Queues:       first.queues,
			IsSharded:    r.IsSharded,
			IsOrdered:    r.isOrdered,
			AwaitedUntil: first.awaitedUntil,
		})
	}
	return all
}

// canJoin reports whether two items differ only in their messages. Those of queue groups stay apart,
// so that each may go to another subscriber.
func canJoin(a, b mailboxItem) bool {
	x, y := a.chunk, b.chunk
	areOrdered := x.isOrdered && y.isOrdered && a.awaitedUntil == b.awaitedUntil
	haveSameTopic := x.IsSharded == y.IsSharded && bytes.Equal(x.Topic, y.Topic)
	return areOrdered && haveSameTopic && len(a.queues) == 0 && len(b.queues) == 0
}

func (h *Hub) applyInterests(o *deliveryLink, frame *peerpb.Interests) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	o.acks.record(frame.Acknowledged)
	for _, change := range frame.Changes {
		if err := h.applyLocked(o, change); err != nil {
			return err
		}
	}
	if frame.Serial != 0 {
		h.postLocked(o.mailbox, mailboxItem{
			control: &controlMessage{confirmed: frame.Serial, unusedStart: h.unusedStartLocked()},
		})
	}
	return nil
}

func (h *Hub) applyLocked(o *deliveryLink, change *peerpb.Interest) error {
	key := interestKey{PatternKind(change.Kind), string(change.Pattern), change.Queue}
	in := o.interests[key]
	if in == nil {
		pattern, err := key.kind.Parse(key.pattern)
		if err := cmp.Or(err, checkQueue(key.queue)); err != nil {
			return err
		}
		if h.mu.index.bytes+key.bytes() > h.limits.interestBytes {
			return errTooManyInterests
		}
		// Inherit wasChosen ("may have been sent messages") from the queue group's other subscribers at
		// the same member. That member picks the recipient itself, so it may give the new subscriber
		// messages that are already in flight.
		isInUse := slices.ContainsFunc(h.mu.index.byQueue[key.queue], func(other *interest) bool {
			return other.link == o && other.wasChosen
		})
		in = &interest{pattern: pattern, queue: key.queue, link: o, wasChosen: isInUse}
		o.interests[key] = in
		h.mu.index.add(in)
	}
	in.subscribers = int(change.Subscribers)
	if in.subscribers == 0 {
		delete(o.interests, key)
		h.mu.index.remove(in)
	}
	if change.HasShrunk {
		h.shrinkLocked(in)
	}
	return nil
}

func (h *Hub) closeDeliveryLink(o *deliveryLink) {
	h.mu.Lock()
	defer h.mu.Unlock()
	chosen := make(map[string]*interest) // one subscription for each queue that was sent messages over this link
	for _, in := range o.interests {
		h.mu.index.remove(in)
		if in.wasChosen {
			chosen[in.queue] = in
		}
	}
	h.closeMailboxLocked(o.mailbox)
	delete(h.mu.deliveryLinks, o)
	close(o.closed)
	o.acks.endWaits(o.mailbox.end()) // the end of the link is a gap for its subscribers
	for _, in := range chosen {
		h.shrinkLocked(in)
	}
}
