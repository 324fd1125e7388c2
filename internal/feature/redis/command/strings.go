package command

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// text returns the whole string value of the key that argument i names.
func (c *call) text(i int) (text value.String, found bool) {
	lazy, found := load[value.StringValue](c, i)
	if found {
		return wholeText(lazy)
	}
	return "", false
}

// lazyText returns the string at the key in argument i, for a command that needs only a part of it.
func (c *call) lazyText(i int) value.StringValue {
	if text, found := load[value.StringValue](c, i); found {
		return text
	}
	return value.String("")
}

// wholeText loads the full contents of v. It reports false if v is not a string.
func wholeText(v value.Value) (_ value.String, isText bool) {
	if text, isText := v.(value.StringValue); isText {
		return value.String(text.Slice(0, text.Len())), true
	}
	return "", false
}

func strlen(c *call) resp.Reply { return resp.Integer(c.lazyText(1).Len()) }

func get(c *call) resp.Reply { return bulkOrNull(c.text(1)) }

func getDel(c *call) resp.Reply {
	reply := get(c)
	c.remove(1)
	return reply
}

func getSet(c *call) resp.Reply {
	reply := get(c)
	c.overwrite(1, value.String(c.args[2]))
	return reply
}

// stringOptions are the options of SET and GETEX.
type stringOptions struct {
	condition string // "nx", "xx" or none
	get       bool
	expiry    string // a key of expiryFormats, "keepttl", "persist" or none
	time      int    // index of the argument that holds the expiry, or 0
}

// stringOptions reads the options from argument i on. An option may repeat, but not contradict another.
func (c *call) stringOptions(i int, isSet bool) (o stringOptions) {
	choose := func(choice *string, word string) {
		c.require(*choice == "" || *choice == word, ErrSyntax)
		*choice = cmp.Or(*choice, word)
	}
	for ; c.has(i) && !c.failed(); i++ {
		word := c.word(i)
		switch _, timed := expiryFormats[word]; {
		case isSet && (word == "nx" || word == "xx"):
			choose(&o.condition, word)
		case isSet && word == "get":
			o.get = true
		case isSet && word == "keepttl", !isSet && word == "persist":
			choose(&o.expiry, word)
		case timed && c.has(i+1):
			choose(&o.expiry, word)
			i++
			o.time = i
		default:
			c.fail(ErrSyntax)
		}
	}
	if c.failed() {
		return stringOptions{}
	}
	return o
}

func set(c *call) resp.Reply {
	options := c.stringOptions(3, true)
	entry := Entry{Value: value.String(c.args[2])}
	if options.time != 0 {
		entry.ExpiresAt = c.positiveExpiry(options.time, expiryFormats[options.expiry])
	}
	stored, skipped := resp.OK(), resp.Null()
	if options.get {
		stored = get(c)
		skipped = stored
	}
	old := c.entry(c.key(1))
	if (options.condition == "nx" && old.exists()) || (options.condition == "xx" && !old.exists()) {
		return skipped
	}
	if options.expiry == "keepttl" {
		entry.ExpiresAt = old.ExpiresAt
	}
	c.put(c.key(1), entry)
	if options.time != 0 && entry.Expired(c.Now) {
		c.remove(1)
	}
	return stored
}

func getEx(c *call) resp.Reply {
	options := c.stringOptions(2, false)
	text, found := c.text(1)
	switch {
	case found && options.time != 0:
		c.expireAt(c.positiveExpiry(options.time, expiryFormats[options.expiry]))
	case options.expiry == "persist":
		persist(c)
	}
	return bulkOrNull(text, found)
}

func setExpiring(form expiryFormat) commandFunc {
	return func(c *call) resp.Reply {
		c.put(c.key(1), Entry{value.String(c.args[3]), c.positiveExpiry(2, form)})
		return resp.OK()
	}
}

func mget(c *call) resp.Reply {
	return gather(c, slices.Values(c.args[1:]), func(name string) resp.Reply {
		return bulkOrNull(wholeText(c.entry(Key{c.DB, name}).Value))
	})
}

func mset(c *call) resp.Reply {
	c.requireArity(len(c.args)%2 == 1)
	for i := 1; c.has(i + 1); i += 2 {
		c.overwrite(i, value.String(c.args[i+1]))
	}
	return resp.OK()
}

// setNew implements SETNX and MSETNX.
func setNew(c *call) resp.Reply {
	c.requireArity(len(c.args)%2 == 1)
	for i := 1; c.has(i); i += 2 {
		if c.exists(i) {
			return resp.Integer(0)
		}
	}
	mset(c)
	return resp.Integer(1)
}

func incr(c *call) resp.Reply   { return c.increment(1) }
func decr(c *call) resp.Reply   { return c.increment(-1) }
func incrBy(c *call) resp.Reply { return c.increment(c.integer(2)) }

func decrBy(c *call) resp.Reply {
	n := c.integer(2)
	c.require(n != math.MinInt64, "ERR decrement would overflow")
	return c.increment(-n)
}

func (c *call) increment(by int64) resp.Reply {
	sum := c.addIntegers(orZero(c.text(1)), by, ErrNotInteger)
	c.update(1, value.String(strconv.FormatInt(sum, 10)))
	return resp.Integer(sum)
}

func incrByFloat(c *call) resp.Reply {
	sum := c.addLongDoubles(c.longDouble(orZero(c.text(1)), errNotFloat), c.longDouble(c.args[2], errNotFloat))
	c.update(1, value.String(sum))
	return resp.Bulk(sum)
}

func getRange(c *call) resp.Reply {
	first := c.integer(2)
	last := c.integer(3)
	text := c.lazyText(1)
	if last < first && first < 0 {
		return resp.Bulk("")
	}
	// Unlike LRANGE, GETRANGE clamps an end index that lies before the string to the first byte.
	return resp.Bulk(text.Slice(span(first, max(last, -int64(text.Len())), text.Len())))
}

func appendText(c *call) resp.Reply {
	text := c.lazyText(1)
	return c.writeAt(text, int64(text.Len()), c.args[2])
}

func setRange(c *call) resp.Reply {
	offset := c.integer(2)
	c.require(offset >= 0, "ERR offset is out of range")
	text := c.lazyText(1)
	if c.failed() || c.args[3] == "" {
		return resp.Integer(text.Len())
	}
	return c.writeAt(text, offset, c.args[3])
}

// writeAt overwrites text with patch at offset, and stores the result at the command's key. If
// offset is beyond the end of text, the gap is filled with zero bytes.
func (c *call) writeAt(text value.StringValue, offset int64, patch string) resp.Reply {
	if offset > int64(max(text.Len(), c.stringBytesMax())-len(patch)) {
		return c.fail(tooLong(fmt.Sprintf(stringTooLong, c.stringBytesMax()), offset > int64(redisBytesMax-len(patch))))
	}
	text = text.Patch(int(offset), patch)
	c.update(1, text)
	return resp.Integer(text.Len())
}
