package command

import (
	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// A consumerUpdate collects the changes that one command makes to a stream on behalf of one
// consumer.
type consumerUpdate struct {
	*call
	stream   value.Stream
	group    value.ConsumerGroup
	consumer value.Consumer
	// mustStore is set if the stream must be written back. A small change of the consumer's seen-time
	// alone does not set it.
	mustStore bool
}

// seenWithin is the age in milliseconds at which a consumer's seen-time is rewritten even though
// nothing else changed. Idle consumers keep polling, and a write for each poll would be wasteful.
const seenWithin = 5000

// updateConsumer begins a consumerUpdate, and creates the consumer if the group lacks it.
func (c *call) updateConsumer(s value.Stream, g value.ConsumerGroup, name string) *consumerUpdate {
	consumer, found := s.Consumer(g, name)
	mustStore := !found || c.since(consumer.Seen) >= seenWithin
	consumer.Seen = c.milliseconds()
	return &consumerUpdate{c, s, g, consumer, mustStore}
}

// end stores the changes at the key in argument i.
func (u *consumerUpdate) end(i int) {
	if u.mustStore && !u.failed() {
		u.update(i, u.stream.WithGroup(u.group).WithConsumer(u.group, u.consumer))
	}
}

// deliver advances the consumer group past e and returns e as a reply. Unless noAck is set, it adds
// e to the consumer's pending entries.
func (u *consumerUpdate) deliver(e value.StreamEntry, noAck bool) resp.Reply {
	if u.group.Read != value.Unknown && !hasGapsFrom(u.stream, u.group.Last) && !u.group.Last.Below(u.stream.First()) {
		u.group.Read++
	} else if u.stream.Added > 0 {
		u.group.Read = addedUpTo(u.stream, e.ID)
	}
	u.group.Last = e.ID
	u.mustStore = true
	if !noAck {
		d, _ := u.stream.Delivery(u.group, e.ID) // the entry may already be pending if XGROUP SETID rewound the group
		d.Time = u.milliseconds()
		d.Count = 1
		u.take(d)
	}
	return entryReply(e)
}

// take adds d to the consumer's pending entries, and marks the consumer as active.
func (u *consumerUpdate) take(d value.PendingEntry) {
	u.stream = u.stream.WithDelivery(u.group, u.consumer, d)
	u.consumer.Active = u.milliseconds()
	u.mustStore = true
}

// deliverAgain redelivers an entry that is pending at the consumer. A deleted entry is returned
// without fields.
func (u *consumerUpdate) deliverAgain(d value.PendingEntry) resp.Reply {
	e, found := u.stream.Entry(d.ID)
	if !found {
		return resp.Array(idReply(d.ID), resp.NullArray())
	}
	d.Time = u.milliseconds()
	d.Count++
	u.stream = u.stream.WithDelivery(u.group, u.consumer, d)
	u.mustStore = true
	return entryReply(e)
}

// claimOptions holds the options of XCLAIM or XAUTOCLAIM.
type claimOptions struct {
	idleMin int64
	// time and count become the delivery time and count of a claimed entry. If count is negative, the
	// old count is incremented instead, unless justID is set.
	time, count int64
	justID      bool
}

// claim transfers the pending entry d to this consumer if d has been idle for at least how.idleMin.
// If the stream entry was deleted, claim removes d from the pending entries instead.
func (u *consumerUpdate) claim(d value.PendingEntry, how claimOptions) (_ resp.Reply, isTaken, isDeleted bool) {
	e, found := u.stream.Entry(d.ID)
	if !found {
		u.stream, isDeleted = u.stream.WithoutDelivery(u.group, d.ID)
		u.mustStore = u.mustStore || isDeleted
	}
	if !found || u.since(d.Time) < how.idleMin {
		return resp.Reply{}, false, isDeleted
	}
	d.Time = how.time
	if how.count >= 0 {
		d.Count = how.count
	} else if !how.justID {
		d.Count++
	}
	u.take(d)
	if how.justID {
		return idReply(d.ID), true, false
	}
	return u.countReply(entryReply(e)), true, false
}
