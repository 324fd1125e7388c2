package handoff

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Side is one vnode's replica of a key, together with the version vector of all writes that the
// vnode has merged (its seen vector). Both were read atomically.
type Side struct {
	// Object has no values (see causal.Object.Header). It is empty if the vnode has no record of the key.
	Object causal.Object
	Seen   causal.Vector
}

// sideOf returns the state of the i-th key in the answer.
func sideOf(a replica.HeadsAnswer, i int) Side {
	return Side{Object: a.Heads[i].Object, Seen: a.Seen.Join(a.Heads[i].Imported)}
}

// Compare reports in which directions two replicas of a key need repair. If toA is true, merging b
// would change a. If toB is true, merging a would change b. If both are false, the replicas agree,
// although one may still have a tombstone that the other has removed.
func Compare(a, b Side) (toA, toB bool) { return compareBy(causal.Receive, a, b) }

// compare is like Compare. If whole is set, it assumes that the owners merge without pruning causal
// contexts (causal.ReceiveWhole).
func compare(a, b Side, whole bool) (toA, toB bool) {
	if whole {
		return compareBy(causal.ReceiveWhole, a, b)
	}
	return Compare(a, b)
}

// mergeFunc is causal.Receive or causal.ReceiveWhole.
type mergeFunc func(have causal.Object, seen causal.Vector, incoming causal.Object) (causal.Object, causal.Outcome)

func compareBy(receive mergeFunc, a, b Side) (toA, toB bool) {
	return lacks(receive, a, b), lacks(receive, b, a)
}

// lacks reports whether the receiver (to) would change its object if it merged the object of the sender (from).
//
// lacks ignores spent requests (causal.Object.Spent), the exactly-once requests whose values were
// replaced. Two owners may rightly know different ones. An owner that never had a replaced value
// does not know its request, and each owner forgets requests at its own time. Merkle trees ignore
// spent requests too, so no anti-entropy session would remove such a difference.
func lacks(receive mergeFunc, to, from Side) bool {
	to.Object.Spent, from.Object.Spent = nil, nil
	sent := from.Object.Vouch(from.Seen, to.Object)
	_, outcome := receive(to.Object, to.Seen, sent)
	// An object with an empty causal context is not worth sending. At most, merging it would prune a
	// context that a bucket drop left at the receiver, which is garbage-collected anyway.
	return outcome != causal.Unchanged && len(sent.Context) > 0
}

// vouched returns the dots of values that the receiver (to) has, and that the sender (from) knows
// to be replaced or deleted. The context of the object that is sent has to cover them (see
// causal.Object.Vouch). The dots stay right if the object changes before it is sent, because a
// replaced value never comes back.
func vouched(to, from Side) []causal.Dot {
	var dots []causal.Dot
	sent := from.Object.Vouch(from.Seen, to.Object)
	for _, s := range to.Object.Siblings {
		if sent.Context.Covers(s.Dot) && !from.Object.Context.Covers(s.Dot) {
			dots = append(dots, s.Dot)
		}
	}
	return dots
}
