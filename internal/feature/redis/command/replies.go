package command

import (
	"iter"

	"github.com/ringd/ringd/internal/format/resp"
)

// oneIf returns the integer reply 1 if condition is true, and 0 otherwise. Redis commands report
// booleans this way even in RESP3.
func oneIf(condition bool) resp.Reply {
	if condition {
		return resp.Integer(1)
	}
	return resp.Integer(0)
}

func bulkOrNull[S ~string](text S, found bool) resp.Reply {
	if !found {
		return resp.Null()
	}
	return resp.Bulk(string(text))
}

func doubleOrNull(f float64, found bool) resp.Reply {
	if !found {
		return resp.Null()
	}
	return resp.Double(f)
}

// arrayOf returns an array with a reply for each item.
func arrayOf[T any](items []T, reply func(T) resp.Reply) resp.Reply {
	elements := make([]resp.Reply, len(items))
	for i, item := range items {
		elements[i] = reply(item)
	}
	return resp.Array(elements...)
}

// gather is like arrayOf, but fails the call if the reply grows too large or the time runs out.
func gather[T any](c *call, items iter.Seq[T], reply func(T) resp.Reply) resp.Reply {
	var elements []resp.Reply
	for item := range items {
		if !c.mayContinue() {
			break
		}
		elements = append(elements, c.countReply(reply(item)))
	}
	return resp.Array(elements...)
}

// countReply adds the size of part to that of the call's reply, and returns part. It fails the call
// if the total exceeds repliesBytesMax.
func (c *call) countReply(part resp.Reply) resp.Reply {
	c.replyBytes += part.Size()
	if c.repliesBytes+c.replyBytes > repliesBytesMax {
		c.fail(errReplySize)
	}
	return part
}

func setOf(members []string) resp.Reply { return resp.Set(resp.Bulks(members).Elements...) }
