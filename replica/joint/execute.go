package joint

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// BytesMax bounds the values that one joint write loads, and separately those that it patches, writes and
// returns. Its states are one record and one message, and its patches keep an executor busy.
const BytesMax = 1 << 20

// An Execution runs the transactions of one joint write on the keys that its coordinator holds.
type Execution struct {
	keys      map[replica.Key]*heldKey
	bytesLeft int
	planned   []causal.Sibling // the results of the current transaction's writes, in order
}

type heldKey struct {
	register.Draft
	// timeOfDay is the latest that the time can be, in Unix milliseconds.
	timeOfDay int64
	isUsed    bool
}

// NewExecution returns an execution with room for the given number of keys.
func NewExecution(keys int) *Execution {
	return &Execution{keys: make(map[replica.Key]*heldKey, keys), bytesLeft: BytesMax}
}

// Add makes a key available to the transactions. timeOfDay is the latest that the time can be, in Unix
// milliseconds.
func (e *Execution) Add(k replica.Key, d register.Draft, timeOfDay int64) {
	e.keys[k] = &heldKey{Draft: d, timeOfDay: timeOfDay}
}

// Execute runs t after the earlier transactions, and returns its outcome. It leaves everything unusual
// to the transactions with locks, and then returns nil and changes nothing. That is so if a key is not
// available or may have expired, if t has been here before, or if too little of BytesMax is left for it.
func (e *Execution) Execute(t replica.JointTransaction) *replica.TransactAnswer {
	decision := replica.Write{Request: t.ID, Once: t.Once && t.IsRepeatable}
	if !e.hasKeysOf(t) || !e.keys[t.Primary].Admits(&decision) {
		return nil
	}
	result := new(replica.TransactAnswer)
	for i, c := range t.Conditions {
		if !c.Holds(e.keys[c.Key].State()) {
			result.Failed = append(result.Failed, i)
		}
	}
	if len(result.Failed) == 0 && !e.plan(t, result) {
		return nil
	}
	// A refusal rests on the keys too, so they are offered although they don't change.
	e.keys[t.Primary].isUsed = true
	for _, c := range t.Conditions {
		e.keys[c.Key].isUsed = true
	}
	if len(result.Failed) > 0 || result.Refusal != nil {
		return result
	}
	result.States = e.apply(t)
	if t.IsRepeatable {
		// The ids of other transactions would only displace those of plain writes.
		e.keys[t.Primary].Remember(&decision)
	}
	return result
}

func (e *Execution) hasKeysOf(t replica.JointTransaction) bool {
	for i := range t.Conditions {
		if !e.keys[t.Conditions[i].Key].isAvailable() {
			return false
		}
	}
	for i := range t.Operations {
		if !e.keys[t.Operations[i].Key].isAvailable() {
			return false
		}
	}
	return true
}

// isAvailable reports whether transactions may use k, which may be nil.
func (k *heldKey) isAvailable() bool { return k != nil && !k.mayHaveExpired(k.State()) }

func (k *heldKey) mayHaveExpired(s *causal.Sibling) bool { return s.Expired(k.timeOfDay) }

// plan computes the results of t's writes, or sets result.Refusal. It reports false if t is left out.
func (e *Execution) plan(t replica.JointTransaction, result *replica.TransactAnswer) bool {
	e.planned = e.planned[:0]
	sizes := make(map[replica.Key]int) // of the values that t has written so far
	for i := range t.Operations {
		op := &t.Operations[i]
		k := e.keys[op.Key]
		if op.IsGet {
			if !e.spend(max(k.State().ValueSize, sizes[op.Key])) {
				return false
			}
			continue
		}
		patched := 0 // paid for first, because a patch is work even if it fails
		if op.Patch != nil {
			patched = k.State().ValueSize
		}
		if !e.spend(patched) {
			return false
		}
		w := op.Write
		w.Request = t.ID
		next, refusal := k.Plan(w)
		if refusal != nil {
			k.isUsed = true
			result.Refusal = replica.FailedPatch(i, refusal)
			return true
		}
		if k.mayHaveExpired(&next) || !e.spend(max(0, next.ValueSize-patched)) {
			return false
		}
		sizes[op.Key] = next.ValueSize
		e.planned = append(e.planned, next)
	}
	return true
}

// spend takes bytes from what is left of BytesMax, and reports whether there were enough.
func (e *Execution) spend(bytes int) bool {
	if bytes > e.bytesLeft {
		return false
	}
	e.bytesLeft -= bytes
	return true
}

// apply carries out the planned writes, and returns the state after each of t's operations.
func (e *Execution) apply(t replica.JointTransaction) []*causal.Sibling {
	states := make([]*causal.Sibling, len(t.Operations))
	planned := e.planned
	for i := range t.Operations {
		op := &t.Operations[i]
		k := e.keys[op.Key]
		k.isUsed = true
		if !op.IsGet {
			k.Write(planned[0])
			planned = planned[1:]
		}
		if s := *k.State(); !s.Tombstone {
			s.State = &causal.State{Version: s.State.Version}
			states[i] = &s
		}
	}
	return states
}

// Chosen returns those of the given keys on which an outcome depends, with the ballots of their states as
// bases. It returns nil unless all these states are unchanged, and known to be chosen. The outcomes then
// need no offer: they hold if one other owner has no later state.
func (e *Execution) Chosen(keys []replica.JointState) (chosen []replica.JointState) {
	for _, s := range keys {
		if k := e.keys[s.Key]; k != nil && k.isUsed {
			var isChosen bool
			if s.Base, isChosen = k.Chosen(); !isChosen {
				return nil
			}
			chosen = append(chosen, s)
		}
	}
	return chosen
}

// Offer returns the new states of those of the given keys on which an outcome depends.
func (e *Execution) Offer(keys []replica.JointState) []replica.JointState {
	offer := make([]replica.JointState, 0, len(keys))
	for _, s := range keys {
		if k := e.keys[s.Key]; k != nil && k.isUsed {
			offered, base := k.Finish()
			s.Base = base
			s.Object = causal.AppendObject(nil, offered)
			offer = append(offer, s)
		}
	}
	return offer
}
