package sim

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
)

// useStrictKeys checks, once the cluster has settled, that the owners of each strict key agree, and
// that requests succeed. It deletes every second key, so that the owners have something to forget.
func (w *world) useStrictKeys() {
	for i, k := range w.strictKeys {
		c := w.newStrictClient()
		k.compareOwners()
		var highest causal.Ballot
		for _, op := range k.calls {
			highest = max(highest, op.result.version)
		}
		if k.isExempt {
			k.isExempt, k.calls = false, nil
		} else {
			c.mustSucceed(k, &strictCall{isGet: true})
		}
		put := c.put(k)
		c.mustSucceed(k, put)
		if put.outcome == succeeded && put.result.version <= highest {
			k.violate("a write gets the version %#x after a client was given %#x", put.result.version, highest)
		}
		if i%2 == 0 {
			c.mustSucceed(k, &strictCall{write: replica.Write{Delete: true}})
		}
	}
}

// finalStrict checks that the deleted strict keys are forgotten, and that they stay deleted. It
// then writes each key once more, which must get a higher version, and checks the whole history.
func (w *world) finalStrict() {
	if left := cmp.Or(w.jointLeftovers(), w.strictLeftovers()); left != "" {
		w.check.violate("in the end, %s", left)
	}
	for _, k := range w.strictKeys {
		c := w.newStrictClient()
		k.compareOwners()
		c.mustSucceed(k, &strictCall{isGet: true})
		c.mustSucceed(k, c.put(k))
		c.mustSucceed(k, &strictCall{isGet: true})
	}
	w.checkOrder()
	for _, k := range w.strictKeys {
		k.checkHistory()
	}
}

// mustSucceed makes a call while nothing else happens.
func (c *strictClient) mustSucceed(k *strictKey, op *strictCall) {
	c.do(k, op, func(*strictCall) {})
	c.w.drain()
	if op.outcome != succeeded {
		k.violate("without faults, %s ends as %s", op, op.describeOutcome())
	}
}

// register returns what the member's disk has of k.
func (m *member) register(k *strictKey) causal.Object {
	for key, o := range m.objects(k.partition()) {
		if key == k.key {
			return o
		}
	}
	return causal.Object{}
}

// hasRecord reports whether the member's disk has a record of k. A disk that can't be read counts as having one.
func (m *member) hasRecord(k *strictKey) bool {
	_, err := m.disk.Get(storage.AppendDataKey(nil, uint32(k.partition()), []byte(k.key.Type),
		[]byte(k.key.Bucket), []byte(k.key.Key)))
	return !errors.Is(err, storage.ErrNotFound)
}

// compareOwners checks that all owners have the same value with the same version and ballot, or that none has a value.
func (k *strictKey) compareOwners() {
	describe := func(m *member) string {
		o := m.register(k)
		if !o.Live() {
			return "no value"
		}
		return fmt.Sprintf("%q with version %#x and ballot %#x",
			o.State().Value, o.State().State.Version, o.Ballots().Accepted)
	}
	owners := k.owners()
	for _, m := range owners[1:] {
		if first, other := describe(owners[0]), describe(m); first != other {
			k.violate("the owners differ after repair: %s has %s, and %s has %s", owners[0].name, first, m.name, other)
		}
	}
}

// strictLeftovers describes a record of a strict key that has no value (a deletion, or a promise
// without a state), or that has a ledger. It returns "" if no member has such a record.
func (w *world) strictLeftovers() string {
	for _, k := range w.strictKeys {
		for _, m := range w.serving() {
			if !m.hasRecord(k) {
				continue
			}
			if o := m.register(k); o.IsUnsettled() {
				return fmt.Sprintf("%s has the ledger of a transaction at %s", m.name, k.key.Key)
			} else if !o.Live() {
				return fmt.Sprintf("%s has not forgotten %s, which has no value and the ballots %#x",
					m.name, k.key.Key, o.Ballots())
			}
		}
	}
	return ""
}
