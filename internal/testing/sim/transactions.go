package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// transaction is a client's transaction over some of the lasting strict keys, with all its attempts.
type transaction struct {
	request strict.Request
	parts   []transactionPart
	// maybe is true if an attempt ended with an error, and may have been applied.
	maybe bool
	// seenAt is the earliest end of a call that has returned one of its values, or zero.
	seenAt time.Time
}

// transactionPart is what a transaction does with one key. Its call stands for that in the history of the key.
type transactionPart struct {
	*strictCall
	key *strictKey
	// condition, get and put are positions in the request, or -1. A put may be a deletion.
	condition, get, put int
	// required is what the condition requires.
	required versionedValue
}

func (w *world) hasTransactions() bool {
	return w.config.Workloads == WithTransactions || w.hasBatches()
}

// isTransactional reports whether transactions use the key.
func (k *strictKey) isTransactional() bool {
	return k.w.hasTransactions() && slices.Index(k.w.strictKeys, k) < lastingStrictKeys
}

// pickTransaction chooses a transaction over first and up to two further keys.
func (c *strictClient) pickTransaction(first *strictKey) *transaction {
	w := c.w
	t := &transaction{request: strict.Request{ID: w.newRequestID()}}
	r, onlyReads := &t.request, w.chance(30)
	conditionChance := 25
	if w.hasBatches() && !onlyReads {
		conditionChance = 60 // only writers with conditions share
	}
	for _, k := range []*strictKey{first, w.awakeKey(), w.awakeKey()} {
		if slices.ContainsFunc(t.parts, func(p transactionPart) bool { return p.key == k }) {
			continue
		}
		p := transactionPart{
			strictCall: &strictCall{isGet: true},
			key:        k,
			condition:  -1,
			get:        -1,
			put:        -1,
			required:   c.seen[k],
		}
		writes := !onlyReads && w.chance(70)
		if writes {
			p.strictCall = c.put(k)
			if w.chance(15) {
				p.write = replica.Write{Delete: true}
			} else if w.chance(15) {
				p.write.Expiry = w.now.Add(w.upTo(time.Second)).UnixMilli()
			}
		}
		p.write.Key, p.write.Request = k.key, r.ID
		if w.chance(conditionChance) {
			p.condition = len(r.Conditions)
			r.Conditions = append(r.Conditions, replica.KeyCondition{Key: k.key, Condition: c.pickCondition(p.required)})
			p.require(p.required.value)
		} else if !writes || w.chance(50) {
			p.get = len(r.Operations)
			r.Operations = append(r.Operations, replica.Operation{IsGet: true, Write: replica.Write{Key: k.key}})
		}
		if writes {
			p.put = len(r.Operations)
			r.Operations = append(r.Operations, replica.Operation{Write: p.write})
		}
		t.parts = append(t.parts, p)
	}
	r.Once = !r.IsDecisive() && w.chance(50)
	return t
}

func (c *strictClient) pickCondition(seen versionedValue) replica.Condition {
	switch {
	case seen.version == 0:
		return replica.Condition{Kind: replica.IfAbsent}
	case c.w.chance(30):
		return replica.Condition{Kind: replica.IfValue, Value: []byte(seen.value)}
	}
	return replica.Condition{Kind: replica.IfVersion, Version: seen.version}
}

// require records that the part's write only takes effect if the key has this value.
func (p transactionPart) require(value string) {
	p.expected = value
	p.write.IfMatch = value != ""
	p.write.IfAbsent = value == ""
}

// transact carries out a transaction, with all its attempts, and adds it to the histories of its keys.
func (c *strictClient) transact(t *transaction, done func()) {
	w := c.w
	w.check.operations++
	for _, p := range t.parts {
		p.client = c.name
		p.began = w.now
		p.of = t
		p.key.calls = append(p.key.calls, p.strictCall)
		w.log("%s %s %s, in a transaction of %d keys", c.name, p.key.key.Key, p.strictCall, len(t.parts))
	}
	c.attemptTransaction(t, 1, func(result strict.Result, err *replica.Error) {
		for _, p := range t.parts {
			p.ended = w.now
			p.err = err
			p.maybe = t.maybe
			p.conclude(result, err)
			w.log("%s %s %s, in a transaction: %s", c.name, p.key.key.Key, p.strictCall, p.describeOutcome())
			if p.outcome == succeeded && !result.IsReplay {
				c.seen[p.key] = p.result
			}
			if p.outcome == succeeded && p.write.Delete {
				p.key.mayRest()
			}
		}
		switch {
		case err != nil && t.maybe:
			w.check.unknown++
		case err != nil:
			w.reach("transaction: failed")
		case result.IsReplay:
			w.reach("transaction: retry that found its commit")
		case len(result.Failed) > 0:
			w.reach("transaction: refused")
		default:
			w.reach(fmt.Sprintf("transaction: succeeded with %d keys", len(t.parts)))
		}
		done()
	})
}

func (c *strictClient) attemptTransaction(t *transaction, attempt int, done func(strict.Result, *replica.Error)) {
	w, request := c.w, t.request
	timeout := opTimeout + w.upTo(longTimeout)
	request.Repeated = t.maybe
	request.KeepsRefusal = request.Once
	extend := func(deadline time.Time) {
		for _, p := range t.parts {
			p.deadline = latest(p.deadline, deadline)
		}
	}
	extend(w.now.Add(timeout + time.Millisecond))
	var result strict.Result
	w.requestWithin(timeout, t.parts[0].key.key.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		extend(deadline) // a paused member begins late
		if w.chance(3) {
			m.bounce(w.upTo(opTimeout / 2))
		}
		m.block(deadline, answer, func(h *transactionHost) (_ quorum.Result, err error) {
			result, err = h.transact(&request)
			if w.chance(5) {
				err = &replica.Error{Kind: replica.KindUnknown, Message: "the connection broke", MaybeApplied: true}
			}
			return quorum.Result{}, err
		})
	}, func(r quorum.Result) {
		writes := slices.ContainsFunc(t.parts, func(p transactionPart) bool { return p.put >= 0 })
		if writes && r.Err != nil && r.Err.MaybeApplied {
			t.maybe = true
		}
		mayRepeat := !t.maybe || request.Once || request.IsDecisive()
		if r.Err == nil || !mayRepeat || attempt == attemptsMax || w.healed {
			done(result, r.Err)
			return
		}
		w.after(w.upTo(200*time.Millisecond), func() { c.attemptTransaction(t, attempt+1, done) })
	})
}

// conclude records what the end of a transaction says about one key.
func (p transactionPart) conclude(result strict.Result, err *replica.Error) {
	switch {
	case err != nil && p.maybe && !p.isGet:
		p.outcome = unknown
	case err == nil && slices.Contains(result.Failed, p.condition):
		p.outcome, p.isGet = refused, false
	case err != nil, len(result.Failed) > 0, result.IsReplay && p.get >= 0 && p.isGet:
		p.outcome = failed
	case p.isGet && p.condition >= 0:
		p.outcome, p.result = succeeded, p.required
	case result.IsReplay:
		p.outcome = succeeded
	default:
		p.outcome, p.result = succeeded, versionedOf(result.States[max(p.get, p.put)])
		if p.get >= 0 && p.put >= 0 {
			p.require(versionedOf(result.States[p.get]).value)
		}
	}
}

func versionedOf(s *causal.Sibling) versionedValue {
	if s == nil {
		return versionedValue{}
	}
	return versionedValue{string(s.Value), s.State.Version}
}
