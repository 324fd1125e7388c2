package quorum_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

var (
	nextEpoch = ring.Epoch{Generation: 1, Number: 3}
	staleRing = replica.Failure{Err: &replica.Error{Kind: replica.KindStaleRing}}
)

// ownedBy returns the state that follows agreedState, in which the members with the given names own all partitions.
func ownedBy(t *testing.T, names ...string) *state.State {
	next := agreedState(t)
	var owners []ring.MemberID
	for _, name := range names {
		owners = append(owners, idOf(name))
	}
	var err error
	if next.Ring, err = next.Ring.WithSlots(nextEpoch, slices.Repeat([][]ring.MemberID{owners}, next.Ring.Partitions())); err != nil {
		t.Fatal(err)
	}
	return next
}

// refusedForItsRing returns a write that a has stored, and that b and c have refused because the owners have changed. The
// member a learns of a state when the test assigns it to the variable that latest points to.
func refusedForItsRing(t *testing.T, changes ...func(*replica.Write)) (d *driver, latest **state.State) {
	latest = new(agreedState(t))
	v := viewBefore(t, "a", latest)
	v.Quorums.Linearizable = true
	w := replica.Write{Key: testKey, Request: causal.RequestID{1}}
	for _, change := range changes {
		change(&w)
	}
	d = drive(t, quorum.NewWrite(v, w, true))
	d.answer("a", proposedAt(7))
	d.answer("a", replica.Committed{})
	for _, owner := range []string{"b", "c"} {
		d.answer(owner, staleRing)
	}
	d.tick()
	d.wantNoResult()
	return d, latest
}

func TestStrictWriteGoesOnWithNewOwners(t *testing.T) {
	d, latest := refusedForItsRing(t)
	*latest = ownedBy(t, "a", "b", "d")
	d.tick()
	wantSame(t, "epoch, first proposal", []any{d.last.Epoch, d.sent("a").(replica.Propose).Since}, []any{nextEpoch, 7})
	d.answer("a", proposedAt(7))
	wantSame(t, "epoch of the states", d.last.Epoch, nextEpoch)
	d.answer("a", replica.Committed{})
	d.wantNoResult()
	d.answer("d", replica.Accepted{})
	d.wantVersion(7)
}

func TestFormerOwnerHandsAStrictWriteOn(t *testing.T) {
	for name, c := range map[string]struct {
		answer replica.Message
		want   func(*driver)
	}{
		"the heir finishes it": {replica.ForwardAnswer{Result: replica.WriteResult{Context: register.Context(7, 3)}}, func(d *driver) { d.wantVersion(7) }},
		"the heir is silent":   {nil, func(d *driver) { d.wantError(replica.KindUnavailable, true) }},
		"its condition fails":  {refused(replica.KindPrecondition), func(d *driver) { d.wantError(replica.KindPrecondition, false) }},
		"the heir refuses it":  {refused(replica.KindInvalid), func(d *driver) { d.wantError(replica.KindUnavailable, true) }},
	} {
		t.Run(name, func(t *testing.T) {
			d, latest := refusedForItsRing(t)
			*latest = ownedBy(t, "d", "b", "c")
			d.tick()
			d.passProbe("d")
			wantSame(t, "epoch, first proposal", []any{d.last.Epoch, d.sent("d").(replica.Forward).Write.Since}, []any{nextEpoch, 7})
			d.answer("d", c.answer)
			c.want(d)
		})
	}
}

func TestFormerOwnerHandsACompareAndSetOn(t *testing.T) {
	d, latest := refusedForItsRing(t, func(w *replica.Write) { w.IfMatch = true })
	*latest = ownedBy(t, "d", "b", "c")
	d.tick()
	wantSame(t, "first proposal", d.sent("d").(replica.Forward).Write.Since, 7)
	d.answer("d", replica.ForwardAnswer{Result: replica.WriteResult{Context: register.Context(7, 3)}})
	d.wantVersion(7)
}

func TestAtMostOnceIsNotHandedOn(t *testing.T) {
	d, latest := refusedForItsRing(t, func(w *replica.Write) { w.AtMostOnce = true })
	*latest = ownedBy(t, "d", "b", "c")
	d.tick()
	wantSame(t, "messages", len(d.last.Sends), 0)
	d.wantError(replica.KindUnavailable, true)
}

func TestFencedOwnerHandsAnOfferOn(t *testing.T) {
	d := offering(t, "")
	d.answer("b", replica.Accepted{})
	d.answer("a", refused(replica.KindNotOwner))
	d.passProbe("b")
	wantSame(t, "first proposal", d.sent("b").(replica.Forward).Write.Since, 17)
	d.answer("b", replica.ForwardAnswer{Result: replica.WriteResult{Context: register.Context(17, 3)}})
	d.wantVersion(17)
}

func TestHeirLooksForTheLowestAttempt(t *testing.T) {
	d := drive(t, quorum.NewWrite(strictView("a", ""), replica.Write{Key: testKey, Since: 17}, true))
	wantSame(t, "the attempt before", d.sent("a").(replica.Propose).Since, 17)
	d.answer("a", proposedAt(7))
	d.answer("a", replica.Committed{})
	for _, owner := range []string{"b", "c"} {
		d.answer(owner, replica.Outbid{Promised: 16})
	}
	wantSame(t, "its own attempt", d.sent("a").(replica.Propose).Since, 7)
}

func TestStrictWriteEndsIfItCannotFollowTheRing(t *testing.T) {
	recreated := ownedBy(t, "a", "b", "d")
	recreated.DeletedTypes = map[string]replica.DeletedType{testKey.Type: {Number: 1}}
	for name, next := range map[string]*state.State{
		"another type of that name": recreated, "no news": agreedState(t),
	} {
		t.Run(name, func(t *testing.T) {
			d, latest := refusedForItsRing(t)
			*latest = next
			d.serve(refuseAll)
			d.wantError(replica.KindUnavailable, true)
			if tick := d.last.Tick; !tick.IsZero() && !tick.After(d.now) {
				t.Errorf("the write that has ended wants a tick at %v, which has passed", tick)
			}
		})
	}
}

// viewBeforeAMove returns the view of a, which has since learnt that d owns the slot of c.
func viewBeforeAMove(t *testing.T) quorum.View {
	v := viewBefore(t, "a", new(ownedBy(t, "a", "b", "d")))
	v.Fallbacks = nil
	return v
}

// viewBefore returns the view that a member has of agreedState. Its present state is the one that latest points to.
func viewBefore(t *testing.T, self string, latest **state.State) quorum.View {
	return viewFrom(t, self, peers{}, func(c *quorum.ViewConfig) { c.Latest = func() *state.State { return *latest } }, replica.Options{})
}

// refuseOldRing refuses all messages for their ring, until the op uses the next one, or only waits.
func (d *driver) refuseOldRing() {
	d.t.Helper()
	for len(d.open) > 0 && d.last.Epoch != nextEpoch {
		d.answerAt(0, staleRing)
	}
}

func (d *driver) wantSuccess() {
	d.t.Helper()
	if d.result == nil || d.result.Err != nil {
		d.t.Fatalf("the result is %+v, want a success", d.result)
	}
}

func TestPutGoesOnWithNewOwners(t *testing.T) {
	for name, owners := range map[string][]string{
		"another owner has left": {"a", "b", "d"}, "the coordinator has left": {"d", "b", "c"}, "it has another slot": {"d", "a", "c"},
	} {
		t.Run(name, func(t *testing.T) {
			v := viewBefore(t, "a", new(ownedBy(t, owners...)))
			v.Quorums.Sloppy = false
			d := drive(t, quorum.NewWrite(v, replica.Write{Key: testKey}, false))
			object := proposedAt(7).Object
			d.answer("a", replica.Prepared{Object: object})
			d.answer("a", replica.Committed{})
			d.answer("b", staleRing)
			d.answer("f", replica.StoreAnswer{Durable: true}) // a fallback that does not know the new ring yet
			d.answer("c", staleRing)
			wantSame(t, "epoch", d.last.Epoch, nextEpoch)
			d.open = d.open[len(d.open)-len(owners):]
			for _, owner := range []string{owners[1], owners[0]} {
				d.wantNoResult() // the first slot was acknowledged under the old ring, which does not count
				wantSame(t, "object", d.sent(owner).(replica.Store).Object, object)
				d.answer(owner, replica.StoreAnswer{Durable: true})
			}
			d.wantSuccess()
		})
	}
}

func TestWriteWithoutEffectBeginsAgain(t *testing.T) {
	for name, c := range map[string]struct {
		self     string
		isStrict bool
		write    replica.Write
	}{
		"at a former owner":            {self: "a", write: replica.Write{Key: testKey, Once: true}},
		"in the read before the write": {self: "a", write: replica.Write{Key: testKey, Once: true, IfAbsent: true}},
		"at a gateway":                 {self: "e", write: replica.Write{Key: testKey, Once: true}},
		"strict":                       {self: "e", isStrict: true, write: replica.Write{Key: testKey, IfMatch: true}},
	} {
		t.Run(name, func(t *testing.T) {
			latest := agreedState(t)
			v := viewBefore(t, c.self, &latest)
			v.Quorums.Linearizable = c.isStrict
			d := drive(t, quorum.NewWrite(v, c.write, false))
			first := d.open[0].Seq
			d.refuseOldRing()
			d.tick()
			d.wantNoResult()
			latest = ownedBy(t, "d", "b", "c")
			if c.isStrict {
				latest.BucketTypes[testKey.Type] = replica.NewStrictBucketType(testKey.Type, 3)
			}
			d.tick()
			wantSame(t, "epoch", d.last.Epoch, nextEpoch)
			d.step(replica.Lost{Seq: first, Sent: true})
			d.answer("d", replica.ForwardAnswer{})
			d.wantSuccess()
		})
	}
}

func TestSecondAttemptHasFallbacks(t *testing.T) {
	d := drive(t, quorum.NewWrite(viewBefore(t, "a", new(ownedBy(t, "a", "b", "d"))), replica.Write{Key: testKey}, false))
	d.answer("a", staleRing)
	wantSame(t, "epoch, messages", []any{d.last.Epoch, len(d.open)}, []any{nextEpoch, 1})
	d.answer("a", replica.Prepared{Object: proposedAt(7).Object})
	d.answer("a", replica.Committed{})
	d.answer("b", nil)
	wantSame(t, "a hint is sent", d.last.Sends[0].Fallback, true)
	d.answer("d", replica.StoreAnswer{Durable: true})
	d.wantSuccess()
}

func TestWriteEndsIfNoNewRingComes(t *testing.T) {
	d := drive(t, quorum.NewWrite(viewBefore(t, "a", new(agreedState(t))), replica.Write{Key: testKey}, false))
	d.serve(refuseAll)
	d.wantError(replica.KindStaleRing, false)
}

func TestWaitForTheNewRingEndsAtTheDeadline(t *testing.T) {
	v := viewBefore(t, "a", new(agreedState(t)))
	v.Deadline = start.Add(20 * time.Millisecond)
	d := drive(t, quorum.NewWrite(v, replica.Write{Key: testKey}, false))
	d.serve(refuseAll)
	wantSame(t, "the end", d.now, v.Deadline)
	d.wantError(replica.KindStaleRing, false)
}

func TestWriteEndsIfTheOwnersKeepChanging(t *testing.T) {
	latest := agreedState(t)
	v := viewBefore(t, "a", &latest)
	d := drive(t, quorum.NewWrite(v, replica.Write{Key: testKey}, false))
	for attempt := range 20 {
		d.wantNoResult()
		d.now = d.now.Add(v.Deadline.Sub(start) / 20)
		owners := []ring.MemberID{idOf("a"), idOf("b"), idOf([]string{"d", "c"}[attempt%2])}
		epoch, next := latest.Ring.Epoch(), ownedBy(t, "a", "b", "c")
		epoch.Number++
		var err error
		if next.Ring, err = latest.Ring.WithSlots(epoch, slices.Repeat([][]ring.MemberID{owners}, latest.Ring.Partitions())); err != nil {
			t.Fatal(err)
		}
		latest = next
		d.answer("a", staleRing)
	}
	d.wantError(replica.KindStaleRing, false)
}

func TestWriteThatMayBeAppliedDoesNotBeginAgain(t *testing.T) {
	d := drive(t, quorum.NewWrite(viewBefore(t, "e", new(ownedBy(t, "d", "b", "c"))), replica.Write{Key: testKey}, false))
	d.passProbe("a")
	d.answer("a", staleRing)
	d.passProbe("b")
	d.answer("b", nil)
	d.wantError(replica.KindUnavailable, true)
}

func TestForwardedWriteTellsOfTheNewRing(t *testing.T) {
	d := drive(t, quorum.NewWrite(viewBeforeAMove(t), replica.Write{Key: testKey, IfAbsent: true}, true))
	for d.result == nil {
		d.answerAt(0, staleRing)
	}
	d.wantError(replica.KindStaleRing, false)
}

func TestReadGoesOnWithNewOwners(t *testing.T) {
	d := drive(t, quorum.NewRead(viewBeforeAMove(t), testKey))
	d.answer("a", replica.ReadAnswer{})
	for d.last.Epoch != nextEpoch {
		d.answerAt(0, staleRing)
	}
	d.answerAt(0, replica.ReadAnswer{})
	d.wantNoResult() // the answer under the old ring does not count
	d.answerAt(0, replica.ReadAnswer{})
	d.wantSuccess()
}

func TestStrictReadGoesOnWithNewOwners(t *testing.T) {
	latest := agreedState(t)
	v := viewBefore(t, "a", &latest)
	v.Quorums.Linearizable = true
	d := drive(t, quorum.NewRead(v, testKey))
	d.answer("a", voteOf(registerAt(7)))
	d.answerAt(0, staleRing)
	d.answerAt(0, staleRing)
	d.wantNoResult()
	latest = ownedBy(t, "a", "b", "d")
	latest.BucketTypes[testKey.Type] = replica.NewStrictBucketType(testKey.Type, 3)
	d.tick()
	wantSame(t, "epoch", d.last.Epoch, nextEpoch)
	d.answerAt(1, voteOf(registerAt(7)))
	d.wantNoResult() // the answer under the old ring does not count
	d.answerAt(0, voteOf(registerAt(7)))
	d.wantVersion(7)
}
