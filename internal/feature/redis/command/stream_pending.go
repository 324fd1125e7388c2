package command

import (
	"math"
	"strconv"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// streamAndGroup returns the stream at the key in argument i, and the named consumer group. If the
// group is missing, the call fails with a NOGROUP error that ends with errorSuffix.
func (c *call) streamAndGroup(i int, name, errorSuffix string) (value.Stream, value.ConsumerGroup) {
	s, _ := load[value.Stream](c, i)
	g, found := s.Group(name)
	if !found {
		c.fail(refusalf("NOGROUP No such key '%s' or consumer group '%s'%s",
			quoted(c.args[i]), quoted(name), errorSuffix))
	}
	return s, g
}

func allPending(s value.Stream, g value.ConsumerGroup) value.StreamRange[value.PendingEntry] {
	return s.Pending(g, value.StreamID{}, value.MaxStreamID)
}

func allPendingAt(
	s value.Stream, g value.ConsumerGroup, consumer value.Consumer,
) value.StreamRange[value.PendingEntry] {
	return s.PendingAt(g, consumer, value.StreamID{}, value.MaxStreamID)
}

func xack(c *call) resp.Reply {
	s, _ := load[value.Stream](c, 1)
	g, found := s.Group(c.args[2])
	count := 0
	for i := 3; found && c.has(i) && c.mayContinue(); i++ {
		if without, wasPending := s.WithoutDelivery(g, c.streamID(i)); wasPending {
			s, count = without, count+1
		}
	}
	if count > 0 {
		c.update(1, s)
	}
	return resp.Integer(count)
}

func xpending(c *call) resp.Reply {
	if !c.has(3) {
		return c.summarizePending()
	}
	if !c.has(5) || c.has(9) {
		return c.fail(ErrSyntax)
	}
	i, idleMin := 3, int64(0)
	if c.word(i) == "idle" {
		i = 5
		idleMin = c.integer(4)
		if !c.has(7) {
			return c.fail(ErrSyntax)
		}
	}
	count := c.integer(i + 2)
	first := c.idBound(i, front)
	last := c.idBound(i+1, back)
	s, g := c.streamAndGroup(1, c.args[2], "")
	pending := s.Pending(g, first, last)
	if c.has(i + 3) {
		consumer, _ := s.Consumer(g, c.args[i+3])
		pending = s.PendingAt(g, consumer, first, last)
	}
	var found []resp.Reply
	for d := range pending.All() {
		if int64(len(found)) >= count || !c.mayContinue() {
			break
		}
		if idle := c.since(d.Time); idle >= idleMin {
			entry := resp.Array(idReply(d.ID), resp.Bulk(s.Owner(d)), resp.Integer(idle), resp.Integer(d.Count))
			found = append(found, c.countReply(entry))
		}
	}
	return resp.Array(found...)
}

func (c *call) summarizePending() resp.Reply {
	s, g := c.streamAndGroup(1, c.args[2], "")
	pending := allPending(s, g)
	if pending.Len() == 0 {
		return resp.Array(resp.Integer(0), resp.Null(), resp.Null(), resp.NullArray())
	}
	var owners []resp.Reply
	for consumer := range s.Consumers(g).All() {
		if !c.mayContinue() {
			break
		}
		if count := allPendingAt(s, g, consumer).Len(); count > 0 {
			owners = append(owners, c.countReply(resp.Bulks([]string{consumer.Name, strconv.Itoa(count)})))
		}
	}
	first := idReply(pending.At(0).ID)
	last := idReply(pending.At(pending.Len() - 1).ID)
	return resp.Array(resp.Integer(pending.Len()), first, last, resp.Array(owners...))
}

// numberFor parses argument i of XCLAIM or XAUTOCLAIM as an integer. The other parameters name the
// argument and the command in the error.
func (c *call) numberFor(i int, what, command string) int64 {
	return c.atLeast(i, math.MinInt64, Refusal("ERR Invalid "+what+" argument for "+command))
}

func xclaim(c *call) resp.Reply {
	s, g := c.streamAndGroup(1, c.args[2], "")
	v, now := c.updateConsumer(s, g, c.args[3]), c.milliseconds()
	how := claimOptions{idleMin: c.numberFor(4, "min-idle-time", "XCLAIM"), time: now, count: -1}
	isForced := false
	var ids []value.StreamID
	for _, text := range c.args[5:] {
		id, ok := parseStreamID(text, 0)
		if !ok {
			break
		}
		ids = append(ids, id)
	}
	last := g.Last
	for i := 5 + len(ids); c.has(i); i++ {
		switch word := c.word(i); {
		case word == "force":
			isForced = true
		case word == "justid":
			how.justID = true
		case word == "idle" && c.has(i+1):
			how.time = now - c.numberFor(i+1, "IDLE option", "XCLAIM")
			i++
		case word == "time" && c.has(i+1):
			how.time = c.numberFor(i+1, "TIME option", "XCLAIM")
			i++
		case word == "retrycount" && c.has(i+1):
			how.count = c.numberFor(i+1, "RETRYCOUNT option", "XCLAIM")
			i++
		case word == "lastid" && c.has(i+1):
			last = c.streamID(i + 1)
			i++
		default:
			return c.fail(refusalf("ERR Unrecognized XCLAIM option '%s'", quoted(c.args[i])))
		}
	}
	if how.time < 0 || how.time > now {
		how.time = now
	}
	if g.Last.Below(last) {
		v.group.Last, v.mustStore = last, true
	}
	var claimed []resp.Reply
	for i := 0; i < len(ids) && c.mayContinue(); i++ {
		d, isPending := v.stream.Delivery(g, ids[i])
		how := how
		if !isPending {
			d.Count, how.idleMin = 1, 0
		}
		if isPending || isForced {
			if reply, isTaken, _ := v.claim(d, how); isTaken {
				claimed = append(claimed, reply)
			}
		}
	}
	v.end(1)
	return resp.Array(claimed...)
}

func xautoClaim(c *call) resp.Reply {
	const attemptsPerClaim, countMax = 10, math.MaxInt64 / 16
	how := claimOptions{idleMin: c.numberFor(4, "min-idle-time", "XAUTOCLAIM"), time: c.milliseconds(), count: -1}
	first, count := c.idBound(5, front), int64(100)
	for i := 6; c.has(i); i++ {
		switch word := c.word(i); {
		case word == "count" && c.has(i+1):
			const errCount = "ERR COUNT must be > 0"
			count = c.atLeast(i+1, 1, errCount)
			i++
			c.require(count <= countMax, errCount)
		case word == "justid":
			how.justID = true
		default:
			c.fail(ErrSyntax)
		}
	}
	s, g := c.streamAndGroup(1, c.args[2], "")
	v := c.updateConsumer(s, g, c.args[3])
	var next value.StreamID
	var claimed, deleted []resp.Reply
	attemptsLeft := count * attemptsPerClaim
	for d := range s.Pending(g, first, value.MaxStreamID).All() {
		attemptsLeft--
		if attemptsLeft < 0 || int64(len(claimed)+len(deleted)) == count || !c.mayContinue() {
			next = d.ID
			break
		}
		if reply, isTaken, isDeleted := v.claim(d, how); isTaken {
			claimed = append(claimed, reply)
		} else if isDeleted {
			deleted = append(deleted, idReply(d.ID))
		}
	}
	v.end(1)
	return resp.Array(idReply(next), resp.Array(claimed...), resp.Array(deleted...))
}
