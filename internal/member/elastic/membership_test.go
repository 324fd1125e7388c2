package elastic

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// elasticState has members 1 to 4, of whom the first three own everything.
func elasticState(t *testing.T) (*state.State, []ring.MemberID) {
	t.Helper()
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}
	var ids []ring.MemberID
	s := &state.State{Members: make(map[ring.MemberID]state.Member), Settings: state.DefaultSettings()}
	for i := range byte(4) {
		id := ring.MemberID{i + 1}
		ids = append(ids, id)
		s.Members[id] = state.Member{
			ID: id, Name: string('a' + rune(i)), GRPC: "h:1", Weight: 1, Role: state.RoleStorage, Placed: i < 3,
			WireVersion: 5, Capabilities: state.ReleaseCapabilities,
		}
	}
	slots := make([][]ring.MemberID, r.Partitions())
	for p := range slots {
		slots[p] = ids[:3]
	}
	if s.Ring, err = r.WithSlots(ring.Epoch{Generation: 1, Number: 1}, slots); err != nil {
		t.Fatal(err)
	}
	s.Settings.Elastic = true
	return s, ids
}

func TestNextElastic(t *testing.T) {
	join, leave := state.Change{Join: true, Own: true}, state.Change{Leave: true, Own: true}
	set := func(s *state.State, id ring.MemberID, change func(*state.Member)) {
		m := s.Members[id]
		change(&m)
		s.Members[id] = m
	}
	for name, c := range map[string]struct {
		who    int
		want   state.Change
		change func(s *state.State, ids []ring.MemberID)
		step   membershipStep
		says   string
	}{
		"joins":                   {3, join, nil, stepStage, ""},
		"has joined":              {0, join, nil, stepDone, ""},
		"elastic is off":          {3, join, func(s *state.State, _ []ring.MemberID) { s.Settings.Elastic = false }, stepWait, "ringctl join d"},
		"leaving, elastic is off": {0, leave, func(s *state.State, _ []ring.MemberID) { s.Settings.Elastic = false }, stepWait, "ringctl leave a"},
		"staged its own": {3, join, func(s *state.State, ids []ring.MemberID) {
			s.Staged = map[ring.MemberID]state.Change{ids[3]: join}
		}, stepCommit, ""},
		"another joins by itself, too": {3, join, func(s *state.State, ids []ring.MemberID) {
			s.Staged = map[ring.MemberID]state.Change{ids[3]: join, ids[2]: {Weight: 2, Own: true}}
		}, stepCommit, ""},
		"a person has staged something": {3, join, func(s *state.State, ids []ring.MemberID) {
			s.Staged = map[ring.MemberID]state.Change{ids[3]: join, ids[1]: {Weight: 2}}
		}, stepWait, "changes of b"},
		"a person has staged its joining": {3, join, func(s *state.State, ids []ring.MemberID) {
			s.Staged = map[ring.MemberID]state.Change{ids[3]: {Join: true}}
		}, stepWait, "changes of d"},
		"too few would be left": {0, leave, nil, stepWait, "3"},
		"leaves": {0, leave, func(s *state.State, ids []ring.MemberID) {
			set(s, ids[3], func(m *state.Member) { m.Placed = true })
		}, stepStage, ""},
		"is leaving": {0, leave, func(s *state.State, ids []ring.MemberID) {
			set(s, ids[0], func(m *state.Member) { m.Leaving = true })
		}, stepWait, ""},
		"is gone": {3, join, func(s *state.State, ids []ring.MemberID) {
			set(s, ids[3], func(m *state.Member) { m.Gone = true })
		}, stepDone, ""},
		"does not join while it leaves": {3, join, func(s *state.State, ids []ring.MemberID) {
			set(s, ids[3], func(m *state.Member) { m.Leaving = true })
		}, stepDone, ""},
		"does not commit its join in order to leave": {3, leave, func(s *state.State, ids []ring.MemberID) {
			s.Staged = map[ring.MemberID]state.Change{ids[3]: join}
		}, stepWait, "only one of"},
		"is out": {0, leave, func(s *state.State, ids []ring.MemberID) { delete(s.Members, ids[0]) }, stepDone, ""},
		"no owners yet": {3, join, func(s *state.State, _ []ring.MemberID) {
			r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})
			if err != nil {
				t.Fatal(err)
			}
			s.Ring = r
		}, stepWait, "no owners"},
	} {
		t.Run(name, func(t *testing.T) {
			s, ids := elasticState(t)
			if c.change != nil {
				c.change(s, ids)
			}
			step, why := nextStep(s, ids[c.who], c.want, false)
			if step != c.step || !strings.Contains(why, c.says) || (why == "") != (c.says == "") {
				t.Errorf("step %d, because %q; want %d, because of %q", step, why, c.step, c.says)
			}
		})
	}
}

// TestOwnChanges: a member stages a change by itself, and an operator adds to it. The change then counts as
// staged by the person.
func TestOwnChanges(t *testing.T) {
	s, ids := elasticState(t)
	for _, c := range []struct {
		change state.Change
		own    bool
	}{
		{state.Change{Join: true, Own: true}, true},
		{state.Change{Join: true, Own: true}, true},
		{state.Change{Weight: 2}, false},
		{state.Change{Join: true, Own: true}, false},
	} {
		next, err := s.Apply(state.Command{Stage: &state.Stage{Changes: map[ring.MemberID]state.Change{ids[3]: c.change}}})
		if err != nil {
			t.Fatal(err)
		}
		if s = next; s.Staged[ids[3]].Own != c.own {
			t.Errorf("after %+v: own %v", c.change, s.Staged[ids[3]].Own)
		}
	}
}
