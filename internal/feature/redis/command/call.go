package command

import (
	"cmp"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/resp"
)

// A call holds the state of one Redis command during its execution.
//
// A call records only its first error. A method that fails returns a harmless value, such as 0 or
// an empty list, so command implementations need no error checks between steps: the reply and
// changes of a failed call are discarded at the end. Implementations validate in the same order as
// Redis, so that clients see the same error.
type call struct {
	*Execution
	row        *Spec
	args       []string // args[0] is the command name; the argument count is already validated
	draft      BufferedKeyspace
	err        error
	steps      int // elements handled since mayContinue last checked the time
	replyBytes int // bytes of the reply so far; see countReply
}

// commandFunc executes a command.
type commandFunc func(c *call) resp.Reply

func (c *call) run(f commandFunc) (_ resp.Reply, err error) {
	defer paged.Catch(&err)
	c.checkRights(c.DB)
	if c.failed() {
		return resp.Reply{}, c.err
	}
	reply := f(c)
	// Don't fail a script for the size of its reply: its commands have already applied their
	// changes. Scripts have a smaller limit of their own, which is checked while they run.
	if !c.row.Is(Scripted) && c.repliesBytes+reply.Size() > repliesBytesMax {
		c.fail(errReplySize)
	}
	if c.failed() {
		return resp.Reply{}, c.err
	}
	return reply, c.draft.Commit()
}

// fail records err, unless it is nil or the call has already failed. It returns an empty reply, so
// that callers can write "return c.fail(err)".
func (c *call) fail(err error) resp.Reply {
	if c.err == nil {
		c.err = err
	}
	return resp.Reply{}
}

func (c *call) failed() bool { return c.err != nil }

// require fails the call with the given refusal if condition is false.
func (c *call) require(condition bool, otherwise Refusal) {
	if !condition {
		c.fail(otherwise)
	}
}

func (c *call) requireArity(condition bool) {
	if !condition {
		c.fail(errArity(c.row.Name))
	}
}

func (c *call) checkRights(db int) {
	switch need := c.row.Rights; {
	case need == 0 || c.Allowed == nil:
	case need == PublishRight:
		c.require(c.Allowed(db, need, c.args[1]), "NOPERM No permissions to access a channel")
	case !c.Allowed(db, need, ""):
		c.fail(refusalf("NOPERM User %s has no permissions to run the '%s' command",
			cmp.Or(c.User, "default"), c.row.Name))
	}
}

// key returns argument i as a key of the current database.
func (c *call) key(i int) Key { return Key{c.DB, c.args[i]} }

// entry returns the entry of a key. Once the call has failed, every key appears to be missing.
func (c *call) entry(key Key) Entry {
	if !c.mayContinue() {
		return Entry{}
	}
	entry, err := c.draft.Get(key)
	if err != nil {
		c.fail(err)
		return Entry{}
	}
	return entry
}

// exists reports whether the key in argument i exists.
func (c *call) exists(i int) bool { return c.entry(c.key(i)).exists() }

// load returns the value of the key in argument i. The value is empty if the key is missing.
func load[V value.Value](c *call, i int) (v V, found bool) {
	entry := c.entry(c.key(i))
	v, found = entry.Value.(V)
	c.require(found || !entry.exists(), errWrongType)
	return v, found
}

// put sets the entry of a key. An empty collection deletes the key, but an empty string or stream
// does not. put ignores expiry: only the keyspace expires keys, so that a key does not vanish in
// the middle of a transaction.
func (c *call) put(key Key, entry Entry) {
	isEmpty := entry.exists() && entry.Value.Len() == 0
	if isEmpty && entry.Value.Type() != value.TypeString && entry.Value.Type() != value.TypeStream {
		entry = Entry{}
	}
	old := c.entry(key)
	if entry.exists() && (!old.exists() || entry.Value.Size() > old.Value.Size()) {
		c.checkSize(key, entry.Value)
	}
	if old.exists() || entry.exists() {
		c.draft.add(Change{key, entry})
	}
}

// update changes the value of the key in argument i, and keeps its expiry.
func (c *call) update(i int, v value.Value) { c.put(c.key(i), Entry{v, c.entry(c.key(i)).ExpiresAt}) }

// resize stores the modified collection at the key in argument i, unless its length is unchanged.
// It replies with the number of elements added or removed.
func (c *call) resize(i int, before, after value.Value) resp.Reply {
	growth := after.Len() - before.Len()
	if growth != 0 {
		c.update(i, after)
	}
	return resp.Integer(max(growth, -growth))
}

// overwrite sets the key in argument i to v and clears its expiry. It replies with the length of v.
func (c *call) overwrite(i int, v value.Value) resp.Reply {
	c.put(c.key(i), Entry{Value: v})
	return resp.Integer(v.Len())
}

// remove deletes the key in argument i.
func (c *call) remove(i int) { c.put(c.key(i), Entry{}) }
