package command

import (
	"cmp"
	"math"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
)

// An expiryFormat is the unit and origin in which a command accepts or reports an expiry.
type expiryFormat struct {
	unit     int64 // in milliseconds
	absolute bool  // counted from 1970, and not from now
}

var (
	inSeconds      = expiryFormat{1000, false}
	inMilliseconds = expiryFormat{1, false}
	atSecond       = expiryFormat{1000, true}
	atMillisecond  = expiryFormat{1, true}

	// expiryFormats maps the expiry options of SET and GETEX to their formats.
	expiryFormats = map[string]expiryFormat{
		"ex":   inSeconds,
		"px":   inMilliseconds,
		"exat": atSecond,
		"pxat": atMillisecond,
	}
)

// origin returns the Unix time in milliseconds to which expiries in this format are relative.
func (f expiryFormat) origin(now time.Time) int64 {
	if f.absolute {
		return 0
	}
	return now.UnixMilli()
}

// expiry parses argument i as an expiry in the given format, and returns it in Unix milliseconds.
// It fails the call if the argument is less than lowest or the result overflows.
func (c *call) expiry(i int, form expiryFormat, lowest int64) int64 {
	n, origin := c.integer(i), form.origin(c.Now)
	if n < lowest || n > (math.MaxInt64-origin)/form.unit {
		c.fail(refusalf("ERR invalid expire time in '%s' command", c.row.Name))
	}
	return origin + n*form.unit
}

func (c *call) positiveExpiry(i int, form expiryFormat) int64 { return c.expiry(i, form, 1) }

// expireAt sets the expiry of the command's key, which must exist, to the given time in Unix
// milliseconds. If that time has been reached, it deletes the key.
func (c *call) expireAt(at int64) {
	if at <= c.Now.UnixMilli() {
		c.remove(1)
		return
	}
	c.put(c.key(1), Entry{c.entry(c.key(1)).Value, at})
}

// updateConditions holds the NX, XX, GT and LT options of EXPIRE and ZADD.
type updateConditions struct{ nx, xx, gt, lt bool }

// add records the option named by word, and reports whether word is a known option.
func (o *updateConditions) add(word string) bool {
	switch word {
	case "nx":
		o.nx = true
	case "xx":
		o.xx = true
	case "gt":
		o.gt = true
	case "lt":
		o.lt = true
	default:
		return false
	}
	return true
}

// admit reports whether NX and XX allow a write, given whether its target is present.
func (o *updateConditions) admit(present bool) bool {
	if present {
		return !o.nx
	}
	return !o.xx
}

// admitChange reports whether the GT and LT options allow an update. direction is
// cmp.Compare(newValue, oldValue).
func (o *updateConditions) admitChange(direction int) bool {
	return (!o.gt || direction > 0) && (!o.lt || direction < 0)
}

func expire(form expiryFormat) commandFunc {
	return func(c *call) resp.Reply {
		var only updateConditions
		for i := 3; c.has(i); i++ {
			if !only.add(c.word(i)) {
				return c.fail(refusalf("ERR Unsupported option %s",
					strings.TrimRight(excerpt(c.args[i], quotedBytesMax), "\r\n")))
			}
		}
		c.require(!only.nx || only == updateConditions{nx: true},
			"ERR NX and XX, GT or LT options at the same time are not compatible")
		c.require(!only.gt || !only.lt, "ERR GT and LT options at the same time are not compatible")
		at := c.expiry(2, form, math.MinInt64/form.unit)

		old := c.entry(c.key(1))
		direction := -1 // a key without an expiry counts as having an infinite TTL
		if old.ExpiresAt != 0 {
			direction = cmp.Compare(at, old.ExpiresAt)
		}
		if !old.exists() || !only.admit(old.ExpiresAt != 0) || !only.admitChange(direction) {
			return resp.Integer(0)
		}
		c.expireAt(at)
		return resp.Integer(1)
	}
}

func reportExpiry(form expiryFormat) commandFunc {
	return func(c *call) resp.Reply {
		entry := c.entry(c.key(1))
		switch {
		case !entry.exists():
			return resp.Integer(-2)
		case entry.ExpiresAt == 0:
			return resp.Integer(-1)
		}
		left, unit := uint64(max(0, entry.ExpiresAt-form.origin(c.Now))), uint64(form.unit)
		return resp.Integer(int64((left + unit/2) / unit))
	}
}

func persist(c *call) resp.Reply {
	entry := c.entry(c.key(1))
	if entry.ExpiresAt != 0 {
		c.overwrite(1, entry.Value)
	}
	return oneIf(entry.ExpiresAt != 0)
}
