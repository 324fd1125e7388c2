package command

import (
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/value"
)

// A visit is what one command does to a stream for one consumer.
type visit struct {
	*call
	stream   value.Stream
	group    value.Group
	consumer value.Consumer
	// mustStore says that more has changed than the time at which the consumer was seen.
	mustStore bool
}

// seenWithin is after how many milliseconds it is worth a write that a consumer has asked in vain. Idle ones keep asking.
const seenWithin = 5000

// visit begins a visit, and creates the consumer if the group lacks it.
func (c *call) visit(s value.Stream, g value.Group, name string) *visit {
	consumer, found := s.Consumer(g, name)
	mustStore := !found || c.since(consumer.Seen) >= seenWithin
	consumer.Seen = c.milliseconds()
	return &visit{c, s, g, consumer, mustStore}
}

// end stores the changes at the key in argument i.
func (v *visit) end(i int) {
	if v.mustStore && !v.failed() {
		v.update(i, v.stream.WithGroup(v.group).WithConsumer(v.group, v.consumer))
	}
}

// deliver returns the group's next entry, which becomes pending unless noAck.
func (v *visit) deliver(e value.StreamEntry, noAck bool) resp.Reply {
	if v.group.Read != value.Unknown && !hasGapsFrom(v.stream, v.group.Last) && !v.group.Last.Below(v.stream.First()) {
		v.group.Read++
	} else if v.stream.Added > 0 {
		v.group.Read = addedUpTo(v.stream, e.ID)
	}
	if v.group.Last, v.mustStore = e.ID, true; !noAck {
		d, _ := v.stream.Delivery(v.group, e.ID) // there is one if XGROUP SETID has gone back
		d.Time, d.Count = v.milliseconds(), 1
		v.take(d)
	}
	return entryReply(e)
}

// take makes an entry pending at the consumer.
func (v *visit) take(d value.Delivery) {
	v.stream, v.consumer.Active, v.mustStore = v.stream.WithDelivery(v.group, v.consumer, d), v.milliseconds(), true
}

// deliverAgain returns an entry that is pending at the consumer. One that was deleted has no fields.
func (v *visit) deliverAgain(d value.Delivery) resp.Reply {
	e, found := v.stream.Entry(d.ID)
	if !found {
		return resp.Array(idReply(d.ID), resp.NullArray())
	}
	d.Time, d.Count = v.milliseconds(), d.Count+1
	v.stream, v.mustStore = v.stream.WithDelivery(v.group, v.consumer, d), true
	return entryReply(e)
}

// A claim is the options of XCLAIM or XAUTOCLAIM.
type claim struct {
	idleMin int64
	// Time and count are what a delivery gets. With a negative count, it keeps counting.
	time, count int64
	justID      bool
}

// claim takes a delivery over if it has been idle for long enough. It drops the delivery if its entry was deleted.
func (v *visit) claim(d value.Delivery, how claim) (_ resp.Reply, isTaken, isDeleted bool) {
	e, found := v.stream.Entry(d.ID)
	if !found {
		v.stream, isDeleted = v.stream.WithoutDelivery(v.group, d.ID)
		v.mustStore = v.mustStore || isDeleted
	}
	if !found || v.since(d.Time) < how.idleMin {
		return resp.Reply{}, false, isDeleted
	}
	if d.Time = how.time; how.count >= 0 {
		d.Count = how.count
	} else if !how.justID {
		d.Count++
	}
	if v.take(d); how.justID {
		return idReply(d.ID), true, false
	}
	return v.counted(entryReply(e)), true, false
}
