//go:build nightly

package backups

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// redisTags begin the names of keys, which end with the key's type. Keys and tags above 32 KiB are large.
var redisTags = []string{"a", "b", "large", "{small}", "{large}"}

// writeRedis sends one command, or a transaction over two keys.
func writeRedis(h *history, at proctest.Endpoints, b typedBucket) (keys []key, _ error) {
	var commands []command
	for range pick(h, 1, 1, 2) {
		kind := pick(h, "string", "hash", "set", "zset", "list", "stream")
		k := key{b.name, b.bucket, pick(h, redisTags...) + ":" + kind}
		keys = append(keys, k)
		commands = append(commands, h.drawCommand(k, kind))
	}
	if len(commands) > 1 {
		commands = multi(commands...)
	}
	_, err := callRedis(at, b.bucket, commands...)
	return keys, err
}

// drawCommand changes a key of the model, and returns the command that does so.
func (h *history) drawCommand(k key, kind string) command {
	c := h.model.edit(k)
	count, bytes := 1, 0
	if strings.Contains(k.name, "large") {
		count = pick(h, 1, 1, 5, 5, 5, 36) // the last makes several records of a backup
		bytes = 8000
	}
	switch {
	case h.oneIn(6):
		clear(c)
		return command{"DEL", k.name}
	case kind == "string":
		e := element{value: h.newValue() + padding(count*bytes), expiry: h.drawExpiry()}
		c["0"] = e
		if e.expiry == 0 {
			return command{"SET", k.name, e.value}
		}
		return command{"SET", k.name, e.value, "PXAT", fmt.Sprint(e.expiry)}
	case h.oneIn(8):
		expiry := time.Now().Add(expiryLate).UnixMilli()
		for name, e := range c {
			c[name] = element{e.value, expiry}
		}
		return command{"PEXPIREAT", k.name, fmt.Sprint(expiry)}
	case kind == "stream":
		id := h.newValue() + "-0"
		c.add(id, id+padding(count*bytes))
		return command{"XADD", k.name, id, "field", c[id].value}
	case kind == "list" && h.oneIn(4):
		delete(c, fmt.Sprint(len(c)-1))
		return command{"RPOP", k.name}
	case kind == "hash" && h.oneIn(4):
		field := fmt.Sprint(h.random.IntN(4))
		delete(c, field)
		return command{"HDEL", k.name, field}
	case kind == "set" || kind == "zset":
		return h.drawAddition(c, k.name, kind, count*(1+bytes/1000), min(bytes, 900)) // members are shorter than values
	}
	return h.drawAddition(c, k.name, kind, count, bytes)
}

var redisAdditions = map[string]string{"hash": "HSET", "set": "SADD", "zset": "ZADD", "list": "RPUSH"}

// drawAddition adds or replaces elements of a collection.
func (h *history) drawAddition(c content, name, kind string, count, bytes int) command {
	add := command{redisAdditions[kind], name}
	first := h.random.IntN(4)
	for i := range count {
		field := fmt.Sprint(first + i)
		number := h.newValue()
		value := number + padding(bytes)
		switch kind {
		case "hash":
			c.add(field, value)
			add = append(add, field, value)
		case "zset":
			c.add(field+padding(bytes), number)
			add = append(add, number, field+padding(bytes))
		case "set":
			c.add(value, "")
			add = append(add, value)
		case "list":
			c.add(fmt.Sprint(len(c)), value)
			add = append(add, value)
		}
	}
	return add
}

// add sets an element of a Redis collection, all of whose elements expire together.
func (c content) add(name, value string) {
	e := element{value: value}
	for _, other := range c {
		e.expiry = other.expiry
		break
	}
	c[name] = e
}

// redisReads has the command that reads a type, without the key, and how many texts its reply has for each element.
var redisReads = map[string]struct {
	command string
	texts   int
}{
	"string": {"GET", 1},
	"list":   {"LRANGE 0 -1", 1},
	"set":    {"SMEMBERS", 1},
	"hash":   {"HGETALL", 2},
	"zset":   {"ZRANGE 0 -1 WITHSCORES", 2},
	"stream": {"XRANGE - +", 3},
}

func readRedis(at proctest.Endpoints, b typedBucket, into dataset) error {
	names, err := callRedis(at, b.bucket, command{"KEYS", "*"})
	if err != nil {
		return err
	}
	for _, name := range names[0] {
		_, kind, _ := strings.Cut(name, ":")
		read, ok := redisReads[kind]
		if !ok {
			return fmt.Errorf("the key %q was never written", name)
		}
		replies, err := callRedis(at, b.bucket, command{"PEXPIRETIME", name}, slices.Insert(strings.Fields(read.command), 1, name))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		expiry, err := strconv.ParseInt(replies[0][0], 10, 64)
		if err != nil {
			return err
		}
		c := make(content)
		for texts := range slices.Chunk(replies[1], read.texts) {
			e := element{value: texts[len(texts)-1], expiry: max(0, expiry)}
			switch kind {
			case "string", "list":
				c[fmt.Sprint(len(c))] = e
			case "set":
				c[texts[0]] = element{expiry: e.expiry}
			default:
				c[texts[0]] = e
			}
		}
		into[key{b.name, b.bucket, name}] = c
	}
	return nil
}
