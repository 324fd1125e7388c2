package topic

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/peer/peerpb"
)

const (
	// The pause before reconnecting to a member doubles from redialMin to redialMax.
	redialMin, redialMax = 50 * time.Millisecond, 2 * time.Second
	// changesMax bounds the subscription changes in one message to another member, and so the time
	// for which the receiver holds its lock.
	changesMax = 512
)

// keepLinked redials the member whenever its link ends, until ctx ends or the member has left.
func (src *sourceMember) keepLinked(ctx context.Context) {
	defer src.cancel()
	backoff := clock.Backoff{Min: redialMin, Max: redialMax}
	for pause := redialMin; ; pause = backoff.Next(pause) {
		began := clock.Now()
		err := src.link(ctx)
		if !src.unlink() {
			return
		}
		src.hub.config.Logger.Debug("no link for topics", "member", src.name, "error", err)
		if clock.Now().Sub(began) > 2*redialMax {
			pause = redialMin
		}
		select {
		case <-time.After(pause/2 + rand.N(pause/2)):
		case <-src.redial:
			pause = redialMin
		case <-ctx.Done():
			return
		}
	}
}

// link connects to the member and receives its messages until the connection fails. It returns that
// error.
func (src *sourceMember) link(ctx context.Context) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	link, err := src.hub.config.Dial(ctx, src.id)
	if err != nil {
		return err
	}
	queued := make(chan uint64, 1) // has the latest position that is not acknowledged yet
	sending.Go(func() {
		if err := src.sendInterests(ctx, link, queued); !errors.Is(err, io.EOF) { // after io.EOF, Recv has the reason
			cancel()
		}
	})
	for err == nil {
		var frame *peerpb.Deliveries
		if frame, err = link.Recv(); err == nil {
			err = src.receive(frame)
		}
		if err == nil && frame.Position != 0 {
			select {
			case <-queued:
			default:
			}
			queued <- frame.Position
		}
	}
	return err
}

func (src *sourceMember) recordChangeLocked(key interestKey, hasShrunk bool) {
	if src.unsent != nil {
		src.unsent[key] = src.unsent[key] || hasShrunk
		signal(src.changed)
	}
}

// sendInterests sends all local subscriptions to the other member, and then keeps sending changes
// to them. In between, it acknowledges the positions from the channel. Each frame sets
// Acknowledges, because a member of release 0.8 waits for acknowledgements only then.
func (src *sourceMember) sendInterests(ctx context.Context, link DialedLink, queued <-chan uint64) error {
	for {
		changes, serial := src.takeChanges()
		for ; len(changes) > changesMax; changes = changes[changesMax:] {
			if err := link.Send(&peerpb.Interests{Changes: changes[:changesMax], Acknowledges: true}); err != nil {
				return err
			}
		}
		if err := link.Send(&peerpb.Interests{Changes: changes, Serial: serial, Acknowledges: true}); err != nil {
			return err
		}
		if err := src.acknowledgeUntilChange(ctx, link, queued); err != nil {
			return err
		}
	}
}

func (src *sourceMember) acknowledgeUntilChange(ctx context.Context, link DialedLink, queued <-chan uint64) error {
	for {
		select {
		case position := <-queued:
			if err := link.Send(&peerpb.Interests{Acknowledged: position}); err != nil {
				return err
			}
		case <-src.changed:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// takeChanges returns the subscription changes not yet sent on this link, and the number of the latest subscription.
func (src *sourceMember) takeChanges() (changes []*peerpb.Interest, serial uint64) {
	h := src.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	add := func(key interestKey, hasShrunk bool) {
		change := &peerpb.Interest{
			Kind:      uint32(key.kind),
			Pattern:   []byte(key.pattern),
			Queue:     key.queue,
			HasShrunk: hasShrunk,
		}
		if in := h.mu.own[key]; in != nil {
			change.Subscribers = uint32(in.subscribers)
		}
		changes = append(changes, change)
	}
	if src.unsent == nil {
		for key := range h.mu.own {
			add(key, false)
		}
	}
	for key, hasShrunk := range src.unsent {
		add(key, hasShrunk)
	}
	src.unsent = make(map[interestKey]bool)
	return changes, h.mu.serial
}

// receive handles a frame from the other member, and delivers its messages to the local
// subscribers.
func (src *sourceMember) receive(frame *peerpb.Deliveries) error {
	h := src.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.sources[src.id] != src {
		return context.Canceled
	}
	if frame.HasDropped {
		h.postGapToTopicsLocked(frame.Dropped, "the connection from member "+src.name+" was too slow")
	}
	if frame.Overtaken != nil {
		h.postOvertakenLocked(frame.Overtaken)
	}
	if frame.ShrunkQueue != "" {
		h.postGapToQueueLocked(frame.ShrunkQueue)
	}
	if frame.Confirmed != 0 {
		src.checkExemptionLocked(frame.UnusedStart)
		src.confirmLocked(frame.Confirmed)
	}
	if frame.NextStart != 0 {
		src.exemptStoppedLocked(frame.NextStart)
		return errStopping // close the link, which the stopping member is waiting for
	}
	now := h.config.TimeOfDay().Earliest.UnixMilli()
	for _, d := range frame.Deliveries {
		if err := Check(d.Topic, d.Messages...); err != nil {
			return err
		}
		isOverdue := d.AwaitedUntil != 0 && now >= d.AwaitedUntil
		from := chunkOrigin{source: src, confirmed: src.confirmed, isLate: frame.IsLate || isOverdue}
		b := Batch{d.Topic, d.Messages, d.Publisher, d.Epoch, d.IsSharded}
		most := h.chunkMessagesMaxLocked(&b, d.IsOrdered)
		for len(b.Messages) > 0 {
			r := b.cutChunk(most)
			r.isOrdered = d.IsOrdered
			h.deliverLocked(r, d.Queues, from)
		}
	}
	return nil
}

// chunkMessagesMaxLocked returns how many messages of a delivery may be posted together. A client with
// two matching subscriptions has to get both copies of an ordered message before the next message.
func (h *Hub) chunkMessagesMaxLocked(b *Batch, isOrdered bool) int {
	if !isOrdered || len(b.Messages) == 1 {
		return MessagesMax
	}
	matches := h.mu.index.appendMatches(make([]*interest, 0, 8), b)
	matches = slices.DeleteFunc(matches, func(in *interest) bool { return in.link != nil })
	if len(matches) > 1 {
		return 1
	}
	return MessagesMax
}
