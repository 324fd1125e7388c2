package crdt

import "testing"

// Two homes have put one increment of 7, which had two attempts, into different shares. Both have cleared the counter.
func TestIncrementInTwoSharesIsRemovedOnce(t *testing.T) {
	cleared := func(s actorShare) actorShare {
		s.removed = s.added
		return s
	}
	counted, skipped := foldWatermark{5, 1, incrementTotal{1, 7}}, foldWatermark{upTo: 5, at: 1}
	here := actorShares{cleared(actorShare{actor: 2, from: 5, added: counted})}
	there := actorShares{cleared(actorShare{actor: 1, from: 5, added: counted}), {actor: 2, from: 5, added: skipped}}
	for _, joined := range []actorShares{here.join(there), there.join(here)} {
		if got := (&Records{folded: joined}).Value(); got != 0 {
			t.Errorf("the cleared counter is %d", got)
		}
	}
}
