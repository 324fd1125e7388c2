package causal_test

import (
	"errors"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
)

const registerClass = 3

// stateAt returns the register of an owner that voted for a ballot. States with a ballot divisible by 3 are deletions,
// and the ballot 0 is no state.
func stateAt(accepted, promised causal.Ballot) causal.Object {
	var o causal.Object
	if accepted+promised > 0 {
		o.Context = causal.Ballots{Accepted: accepted, Promised: promised}.Vector(registerClass)
	}
	if accepted > 0 {
		s := causal.Sibling{Dot: accepted.Dot(registerClass), Tombstone: accepted%3 == 0, State: &causal.State{Version: accepted, Voted: true}}
		if !s.Tombstone {
			s.Value, s.ValueSize = []byte{byte(accepted)}, 1
		}
		o.Siblings = []causal.Sibling{s}
	}
	return o
}

func mergedUpTo(b causal.Ballot) causal.Vector {
	return causal.Ballots{Accepted: b, Promised: b}.Vector(registerClass)
}

// anyRegister also draws deletions whose ballot was raised, as Vouch does.
var anyRegister = rapid.Custom(func(t *rapid.T) causal.Object {
	ballot := rapid.Map(rapid.IntRange(0, 7), func(n int) causal.Ballot { return causal.Ballot(n) })
	o := stateAt(ballot.Draw(t, "accepted"), ballot.Draw(t, "promised"))
	if raised := ballot.Draw(t, "raised"); !o.Live() && raised > 0 {
		o.Context = o.Context.With(raised.Dot(registerClass))
	}
	return o
})

func TestRegistersMergeInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b, c := anyRegister.Draw(t, "a"), anyRegister.Draw(t, "b"), anyRegister.Draw(t, "c")
		all := causal.Merge(causal.Merge(a, b), c)
		for _, other := range []causal.Object{causal.Merge(c, causal.Merge(b, a)), causal.Merge(causal.Merge(a, c), b), causal.Merge(all, b)} {
			if other.Digest() != all.Digest() || other.Check() != nil {
				t.Fatalf("%+v in one order, %+v in another", all, other)
			}
		}
		if got, want := all.Ballots().Promised, max(a.Ballots().Promised, b.Ballots().Promised, c.Ballots().Promised); got != want {
			t.Fatalf("the promise is %d, and the highest was %d", got, want)
		}
	})
}

func TestReceiveOfRegisters(t *testing.T) {
	for name, c := range map[string]struct {
		have, incoming causal.Object
		seen           causal.Ballot
		want           causal.Object
	}{
		"a later state is copied, without the vote":      {stateAt(1, 0), stateAt(2, 0), 0, stateAt(2, 0).WithVote(false)},
		"an earlier state changes nothing":               {stateAt(2, 0), stateAt(1, 0), 0, stateAt(2, 0)},
		"a higher promise ends the vote":                 {stateAt(2, 0), stateAt(0, 5), 0, stateAt(2, 5).WithVote(false)},
		"a state is copied despite a promise":            {stateAt(1, 7), stateAt(2, 0), 0, stateAt(2, 7).WithVote(false)},
		"a forgotten key stays forgotten":                {causal.Object{}, stateAt(2, 1), 4, causal.Object{}},
		"a forgotten key takes a later promise":          {causal.Object{}, stateAt(2, 5), 4, stateAt(0, 5)},
		"a forgotten key takes a later state":            {causal.Object{}, stateAt(5, 0), 4, stateAt(5, 0).WithVote(false)},
		"a deletion ignores states that seen covers":     {stateAt(3, 0), stateAt(4, 0), 4, stateAt(3, 0)},
		"a deletion of a closed term waits for the next": {stateAt(1, 0), stateAt(3, 0), 4, stateAt(3, 5).WithVote(false)},
		"a value does not ignore them, and is not lost":  {stateAt(1, 0), stateAt(2, 0), 4, stateAt(2, 0).WithVote(false)},
	} {
		got, outcome := causal.Receive(c.have, mergedUpTo(c.seen), c.incoming)
		if !reflect.DeepEqual(got, c.want) || (outcome == causal.Unchanged) != reflect.DeepEqual(got, c.have) {
			t.Errorf("%s: got %+v with outcome %d, want %+v", name, got, outcome, c.want)
		}
	}
}

// An owner without a value vouches that an older value is gone. An owner with a value does not, whatever it has seen.
func TestVouchOfRegisters(t *testing.T) {
	stale, seen := stateAt(4, 0), mergedUpTo(5)
	for _, c := range []struct {
		sender causal.Object
		isLive bool
	}{{causal.Object{}, false}, {stateAt(3, 0), false}, {stateAt(1, 0), true}} {
		if got, _ := causal.Receive(stale, nil, c.sender.Vouch(seen, stale)); got.Live() != c.isLive {
			t.Errorf("%+v leaves %+v", c.sender, got)
		}
		latest := causal.LatestRegister(registerClass, causal.Known{Object: stale}, causal.Known{Object: c.sender, Seen: seen})
		if latest.Live() != c.isLive || latest.Ballots().Promised != 5 {
			t.Errorf("the latest of %+v and the stale register is %+v", c.sender, latest)
		}
	}
}

// A state may still be proposed under the promise of a deleted key, so seen has to cover the promise too.
func TestRegisterIsForgettableOnceItsPromiseIsMerged(t *testing.T) {
	deleted, onlyPromised := stateAt(3, 5), causal.Ballots{Accepted: 4, Promised: 9}.Vector(registerClass)
	if deleted.Forgettable(onlyPromised) || !deleted.Forgettable(mergedUpTo(5)) || stateAt(4, 0).Forgettable(mergedUpTo(5)) {
		t.Error("only a deletion is forgettable, once seen has merged its promise")
	}
}

func TestGoldenRegister(t *testing.T) {
	o := stateAt(0x10_0005, 0x10_0000)
	*o.Siblings[0].State = causal.State{
		Version: 0x10_0004, Leader: 0x0102030405060708, Voted: true, Forgotten: 300,
		Recent: []causal.RecentWrite{{Request: 7, Version: 301}, {Request: 1<<64 - 1, Version: 0x10_0004}},
		Once:   []causal.OnceWrite{{Request: causal.RequestID{1, 15: 16}, Version: 0x10_0001}},
	}
	checkGoldenRegister(t, "object-v3-register.hex", o)
}

// lockedRegister returns a register with a ledger and a staged write.
func lockedRegister() causal.Object {
	o := stateAt(0x10_0005, 0x10_0000)
	*o.Siblings[0].State = causal.State{Version: 0x10_0004, Ledger: []byte("ledger"), Staged: &causal.Sibling{
		Value: []byte("staged"), ValueSize: 6, ContentType: "text/plain", Meta: []causal.Meta{{Key: "k", Value: "v"}},
		Time: 7, Expiry: 8, Request: causal.RequestID{9},
	}}
	return o
}

func TestGoldenLockedRegister(t *testing.T) {
	o := lockedRegister()
	checkGoldenRegister(t, "object-v4-staged.hex", o)
	o.State().State.Staged = &causal.Sibling{Tombstone: true}
	checkGoldenRegister(t, "object-v4-staged-deletion.hex", o)
	o.State().State.Staged = nil
	checkGoldenRegister(t, "object-v4-ledger.hex", o)
}

func checkGoldenRegister(t *testing.T, name string, o causal.Object) {
	t.Helper()
	file := checkGolden(t, name, causal.AppendObject(nil, o))
	if got, err := causal.DecodeObject(file); err != nil || !reflect.DeepEqual(got, o) || len(file) > causal.SizeBound(o) {
		t.Errorf("it is read as %+v: %v", got, err)
	}
	for n := 1; n < len(file)-4; n++ {
		if _, err := causal.DecodeObject(summed(file[:n:n])); !errors.Is(err, causal.ErrMalformed) {
			t.Errorf("its first %d bytes: %v", n, err)
		}
	}
}

func TestGoldenRegisterWithMarks(t *testing.T) {
	o := lockedRegister()
	o.Siblings[0].State.Marks = [causal.JointOwners]causal.Ballot{0, 0x11_0001, 0x02_0007}
	checkGoldenRegister(t, "object-v5-marks.hex", o)
}
