package command

import (
	"strconv"

	"github.com/ringd/ringd/internal/format/resp"
)

// The commands in this file access no keys. They are implemented in this package because they may
// appear inside MULTI and scripts.

func ping(c *call) resp.Reply {
	c.requireArity(!c.has(2))
	if c.has(1) {
		return echo(c)
	}
	return resp.Status("PONG")
}

func echo(c *call) resp.Reply { return resp.Bulk(c.args[1]) }

func reportTime(c *call) resp.Reply {
	return resp.Bulks([]string{strconv.FormatInt(c.Now.Unix(), 10), strconv.Itoa(c.Now.Nanosecond() / 1000)})
}

func selectDatabase(c *call) resp.Reply {
	if db := c.database(1); !c.failed() {
		c.DB = db
	}
	return resp.OK()
}

// unwatch implements UNWATCH inside MULTI, where it is a no-op: EXEC has already checked the
// watched keys, and unwatches them when it ends.
func unwatch(*call) resp.Reply { return resp.OK() }

// These limits match those of ringd's topics, on which Redis pub/sub is built. PUBLISH checks them
// early, because messages are sent after the commit, when it is too late to fail.
const channelBytesMax, messageBytesMax = 1 << 10, 1 << 20

// publish implements PUBLISH and SPUBLISH inside MULTI or a script. It queues the message to be
// sent after the commit, and therefore reports 0 receivers.
func publish(c *call) resp.Reply {
	if len(c.args[1]) > channelBytesMax || len(c.args[2]) > messageBytesMax {
		return c.fail(OwnRefusal(refusalf("ERR can't publish: the channel name is longer than %d bytes, or the message is longer than %d bytes",
			channelBytesMax, messageBytesMax)))
	}
	c.Messages = append(c.Messages, Message{Channel: c.args[1], Payload: c.args[2], Sharded: c.row.Name == "spublish"})
	return resp.Integer(0)
}

func listKeys(c *call) resp.Reply {
	reply, err := c.List(c.args)
	c.fail(err)
	return reply
}
