package onewriter

import (
	"fmt"
	"strconv"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// isHash reports whether a key of Redis is a hash. The others are strings. Each collection has both.
func (k *key) isHash() bool { return k.index >= 4 }

func (q *request) drawCommand(a aim) []string {
	name, n, field := q.key.name, strconv.Itoa(q.next()), pick(q.rng, "a", "b")
	ttl := strconv.FormatInt(pick(q.rng, shortTTL, longTTL).Milliseconds(), 10)
	switch {
	case a == alters:
		return pick(q.rng, []string{"PEXPIRE", name, ttl}, []string{"PERSIST", name})
	case a == removes && q.key.isHash() && chance(q.rng, 50):
		return []string{"HDEL", name, field}
	case a == removes:
		return []string{"DEL", name}
	case q.key.isHash():
		return []string{pick(q.rng, "HSET", "HINCRBY"), name, field, n}
	case chance(q.rng, 25):
		return []string{"SET", name, n, "PX", ttl}
	}
	return []string{pick(q.rng, "SET", "SETNX", "INCRBY"), name, n}
}

// drawCommands returns a function that draws a command for each aim. Several commands are a transaction.
func drawCommands(aims ...aim) func(*request) model.Effect {
	return func(q *request) model.Effect {
		for _, a := range aims {
			q.commands = append(q.commands, q.drawCommand(a))
		}
		q.text = fmt.Sprint(" ", q.commands)
		return model.Redis(q.commands)
	}
}

func drawScript(q *request) model.Effect {
	effect := drawCommands(stores)(q)
	c := q.commands[0]
	q.commands = [][]string{append([]string{"EVAL", "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))", "1", c[1], c[0]}, c[2:]...)}
	return effect
}

func drawMSet(q *request) func(*key) model.Effect {
	command, values := []string{"MSET"}, map[*key]string{}
	for _, k := range q.keys {
		if !k.isHash() && k.index != 0 {
			values[k] = strconv.Itoa(q.next())
			command = append(command, k.name, values[k])
		}
	}
	q.commands, q.text = [][]string{command}, fmt.Sprint(" ", command[1:])
	return func(k *key) model.Effect {
		if values[k] == "" {
			return model.Effect{}
		}
		return model.RedisSet(values[k])
	}
}

func drawFlush(q *request) func(*key) model.Effect {
	q.commands = [][]string{{"FLUSHDB"}}
	return eraseAll(q)
}
