package command

import (
	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

var xgroupCommands = subcommands{
	"create":         {-5, "key group id|$ [MKSTREAM] [ENTRIESREAD count]", createGroup},
	"createconsumer": {5, "key group consumer", createConsumer},
	"delconsumer":    {5, "key group consumer", deleteConsumer},
	"destroy":        {4, "key group", destroyGroup},
	"setid":          {-5, "key group id|$ [ENTRIESREAD count]", setGroupID},
}

const errNoStream Refusal = "ERR The XGROUP subcommand requires the key to exist. " +
	"Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically."

// namedGroup returns the stream and the group that a subcommand of XGROUP or XINFO names. Both have to exist.
func (c *call) namedGroup(withoutKey Refusal) (value.Stream, value.ConsumerGroup) {
	s, found := load[value.Stream](c, 2)
	c.require(found, withoutKey)
	g, found := s.Group(c.args[3])
	if !found {
		c.fail(refusalf("NOGROUP No such consumer group '%s' for key name '%s'", quoted(c.args[3]), quoted(c.args[2])))
	}
	return s, g
}

// groupOptions reads the options of XGROUP CREATE and XGROUP SETID.
func (c *call) groupOptions(isCreate bool) (read int64, makesStream bool) {
	read = value.Unknown
	for i := 5; c.has(i); i++ {
		switch word := c.word(i); {
		case word == "mkstream" && isCreate:
			makesStream = true
		case word == "entriesread" && c.has(i+1):
			read = c.integer(i + 1)
			i++
			c.require(read >= value.Unknown, "ERR value for ENTRIESREAD must be positive or -1")
		default:
			c.requireSubcommandSyntax(false)
		}
	}
	return read, makesStream
}

func createGroup(c *call) resp.Reply {
	read, makesStream := c.groupOptions(true)
	s, found := load[value.Stream](c, 2)
	c.require(found || makesStream, errNoStream)
	c.requireSubcommandSyntax(!c.has(8))
	g, found := s.Group(c.args[3])
	g.Last = s.Last
	g.Read = read
	if c.args[4] != "$" {
		g.Last = c.streamID(4)
	}
	c.require(!found, "BUSYGROUP Consumer Group name already exists")
	c.update(2, s.WithGroup(g))
	return resp.OK()
}

func setGroupID(c *call) resp.Reply {
	read, _ := c.groupOptions(false)
	s, g := c.namedGroup(errNoStream)
	c.requireSubcommandSyntax(!c.has(7))
	g.Last = s.Last
	g.Read = read
	if c.args[4] != "$" {
		g.Last = c.idOrEnd(c.args[4], 0)
	}
	c.update(2, s.WithGroup(g))
	return resp.OK()
}

func destroyGroup(c *call) resp.Reply {
	s, found := load[value.Stream](c, 2)
	c.require(found, errNoStream)
	g, found := s.Group(c.args[3])
	if found {
		c.update(2, s.WithoutGroup(g))
	}
	return oneIf(found)
}

func createConsumer(c *call) resp.Reply {
	s, g := c.namedGroup(errNoStream)
	consumer, found := s.Consumer(g, c.args[4])
	consumer.Seen = c.milliseconds()
	if !found {
		c.update(2, s.WithConsumer(g, consumer))
	}
	return oneIf(!found)
}

func deleteConsumer(c *call) resp.Reply {
	s, g := c.namedGroup(errNoStream)
	consumer, found := s.Consumer(g, c.args[4])
	if found {
		c.update(2, s.WithoutConsumer(g, consumer, c.mayContinue))
	}
	return resp.Integer(allPendingAt(s, g, consumer).Len())
}
