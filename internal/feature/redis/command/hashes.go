package command

import (
	"slices"
	"strconv"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// hash returns the hash at the command's key.
func (c *call) hash() value.Hash {
	hash, _ := load[value.Hash](c, 1)
	return hash
}

func hset(c *call) resp.Reply {
	c.requireArity(len(c.args)%2 == 0)
	old := c.hash()
	hash := old
	for i := 2; c.has(i+1) && c.mayContinue(); i += 2 {
		hash = hash.With(c.args[i], c.args[i+1])
	}
	c.update(1, hash)
	return resp.Integer(hash.Len() - old.Len())
}

func hmset(c *call) resp.Reply {
	hset(c)
	return resp.OK()
}

func hsetNX(c *call) resp.Reply {
	if _, found := c.hash().Get(c.args[2]); found {
		return resp.Integer(0)
	}
	return hset(c)
}

// removeNamed implements HDEL, SREM and ZREM.
func removeNamed[V interface {
	value.Value
	Without(name string) V
}](c *call) resp.Reply {
	old, _ := load[V](c, 1)
	rest := old
	for i := 2; c.has(i) && c.mayContinue(); i++ {
		rest = rest.Without(c.args[i])
	}
	return c.resize(1, old, rest)
}

func hget(c *call) resp.Reply { return bulkOrNull(c.hash().Get(c.args[2])) }

func hmget(c *call) resp.Reply {
	hash := c.hash()
	return gather(c, slices.Values(c.args[2:]), func(name string) resp.Reply { return bulkOrNull(hash.Get(name)) })
}

func hexists(c *call) resp.Reply {
	_, found := c.hash().Get(c.args[2])
	return oneIf(found)
}

func hstrlen(c *call) resp.Reply {
	text, _ := c.hash().Get(c.args[2])
	return resp.Integer(len(text))
}

func fieldName(f value.HashField) resp.Reply  { return resp.Bulk(f.Name) }
func fieldValue(f value.HashField) resp.Reply { return resp.Bulk(f.Value) }

func namesAndValues(fields []value.HashField) []resp.Reply {
	elements := make([]resp.Reply, 0, 2*len(fields))
	for _, field := range fields {
		elements = append(elements, fieldName(field), fieldValue(field))
	}
	return elements
}

func hkeys(c *call) resp.Reply   { return arrayOf(c.hash().Fields(), fieldName) }
func hvals(c *call) resp.Reply   { return arrayOf(c.hash().Fields(), fieldValue) }
func hgetAll(c *call) resp.Reply { return resp.Map(namesAndValues(c.hash().Fields())...) }

func hincrBy(c *call) resp.Reply {
	by, hash := c.integer(3), c.hash()
	sum := c.addIntegers(orZero(hash.Get(c.args[2])), by, "ERR hash value is not an integer")
	c.update(1, hash.With(c.args[2], strconv.FormatInt(sum, 10)))
	return resp.Integer(sum)
}

func hincrByFloat(c *call) resp.Reply {
	by := c.longDouble(c.args[3], errNotFloat)
	c.require(!by.IsInf(), "ERR value is NaN or Infinity")
	hash := c.hash()
	sum := c.addLongDoubles(c.longDouble(orZero(hash.Get(c.args[2])), "ERR hash value is not a float"), by)
	c.update(1, hash.With(c.args[2], sum))
	return resp.Bulk(sum)
}
