package store

import (
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/resp"
)

// popAcross executes a blocking command whose keys are in several keysets. It takes locks only to
// move an element to another keyset, or to pop from a later key when the first key is empty.
func (p *activeCall) popAcross() (keyset.Result, error) {
	wait, waits := p.call.plan.only.Wait(p.call.DB, p.call.Commands[0])
	if !waits || wait.Wants[0].IsByGroup { // XREADGROUP may write all its streams
		return p.transact()
	}
	// First try without a transaction, at the owner of the first key. That suffices if the key has an
	// element to pop, or if BLMOVE has nothing to move.
	if result, err := p.takeWhenUnlocked(); err != nil || result.Outcome != keyset.Returned {
		return result, err
	}
	if len(wait.Wants) < 2 || len(wait.Wants) > pollBatchMax {
		return p.transact()
	}
	keys := make([]emptyInterval, len(wait.Wants))
	for range 3 { // proving all keys empty takes two polls, or more if one of their keysets changes
		results := p.store.poll(wait.Wants, p.deadline)
		if filled := slices.IndexFunc(results, func(s pollResult) bool { return !s.isEmpty() }); filled >= 0 {
			// Lock the keys up to the first non-empty one, because the earlier keys must stay empty
			// until the pop. The transaction locks later keys too if it turns out to need them.
			needed := p.call.plan.keys[:slices.Index(p.call.plan.keys, wait.Wants[filled].Key)+1]
			return p.transactOn(needed)
		}
		for i := range keys {
			keys[i] = keys[i].after(results[i])
		}
		if wereEmptyTogether(keys, p.began) {
			return replying(resp.NullArray(), nil)
		}
	}
	return p.transact()
}
