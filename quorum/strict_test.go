package quorum_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

func strictView(self, down string) quorum.View {
	v := viewAt(self, down)
	v.Quorums.Linearizable = true
	return v
}

// registerAt returns a register with a value, for which its owner voted.
func registerAt(b causal.Ballot) causal.Object {
	s := causal.Sibling{Dot: b.Dot(3), Value: []byte{byte(b)}, ValueSize: 1, State: &causal.State{Version: b, Voted: true}}
	return causal.Object{Context: causal.Ballots{Accepted: b}.Vector(3), Siblings: []causal.Sibling{s}}
}

func proposedAt(b causal.Ballot) replica.Proposed {
	return replica.Proposed{Object: causal.AppendObject(nil, registerAt(b)), Ballot: b, Version: b}
}

func voteOf(o causal.Object) replica.ReadAnswer {
	a := readOf(o)
	a.Voted = o.HasVote()
	return a
}

func strictPut(t *testing.T, v quorum.View) *driver {
	return drive(t, quorum.NewWrite(v, replica.Write{Key: testKey, Request: causal.RequestID{1}}, false))
}

func (d *driver) wantVersion(want causal.Ballot) {
	d.t.Helper()
	if r := d.result; r == nil || r.Err != nil || register.Version(r.Context) != want {
		d.t.Fatalf("got %+v, want version %d", r, want)
	}
}

func (d *driver) wantNoResult() {
	d.t.Helper()
	if d.result != nil {
		d.t.Fatalf("a result too early: %+v", d.result)
	}
}

func TestLeaderWritesInOneRoundTrip(t *testing.T) {
	d := strictPut(t, strictView("a", ""))
	d.answer("a", proposedAt(7))
	wantSame(t, "message to c", d.sent("c"), replica.Accept{Key: testKey, Object: proposedAt(7).Object})
	d.answer("b", replica.Accepted{})
	d.wantNoResult()
	d.answer("a", replica.Committed{})
	d.wantVersion(7)
}

func TestCampaignWaitsForTheOwnPromise(t *testing.T) {
	d, campaign := strictPut(t, strictView("a", "")), replica.Campaign{Ballot: 16, Incarnation: 3}
	d.answer("a", campaign)
	d.answer("b", replica.Promise{Object: proposedAt(9).Object})
	d.answer("c", replica.Promise{Object: proposedAt(8).Object})
	wantSame(t, "unanswered messages", len(d.open), 1)
	d.answer("a", replica.Committed{})
	m := d.sent("a").(replica.Propose)
	wantSame(t, "won campaign, latest ballot", []any{m.Won, m.Latest.Ballots().Accepted}, []any{campaign, 9})
}

func TestOneRefusalDoesNotEndARound(t *testing.T) {
	d := strictPut(t, strictView("a", ""))
	d.answer("a", replica.Campaign{Ballot: 16})
	d.answer("b", replica.Outbid{Promised: 32})
	d.answer("a", replica.Committed{})
	d.answer("c", replica.Promise{Object: proposedAt(9).Object})
	wantSame(t, "the ballot to stay above", d.sent("a").(replica.Propose).Above, 0)
	d.answer("a", proposedAt(17))
	d.answer("b", replica.Outbid{Promised: 32})
	d.answer("a", replica.Committed{})
	d.answer("c", replica.Accepted{})
	d.wantVersion(17)
}

func TestWriteThatIsOutbidAtItsOwnVnodePauses(t *testing.T) {
	d := strictPut(t, strictView("a", ""))
	d.answer("a", replica.Campaign{Ballot: 16})
	d.answer("a", replica.Committed{})
	d.answer("b", replica.Promise{Object: proposedAt(9).Object})
	d.answer("a", replica.Campaign{Ballot: 48})
	wantSame(t, "messages before the pause", len(d.last.Sends), 0)
	d.tick()
	wantSame(t, "the won campaign", d.last.Sends[0].Message.(replica.Propose).Won, replica.Campaign{})
}

func TestLimitOfAKeyIsNotTriedAtOtherOwners(t *testing.T) {
	d := strictPut(t, strictView("d", ""))
	d.passProbe("a")
	d.answer("a", replica.Failure{Err: &replica.Error{Kind: replica.KindOverloaded, Field: "once_ids_max"}})
	d.wantError(replica.KindOverloaded, false)
}

// A refused round ends when the last owner fails, or is silent for a while. The next round begins at once the first time,
// and later after a pause. Votes of earlier rounds don't count.
func TestOutbidWriteTriesAgain(t *testing.T) {
	d := strictPut(t, strictView("a", ""))
	d.answer("a", proposedAt(7))
	d.answer("a", replica.Committed{})
	d.answer("b", replica.Outbid{Promised: 32})
	d.tick()
	m := d.sent("a").(replica.Propose)
	wantSame(t, "since, above", []causal.Ballot{m.Since, m.Above}, []int{7, 32})
	d.answer("a", proposedAt(49))
	d.answer("a", replica.Committed{})
	d.answer("c", replica.Accepted{})
	d.wantNoResult()
	d.answer("b", replica.Outbid{Promised: 64})
	d.answer("c", nil)
	wantSame(t, "messages during the pause", len(d.last.Sends), 0)
	d.tick()
	m = d.sent("a").(replica.Propose)
	wantSame(t, "since, above", []causal.Ballot{m.Since, m.Above}, []int{7, 64})
	d.answer("a", refused(replica.KindStorage))
	d.wantError(replica.KindUnavailable, true)
}

// The winner needs about as long as the loser's attempt took. After a shorter pause, the loser would outbid it in turn.
func TestOutbidWriteLeavesASlowWinnerTime(t *testing.T) {
	for took, least := range map[time.Duration]time.Duration{
		0: 0, 20 * time.Millisecond: 20 * time.Millisecond, 400 * time.Millisecond: 400 * time.Millisecond, 5 * time.Second: time.Second,
	} {
		d := strictPut(t, strictView("a", ""))
		for attempt := range causal.Ballot(4) {
			d.answer("a", replica.Campaign{Ballot: 16 + 32*attempt})
			d.answer("a", replica.Committed{})
			d.now = d.now.Add(took)
			d.answer("b", replica.Outbid{Promised: 32 + 32*attempt})
			d.answer("c", replica.Outbid{Promised: 32 + 32*attempt})
			if attempt == 0 {
				continue // the first rival is mostly a former leader, which is idle
			}
			if pause := d.last.Tick.Sub(d.now); pause <= least || pause > least+16*time.Millisecond {
				t.Errorf("attempt %d took %v: the pause is %v, want a little more than %v", attempt, took, pause, least)
			}
			d.tick()
		}
	}
}

func TestFailedConditionNeedsAMajority(t *testing.T) {
	failed := proposedAt(7)
	failed.Version, failed.Refusal = 0, replica.Errorf(replica.KindPrecondition, "no")
	for kind, fromC := range map[replica.Kind]replica.Message{replica.KindPrecondition: replica.Accepted{}, replica.KindUnavailable: nil} {
		d := drive(t, quorum.NewWrite(strictView("a", ""), replica.Write{Key: testKey, IfAbsent: true}, true))
		d.answer("a", failed)
		d.answer("a", replica.Committed{})
		d.answer("b", nil)
		d.wantNoResult()
		d.answer("c", fromC)
		d.wantError(kind, false)
	}
}

func TestStrictWriteSaysWhetherItMayBeApplied(t *testing.T) {
	begin := func(down string) *driver {
		return drive(t, quorum.NewWrite(strictView("a", down), replica.Write{Key: testKey}, true))
	}
	begin("bc").wantError(replica.KindUnavailable, false)
	for maybe, own := range map[bool]replica.Message{false: replica.Campaign{Ballot: 16}, true: proposedAt(7)} {
		d := begin("")
		d.answer("a", own)
		d.answer("b", nil)
		d.tick()
		d.wantError(replica.KindUnknown, maybe)
	}
	d := begin("")
	d.tick() // the own vnode may still apply the write
	d.wantError(replica.KindUnknown, true)
}

// A write that may have reached the first owner goes to the next only if it can't have a second effect.
func TestStrictWriteIsForwardedInTheOrderOfSlots(t *testing.T) {
	for _, w := range []replica.Write{{}, {IfAbsent: true}, {IfMatch: true}, {Once: true}} {
		d := drive(t, quorum.NewWrite(strictView("d", "a"), w, false))
		if !w.IfMatch && !w.Once {
			d.passProbe("b")
		}
		d.answer("b", nil)
		if w.IfMatch || w.Once {
			d.answer("c", replica.ForwardAnswer{Result: replica.WriteResult{Context: register.Context(7, 3)}})
			d.wantVersion(7)
		} else {
			d.wantError(replica.KindUnavailable, true)
		}
	}
	d := strictPut(t, strictView("b", ""))
	d.passProbe("a")
	d.answer("a", replica.Failure{Err: &replica.Error{Kind: replica.KindUnavailable, Needed: 2, Got: 1}})
	if _, ok := d.sent("b").(replica.Propose); !ok {
		t.Errorf("the first owner is cut off, and the second sends %+v", d.open)
	}
}

func TestStrictReadIsHedged(t *testing.T) {
	for _, answering := range []string{"a", "b"} {
		v := strictView("d", "")
		v.HedgeAfter = time.Millisecond
		d := drive(t, quorum.NewRead(v, testKey))
		d.answer(answering, voteOf(registerAt(7)))
		d.tick()
		wantSame(t, "delay, hedged", []any{d.now.Sub(start), d.last.Hedged}, "[1ms true]")
		wantSame(t, "asks for the value", d.sent("c").(replica.Read).Full, answering != "a")
		d.answer("c", voteOf(registerAt(7)))
		wantSame(t, "ballots", d.result.Object.Ballots(), registerAt(7).Ballots())

		d = drive(t, quorum.NewRead(v, testKey))
		d.now = d.last.Tick
		d.step(replica.Tick{})
		wantSame(t, "messages without a budget", len(d.open), 2)
	}
}

func TestStrictReadOfAChangingKeyGoesAroundAStalledOwner(t *testing.T) {
	for _, answering := range []string{"b", "c"} {
		v := strictView("d", "")
		v.HedgeAfter = time.Millisecond
		d := drive(t, quorum.NewRead(v, testKey))
		d.answer("a", voteOf(registerAt(7)))
		if answering == "c" {
			d.tick()
		}
		d.answer(answering, voteOf(registerAt(6)))
		if answering == "b" {
			d.tick()
		}
		wantSame(t, "delay, asks the leader", []any{d.now.Sub(start), d.sent("a").(replica.Forward).Write.Confirm}, "[1ms true]")
	}
}

func TestStrictRead(t *testing.T) {
	old, latest, expired := voteOf(registerAt(6)), voteOf(registerAt(7)), registerAt(7)
	expired.Siblings[0].Expiry = start.UnixMilli()
	for name, c := range map[string]struct {
		answers    []replica.Message // of a, b and c
		asksLeader bool
	}{
		"a majority agrees":       {[]replica.Message{latest, latest}, false},
		"an owner is behind":      {[]replica.Message{latest, old, latest}, false},
		"an owner fails":          {[]replica.Message{nil, latest, latest}, false},
		"the nearest is behind":   {[]replica.Message{old, latest, latest}, true},
		"a write is under way":    {[]replica.Message{latest, old, nil}, true},
		"the others only copied":  {[]replica.Message{latest, readOf(registerAt(7)), readOf(registerAt(7))}, true},
		"the value has expired":   {[]replica.Message{voteOf(expired), latest}, true},
		"one owner has the value": {[]replica.Message{latest, replica.ReadAnswer{}, nil}, true},
	} {
		t.Run(name, func(t *testing.T) {
			d := drive(t, quorum.NewRead(strictView("a", ""), testKey))
			for i, m := range c.answers {
				d.wantNoResult()
				owner := "abc"[i : i+1]
				if a, ok := m.(replica.ReadAnswer); ok && !d.sent(owner).(replica.Read).Full {
					a.Object = nil
					m = a
				}
				d.answer(owner, m)
			}
			if !c.asksLeader {
				d.wantVersion(7)
				return
			}
			wantSame(t, "confirms", d.sent("a").(replica.Propose).Write.Confirm, true)
			d.answer("a", replica.Proposed{Object: proposedAt(8).Object, Ballot: 8})
			d.answer("b", replica.Accepted{})
			d.answer("c", replica.Accepted{})
			d.wantVersion(8)
		})
	}
}

func TestStrictReadWithoutAMajority(t *testing.T) {
	d := drive(t, quorum.NewRead(strictView("a", ""), testKey))
	d.answer("a", voteOf(registerAt(7)))
	d.answer("b", nil)
	d.answer("c", refused(replica.KindStorage))
	d.wantError(replica.KindUnavailable, false)
}

func TestStrictReadOfALargeValue(t *testing.T) {
	d := drive(t, quorum.NewRead(strictView("a", ""), testKey))
	d.answer("a", voteOf(registerAt(7).Header()))
	d.answer("b", replica.ReadAnswer{Context: registerAt(7).Context, Voted: true})
	wantSame(t, "unread bytes", d.result.Unread, 1)
}

func TestSecondOwnerDecidesAFailedMatch(t *testing.T) {
	refused := replica.Failure{Err: replica.Errorf(replica.KindPrecondition, "if_match")}
	whileFirstIsSlow := func() *driver {
		d := drive(t, quorum.NewWrite(strictView("d", ""), replica.Write{IfMatch: true}, false))
		d.tick()
		if !d.sent("b").(replica.Forward).Write.Repeated {
			t.Error("the second owner is not told of the first attempt")
		}
		return d
	}
	d := whileFirstIsSlow()
	d.answer("b", refused)
	d.wantError(replica.KindPrecondition, false)

	// The first attempt may have lost against the second one.
	d = whileFirstIsSlow()
	d.answer("a", refused)
	d.wantNoResult()
	d.answer("b", replica.ForwardAnswer{Result: replica.WriteResult{Context: register.Context(7, 3)}})
	d.wantVersion(7)
}

// offering returns a write whose vnode has answered with an offer of the state 17.
func offering(t *testing.T, down string) *driver {
	d, offer := strictPut(t, strictView("a", down)), proposedAt(17)
	offer.Offer = replica.Campaign{Ballot: 16, Incarnation: 3}
	d.answer("a", offer)
	d.answer("a", replica.Committed{})
	wantSame(t, "unanswered messages", len(d.open), 1)
	return d
}

func TestFirstWriteTakesOneRoundTrip(t *testing.T) {
	for down, to := range map[string]string{"": "b", "b": "c"} {
		d := offering(t, down)
		wantSame(t, "offer", d.sent(to), replica.Accept{Key: testKey, Object: proposedAt(17).Object, IsOffer: true})
		d.answer(to, replica.Accepted{})
		m := d.sent("a").(replica.Propose)
		wantSame(t, "won campaign, latest ballot", []causal.Ballot{m.Won.Ballot, m.Latest.Ballots().Accepted}, []int{16, 17})
		d.answer("a", proposedAt(17))
		wantSame(t, "messages for the third owner", len(d.last.Sends), 1)
		d.wantNoResult()
		d.answer("a", replica.Committed{})
		d.wantVersion(17)
	}
}

func TestVoteForAnOfferCountsForNoOtherState(t *testing.T) {
	d := offering(t, "")
	d.answer("b", replica.Accepted{})
	d.answer("a", proposedAt(18))
	d.answer("a", replica.Committed{})
	d.wantNoResult()
	d.answer("b", replica.Accepted{})
	d.wantVersion(18)
}

func TestWriteCampaignsIfItsOfferFails(t *testing.T) {
	for name, c := range map[string]struct {
		fail          func(*driver)
		above, closed causal.Ballot
	}{
		"refused": {func(d *driver) { d.answer("b", replica.Outbid{Promised: 32, Closed: 31}) }, 32, 31},
		"lost":    {fail: func(d *driver) { d.answer("b", nil) }},
		"overdue": {fail: func(d *driver) { d.tick() }},
	} {
		d := offering(t, "")
		c.fail(d)
		m := d.sent("a").(replica.Propose)
		wantSame(t, name, []causal.Ballot{m.Won.Ballot, m.Since, m.Above, m.Closed}, []causal.Ballot{0, 17, c.above, c.closed})
	}
}

func TestOfferThatWasNotSentLeavesNoDoubt(t *testing.T) {
	d := offering(t, "")
	d.step(replica.Lost{Seq: d.open[0].Seq})
	wantSame(t, "the first attempt", d.sent("a").(replica.Propose).Since, 0)
	d.answer("a", refused(replica.KindStorage))
	d.answerAt(len(d.open)-1, readOf(causal.Object{})) // the probe of the next owner
	if _, ok := d.last.Sends[0].Message.(replica.Forward); !ok {
		t.Errorf("the write was not applied, and the member sends %+v instead of asking the next owner", d.last.Sends)
	}
}

func TestSharedTermNeedsAnOwnerThatHasClosed(t *testing.T) {
	for _, hasClosed := range []bool{false, true} {
		d := strictPut(t, strictView("a", ""))
		d.answer("a", replica.Campaign{Ballot: 16})
		d.answer("a", replica.Committed{})
		d.answer("b", replica.Promise{Object: proposedAt(9).Object, HasClosed: hasClosed})
		wantSame(t, "a majority has closed", d.sent("a").(replica.Propose).MajorityHasClosed, hasClosed)
	}
}
