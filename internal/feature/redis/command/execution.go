package command

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
)

const (
	// repliesBytesMax limits the total size of an Execution's replies. Without it, a short request
	// could exhaust memory by reading a large value many times.
	repliesBytesMax = 128 << 20
	// defaultBytesMax is the default of Execution.BytesMax.
	defaultBytesMax = 64 << 20
)

// ErrSlow means that a script ran for longer than Execution.Patience.
var ErrSlow = errors.New("running script: it exceeded the time allowed outside a transaction")

// An Execution runs one command, or all commands of a MULTI, at a single logical point in time.
type Execution struct {
	// Keyspace holds the keys.
	Keyspace Keyspace
	// DB is the current database. SELECT changes it.
	DB int
	// Now is the current time as seen by every command of the execution.
	Now time.Time
	// Seed seeds the random choices of commands such as SPOP.
	Seed uint64
	// Allowed reports whether the client has the needed rights to database db or, for PublishRight, to
	// the channel. If Allowed is nil, everything is permitted.
	Allowed func(db int, need Rights, channel string) bool
	// User is the caller's name, for errors.
	User string
	// Eval runs a script. If it returns a [Refusal], that is the reply; any other error aborts the
	// execution. If Eval is nil, scripts are refused.
	Eval func(x *Execution, script EvalArgs) (resp.Reply, error)
	// Patience, unless it is zero, is the time after which a script aborts the execution with ErrSlow.
	Patience time.Duration
	// IsTimeUp, if not nil, is polled during commands with many elements. If it returns true, the
	// execution aborts with ErrTimeUp.
	IsTimeUp func() bool
	// List serves the commands that work on all keys of a database, such as KEYS. If it returns a
	// [Refusal], that is the reply; any other error aborts the execution. If List is nil, these
	// commands are refused.
	List func(args []string) (resp.Reply, error)
	// BytesMax limits key names and the elements of collections. A string may have that many bytes, or
	// StringBytesMax if that is more. Zero means 64 MiB.
	BytesMax int

	// Messages collects the pub/sub messages that the commands have published. The caller sends them
	// once the changes are stored.
	Messages []Message

	random       *rand.Rand
	repliesBytes int
}

// A Message is what PUBLISH or SPUBLISH sends.
type Message struct {
	Channel, Payload string
	Sharded          bool
}

// Run executes a command. A command that Redis would refuse has an error as its reply. Run itself
// returns an error only if the execution is aborted, as by an [OwnRefusal]; the caller then
// discards the changes and messages of all its commands.
func (x *Execution) Run(args []string) (resp.Reply, error) {
	row, refusal := Find(args)
	if row == nil {
		if len(args) > 0 {
			if own, ok := Unsupported(args[0]); ok {
				return resp.Reply{}, OwnRefusal(own)
			}
		}
		return refusal, nil
	}
	reply, err := x.RunRow(row, args)
	x.repliesBytes += reply.Size()
	return reply, err
}

// RunRow is like Run for a command that was already looked up with [Find]. Scripts use it. Its reply
// is not added to the total that limits the memory of replies, so the caller must not retain the
// reply.
func (x *Execution) RunRow(row *Spec, args []string) (resp.Reply, error) {
	f := row.function
	if row.Place == Listing && x.List != nil {
		f = listKeys
	}
	if f == nil {
		return resp.Reply{}, OwnRefusal("ERR ringd does not support '" + row.Name +
			"' inside a transaction or a script")
	}
	c := call{Execution: x, row: row, args: args, draft: BufferedKeyspace{Base: x.Keyspace}}
	reply, err := c.run(f)
	if refusal, ok := errors.AsType[Refusal](err); ok {
		return refusal.Reply(), nil
	}
	return reply, err
}

// ScriptChanges returns the changes of the running script, which reach the keysets only when it ends.
func (x *Execution) ScriptChanges() []Change {
	if buffered, ok := x.Keyspace.(*BufferedKeyspace); ok {
		return buffered.changes
	}
	return nil
}

// Random returns the source of the execution's random choices.
func (x *Execution) Random() *rand.Rand {
	if x.random == nil {
		x.random = rand.New(rand.NewPCG(x.Seed, 0))
	}
	return x.random
}
