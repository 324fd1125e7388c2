package command

import (
	"iter"
	"math"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// streamReadArgs holds the arguments of XREAD or XREADGROUP.
type streamReadArgs struct {
	blocks  bool
	timeout int64 // in milliseconds
	count   int64 // maximum number of entries per stream

	byGroup         bool
	group, consumer string
	noAck           bool

	// The stream keys are args[first : first+keys]. They are followed by one id per key.
	first, keys int

	// replyEnd is the value of call.replyBytes at which the reply has reached readBytesMax.
	replyEnd int
}

// streamRead parses the options of XREAD or XREADGROUP. It neither loads keys nor parses ids. After
// an error, the result has no keys.
func (c *call) streamRead() streamReadArgs {
	r := streamReadArgs{count: math.MaxInt64, byGroup: c.row.Is(Write)}
	hasGroup := false
	onlyByGroup := func(option string) {
		if !r.byGroup {
			c.fail(refusalf("ERR The %s option is only supported by XREADGROUP. You called XREAD instead.", option))
		}
	}
	for i := 1; c.has(i) && r.first == 0; i++ {
		switch word := c.word(i); {
		case word == "block" && c.has(i+1):
			i++
			r.blocks = true
			r.timeout = c.atLeast(i, math.MinInt64, "ERR timeout is not an integer or out of range")
			c.require(r.timeout >= 0, "ERR timeout is negative")
			c.require(r.timeout <= math.MaxInt64-c.milliseconds(), "ERR timeout is out of range")
		case word == "count" && c.has(i+1):
			i++
			r.count = orAll(c.integer(i))
		case word == "group" && c.has(i+2):
			onlyByGroup("GROUP")
			r.group = c.args[i+1]
			r.consumer = c.args[i+2]
			hasGroup = true
			i += 2
		case word == "noack":
			onlyByGroup("NOACK")
			r.noAck = true
		case word == "streams" && c.has(i+1):
			r.first = i + 1
			r.keys = (len(c.args) - i - 1) / 2
			if r.first+2*r.keys < len(c.args) {
				c.fail(refusalf("ERR Unbalanced '%s' list of streams: for each stream key an ID or '%s' must be specified.", c.row.Name, r.newest()))
			}
		default:
			c.fail(ErrSyntax)
		}
	}
	c.require(r.first > 0, ErrSyntax)
	c.require(hasGroup == r.byGroup, "ERR Missing GROUP option for XREADGROUP")
	if c.failed() {
		return streamReadArgs{}
	}
	return r
}

// orAll returns count, or math.MaxInt64 (no limit) if count is not positive.
func orAll(count int64) int64 {
	if count <= 0 {
		return math.MaxInt64
	}
	return count
}

// newest returns the special id that requests only new entries: ">" for XREADGROUP, and "$" for
// XREAD.
func (r streamReadArgs) newest() string {
	if r.byGroup {
		return ">"
	}
	return "$"
}

// keysOfStreamRead returns the keys of XREAD or XREADGROUP. It does not validate the options.
func keysOfStreamRead(args []string) []string {
	for i := 1; i < len(args); i++ {
		switch lower(args[i]) {
		case "block", "count":
			i++
		case "group":
			i += 2
		case "streams":
			rest := args[i+1:]
			return rest[: len(rest)/2 : len(rest)/2]
		}
	}
	return nil
}

// xread implements XREAD and XREADGROUP. It never waits.
func xread(c *call) resp.Reply {
	r, found := c.streamRead(), []resp.Reply(nil)
	r.replyEnd = c.replyBytes + readBytesMax
	for i := r.first; i < r.first+r.keys && c.mayContinue(); i++ {
		read := c.readAlone
		if r.byGroup {
			read = c.readByGroup
		}
		if entries, isServed := read(r, i); isServed {
			found = append(found, resp.Bulk(c.args[i]), entries)
		}
	}
	if len(found) == 0 {
		return resp.NullArray()
	}
	return resp.PairedMap(found...)
}

// readBytesMax is the reply size at which a stream read stops, regardless of COUNT. Otherwise every
// read of a large backlog would be refused as too large.
const readBytesMax = 4 << 20

// gatherPart builds the array reply for one stream of XREAD or XREADGROUP. It stops once the whole
// reply has reached readBytesMax, and this stream has had its share of that. It always includes the first item.
func gatherPart[T any](c *call, r streamReadArgs, items iter.Seq[T], reply func(T) resp.Reply) resp.Reply {
	limit := max(r.replyEnd, c.replyBytes+readBytesMax/r.keys)
	return gather(c, func(yield func(T) bool) {
		items(func(item T) bool { return yield(item) && c.replyBytes < limit })
	}, reply)
}

// readAlone serves XREAD, which uses no consumer group, for the stream at the key in argument i.
func (c *call) readAlone(r streamReadArgs, i int) (_ resp.Reply, isServed bool) {
	s, _ := load[value.Stream](c, i)
	c.require(c.args[i+r.keys] != ">",
		"ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")
	if c.args[i+r.keys] == r.newest() {
		return resp.Reply{}, false
	}
	entries := s.After(c.streamID(i + r.keys)).First(r.count)
	return gatherPart(c, r, entries.All(), entryReply), entries.Len() > 0
}

// readByGroup serves XREADGROUP for the stream at the key in argument i. It delivers either new
// entries or the consumer's unacknowledged entries.
func (c *call) readByGroup(r streamReadArgs, i int) (reply resp.Reply, isServed bool) {
	s, g := c.streamAndGroup(i, r.group, " in XREADGROUP with GROUP option")
	c.require(c.args[i+r.keys] != "$",
		"ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this "+
			"consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.")
	after := value.MaxStreamID // Redis treats the highest id like ">"
	if c.args[i+r.keys] != r.newest() {
		after = c.streamID(i + r.keys)
	}
	v := c.updateConsumer(s, g, r.consumer)
	if after == value.MaxStreamID {
		deliver := func(e value.StreamEntry) resp.Reply { return v.deliver(e, r.noAck) }
		reply = gatherPart(c, r, s.After(g.Last).First(r.count).All(), deliver)
	} else {
		reply = gatherPart(c, r,
			s.PendingAt(g, v.consumer, after.Next(), value.MaxStreamID).First(r.count).All(), v.deliverAgain)
	}
	v.end(i)
	return reply, len(reply.Elements) > 0 || after != value.MaxStreamID
}
