package member

import (
	"os"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestGatewayIsAsked: a gateway that gets a message for an owner answers that it is none. It does so for
// forwarded writes as well.
func TestGatewayIsAsked(t *testing.T) {
	t.Parallel()
	var members []*Member
	for i, name := range []string{"a", "b", "c"} {
		var join []string
		if i > 0 {
			join = []string{members[0].Endpoints().GRPC}
		}
		members = append(members, startMember(t, name, join...))
	}
	front := startMemberWith(t, "front", func(c *Config) { c.Role = state.RoleGateway }, members[0].Endpoints().GRPC)
	wait.Until(t, "all members are known", func() bool { return len(front.State().Members) == 4 })
	commitAll(t, front, nil)
	wait.Until(t, "the owners are known", func() bool { return members[0].State().Ring.HasOwners() })
	self, to := members[0].dir.ID(), front.dir.ID()
	k := replica.Key{Type: "default", Bucket: "b", Key: "k"}
	for _, m := range []replica.Message{
		replica.Read{Key: k, Full: true},
		replica.Store{Key: k, Object: []byte("an object")},
		replica.Forward{Write: replica.Write{Key: k, Value: []byte("v"), Request: [16]byte{1}}},
		replica.Forward{Write: replica.Write{Key: k, Value: []byte("v"), Request: [16]byte{2}, Options: replica.Options{Sloppy: replica.Off}}},
	} {
		var a replica.Answer
		wait.Until(t, "the message is not lost", func() bool { // streams are opened anew once a member's start is counted
			done := make(chan replica.Event, 1)
			members[0].coord.Ask(replica.Envelope{
				From: self, To: to, Epoch: front.State().Ring.Epoch(), Partition: ring.PartitionID(0),
				Deadline: time.Now().Add(answerWithin), Message: m,
			}, 1, func(e replica.Event, _ replica.Spent) { done <- e })
			a, _ = (<-done).(replica.Answer)
			return a.Message != nil
		})
		if f, ok := a.Message.(replica.Failure); !ok || f.Err.Kind != replica.KindNotOwner {
			t.Errorf("%T is answered with %+v", m, a.Message)
		}
	}

	// A gateway serves clients, and answers an operator although it has no store.
	connect(t, append(members, front)...)
	wait.Until(t, "all owners serve", func() bool { return errOf(front.Get(t.Context(), replica.Get{Key: k, Options: allOwners})) == nil })
	put(t, front, k, "v")
	equal(t, "values", values(t, front, k), []string{"v"})
	equal(t, "disk", front.Disk(), admin.Disk{})
	equal(t, "hints", front.Transfers().Hints, admin.HintTotals{})
	equal(t, "partitions that lost data", front.Incomplete().Mending, 0)
	failsWith(t, "salvage", front.Salvage(t.Context(), t.TempDir(), nil), replica.KindPrecondition)
	must(t, front.CheckTrees(t.Context(), nil, func(p admin.TreeProgress) { equal(t, "trees", p.PartitionsTotal, 0) }))
	must(t, front.RepairIncomplete(t.Context(), nil, func(p admin.IncompleteProgress) { equal(t, "losses", p.PartitionsTotal, 0) }))
	probed := false
	front.coord.ProbeQueues(func() { probed = true })
	equal(t, "the probe of the lag has ended", probed, true)
	if _, err := os.Stat(front.dir.Path("store")); err == nil {
		t.Error("a gateway has a store")
	}

	// A gateway commits a plan that another member has shown, even if it has not heard of the staged change.
	weight := state.Stage{Changes: map[ring.MemberID]state.Change{self: {Weight: 2}}}
	agree(t, func() error { return members[0].Apply(t.Context(), state.Command{Stage: &weight}) })
	shown := members[0].State()
	commit := &ringdv1.CommitRequest{Epoch: &ringdv1.Epoch{Generation: shown.Ring.Epoch().Generation}, Revision: &shown.Revision}
	agreeAsAdmin(t, func() error { return errOf(admin.NewAdmin(front).Commit(t.Context(), commit)) })
}

// TestGatewayIsRemovedAndComesBack: the cluster forgets a gateway that stays down. With the same directory,
// the gateway joins again, even without --join.
func TestGatewayIsRemovedAndComesBack(t *testing.T) {
	t.Parallel()
	leader := startMemberWith(t, "a", func(c *Config) { c.removeGatewayAfter = 2 * time.Second })
	config := configOf(t, "front", leader.Endpoints().GRPC)
	config.Role = state.RoleGateway
	front := startConfig(t, config)
	former := front.dir.ID()
	stop(t, front)
	wait.Until(t, "the gateway is removed", func() bool { return leader.State().Removed[former] })
	wait.Until(t, "its address is forgotten", func() bool {
		_, isKnown := leader.node.Resolve(former)
		return !isKnown
	})

	config.Join = nil
	front = startConfig(t, config)
	m, _ := front.State().MemberNamed("front")
	equal(t, "it is a new member", m.ID == front.dir.ID() && m.ID != former, true)
}

// A container without a volume has an empty directory at each start.
func TestGatewayComesBackWithAnEmptyDirectory(t *testing.T) {
	t.Parallel()
	leader := startMember(t, "a")
	newGateway := func() Config {
		config := configOf(t, "front", leader.Endpoints().GRPC)
		config.Role = state.RoleGateway
		return config
	}
	front := startConfig(t, newGateway())
	former := front.dir.ID()
	stop(t, front)

	front = startConfig(t, newGateway())
	equal(t, "the former gateway is removed", front.State().Removed[former], true)
}
