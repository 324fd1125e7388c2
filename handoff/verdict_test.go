package handoff

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// An owner that has seen only earlier writes of the suspect's actor has missed the suspect. That proves
// nothing for a strict key, or if a deleted bucket type had the same name.
func TestWhichMissedSuspectsAreKept(t *testing.T) {
	ballot := causal.Ballot(5)
	plain := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 2}})
	state := causal.Sibling{Dot: ballot.Dot(3), State: &causal.State{Version: ballot}}
	strict := causal.Object{Context: causal.Ballots{Accepted: ballot}.Vector(3), Siblings: []causal.Sibling{state}}
	for name, c := range map[string]struct {
		suspect      causal.Object
		isNameReused bool
		want         replica.Verdict
	}{
		"a plain key":   {plain, false, replica.VerdictKeep},
		"a reused name": {plain, true, replica.VerdictUnknown},
		"a strict key":  {strict, false, replica.VerdictUnknown},
	} {
		earlier := c.suspect.Siblings[0].Dot
		earlier.Counter--
		owners := []Side{{Seen: causal.Vector{}.With(earlier)}}
		if got := verdictOn(c.suspect, owners, c.isNameReused); got != c.want {
			t.Errorf("%s: the verdict is %v, want %v", name, got, c.want)
		}
	}
}

// Neither a ballot without a value, nor the seen vector of an owner that has a value, says whether a
// strict key was deleted.
func TestStrictSuspectsWithoutAVerdict(t *testing.T) {
	at := func(b causal.Ballot) causal.Object {
		state := causal.Sibling{Dot: b.Dot(3), State: &causal.State{Version: b}}
		return causal.Object{Context: causal.Ballots{Accepted: b}.Vector(3), Siblings: []causal.Sibling{state}}
	}
	for name, c := range map[string]struct {
		suspect causal.Object
		owner   Side
	}{
		"only a ballot":               {causal.Object{Context: at(5).Context}, Side{}},
		"an owner has an older value": {at(5), Side{Object: at(4), Seen: at(6).Context}},
	} {
		if got := verdictOn(c.suspect, []Side{c.owner}, false); got != replica.VerdictUnknown {
			t.Errorf("%s: the verdict is %v", name, got)
		}
	}
}
