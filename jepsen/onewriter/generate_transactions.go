package onewriter

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// transaction is a transaction over strict keys of one bucket.
type transaction struct {
	conditions []txnCondition
	steps      []txnStep
}

// txnCondition is a condition of a transaction. One of version, value and exists is set.
type txnCondition struct {
	key     *key
	version *uint64
	value   *string
	exists  *bool
	// holdsWith and holdsWithout report whether the condition holds if the key has a value, and if
	// it has none. That is enough, because nobody else writes the key.
	holdsWith, holdsWithout bool
}

func (r txnCondition) holds(v model.View) bool {
	if len(v) > 0 {
		return r.holdsWith
	}
	return r.holdsWithout
}

func (r txnCondition) String() string {
	switch {
	case r.version != nil:
		return fmt.Sprint(r.key.name, " has version ", *r.version)
	case r.value != nil:
		return r.key.name + " is " + strings.TrimSpace(*r.value)
	}
	return fmt.Sprint(r.key.name, " exists: ", *r.exists)
}

// txnStep is an operation of a transaction.
type txnStep struct {
	verb   string
	key    *key
	value  string
	update jsonUpdate
}

const verbPut, verbPatch, verbDelete, verbGet = "put", "json-patch", "delete", "get"

// txnResult is the answer to a transaction.
type txnResult struct {
	// failed has the positions of the conditions that a refusal has named.
	failed []int
	// results has one for each step, unless the transaction was refused or is a replay.
	results  []stepResult
	isReplay bool
}

// stepResult is the result of one step of a transaction. The version is 0 if the key has no value.
// Only a get returns the value.
type stepResult struct {
	version uint64
	value   string
}

func generateSnapshot(q *request) {
	for _, k := range q.keys {
		q.transaction.steps = append(q.transaction.steps, txnStep{verb: verbGet, key: k})
	}
}

// generateTransaction generates a transaction that writes at least one key. It leaves out the keys
// whose state is in doubt.
func generateTransaction(a operationClass) func(*request) func(*key) model.Effect {
	return func(q *request) func(*key) model.Effect {
		keys := filter(q.keys, func(k *key) bool { return !k.Retired() && !k.InDoubt() })
		if len(keys) == 0 {
			return nil
		}
		q.rng.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
		t, failingPercent := &q.transaction, pick(q.rng, 0, 0, 40)
		for i, k := range keys[:1+q.rng.IntN(len(keys))] {
			for range pick(q.rng, 0, 0, 1, 1, 2) {
				t.conditions = append(t.conditions, q.generateRequirement(k, !chance(q.rng, failingPercent)))
			}
			if i == 0 || chance(q.rng, 70) {
				t.steps = append(t.steps, q.generateWriteStep(k, a))
			}
			for range pick(q.rng, 0, 0, 1, 2) {
				t.steps = append(t.steps, txnStep{verb: verbGet, key: k})
			}
		}
		q.rng.Shuffle(len(t.steps), func(i, j int) { t.steps[i], t.steps[j] = t.steps[j], t.steps[i] })
		q.text = fmt.Sprint(" if ", t.conditions)
		for _, s := range t.steps {
			q.text += strings.TrimRight(fmt.Sprintf(", %s %s %s", s.verb, s.key.name, s.value), " ")
			if s.verb == verbPatch {
				q.text += fmt.Sprint(" by ", s.update.by)
			}
		}
		q.generateTTL(0, 0, 0, shortTTL, longTTL, model.Never)
		return q.effectOfTransaction
	}
}

func (q *request) generateWriteStep(k *key, a operationClass) txnStep {
	if a == removes || chance(q.rng, 20) {
		return txnStep{verb: verbDelete, key: k}
	}
	if chance(q.rng, 30) {
		return txnStep{verb: verbPatch, key: k, update: jsonUpdate{by: q.next(), creates: true}}
	}
	s := txnStep{verb: verbPut, key: k, value: valueOf(q.next())}
	if chance(q.rng, 10) {
		s.value += strings.Repeat(" ", largeBytes)
	}
	return s
}

// generateRequirement generates a condition that probably holds, or probably fails. Only a snapshot
// returns versions and exact values.
func (q *request) generateRequirement(k *key, shouldHold bool) txnCondition {
	absent := []txnCondition{{exists: new(false), holdsWithout: true}, {version: new(uint64(0)), holdsWithout: true}}
	present := []txnCondition{{exists: new(true), holdsWith: true}}
	never := []txnCondition{{version: new(uint64(1))}, {value: new(valueOf(`"never"`))}, {value: new("")}}
	if q.before != nil {
		if read := q.before.verdict.results[k.index]; read.version != 0 {
			present = []txnCondition{{version: &read.version, holdsWith: true}, {value: &read.value, holdsWith: true}}
			never = []txnCondition{
				{version: new(read.version - 1)},
				{version: new(read.version + 1)},
				{value: new(strings.Replace(read.value, "n", "m", 1))},
			}
		}
	}
	holding, failing := present, absent
	if now := q.now(); !k.mayShow(model.Span{Began: now, Ended: now}, true) {
		holding, failing = absent, present
	}
	r := pick(q.rng, holding...)
	if !shouldHold {
		r = pick(q.rng, append(failing, never...)...)
	}
	r.key = k
	return r
}

func ofTransactions(*request) []deliveryMode { return []deliveryMode{exactlyOnce} }

// effectOfTransaction returns what the answer says about a key, and what the transaction does to it.
func (q *request) effectOfTransaction(k *key) model.Effect {
	var effects []model.Effect
	for i, r := range q.transaction.conditions {
		if isNamed := slices.Contains(q.verdict.failed, i); r.key == k && q.isAnswered {
			fits := func(v model.View) bool { return r.holds(v) != isNamed }
			effects = append(effects, model.Sees(fits, fmt.Sprintf("a refusal that names %q: %v", r, !isNamed)))
		}
	}
	for i, s := range q.transaction.steps {
		if s.key != k || (q.isAnswered && q.answer == model.Unmet) {
			continue
		}
		switch s.verb {
		case verbPut:
			effects = append(effects, model.Overwrite(strings.TrimSpace(s.value), q.lifetime()))
		case verbPatch:
			effects = append(effects, q.effectOfUpdate(s.update))
		case verbDelete:
			effects = append(effects, model.Erase())
		}
		if q.isAnswered && !q.verdict.isReplay {
			effects = append(effects, q.verdict.results[i].seenBy(s))
		}
	}
	if effects == nil {
		return model.Effect{}
	}
	return model.InOneStep(q.answer, effects...)
}

func (r stepResult) seenBy(s txnStep) model.Effect {
	return model.Sees(func(v model.View) bool {
		if s.verb != verbGet || r.version == 0 {
			return len(v) > 0 == (r.version != 0)
		}
		return maps.Equal(v, model.View{strings.TrimSpace(r.value): ""})
	}, fmt.Sprintf("another result of the %s than %q with version %d", s.verb, strings.TrimSpace(r.value), r.version))
}
