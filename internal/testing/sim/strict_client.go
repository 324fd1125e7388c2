package sim

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// longTimeout is the timeout of some requests for strict keys. It lets their messages outlast a restart or a move.
const longTimeout = 2 * time.Second

// strictClient makes one call for a strict key after another, each through any member.
type strictClient struct {
	w     *world
	name  string
	calls int
	// seen is the last value that the client has read or written, for each key.
	seen map[*strictKey]versionedValue
}

// versionedValue is a value of a strict key and its version. Both are zero if the key has no value.
type versionedValue struct {
	value   string
	version causal.Ballot
}

func (w *world) newStrictClient() *strictClient {
	w.strictClients++
	return &strictClient{w: w, name: fmt.Sprint("cs", w.strictClients), seen: make(map[*strictKey]versionedValue)}
}

// work makes calls for the keys that choose returns, until the given time. One call in four is
// followed by a long pause.
func (c *strictClient) work(choose func() *strictKey, pauseMax time.Duration, until time.Time) {
	w, pause := c.w, 20*time.Millisecond
	if w.rng.IntN(4) == 0 {
		pause = pauseMax
	}
	w.after(w.upTo(pause), func() {
		if w.healed || !w.now.Before(until) {
			return
		}
		transactionChance := 50
		if w.hasBatches() {
			transactionChance = 85 // a plain write that waits in a queue splits its batch
		}
		if k := choose(); k.isTransactional() && w.chance(transactionChance) {
			c.transact(c.pickTransaction(k), func() { c.work(choose, pauseMax, until) })
		} else {
			c.do(k, c.draw(k), func(*strictCall) { c.work(choose, pauseMax, until) })
		}
	})
}

// create tries to write the first value of k, and makes further calls for a moment.
func (c *strictClient) create(k *strictKey) {
	w, op := c.w, c.put(k)
	op.write.IfAbsent, op.write.Once = w.chance(70), w.chance(20)
	w.after(w.upTo(w.upTo(600*time.Millisecond)), func() {
		if !w.healed {
			c.do(k, op, func(*strictCall) {
				c.work(func() *strictKey { return k }, 200*time.Millisecond, w.now.Add(30*time.Millisecond))
			})
		}
	})
}

// draw chooses the next call for k.
func (c *strictClient) draw(k *strictKey) *strictCall {
	w, seen := c.w, c.seen[k]
	var op *strictCall
	switch n := w.rng.IntN(100); {
	case n < 40:
		return &strictCall{isGet: true}
	case n < 55:
		op = c.put(k)
	case n < 62:
		op = &strictCall{write: replica.Write{Delete: true}}
	case n < 68 || seen.version == 0:
		op = c.put(k)
		op.write.IfAbsent = true
	case n < 75:
		op = &strictCall{write: replica.Write{Delete: true, IfMatch: true}}
	default:
		op = c.put(k)
		op.write.IfMatch = true
	}
	if op.write.IfMatch || w.chance(20) { // without if_match, a context must make no difference
		op.expected, op.write.Context = seen.value, register.Context(seen.version, k.n)
	}
	if !op.write.Delete && w.chance(15) {
		op.write.Expiry = w.now.Add(w.upTo(time.Second)).UnixMilli()
	}
	op.write.Once = w.chance(20)
	return op
}

// put returns an unconditional put of a value that no other call writes.
func (c *strictClient) put(k *strictKey) *strictCall {
	c.calls++
	value := fmt.Sprintf("%s-%d", c.name, c.calls)
	if c.w.rng.IntN(3) == 0 {
		value += "-stored-apart-" + k.key.Key
	}
	return &strictCall{write: replica.Write{Value: []byte(value)}}
}

// do carries out a call, with all its attempts, and adds it to the history of k.
func (c *strictClient) do(k *strictKey, op *strictCall, done func(*strictCall)) {
	w := c.w
	op.client = c.name
	op.began = w.now
	op.write.Key = k.key
	op.write.Request = w.newRequestID()
	k.calls = append(k.calls, op)
	w.check.operations++
	w.log("%s %s %s", c.name, k.key.Key, op)
	c.attempt(k, op, 1, func() {
		op.ended = w.now
		w.log("%s %s %s: %s", c.name, k.key.Key, op, op.describeOutcome())
		c.learn(k, op)
		done(op)
	})
}

func (c *strictClient) attempt(k *strictKey, op *strictCall, attempt int, done func()) {
	w := c.w
	timeout := opTimeout
	write := op.write
	if w.chance(25) {
		timeout = longTimeout
	}
	write.KeepsRefusal = write.Once
	write.Repeated = (write.IfMatch || write.Once) && op.maybe
	op.deadline = latest(op.deadline, w.now.Add(timeout+time.Millisecond))
	w.requestWithin(timeout, k.key.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		op.deadline = latest(op.deadline, deadline) // a paused member begins late
		if op.isGet {
			read := m.readStrict
			if w.hasRanges() && w.chance(70) {
				read = m.readStrictAsRange
			}
			read(k.key, deadline, m.pastIntents(k.key, deadline, answer))
			return
		}
		m.write(write, deadline, false, m.behindLocks(write, deadline, func(r quorum.Result) {
			if w.chance(5) {
				r = quorum.Result{
					Err: &replica.Error{Kind: replica.KindUnknown, Message: "the connection broke", MaybeApplied: true},
				}
			}
			answer(r)
		}))
	}, func(r quorum.Result) {
		op.take(r)
		mayRepeat := op.isGet || !op.maybe || write.Once || write.IfMatch
		if op.isAnswered() || !mayRepeat || attempt == attemptsMax || w.healed {
			done()
			return
		}
		w.log("%s %s %s: %v: again", c.name, k.key.Key, op, r.Err)
		w.after(w.upTo(200*time.Millisecond), func() { c.attempt(k, op, attempt+1, done) })
	})
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// readStrict reads a strict key. A large value takes two steps, as at a real member.
func (m *member) readStrict(k replica.Key, deadline time.Time, done func(quorum.Result)) {
	v := m.view(k, replica.Options{}, deadline)
	v.ReadBytesMax = largeReadBytes
	var read func(v quorum.View)
	read = func(v quorum.View) {
		m.launch(quorum.NewRead(v, k), v, func(r quorum.Result) {
			if r.Unread == 0 {
				done(r)
				return
			}
			m.reach("strict: large read")
			read(v.ForLargeRead(r.Unread))
		})
	}
	read(v)
}

// learn remembers what a finished call has shown of k, and counts its outcome.
func (c *strictClient) learn(k *strictKey, op *strictCall) {
	w := c.w
	if op.maybe && op.write.IfMatch && op.isAnswered() {
		w.reach("strict: repeated if_match " + string(op.outcome))
	}
	switch {
	case op.outcome == unknown:
		w.check.unknown++
	case op.outcome != succeeded:
		w.reach("strict: call " + string(op.outcome))
	case op.isGet:
		c.seen[k] = op.result
		w.reach("strict: read")
	default:
		c.seen[k] = op.result
		w.reach(fmt.Sprintf("strict: write with n=%d", k.n))
		if op.maybe && op.write.Once {
			w.reach("strict: exactly-once write repeated")
		}
		if k.isForgotten {
			k.isForgotten = false
			w.reach("strict: written again after being forgotten")
		}
		if op.write.Delete {
			k.mayRest()
		}
	}
}
