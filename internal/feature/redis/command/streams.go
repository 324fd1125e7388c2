package command

import (
	"math"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// milliseconds returns the time of the command in Unix milliseconds.
func (c *call) milliseconds() int64 { return max(c.Now.UnixMilli(), 0) }

// since returns the milliseconds elapsed since the given timestamp. The result is never negative,
// even if the timestamp came from a member whose clock is ahead.
func (c *call) since(time int64) int64 { return max(c.milliseconds()-time, 0) }

func entryReply(e value.StreamEntry) resp.Reply {
	return resp.Array(idReply(e.ID), resp.Bulks(e.Fields()))
}

// notNegative returns argument i as an integer that must not be negative.
func (c *call) notNegative(i int, otherwise Refusal) int64 {
	n := c.integer(i)
	c.require(n >= 0, otherwise)
	return max(n, 0)
}

// trimOptions holds the options of XADD and XTRIM. The "~" modifier lets Redis trim approximately.
// ringd trims exactly even then, unless LIMIT stops it early.
type trimOptions struct {
	isAsked bool
	// Trimming removes the entries below minID, or all but the last maxLength. It removes at most limit
	// entries, unless limit is 0.
	minID            value.StreamID
	maxLength, limit int64
	mustExist        bool
}

// trimOptions parses the trim options, and returns the index of the first argument after them.
func (c *call) trimOptions(isAdd bool) (t trimOptions, i int) {
	t.maxLength = math.MaxInt64
	hasLimit, isRough := false, false
options:
	for i = 2; c.has(i); i++ {
		switch word := c.word(i); {
		case (word == "maxlen" || word == "minid") && c.has(i+1):
			c.require(!t.isAsked, "ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
			i++
			t.isAsked = true
			if c.has(i+1) && (c.args[i] == "~" || c.args[i] == "=") {
				isRough = c.args[i] == "~"
				i++
			}
			if word == "maxlen" {
				t.maxLength = c.notNegative(i, "ERR The MAXLEN argument must be >= 0.")
			} else {
				t.minID = c.streamID(i)
			}
		case word == "limit" && c.has(i+1):
			i++
			t.limit = c.notNegative(i, "ERR The LIMIT argument must be >= 0.")
			hasLimit = true
		case !isAdd:
			c.fail(ErrSyntax)
		case word == "nomkstream":
			t.mustExist = true
		default:
			c.requestedID(i)
			break options
		}
	}
	c.require(t.isAsked || t.limit == 0,
		"ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
	c.require(t.isAsked || isAdd, "ERR syntax error, XTRIM must be called with a trimming strategy")
	c.require(isRough || !hasLimit, "ERR syntax error, LIMIT cannot be used without the special ~ option")
	return t, i
}

func (t trimOptions) of(s value.Stream) value.Stream {
	count := s.Len() - atMost(t.maxLength, s.Len())
	if !t.minID.IsZero() {
		count = s.CountBelow(t.minID)
	}
	if t.limit > 0 {
		count = atMost(t.limit, count)
	}
	return s.Trim(count)
}

// requestedID parses argument i as the entry id of XADD. isExact is false for "*", which uses the
// current time, and for "<time>-*", which uses the next free sequence number.
func (c *call) requestedID(i int) (id value.StreamID, isExact bool) {
	if c.args[i] == "*" {
		return value.StreamID{Time: uint64(c.milliseconds())}, false
	}
	if time, isOpen := strings.CutSuffix(c.args[i], "-*"); isOpen {
		return c.idIn(time+"-0", 0), false
	}
	return c.streamID(i), true
}

func xadd(c *call) resp.Reply {
	trim, i := c.trimOptions(true)
	c.requireArity(c.has(i+2) && (len(c.args)-i)%2 == 1)
	if c.failed() {
		return resp.Reply{}
	}
	id, isExact := c.requestedID(i)
	c.require(!isExact || !id.IsZero(), "ERR The ID specified in XADD must be greater than 0-0")
	s, found := load[value.Stream](c, 1)
	if !found && trim.mustExist {
		return resp.Null()
	}
	c.require(s.Last != value.MaxStreamID,
		"ERR The stream has exhausted the last possible ID, unable to add more items")
	next := s.Last.Next()
	mayAdvance := c.args[i] == "*" || (!isExact && id.Time == next.Time)
	if mayAdvance && id.Below(next) {
		id = next
	}
	c.require(s.Last.Below(id), "ERR The ID specified in XADD is equal or smaller than the target stream top item")
	if c.failed() {
		return resp.Reply{}
	}
	c.update(1, trim.of(s.Append(id, c.args[i+1:])))
	return idReply(id)
}

func xtrim(c *call) resp.Reply {
	trim, _ := c.trimOptions(false)
	s, _ := load[value.Stream](c, 1)
	return c.resize(1, s, trim.of(s))
}

func xdel(c *call) resp.Reply {
	before, found := load[value.Stream](c, 1)
	after := before
	for i := 2; found && c.has(i) && c.mayContinue(); i++ {
		after = after.Without(c.streamID(i))
	}
	return c.resize(1, before, after)
}

// xrange implements XRANGE and XREVRANGE.
func xrange(from collectionEnd) commandFunc {
	return func(c *call) resp.Reply {
		first := c.idBound(2+from.position(0, 2), front)
		last := c.idBound(2+from.position(1, 2), back)
		count := int64(math.MaxInt64)
		for i := 4; c.has(i); i += 2 {
			if c.word(i) != "count" || !c.has(i+1) {
				return c.fail(ErrSyntax)
			}
			count = max(c.integer(i+1), 0)
		}
		s, found := load[value.Stream](c, 1)
		switch entries := s.Entries(first, last); {
		case found && count == 0:
			return resp.NullArray()
		case from == back:
			return gather(c, entries.Last(count).Backward(), entryReply)
		default:
			return gather(c, entries.First(count).All(), entryReply)
		}
	}
}

func xsetID(c *call) resp.Reply {
	id := c.streamID(2)
	added := int64(value.Unknown)
	deleted := value.StreamID{}
	for i := 3; c.has(i); i += 2 {
		switch word := c.word(i); {
		case word == "entriesadded" && c.has(i+1):
			added = c.notNegative(i+1, "ERR entries_added must be positive")
		case word == "maxdeletedid" && c.has(i+1):
			deleted = c.streamID(i + 1)
			c.require(!id.Below(deleted),
				"ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
		default:
			c.fail(ErrSyntax)
		}
	}
	s, found := load[value.Stream](c, 1)
	c.require(found, errNoKey)
	c.require(!id.Below(s.MaxDeleted), "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
	c.require(s.After(id).Len() == 0, "ERR The ID specified in XSETID is smaller than the target stream top item")
	s.Last = id
	if added != value.Unknown {
		c.require(added >= int64(s.Len()),
			"ERR The entries_added specified in XSETID is smaller than the target stream length")
		s.Added = added
	}
	if !deleted.IsZero() {
		s.MaxDeleted = deleted
	}
	c.update(1, s)
	return resp.OK()
}
