package sim

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

const (
	bucketType  = replica.DefaultBucketType
	bucket      = "b"
	opTimeout   = 400 * time.Millisecond
	attemptsMax = 3
)

// client does one operation after another at members of its choice, as a
// client library would: a write whose outcome is unknown is retried, with
// the same request id, at another member.
type client struct {
	w    *world
	name string
	left int
	ops  int
	key  string // the key of the last operation, which the next one often reuses
	// seen is the client's last read of each key.
	seen map[string]clientRead
}

// clientRead is the result of a read: an opaque context, and the values that it covers.
type clientRead struct {
	context []byte
	values  []string
	// sure lists the values that any write with this context replaces. ownWrites lists the client's
	// majority writes that were stored beside siblings it has not seen (causal.Context.Own). A
	// majority write replaces these too, but a sloppy write may miss them.
	sure, ownWrites []string
	// named lists the values of a shortened context that two owners have. A majority write with this
	// very context replaces them.
	named []string
	// deletable lists all values of a shortened context. Any deletion with this very context replaces them.
	deletable []string
}

// operation is one call, over all its attempts.
type operation struct {
	key      string
	kind     string
	value    string
	basis    clientRead
	write    replica.Write
	options  replica.Options
	quorums  replica.Quorums
	attempts int
	tries    int       // the limit on attempts
	at       *member   // the member that got the last attempt
	began    time.Time // when the last attempt began
	// mustFind are the values that two owners had when a delete without a context began.
	mustFind []string
	// maybe is true if some attempt may have been applied.
	maybe bool
}

// isMajorityRead reports whether at least two owners must answer the read.
func (op *operation) isMajorityRead() bool {
	return op.quorums.PR >= 2 || (!op.quorums.Sloppy && op.quorums.R >= 2)
}

func (op *operation) isMajorityWrite() bool {
	return op.quorums.PW >= 2 || (!op.quorums.Sloppy && op.quorums.W >= 2)
}

func (w *world) startClients() {
	w.clients = w.config.Clients
	for i := range w.config.Clients {
		c := &client{
			w:    w,
			name: fmt.Sprintf("c%d", i),
			left: w.config.Operations / w.config.Clients,
			seen: make(map[string]clientRead),
		}
		w.after(w.upTo(10*time.Millisecond), c.next)
	}
}

func (c *client) next() {
	if c.left == 0 {
		c.w.clients--
		return
	}
	c.left--
	c.ops++
	rng := c.w.rng
	if c.key == "" || rng.IntN(3) > 0 {
		c.key = keyName(rng.IntN(c.w.config.Keys))
	}
	op := &operation{key: c.key, tries: 1 + rng.IntN(attemptsMax)}
	op.value = fmt.Sprintf("%s-%d-%s", c.name, c.ops, op.key)
	if rng.IntN(3) == 0 {
		op.value += strings.Repeat("x", 12) // too long to be stored inline
	}
	op.write = replica.Write{Key: key(op.key), Value: []byte(op.value)}
	if rng.IntN(3) > 0 {
		op.write.Return = replica.ReturnBody
	}
	op.write.Request = c.w.newRequestID()
	if rng.IntN(4) == 0 { // a client may choose an id that tells no time
		binary.BigEndian.PutUint64(op.write.Request[:], rng.Uint64())
		op.write.Request[15] = 1
	}
	op.options = c.options()
	if rng.IntN(10) == 0 {
		op.write.AtMostOnce, op.tries = true, 1
	}
	op.kind = c.choose(op)
	op.write.Options = op.options
	op.quorums = c.w.quorumsOf(op.options)
	c.w.check.operations++
	if !c.openContext(op) {
		c.finished(op, "refused")
		return
	}
	if op.kind != "get" {
		c.w.check.issued(op)
	}
	c.attempt(op)
}

// options picks random quorum options for an operation.
func (c *client) options() replica.Options {
	rng := c.w.rng
	counts := []replica.Count{1, replica.Unset, 1, replica.All}
	o := replica.Options{R: counts[rng.IntN(4)], W: counts[rng.IntN(2)]}
	switch rng.IntN(4) {
	case 0:
		o.Sloppy = replica.Off
	case 1:
		o.R = replica.Unset
		o.W = replica.Unset
		o.PR = replica.Quorum
		o.PW = replica.Quorum
	}
	if rng.IntN(8) == 0 {
		o.RepairBlocking = replica.On
	}
	return o
}

// choose picks the kind of operation and the read that it builds on. Keys with odd numbers get more
// deletes than puts, so that they sometimes disappear completely.
func (c *client) choose(op *operation) string {
	seen := c.seen[op.key]
	n := c.w.rng.IntN(100)
	gets := 40
	puts := 60
	putsOn := 74
	deletes := 91
	if op.key[len(op.key)-1]%2 == 1 {
		puts, putsOn = 44, 50
	}
	switch {
	case n < gets:
		return "get"
	case n < puts:
		return "put"
	case n < putsOn:
		op.basis = seen
		return "put on"
	case n < putsOn+2:
		op.write.Delete = true
		return "delete without a context"
	case n < deletes:
		if len(seen.context) == 0 {
			return "get"
		}
		op.basis = seen
		op.write.Delete = true
		return "delete"
	case n < 94:
		op.write.IfAbsent = true
		return "put if absent"
	case n < 97 && len(seen.context) > 0:
		op.basis = seen
		op.write.IfMatch = true
		return "put if match"
	default:
		return "put on another key's"
	}
}

// openContext does what a member does with the context that a client sends. It
// reports whether the member accepts it.
func (c *client) openContext(op *operation) bool {
	sealed := op.basis.context
	if op.kind == "put on another key's" {
		for k := range c.w.config.Keys {
			other := keyName(k)
			if s := c.seen[other]; other != op.key && len(s.context) > 0 {
				sealed = s.context
				break
			}
		}
	}
	if len(sealed) == 0 {
		return true
	}
	v, err := causal.Open(c.w.key, bucketType, bucket, op.key, sealed)
	if err != nil {
		c.w.reach("context refused")
		return false
	}
	op.write.Context = v
	return true
}

func keyName(i int) string { return fmt.Sprintf("k%d", i) }

// largeReadBytes is the size at which a key counts as large and is read in two steps. Runs have
// keys on both sides of it.
const largeReadBytes = 16

func key(k string) replica.Key { return replica.Key{Type: bucketType, Bucket: bucket, Key: k} }

// attempt sends op to a member. No answer by a little after the deadline means
// that the outcome is unknown.
func (c *client) attempt(op *operation) {
	op.attempts++
	op.began = c.w.now
	in := c.w.where(func(m *member) bool { return !m.out && !m.dead })
	m := in[c.w.rng.IntN(len(in))]
	op.at = m
	answered := false
	c.w.log("%s %s %s %q at %s, attempt %d", c.name, op.kind, op.key, op.value, m.name, op.attempts)
	answer := func(r quorum.Result) {
		if !answered {
			answered = true
			c.answer(op, r)
		}
	}
	c.w.after(opTimeout+50*time.Millisecond, func() {
		answer(quorum.Result{Err: &replica.Error{Kind: replica.KindUnknown, Message: "no answer", MaybeApplied: true}})
	})
	if !m.serving() {
		c.w.after(c.w.upTo(time.Millisecond), func() {
			answer(quorum.Result{Err: replica.Errorf(replica.KindUnavailable, "connection refused")})
		})
		return
	}
	m.later(c.w.upTo(time.Millisecond), func() {
		deadline := c.w.now.Add(opTimeout)
		back := func(r quorum.Result) {
			// The answer survives the member's end: it is on the wire already.
			c.w.after(c.w.upTo(time.Millisecond), func() { answer(r) })
		}
		if op.kind == "get" {
			v := m.view(key(op.key), op.options, deadline)
			v.ReadBytesMax = largeReadBytes
			m.launch(quorum.NewGet(v, key(op.key)), v, func(r quorum.Result) {
				if r.Unread == 0 {
					back(r)
					return
				}
				m.reach("large read")
				v = v.ForLargeRead(r.Unread)
				m.launch(quorum.NewGet(v, key(op.key)), v, back)
			})
			return
		}
		m.write(op.write, deadline, false, back)
	})
}

func (c *client) answer(op *operation, r quorum.Result) {
	if r.Err != nil {
		c.failed(op, r.Err)
		return
	}
	w := c.w
	if op.kind != "get" && op.write.Return == replica.ReturnNothing {
		w.check.acknowledged(op)
		read := clientRead{
			values:    slices.Clone(op.basis.values),
			sure:      slices.Clone(op.basis.sure),
			ownWrites: slices.Clone(op.basis.ownWrites),
		}
		if len(r.Context.Own) > 0 {
			w.reach("own write beside siblings that were not seen")
		}
		if !op.write.Delete {
			read.values = append(read.values, op.value)
			if len(r.Context.Own) == 0 {
				read.sure = append(read.sure, op.value)
			} else if op.isMajorityWrite() {
				read.ownWrites = append(read.ownWrites, op.value)
			}
		}
		c.remember(op, read, r.Context)
		return
	}
	values := valuesOf(r.Object)
	if len(values) > 1 {
		w.reach("siblings read")
	}
	if w.check.tells(values) && op.kind == "get" {
		op.at.reach("read of what is not acknowledged")
	}
	w.check.read(op.key, values)
	if op.kind == "get" {
		w.check.readBy(op, values)
	} else {
		w.check.acknowledged(op)
	}
	if w.config.Aged && w.chance(50) {
		c.rememberShortened(op, values, r)
		return
	}
	c.remember(op, clientRead{values: values, sure: values}, r.Context)
}

// rememberShortened keeps the context of an answer as if the key had had many actors. It then names
// the values as own dots, so a put is only sure to find and replace those that two owners have.
func (c *client) rememberShortened(op *operation, values []string, r quorum.Result) {
	read := clientRead{values: values, deletable: values}
	for _, v := range values {
		if c.w.check.isAtTwo(op.key, v, c.w.now) {
			read.named = append(read.named, v)
		}
	}
	c.w.check.gaveContext(op.key, r.Context)
	c.w.reach("context shortened")
	c.remember(op, read, r.Context.Shortened(r.Object))
}

// remember keeps what an answer told the client.
func (c *client) remember(op *operation, read clientRead, ctx causal.Context) {
	c.w.check.gaveContext(op.key, ctx)
	if !ctx.Empty() {
		read.context = causal.Seal(c.w.key, bucketType, bucket, op.key, ctx)
	}
	c.seen[op.key] = read
	c.finished(op, fmt.Sprintf("%q", read.values))
}

func (c *client) failed(op *operation, err *replica.Error) {
	op.maybe = op.maybe || !isRefusal(err)
	switch err.Kind {
	case replica.KindUnknown, replica.KindUnavailable, replica.KindNotOwner, replica.KindStorage, replica.KindStaleRing:
		if op.attempts < op.tries {
			c.w.reach("retry")
			if op.maybe {
				c.w.check.retried[op.value] = true
			}
			c.w.log("%s %s %s: %v: again", c.name, op.kind, op.key, err)
			c.w.after(c.w.upTo(300*time.Millisecond), func() { c.attempt(op) })
			return
		}
	}
	switch {
	case op.maybe:
		c.w.check.unknown++
	case op.kind != "get":
		c.w.check.refused(op)
	}
	c.finished(op, fmt.Sprintf("%v: %v", err.Kind, err))
}

func (c *client) finished(op *operation, outcome string) {
	c.w.log("%s %s %s: %s", c.name, op.kind, op.key, outcome)
	c.w.check.ended(op)
	// Most operations follow each other closely. One in four is followed by a long pause.
	pause := 20 * time.Millisecond
	if c.w.rng.IntN(4) == 0 {
		pause = 3500 * time.Millisecond
	}
	c.w.after(c.w.upTo(pause), c.next)
}
