package command

import (
	"math"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// The functions that implement blocking commands, such as BLPOP, never block themselves. If no
// element is available they reply with null, which is the final reply inside a transaction or a
// script. Otherwise the connection waits for the conditions returned by Spec.Wait, and then executes
// the command again.

// BlockingRequest says what a blocking command waits for.
type BlockingRequest struct {
	// Wants holds one condition per key, in the order of the command's keys. The wait ends when any
	// condition is met.
	Wants []WaitCondition
	// Timeout is 0 to wait forever.
	Timeout time.Duration
	// Questions holds one XINFO command for each "$" id in an XREAD request, to look up the stream's
	// last id. The caller executes these commands before it waits, and passes their replies to
	// [BlockingRequest.Pin].
	Questions [][]string

	open []int // for each of Questions, the index of its $ argument
}

// A WaitCondition describes what a blocked client needs from one key. Clients with equal conditions
// are interchangeable: a new element could serve any of them.
type WaitCondition struct {
	Key
	Type value.Type
	// XREAD waits for entries with an id above After. XREADGROUP sets IsByGroup, and waits for entries
	// that were not yet delivered to Group.
	After     value.StreamID
	IsByGroup bool
	Group     string
}

// Blocks reports whether the command may wait.
func (r *Spec) Blocks() bool { return r.wait != nil }

// Wait returns what a request in database db waits for. It reports false if the request does not
// block, or has invalid arguments.
func (r *Spec) Wait(db int, args []string) (BlockingRequest, bool) {
	if !r.Blocks() {
		return BlockingRequest{}, false
	}
	c := call{Execution: &Execution{DB: db}, row: r, args: args}
	w := r.wait(&c)
	return w, !c.failed() && len(w.Wants) > 0
}

// Supply returns how many clients blocked on condition w could be served now, for example the
// length of the list that they wait for. It returns a [Refusal] if the key has the wrong type.
func (x *Execution) Supply(w WaitCondition) (int, error) {
	c := call{Execution: x, row: &Spec{}, draft: BufferedKeyspace{Base: x.Keyspace}}
	count, err := c.run(func(c *call) resp.Reply { return resp.Integer(c.supply(w)) })
	return int(count.Integer), err
}

func (c *call) supply(w WaitCondition) int {
	entry := c.entry(w.Key)
	c.require(!entry.exists() || entry.Value.Type() == w.Type || w.IsByGroup, errWrongType)
	switch {
	case w.Type == value.TypeStream:
		return c.streamSupply(w)
	case !entry.exists():
		return 0
	}
	return entry.Value.Len()
}

var (
	keysAndTimeout        = KeyPositions{First: 1, Last: -2, Step: 1}
	timeoutAndCountedKeys = KeyPositions{counter: 2}
)

// blocking returns the command table row for a command that pops an element, or blocks until there
// is one.
func blocking(name string, arity int, keys KeyPositions, wait func(*call) BlockingRequest, take commandFunc) *Spec {
	return writes(name, arity, keys, func(c *call) resp.Reply {
		wait(c) // checks the arguments
		return take(c)
	}).waits(wait)
}

func (r *Spec) waits(wait func(*call) BlockingRequest) *Spec {
	r.wait = wait
	return r
}

// waitFor returns a BlockingRequest that waits for elements in the keys args[first:end].
func (c *call) waitFor(t value.Type, first, end int, timeout time.Duration) BlockingRequest {
	w := BlockingRequest{Timeout: timeout}
	for i := first; i < end; i++ {
		w.Wants = append(w.Wants, WaitCondition{Key: c.key(i), Type: t})
	}
	return w
}

// timeout parses argument i as a timeout in seconds.
func (c *call) timeout(i int) time.Duration {
	seconds, _ := c.longDouble(c.args[i], "ERR timeout is not a float or out of range").Float64()
	milliseconds := math.Ceil(seconds * 1000)
	c.require(milliseconds >= 0, "ERR timeout is negative")
	c.require(milliseconds < math.MaxInt64, "ERR timeout is out of range")
	return timeoutOf(int64(milliseconds))
}

// timeoutOf converts milliseconds to a duration. It caps the result at a century, so that adding it
// to a time can't overflow.
func timeoutOf(milliseconds int64) time.Duration {
	const century = 100 * 365 * 24 * time.Hour
	return time.Duration(min(milliseconds, century.Milliseconds())) * time.Millisecond
}

// waitForAny reads the arguments of BLPOP and BZPOPMIN.
func waitForAny(t value.Type) func(*call) BlockingRequest {
	return func(c *call) BlockingRequest {
		last := len(c.args) - 1
		return c.waitFor(t, 1, last, c.timeout(last))
	}
}

// fromFirst returns a commandFunc that calls pop on the first of the command's keys that exists.
// The reply is that key's name followed by the popped elements.
func fromFirst(pop func(c *call, i int) resp.Reply) commandFunc {
	return func(c *call) resp.Reply {
		for i := 1; i < len(c.args)-1; i++ {
			if c.exists(i) {
				return resp.Array(append([]resp.Reply{resp.Bulk(c.args[i])}, pop(c, i).Elements...)...)
			}
		}
		return resp.NullArray()
	}
}

func bpop(from collectionEnd) commandFunc {
	return fromFirst(func(c *call, i int) resp.Reply { return resp.Bulks(c.popElements(i, from, 1)) })
}

func bzpop(from collectionEnd) commandFunc {
	return fromFirst(func(c *call, i int) resp.Reply { return c.popMembers(i, from, 1) })
}

// waitForCounted reads the arguments of BLMPOP and BZMPOP.
func waitForCounted(t value.Type, frontName, backName string) func(*call) BlockingRequest {
	return func(c *call) BlockingRequest {
		args := c.args
		c.args = args[1:]
		keys, _, _ := c.multiPop(frontName, backName)
		c.args = args
		return c.waitFor(t, 3, 3+keys, c.timeout(1))
	}
}

// afterTimeout adapts f, which implements LMPOP or ZMPOP, to the blocking variant of its command by
// skipping the leading timeout argument.
func afterTimeout(f commandFunc) commandFunc {
	return func(c *call) resp.Reply {
		c.args = c.args[1:]
		return f(c)
	}
}

// waitToMove reads the arguments of BLMOVE and BRPOPLPUSH.
func waitToMove(c *call) BlockingRequest {
	last := len(c.args) - 1
	for i := 3; i < last; i++ {
		c.end(i, "left", "right")
	}
	return c.waitFor(value.TypeList, 1, 2, c.timeout(last))
}
