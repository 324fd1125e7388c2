package strict

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/register"
)

// A sharedRead holds the keys of several transactions. It began after all of them had arrived, so each
// can take it for a read of its own. The second results are those of keys that were read again.
type sharedRead struct{ first, second readResults }

// readForAll reads the keys of the given transactions, without values larger than bytesMax.
func readForAll(m Member, transactions []*transaction, bytesMax int) (found sharedRead, err error) {
	var keys, again []replica.Key
	for _, t := range transactions {
		keys = append(keys, t.keys...)
	}
	found.first, err = txnHost{m}.readSome(distinct(keys), bytesMax, true, isNeverNeeded)
	if err != nil {
		return sharedRead{}, err
	}
	for _, t := range transactions {
		again = append(again, found.toReadAgain(t)...)
	}
	found.second, err = txnHost{m}.readSome(distinct(again), headOnly, true, isNeverNeeded)
	return found, err
}

// toReadAgain returns the keys of t whose first results prove too little, because the keys were not all
// read at the same moment.
func (s sharedRead) toReadAgain(t *transaction) []replica.Key {
	failed := t.failedIn(s.first)
	isAtPrimary := func(i int) bool { return t.request.Conditions[i].Key == t.keys[0] }
	switch {
	case t.onlyReads() && len(failed) == 0 && len(t.keys) > 1:
		return t.keys
	case !t.onlyReads() && len(failed) > 0 && !slices.ContainsFunc(failed, isAtPrimary):
		// The condition may fail because a copy of this request has committed since the primary was read.
		return t.keys[:1]
	}
	return nil
}

// suffices reports whether the read has all values that t needs, and shows no commit of a copy of t.
func (s sharedRead) suffices(t *transaction) bool {
	lacksValue := func(k replica.Key) bool {
		size := s.first[k].Unread
		isReturned := t.onlyReads() && t.request.getsOldValue(k)
		return size > 0 && (isReturned || t.mayEqual(k, size))
	}
	primary, id := t.keys[0], t.request.ID
	isReplay := register.Remembers(s.first[primary].Object, id) || register.Remembers(s.second[primary].Object, id)
	return !isReplay && !slices.ContainsFunc(t.keys, lacksValue)
}

// answer returns the answer to t. It returns nil if the conditions of t hold, and t either writes or has
// a key that has changed between the two reads.
func (s sharedRead) answer(t *transaction) *sharedAnswer {
	if failed := t.failedIn(s.first); len(failed) > 0 {
		return &sharedAnswer{result: Result{Failed: failed}}
	}
	if !t.onlyReads() || (len(t.keys) > 1 && t.hasChanged(s.first, s.second)) {
		return nil
	}
	states, err := t.statesAfter(s.first, nil, nil)
	return &sharedAnswer{Result{States: states}, err}
}
