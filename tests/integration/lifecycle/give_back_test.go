package lifecycle_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// goBack makes all members follow a recovery that restores the owners of an earlier state.
func goBack(t *testing.T, before *state.State, members ...*membertest.Member) {
	t.Helper()
	next := *members[0].State()
	by := members[0].ID
	var err error
	if next.Ring, err = before.Ring.WithEpoch(next.Ring.Epoch().NextGeneration(by)); err != nil {
		t.Fatal(err)
	}
	next.Recovery = &state.Recovery{By: by, At: time.Unix(1_000_000, 0).UTC()}
	next.Version++
	next.LastMove += 1 << 32
	encoded, err := next.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		if err := m.Node.Adopt(encoded); err != nil {
			t.Fatal(err)
		}
	}
}

// TestLostSlotsAreGivenBack: a recovery restores the owners from before the last moves. A member that loses
// slots through that first gives the owners what only it has, and then drops it.
func TestLostSlotsAreGivenBack(t *testing.T) {
	t.Parallel()
	members := []*membertest.Member{membertest.Start(t, "a")}
	for _, name := range []string{"b", "c"} {
		members = append(members, membertest.Start(t, name, members[0].Endpoints().GRPC))
	}
	a := members[0]
	wait.Until(t, "three members are known", func() bool { return len(a.State().Members) == 3 })
	membertest.CommitAll(t, a, nil)
	lone := replica.NewBucketType("lone", 1)
	membertest.Agree(t, func() error { return a.Apply(t.Context(), state.Command{CreateBucketType: &lone}) })
	before := a.State()
	d := membertest.Start(t, "d", a.Endpoints().GRPC)
	members = append(members, d)
	wait.Until(t, "a fourth member is known", func() bool { return len(a.State().Members) == 4 })
	membertest.CommitAll(t, a, map[ring.MemberID]state.Change{d.ID: {Join: true}})
	wait.Until(t, "all slots have moved", func() bool { return len(d.State().Moves) == 0 && d.State().Version == a.State().Version })

	var keys []replica.Key
	for i := range 300 {
		k := replica.Key{Type: "lone", Bucket: "b", Key: fmt.Sprint(i)}
		r := d.State().Ring
		if r.Owners(r.Partition(k.Type, k.Bucket, k.Key))[0] != d.ID {
			continue
		}
		keys = append(keys, k)
		if _, err := d.Write(t.Context(), replica.Write{Key: k, Value: []byte(k.Key), Request: [16]byte{1, byte(i), byte(i >> 8)}}); err != nil {
			t.Fatal(err)
		}
	}
	if len(keys) < 10 {
		t.Fatalf("it owns %d of 300 keys alone", len(keys))
	}
	// Objects of a bucket type that a recovery lost can't be given to anybody, so that they have to stay.
	p := d.State().Ring.Partition("lone", "b", keys[0].Key)
	if err := membertest.CarryOut(t.Context(), t, d.Maintenance, upkeep.GiveBack{Partition: p, Owner: a.ID}).Err; err == nil {
		t.Error("objects of a bucket type that is gone count as given back")
	}
	goBack(t, before, members...)
	has := func(k replica.Key) bool {
		g, err := a.Get(t.Context(), replica.Get{Key: k})
		return err == nil && len(g.Object.Siblings) == 1 && string(g.Object.Siblings[0].Value) == k.Key
	}
	for _, k := range keys {
		wait.Until(t, "key "+k.Key+" is given back", func() bool { return has(k) })
	}
	for p := range d.State().Ring.Partitions() {
		wait.Until(t, fmt.Sprintf("what is left of partition %d is dropped", p), func() bool {
			left, ok := membertest.Ask(t, d, d, ring.PartitionID(p), replica.Leftovers{}).(replica.LeftoversAnswer)
			return ok && !left.Any
		})
	}
	for _, k := range keys {
		if !has(k) {
			t.Errorf("key %s is gone", k.Key)
		}
	}
}
