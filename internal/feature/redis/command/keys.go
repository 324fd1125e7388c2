package command

import (
	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

func del(c *call) resp.Reply {
	deleted := 0
	for i := 1; c.has(i); i++ {
		if c.exists(i) {
			c.remove(i)
			deleted++
		}
	}
	return resp.Integer(deleted)
}

func exists(c *call) resp.Reply {
	found := 0
	for i := 1; c.has(i); i++ {
		if c.exists(i) {
			found++
		}
	}
	return resp.Integer(found)
}

func typeOf(c *call) resp.Reply {
	if entry := c.entry(c.key(1)); entry.exists() {
		return resp.Status(entry.Value.Type().String())
	}
	return resp.Status(value.TypeNone.String())
}

// length implements HLEN, SCARD, LLEN, ZCARD and XLEN.
func length[V value.Value](c *call) resp.Reply {
	v, _ := load[V](c, 1)
	return resp.Integer(v.Len())
}

// copyTo copies the command's key with its expiry, and reports whether it did.
func (c *call) copyTo(target Key, replace bool) bool {
	if target.DB != c.DB {
		c.checkRights(target.DB)
	}
	entry := c.entry(c.key(1))
	if !entry.exists() || target == c.key(1) {
		return false
	}
	if !replace && c.entry(target).exists() {
		return false
	}
	c.put(target, entry)
	return true
}

// moveTo is like copyTo, but also deletes the source key if it was copied.
func (c *call) moveTo(target Key, replace bool) bool {
	copied := c.copyTo(target, replace)
	if copied {
		c.remove(1)
	}
	return copied
}

func rename(c *call) resp.Reply {
	c.require(c.exists(1), errNoKey)
	c.moveTo(c.key(2), true)
	return resp.OK()
}

func renameNX(c *call) resp.Reply {
	c.require(c.exists(1), errNoKey)
	return oneIf(c.moveTo(c.key(2), false))
}

func move(c *call) resp.Reply {
	target := Key{c.database(2), c.args[1]}
	c.require(target != c.key(1), errSameKey)
	return oneIf(c.moveTo(target, false))
}

func copyKey(c *call) resp.Reply {
	target, replace := c.key(2), false
	for i := 3; c.has(i); i++ {
		switch word := c.word(i); {
		case word == "replace":
			replace = true
		case word == "db" && c.has(i+1):
			i++
			target.DB = c.database(i)
		default:
			c.fail(ErrSyntax)
		}
	}
	c.require(target != c.key(1), errSameKey)
	return oneIf(c.copyTo(target, replace))
}
