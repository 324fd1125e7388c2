package register_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

const class = 3

// owner is one owner of a key, with what its vnode would keep for it.
type owner struct {
	t *testing.T
	register.Owner
	register.Proposer
}

func newOwner(t *testing.T, slot int) *owner {
	return &owner{t, register.Owner{Class: class}, register.Proposer{Slot: slot, Incarnation: 1, Now: time.UnixMilli(1000), OnceMax: 2}}
}

func (o *owner) propose(m replica.Propose) register.Decision {
	d := o.Propose(o.Proposer, m)
	o.Object, o.Campaign = d.Register, d.Campaign
	return d
}

// write applies m. If the owner has to campaign, it wins.
func (o *owner) write(m replica.Propose) register.Decision {
	o.t.Helper()
	d := o.propose(m)
	if d.Campaign != 0 {
		m.Won = replica.Campaign{Ballot: d.Campaign, Incarnation: o.Incarnation}
		d = o.propose(m)
	}
	if d.Campaign != 0 || d.Register.Check() != nil {
		o.t.Fatalf("a won campaign leads to %+v", d)
	}
	return d
}

func (o *owner) wantValue(want string) {
	o.t.Helper()
	if s := o.Object.State(); string(s.Value) != want || s.Tombstone != (want == "") {
		o.t.Errorf("the state is %+v, want %q", s, want)
	}
}

// put returns the request with the given number. An empty value makes it a deletion.
func put(request byte, value string) replica.Propose {
	return replica.Propose{Write: replica.Write{Request: causal.RequestID{15: request}, Value: []byte(value), Delete: value == ""}}
}

func ifMatch(m replica.Propose, version causal.Ballot) replica.Propose {
	m.Write.IfMatch, m.Write.Context = true, register.Context(version, class)
	return m
}

func ifAbsent(m replica.Propose) replica.Propose {
	m.Write.IfAbsent = true
	return m
}

func once(m replica.Propose, drawnMillis int64) replica.Propose {
	m.Write.Once, m.Write.Request = true, causal.NewRequestID(time.UnixMilli(drawnMillis), [10]byte{})
	return m
}

var confirm = replica.Propose{Write: replica.Write{Confirm: true}}

func wantRefusal(t *testing.T, d register.Decision, kind replica.Kind) {
	t.Helper()
	if d.Version != 0 || d.Refusal == nil || d.Refusal.Kind != kind || d.Refusal.MaybeApplied != (kind == replica.KindUnknown) {
		t.Errorf("got version %d and %v, want %v", d.Version, d.Refusal, kind)
	}
}

func TestLeaderCampaignsOnlyWhenItMust(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*owner, *replica.Propose)
		campaigns bool
	}{
		"nothing happened":      {func(*owner, *replica.Propose) {}, false},
		"it started again":      {func(o *owner, _ *replica.Propose) { o.Incarnation++ }, true},
		"another owner refused": {func(_ *owner, m *replica.Propose) { m.Above = 1 << 30 }, true},
		"it promised another":   {func(o *owner, _ *replica.Propose) { o.Object, _ = o.Promise(1 << 30) }, true},
		"its term was closed": {func(o *owner, _ *replica.Propose) {
			o.Seen = causal.Ballots{Promised: register.TermEnd(o.Promised())}.Vector(class)
		}, true},
	} {
		o, next := newOwner(t, 0), put(2, "b")
		o.write(put(1, "a"))
		c.change(o, &next)
		promised := max(o.Promised(), next.Above)
		if d := o.propose(next); (d.Campaign > promised) != c.campaigns || (d.Version == 0) != c.campaigns {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestCampaigns(t *testing.T) {
	a, b := newOwner(t, 0), newOwner(t, 1)
	first := a.propose(put(1, "a")).Campaign
	if other := b.propose(put(2, "b")).Campaign; other == first {
		t.Error("two owners campaign for the same ballot")
	}
	if a.propose(put(3, "c")).Campaign != first {
		t.Error("a second write outbids the first one of the same owner")
	}
	won := put(1, "a")
	won.Won = replica.Campaign{Ballot: first, Incarnation: a.Incarnation}
	a.Incarnation, a.Campaign = 2, 0
	if d := a.propose(won); d.Campaign <= first {
		t.Errorf("a later incarnation uses the campaign of an earlier one: %+v", d)
	}
}

// The winner goes on from the latest state that it was told of. The value keeps its version under the new ballot.
func TestWinnerTakesOverTheLatestState(t *testing.T) {
	a, b := newOwner(t, 0), newOwner(t, 1)
	b.Object = a.write(put(1, "old")).Register.WithVote(false)
	written := a.write(put(2, "new"))
	m := confirm
	m.Latest = written.Register
	b.write(m)
	b.wantValue("new")
	if got := register.Version(register.ContextOf(b.Object, class)); got != written.Version || b.Object.Ballots().Accepted <= got {
		t.Errorf("version %d became %d, with the ballots %+v", written.Version, got, b.Object.Ballots())
	}
	if again := b.write(put(2, "new")); again.Version != written.Version {
		t.Errorf("the write of the former leader was applied again: %+v", again)
	}
}

func TestVersionsGrowBeyondTheEndOfATerm(t *testing.T) {
	o, last := newOwner(t, 2), causal.Ballot(0)
	for i := range 1<<16 + 10 {
		m := put(0, "v")
		m.Write.Request = causal.RequestID{byte(i), byte(i >> 8), 1}
		d := o.write(m)
		if d.Version <= last || d.Version == register.TermEnd(d.Version) {
			t.Fatalf("version %x follows %x", d.Version, last)
		}
		last = d.Version
	}
}

func TestAccept(t *testing.T) {
	leader, o := newOwner(t, 0), newOwner(t, 1)
	first, second := leader.write(put(1, "a")).Register, leader.write(put(2, "b")).Register
	o.Object = second.WithVote(false)
	if after, ok := o.Accept(first); !ok || after.Digest() != second.Digest() {
		t.Errorf("a late state of the same term: %v, %+v", ok, after)
	}
	if after, ok := o.Accept(second); !ok || !after.HasVote() {
		t.Errorf("a state that the owner had copied: %v, %+v", ok, after)
	}
	o.propose(confirm)
	if _, ok := o.Accept(leader.write(put(3, "c")).Register); ok {
		t.Error("a state below the promise is accepted")
	}
	if _, ok := o.Promise(leader.Promised()); ok {
		t.Error("a lower ballot is promised")
	}
}

func TestConditions(t *testing.T) {
	o := newOwner(t, 0)
	first := o.write(ifAbsent(put(1, "a"))).Version
	wantRefusal(t, o.write(ifAbsent(put(2, "b"))), replica.KindPrecondition)
	if got := o.Object.Ballots().Accepted; got != first {
		t.Errorf("a failed condition made the state %x", got)
	}
	second := o.write(ifMatch(put(3, "c"), first)).Version
	wantRefusal(t, o.write(ifMatch(put(4, "d"), first)), replica.KindPrecondition)
	wantRefusal(t, o.write(ifMatch(put(5, "e"), second+1)), replica.KindPrecondition)
	o.wantValue("c")
	deleted := o.write(ifMatch(put(6, ""), second)).Version
	wantRefusal(t, o.write(ifMatch(put(7, "f"), deleted)), replica.KindPrecondition)
	o.write(ifAbsent(put(8, "g")))
	o.wantValue("g")
}

// Once the leader has found a value expired, it stays so, even if the clock goes back.
func TestExpiryIsAWrite(t *testing.T) {
	o, m := newOwner(t, 0), put(1, "a")
	m.Write.Expiry = 2000
	version := o.write(m).Version
	o.write(confirm)
	o.wantValue("a")
	o.Now = time.UnixMilli(2000)
	wantRefusal(t, o.write(ifMatch(put(2, "b"), version)), replica.KindPrecondition)
	o.Now = time.UnixMilli(1000)
	o.write(confirm)
	o.wantValue("")
}

// A retry learns the outcome of its first attempt while the key remembers that attempt. Afterwards it is told that the
// outcome is unknown, and is not applied.
func TestRetries(t *testing.T) {
	o := newOwner(t, 0)
	base := o.write(put(1, "base")).Version
	applied, lost, blind := ifMatch(put(2, "a"), base), ifMatch(put(3, "b"), base), put(4, "c")
	version := o.write(applied).Version
	applied.Write.Repeated, lost.Write.Repeated, blind.Since = true, true, version
	for i := range register.RecentMax - 1 {
		o.write(put(byte(100+i), "other"))
	}
	if d := o.write(applied); d.Version != version {
		t.Errorf("the retry got %+v, and the first attempt version %d", d, version)
	}
	wantRefusal(t, o.write(lost), replica.KindPrecondition)
	o.write(put(99, "last"))
	for _, m := range []replica.Propose{applied, lost, blind} {
		wantRefusal(t, o.write(m), replica.KindUnknown)
	}
	wantRefusal(t, o.write(ifMatch(put(5, "first attempt"), base)), replica.KindPrecondition)
	o.wantValue("last")
}

func TestRetryAfterTheKeyWasForgotten(t *testing.T) {
	o, m := newOwner(t, 0), put(1, "a")
	m.Since = o.write(m).Version
	end := register.TermEnd(m.Since)
	o.Object, o.Seen = causal.Object{}, causal.Ballots{Accepted: end, Promised: end}.Vector(class)
	wantRefusal(t, o.write(m), replica.KindUnknown)
	if d := o.write(put(2, "b")); d.Version <= end {
		t.Errorf("the key begins again at version %d", d.Version)
	}
}

func TestExactlyOnce(t *testing.T) {
	o := newOwner(t, 0)
	version := o.write(once(put(0, "a"), 10)).Version
	o.write(once(put(0, "b"), 20))
	for i := range 2 * register.RecentMax {
		o.write(put(byte(1+i), "other"))
	}
	if d := o.write(once(put(0, "a"), 10)); d.Version != version {
		t.Errorf("the retry got %+v, and the first attempt version %d", d, version)
	}
	wantRefusal(t, o.write(once(put(0, "c"), 30)), replica.KindOverloaded)
	o.wantValue("other")
	o.OnceClosed = time.UnixMilli(10)
	o.write(once(put(0, "c"), 30))
	o.wantValue("c")
}

// A deleted key that lists exactly-once writes can't be forgotten. The leader
// drops the list when no attempt can arrive any more.
func TestDeletedKeyKeepsItsExactlyOnceWrites(t *testing.T) {
	o := newOwner(t, 0)
	o.OnceWindow = time.Second
	o.write(once(put(0, "a"), 10))
	o.write(put(1, ""))
	merged := causal.Ballots{Accepted: 1 << 40}.Vector(class)
	for range 2 { // the second time, the owners are late in closing the request's time
		if o.Object.Forgettable(merged) {
			t.Fatal("the key is forgettable while an attempt may arrive")
		}
		o.Now = time.UnixMilli(o.Object.State().Expiry)
		o.write(confirm)
	}
	o.OnceClosed, o.Now = time.UnixMilli(10), time.UnixMilli(o.Object.State().Expiry)
	o.write(confirm)
	if !o.Object.Forgettable(merged) || o.Object.State().Expiry != 0 {
		t.Errorf("the key is kept for ever: %+v", o.Object.State().State)
	}
}

func TestVersionsGrowAcrossARecovery(t *testing.T) {
	before, after := newOwner(t, 2), newOwner(t, 0)
	before.Generation, after.Generation = 1, 2
	m := put(1, "a")
	m.Above = 1 << 50
	if was, is := before.write(m).Version, after.write(put(2, "b")).Version; is <= was {
		t.Errorf("an owner that knows nothing of version %x gives out %x", was, is)
	}
}

func TestChosen(t *testing.T) {
	voted := func(b causal.Ballot) register.Report { return register.Report{Accepted: b, Voted: true} }
	const undecided = causal.Ballot(99)
	for name, c := range map[string]struct {
		reports []register.Report
		want    causal.Ballot
	}{
		"one vote":                         {[]register.Report{voted(5)}, undecided},
		"two votes":                        {[]register.Report{voted(5), voted(5)}, 5},
		"two votes, and a write under way": {[]register.Report{voted(6), voted(5), voted(5)}, 5},
		"different states":                 {[]register.Report{voted(5), voted(6)}, undecided},
		"a copy is no vote":                {[]register.Report{voted(5), {Accepted: 5}}, undecided},
		"never written":                    {[]register.Report{{}, {}}, 0},
		"one owner without a state":        {[]register.Report{{}}, undecided},
		"a first write under way":          {[]register.Report{{}, voted(5)}, undecided},
		"forgotten, or lost by one owner":  {[]register.Report{voted(5), {Merged: 5}}, undecided},
		"forgotten, and a stale owner":     {[]register.Report{voted(5), {Merged: 5}, {Merged: 5}}, 0},
		"forgotten, and written again":     {[]register.Report{voted(6), {Merged: 5}}, undecided},
	} {
		got, ok := register.Chosen(c.reports, 2)
		if !ok {
			got = undecided
		}
		if got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// A leader whose disk has silently lost the key wins its former term again. The other owners would
// acknowledge a proposal in that term, but keep their state.
func TestLeaderWithALostRecordTakesANewTerm(t *testing.T) {
	empty := register.Owner{Class: 3}
	p := register.Proposer{Incarnation: 1}
	m := replica.Propose{Write: replica.Write{Value: []byte("v")}}
	p.Campaign = empty.Propose(p, m).Campaign
	m.Won = replica.Campaign{Ballot: p.Campaign, Incarnation: p.Incarnation}
	m.Latest = empty.Propose(p, m).Register

	p.Incarnation++
	m.Won.Incarnation++
	if d := empty.Propose(p, m); d.Campaign <= register.TermEnd(p.Campaign) {
		t.Errorf("it decides %+v, want a campaign above the term %#x", d, p.Campaign)
	}
}

func TestJointWriteOfAKeyThatAnOwnerLacks(t *testing.T) {
	written := newOwner(t, 2)
	earlier := register.TermEnd(register.NextTerm(0, 0))
	written.Seen = causal.Ballots{Promised: earlier}.Vector(class)
	value := written.write(put(1, "a")).Register
	deletion := written.write(put(2, "")).Register
	closed := register.TermEnd(deletion.Ballots().Accepted)

	// The acceptor has merged all closed terms.
	for name, c := range map[string]struct {
		coordinator, acceptor causal.Object
		coordinatorHasMerged  causal.Ballot
		isAccepted            bool
	}{
		"both lack it":                      {isAccepted: true},
		"both lack it, after earlier terms": {coordinatorHasMerged: earlier, isAccepted: true},
		"the acceptor has a value":          {acceptor: value},
		"the acceptor has a deletion":       {acceptor: deletion, coordinatorHasMerged: earlier},
		"the coordinator has lost a value":  {acceptor: value, coordinatorHasMerged: closed},
		"only the coordinator has a value":  {coordinator: value},
	} {
		coordinator, acceptor := newOwner(t, 0), newOwner(t, 1)
		coordinator.Object = c.coordinator
		coordinator.Seen = causal.Ballots{Accepted: c.coordinatorHasMerged, Promised: closed}.Vector(class)
		acceptor.Object = c.acceptor
		acceptor.Seen = causal.Ballots{Accepted: closed, Promised: closed}.Vector(class)
		draft, _ := coordinator.Draft(coordinator.Proposer)
		offered, base := draft.Finish()
		if got := acceptor.MayAcceptJoint(offered.Ballots().Accepted, base); got != c.isAccepted {
			t.Errorf("%s: accepted is %v", name, got)
		}
		if forgotten := offered.State().State.Forgotten; c.isAccepted && forgotten != closed {
			t.Errorf("%s: the state claims to know all writes above %#x, want %#x", name, forgotten, closed)
		}
	}
}
