package grpc

import (
	"context"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// baseMember is embedded by the tests' members. It has an exact clock. A call of a method that neither it nor the member
// has panics.
type baseMember struct{ request.Member }

func (baseMember) Waiting() string { return "" }

func (baseMember) TimeOfDay() clock.Span { return clock.Exactly(clock.Now()) }

// clusterMember is a member of a cluster in which a, b and c own all slots, and d is new.
type clusterMember struct {
	baseMember
	state *state.State
	dead  map[string]bool
	// unheardOf is a bucket type that only the other members know yet.
	unheardOf replica.BucketType
}

func idOf(name string) ring.MemberID { return ring.MemberID{15: name[0]} }

func newClusterMember() *clusterMember {
	s := &state.State{
		Format: 3, ClusterID: "c", Version: 1, Secret: make([]byte, 32), Settings: state.DefaultSettings(),
		Ring:        must(ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})),
		Members:     make(map[ring.MemberID]state.Member),
		BucketTypes: map[string]replica.BucketType{"default": replica.NewBucketType("default", 3)},
	}
	add := func(name string) {
		m := state.Member{ID: idOf(name), Name: name, GRPC: "h:1", Weight: 1, Role: state.RoleStorage, WireVersion: 5, Capabilities: state.ReleaseCapabilities}
		s = must(s.Apply(state.Command{AddMember: &state.AddMember{Member: m}}))
	}
	for _, name := range []string{"a", "b", "c"} {
		add(name)
	}
	slots := slices.Repeat([][]ring.MemberID{{idOf("a"), idOf("b"), idOf("c")}}, s.Ring.Partitions())
	s = must(s.Apply(state.Command{CommitPlan: &state.CommitPlan{Slots: slots}}))
	add("d")
	return &clusterMember{state: s, dead: make(map[string]bool)}
}

func (m *clusterMember) State() *state.State { return m.state }

func (m *clusterMember) BucketType(_ context.Context, name string) (replica.BucketType, error) {
	if name != "" && name == m.unheardOf.Name {
		return m.unheardOf, nil
	}
	if t, ok := m.state.BucketType(name); ok {
		return t, nil
	}
	return replica.BucketType{}, replica.NoBucketType(name)
}

func (m *clusterMember) Alive() map[ring.MemberID]bool {
	alive := make(map[ring.MemberID]bool)
	for id, member := range m.state.Members {
		if !m.dead[member.Name] {
			alive[id] = true
		}
	}
	return alive
}
