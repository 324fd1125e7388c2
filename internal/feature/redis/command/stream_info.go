package command

import (
	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

var xinfoCommands = subcommands{
	"consumers": {4, "key group", describeConsumers},
	"groups":    {3, "key", describeGroups},
	"stream":    {-3, "key [FULL [COUNT count]]", describeStream},
}

// The XINFO fields entries-read and lag imitate Redis, which derives them from counters and may
// report them as unknown after XDEL. ringd does the same, although it could count the entries
// exactly.

// hasGapsFrom reports whether XDEL may have deleted an entry at or after id.
func hasGapsFrom(s value.Stream, id value.StreamID) bool {
	return s.Len() > 0 && !s.MaxDeleted.IsZero() && !s.MaxDeleted.Below(id)
}

// addedUpTo returns the number of entries ever added to s up to and including id, or value.Unknown
// if the stream's counters don't determine it.
func addedUpTo(s value.Stream, id value.StreamID) int64 {
	switch trimmed := s.Added - int64(s.Len()); {
	case s.Added == 0, id == s.Last, s.Len() == 0 && id.Below(s.Last):
		return s.Added
	case s.Last.Below(id), !id.IsZero() && id.Below(s.MaxDeleted), hasGapsFrom(s, s.First()):
	case id.Below(s.First()):
		return trimmed
	case id == s.First():
		return trimmed + 1
	}
	return value.Unknown
}

// lag returns the number of entries in s not yet delivered to consumer group g, or null if that is
// unknown.
func lag(s value.Stream, g value.ConsumerGroup) resp.Reply {
	if s.Added == 0 || s.Len() == 0 {
		return resp.Integer(0)
	}
	if first := s.First(); g.Last.Below(first) && s.MaxDeleted.Below(first) {
		return resp.Integer(s.Len())
	}
	if g.Read == value.Unknown || hasGapsFrom(s, g.Last) {
		g.Read = addedUpTo(s, g.Last)
	}
	if g.Read == value.Unknown {
		return resp.Null()
	}
	return resp.Integer(s.Added - g.Read)
}

func entriesRead(g value.ConsumerGroup) resp.Reply {
	if g.Read == value.Unknown {
		return resp.Null()
	}
	return resp.Integer(g.Read)
}

// An infoField is one name and value in an XINFO reply.
type infoField struct {
	name  string
	reply resp.Reply
}

func description(properties []infoField) resp.Reply {
	elements := make([]resp.Reply, 0, 2*len(properties))
	for _, p := range properties {
		elements = append(elements, resp.Bulk(p.name), p.reply)
	}
	return resp.Map(elements...)
}

func describeConsumers(c *call) resp.Reply {
	s, g := c.namedGroup(errNoKey)
	return gather(c, s.Consumers(g).All(), func(consumer value.Consumer) resp.Reply {
		inactive := int64(value.Unknown)
		if consumer.Active != value.Unknown {
			inactive = c.since(consumer.Active)
		}
		return description([]infoField{
			{"name", resp.Bulk(consumer.Name)},
			{"pending", resp.Integer(allPendingAt(s, g, consumer).Len())},
			{"idle", resp.Integer(c.since(consumer.Seen))},
			{"inactive", resp.Integer(inactive)},
		})
	})
}

func describeGroups(c *call) resp.Reply {
	s, found := load[value.Stream](c, 2)
	c.require(found, errNoKey)
	return gather(c, s.Groups().All(), func(g value.ConsumerGroup) resp.Reply {
		return description([]infoField{
			{"name", resp.Bulk(g.Name)},
			{"consumers", resp.Integer(s.Consumers(g).Len())},
			{"pending", resp.Integer(allPending(s, g).Len())},
			{"last-delivered-id", idReply(g.Last)},
			{"entries-read", entriesRead(g)},
			{"lag", lag(s, g)},
		})
	})
}

func describeStream(c *call) resp.Reply {
	s, found := load[value.Stream](c, 2)
	c.require(found, errNoKey)
	hasCount := c.word(4) == "count" && len(c.args) == 6
	isFull := c.word(3) == "full" && (!c.has(4) || hasCount)
	c.requireSubcommandSyntax(!c.has(3) || isFull)
	entries := s.After(value.StreamID{})
	properties := []infoField{
		{"length", resp.Integer(s.Len())},
		{"radix-tree-keys", resp.Integer(0)}, // ringd has no radix tree, but client libraries expect these fields
		{"radix-tree-nodes", resp.Integer(0)},
		{"last-generated-id", idReply(s.Last)},
		{"max-deleted-entry-id", idReply(s.MaxDeleted)},
		{"entries-added", resp.Integer(s.Added)},
		{"recorded-first-entry-id", idReply(s.First())},
	}
	if !c.has(3) {
		first, last := resp.Null(), resp.Null()
		if s.Len() > 0 {
			first, last = entryReply(entries.At(0)), entryReply(entries.At(s.Len()-1))
		}
		return description(append(properties, []infoField{
			{"groups", resp.Integer(s.Groups().Len())},
			{"first-entry", first},
			{"last-entry", last},
		}...))
	}
	count := int64(10)
	if c.has(5) && c.integer(5) >= 0 {
		count = orAll(c.integer(5))
	}
	return description(append(properties, []infoField{
		{"entries", gather(c, entries.First(count).All(), entryReply)},
		{
			"groups", gather(c, s.Groups().All(), func(g value.ConsumerGroup) resp.Reply {
				return c.describeFully(s, g, count)
			}),
		},
	}...))
}

// describeFully describes a group for XINFO STREAM FULL. It lists up to count pending entries for
// the group and for each consumer.
func (c *call) describeFully(s value.Stream, g value.ConsumerGroup, count int64) resp.Reply {
	describeConsumer := func(consumer value.Consumer) resp.Reply {
		pending := allPendingAt(s, g, consumer)
		return description([]infoField{
			{"name", resp.Bulk(consumer.Name)},
			{"seen-time", resp.Integer(consumer.Seen)},
			{"active-time", resp.Integer(consumer.Active)},
			{"pel-count", resp.Integer(pending.Len())},
			{"pending", gather(c, pending.First(count).All(), func(d value.PendingEntry) resp.Reply {
				return resp.Array(idReply(d.ID), resp.Integer(d.Time), resp.Integer(d.Count))
			})},
		})
	}
	pending := allPending(s, g)
	return description([]infoField{
		{"name", resp.Bulk(g.Name)},
		{"last-delivered-id", idReply(g.Last)},
		{"entries-read", entriesRead(g)},
		{"lag", lag(s, g)},
		{"pel-count", resp.Integer(pending.Len())},
		{"pending", gather(c, pending.First(count).All(), func(d value.PendingEntry) resp.Reply {
			return resp.Array(idReply(d.ID), resp.Bulk(s.Owner(d)), resp.Integer(d.Time), resp.Integer(d.Count))
		})},
		{"consumers", gather(c, s.Consumers(g).All(), describeConsumer)},
	})
}
