package quorum_test

import (
	"testing"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func TestSlowOwnerDecidesWhatItsHedgeCantTell(t *testing.T) {
	forgotten := replica.Failure{Err: &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true, HadNoEffect: true}}
	locked := replica.Failure{Err: replica.ReasonKeyLocked.Errorf("locked")}
	unmet := refused(replica.KindPrecondition)
	hedged := func() *driver {
		d := drive(t, quorum.NewWrite(strictView("d", ""), replica.Write{IfMatch: true}, false))
		d.tick()
		return d
	}
	for _, c := range []struct {
		hedge, first replica.Message
		want         replica.Kind
	}{
		{forgotten, unmet, replica.KindPrecondition},
		{forgotten, refused(replica.KindStorage), replica.KindUnavailable},
		{forgotten, nil, replica.KindUnknown},
		{locked, locked, replica.KindAborted},
		{locked, nil, replica.KindUnknown},
	} {
		d := hedged()
		d.answer("b", c.hedge)
		d.wantNoResult()
		d.answer("a", c.first)
		d.wantError(c.want, c.want == replica.KindUnknown)
		wantSame(t, "had no effect", d.result.Err.HadNoEffect, false)
	}

	d := hedged()
	d.answer("a", unmet)
	d.answer("b", forgotten)
	d.wantError(replica.KindPrecondition, false)

	d = hedged()
	d.answer("b", forgotten)
	d.tick()
	d.wantError(replica.KindUnknown, true)
	wantSame(t, "wait and mark", []any{d.now.Sub(start), d.result.Err.HadNoEffect}, "[3s false]")
}

func TestForgottenAttemptHadNoEffectUnlessItWasProposed(t *testing.T) {
	for _, since := range []causal.Ballot{0, 5} {
		w := replica.Write{Key: testKey, IfMatch: true, Repeated: true, Since: since}
		d := drive(t, quorum.NewWrite(strictView("a", ""), w, false))
		d.answer("a", replica.Proposed{Ballot: 7, Refusal: &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true}})
		d.answer("a", replica.Committed{})
		d.answer("b", replica.Accepted{})
		d.wantError(replica.KindUnknown, true)
		wantSame(t, "had no effect", d.result.Err.HadNoEffect, since == 0)
	}
}
