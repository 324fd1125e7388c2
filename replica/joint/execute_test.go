package joint_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/joint"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/replica/txn"
)

const class = 3

var (
	bothKeys = []replica.JointState{{Key: replica.Key{Key: "x"}}, {Key: replica.Key{Key: "y"}}}
	now      = time.Unix(1_800_000_000, 0)
	// firstVersion is the version of the values with which the keys begin.
	firstVersion = register.NextTerm(0, 1) + 1
	requests     byte
)

func registerOf(value string) causal.Object {
	s := causal.Sibling{Dot: firstVersion.Dot(class), Value: []byte(value), ValueSize: len(value)}
	s.State = &causal.State{Version: firstVersion, Voted: true}
	return causal.Object{Context: causal.Ballots{Accepted: firstVersion}.Vector(class), Siblings: []causal.Sibling{s}}
}

func draftOf(o causal.Object) (register.Draft, bool) {
	owner := register.Owner{Known: causal.Known{Object: o}, Class: class}
	return owner.Draft(register.Proposer{Incarnation: 1, Now: now, OnceMax: 100, Patcher: patcher{}})
}

// patcher refuses each patch, and counts them in patches.
type patcher struct{}

var patches int

func (patcher) Patched(w replica.Write, _ causal.Sibling) (replica.Write, *replica.Error) {
	patches++
	return w, replica.Errorf(replica.KindPrecondition, "sold out")
}

// executionOn returns an execution in which the keys x and y have the given value.
func executionOn(value string) *joint.Execution {
	e := joint.NewExecution(len(bothKeys))
	for _, k := range bothKeys {
		d, _ := draftOf(registerOf(value))
		e.Add(k.Key, d, now.UnixMilli())
	}
	return e
}

// transaction returns a transaction with steps such as "unchanged x", "get x", "put x value" and "expired x".
func transaction(steps ...string) replica.JointTransaction {
	requests++
	t := replica.JointTransaction{Transact: &replica.Transact{ID: causal.RequestID{1, 15: requests}}}
	for _, step := range steps {
		words := append(strings.Fields(step), "")
		t.Primary = replica.Key{Key: words[1]}
		w := replica.Write{Key: t.Primary, Value: []byte(words[2])}
		switch words[0] {
		case "unchanged":
			condition := replica.Condition{Kind: replica.IfVersion, Version: firstVersion}
			t.Conditions = append(t.Conditions, replica.KeyCondition{Key: w.Key, Condition: condition})
			t.IsRepeatable = true
			continue
		case "patch":
			w.Patch = new(replica.Patch)
		case "expired":
			w.Expiry = now.UnixMilli()
		}
		t.Operations = append(t.Operations, replica.Operation{IsGet: words[0] == "get", Write: w})
	}
	return t
}

func outcomeOf(a *replica.TransactAnswer) (text string) {
	switch {
	case a == nil:
		return "left out"
	case a.Refusal != nil:
		return a.Refusal.Error()
	case len(a.Failed) > 0:
		return fmt.Sprint("failed ", a.Failed)
	}
	for _, s := range a.States {
		text += fmt.Sprintf("[%.5s]", s.Value)
	}
	return text
}

func decode(t *testing.T, encoded []byte) causal.Object {
	t.Helper()
	o, err := causal.DecodeObject(encoded)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestTransactionsSeeTheEarlierOnes(t *testing.T) {
	e := executionOn("old")
	decisive := transaction("unchanged x", "get x", "put x one", "get x")
	large := strings.Repeat("v", joint.BytesMax/2)
	for i, c := range []struct {
		transaction replica.JointTransaction
		want        string
	}{
		{decisive, "[old][one][one]"},
		{transaction("unchanged y", "unchanged x", "put y two"), "failed [1]"},
		{transaction("put y two", "put missing two"), "left out"},
		{transaction("put y two", "expired x"), "left out"},
		{transaction("put y "+large, "get y", "get y"), "left out"},
		{decisive, "left out"},
		{transaction("get x", "get y"), "[one][old]"},
	} {
		if got := outcomeOf(e.Execute(c.transaction)); got != c.want {
			t.Errorf("transaction %d: %s, want %s", i, got, c.want)
		}
	}
}

func TestAFailedPatchIsAnsweredAndRestsOnItsKey(t *testing.T) {
	e := executionOn("old")
	if got := outcomeOf(e.Execute(transaction("patch y", "put x one"))); got != "operations[0]: sold out" {
		t.Errorf("the outcome is %q", got)
	}
	offer := e.Offer(bothKeys)
	if len(offer) != 2 || decode(t, offer[0].Object).State().State.Version != firstVersion {
		t.Errorf("the offer is %+v", offer)
	}
}

func TestOnlyPatchesThatHaveRoomAreComputed(t *testing.T) {
	e := executionOn(strings.Repeat("v", joint.BytesMax/4))
	patches = 0
	answered := 0
	for range 100 {
		if e.Execute(transaction("patch x")) != nil {
			answered++
		}
	}
	if answered != 4 || patches != 4 {
		t.Errorf("%d transactions were answered, and %d patches computed; want 4 of each", answered, patches)
	}
}

func TestTheOfferHasTheKeysThatAnOutcomeRestsOn(t *testing.T) {
	e := executionOn("old")
	first := e.Execute(transaction("put x one")).States[0].State.Version
	second := e.Execute(transaction("put x two")).States[0].State.Version
	offer := e.Offer(bothKeys)
	if len(offer) != 1 || offer[0].Base != firstVersion || first <= firstVersion || second <= first {
		t.Fatalf("the versions are %#x and %#x, and the offer is %+v", first, second, offer)
	}
	if o := decode(t, offer[0].Object); o.State().State.Version != second || !register.HasMark(o, o.Ballots().Accepted) {
		t.Errorf("the offered state is %+v", o.State().State)
	}

	e = executionOn("old")
	e.Execute(transaction("unchanged y", "put x one"))
	offer = e.Offer(bothKeys)
	if len(offer) != 2 || decode(t, offer[1].Object).State().State.Version != firstVersion {
		t.Errorf("with a condition on y, the offer is %+v", offer)
	}
}

func TestALockedKeyIsNotAvailable(t *testing.T) {
	o := registerOf("old")
	lock := txn.Intent[struct{}]{Transaction: replica.Transaction{ID: 1, Primary: bothKeys[0].Key}, Ticket: firstVersion}
	o.State().State.Ledger = txn.Encode(&txn.Ledger{Intents: []txn.Intent[struct{}]{lock}})
	if _, err := txn.LedgerIn(o.State()); err != nil {
		t.Fatal(err)
	}
	if _, ok := draftOf(o); ok {
		t.Error("a joint write may use a locked key")
	}
}

func TestAKeyIsLeftToAnotherOwnersCampaign(t *testing.T) {
	for slot, isAvailable := range []bool{true, false} {
		o := registerOf("old")
		o.Context = o.Context.Join(causal.Ballots{Promised: register.NextTerm(firstVersion, slot)}.Vector(class))
		if _, ok := draftOf(o); ok != isAvailable {
			t.Errorf("after a promise to slot %d, the key is available: %v", slot, ok)
		}
	}
}
