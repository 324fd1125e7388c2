package cuts

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestWhatEndsAWatch(t *testing.T) {
	setOwners := func(s *state.State, owners ...ring.MemberID) {
		slots := make([][]ring.MemberID, s.Ring.Partitions())
		for p := range slots {
			slots[p] = owners
		}
		var err error
		if s.Ring, err = s.Ring.WithSlots(ring.Epoch{Generation: 1, Number: s.Ring.Epoch().Number + 1}, slots); err != nil {
			t.Fatal(err)
		}
	}
	a, b, down := ring.MemberID{1}, ring.MemberID{2}, ring.MemberID{3}
	single := replica.BucketType{Linearizable: true, N: 1}
	mirror := replica.BucketType{Linearizable: true, N: 3, Sharing: replica.Sharing{HomeElsewhere: true}}
	for want, change := range map[string]func(*state.State){
		"<nil>":           func(s *state.State) { s.BucketTypes["skipped"] = single },
		"too few owners":  func(s *state.State) { s.BucketTypes["new"] = single },
		"is a mirror":     func(s *state.State) { s.BucketTypes["t"] = mirror },
		"was deleted":     func(s *state.State) { delete(s.BucketTypes, "t") },
		"have changed":    func(s *state.State) { setOwners(s, ring.MemberID{4}, a, b) },
		"earlier release": func(s *state.State) { s.Members[down] = state.Member{Capabilities: state.CapabilitiesOf(8)} },
	} {
		empty, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})
		if err != nil {
			t.Fatal(err)
		}
		s := &state.State{
			Ring: empty, Settings: state.DefaultSettings(), Members: make(map[ring.MemberID]state.Member),
			BucketTypes: map[string]replica.BucketType{"t": {Linearizable: true, N: 3}},
		}
		setOwners(s, down, a, b)
		skipped := []string{"skipped"}
		c := newCursor(s, skipped, map[ring.MemberID]bool{a: true, b: true})
		change(s)
		if got := fmt.Sprint(cmp.Or(c.checkState(s, skipped), c.checkMajorities(s, skipped, nil))); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
