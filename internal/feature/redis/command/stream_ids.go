package command

import (
	"math"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

const errStreamID Refusal = "ERR Invalid stream ID specified as stream command argument"

// parseStreamID parses a stream id of the form "<time>-<sequence>" or "<time>". The sequence
// parameter is the default for the second form.
func parseStreamID(text string, sequence uint64) (_ value.StreamID, ok bool) {
	const idBytesMax = 127
	before, after, hasSequence := strings.Cut(text, "-")
	time, ok := parseUnsigned(before)
	if hasSequence && ok {
		sequence, ok = parseUnsigned(after)
	}
	return value.StreamID{Time: time, Sequence: sequence}, ok && len(text) <= idBytesMax
}

// parseUnsigned allows white space and a plus in front of the digits, as C's strtoull does.
func parseUnsigned(text string) (_ uint64, ok bool) {
	n, err := strconv.ParseUint(strings.TrimPrefix(strings.TrimLeft(text, " \t\n\v\f\r"), "+"), 10, 64)
	return n, err == nil
}

// streamID returns argument i as an id.
func (c *call) streamID(i int) value.StreamID { return c.idIn(c.args[i], 0) }

func (c *call) idIn(text string, sequence uint64) value.StreamID {
	id, ok := parseStreamID(text, sequence)
	c.require(ok, errStreamID)
	return id
}

// idOrEnd is like idIn, but also accepts "-" and "+" for the lowest and the highest id.
func (c *call) idOrEnd(text string, sequence uint64) value.StreamID {
	switch text {
	case "-":
		return value.StreamID{}
	case "+":
		return value.MaxStreamID
	}
	return c.idIn(text, sequence)
}

// idBound parses argument i as the start or end of a range of stream ids. It converts an exclusive
// bound, written "(id", to an inclusive one.
func (c *call) idBound(i int, at collectionEnd) value.StreamID {
	text, isExcluded := strings.CutPrefix(c.args[i], "(")
	switch {
	case at == front && !isExcluded:
		return c.idOrEnd(text, 0)
	case !isExcluded:
		return c.idOrEnd(text, math.MaxUint64)
	case at == front:
		id := c.idIn(text, 0)
		c.require(id != value.MaxStreamID, "ERR invalid start ID for the interval")
		return id.Next()
	}
	id := c.idIn(text, math.MaxUint64)
	c.require(!id.IsZero(), "ERR invalid end ID for the interval")
	return id.Previous()
}

func idReply(id value.StreamID) resp.Reply { return resp.Bulk(id.String()) }
