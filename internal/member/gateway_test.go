package member_test

import (
	"os"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestGatewayIsAsked: a gateway that gets a message for an owner answers that it is none. It does so for
// forwarded writes as well.
func TestGatewayIsAsked(t *testing.T) {
	t.Parallel()
	var members []*membertest.Member
	for i, name := range []string{"a", "b", "c"} {
		var join []string
		if i > 0 {
			join = []string{members[0].Endpoints().GRPC}
		}
		members = append(members, membertest.Start(t, name, join...))
	}
	front := membertest.StartWith(t, "front", func(c *member.Config) { c.Role = state.RoleGateway }, members[0].Endpoints().GRPC)
	wait.Until(t, "all members are known", func() bool { return len(front.State().Members) == 4 })
	membertest.CommitAll(t, front, nil)
	wait.Until(t, "the owners are known", func() bool { return members[0].State().Ring.HasOwners() })
	self, to := members[0].ID, front.ID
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
			members[0].Coordinator.Ask(replica.Envelope{
				From: self, To: to, Epoch: front.State().Ring.Epoch(), Partition: ring.PartitionID(0),
				Deadline: time.Now().Add(membertest.AnswerWithin), Message: m,
			}, 1, func(e replica.Event, _ replica.Spent) { done <- e })
			a, _ = (<-done).(replica.Answer)
			return a.Message != nil
		})
		if f, ok := a.Message.(replica.Failure); !ok || f.Err.Kind != replica.KindNotOwner {
			t.Errorf("%T is answered with %+v", m, a.Message)
		}
	}

	// A gateway serves clients, and answers an operator although it has no store.
	membertest.Connect(t, append(members, front)...)
	wait.Until(t, "all owners serve", func() bool {
		return expect.ErrOf(front.Get(t.Context(), replica.Get{Key: k, Options: membertest.AllOwners})) == nil
	})
	membertest.Put(t, front, k, "v")
	expect.Equal(t, "values", membertest.Values(t, front, k), []string{"v"})
	expect.Equal(t, "disk", front.Disk(), reports.Disk{})
	expect.Equal(t, "hints", front.Transfers().Hints, reports.HintTotals{})
	expect.Equal(t, "partitions that lost data", front.Incomplete().Mending, 0)
	expect.FailsWith(t, "salvage", front.Salvage(t.Context(), reports.SalvageScope{Directory: t.TempDir()}, nil), replica.KindPrecondition)
	expect.NoError(t, front.CheckTrees(t.Context(), nil, func(p reports.TreeProgress) { expect.Equal(t, "trees", p.PartitionsTotal, 0) }))
	expect.NoError(t, front.RepairIncomplete(t.Context(), nil, func(p reports.IncompleteProgress) { expect.Equal(t, "losses", p.PartitionsTotal, 0) }))
	probed := false
	front.Coordinator.ProbeQueues(func() { probed = true })
	expect.Equal(t, "the probe of the lag has ended", probed, true)
	if _, err := os.Stat(front.Path("store")); err == nil {
		t.Error("a gateway has a store")
	}

	// A gateway commits a plan that another member has shown, even if it has not heard of the staged change.
	weight := state.Stage{Changes: map[ring.MemberID]state.Change{self: {Weight: 2}}}
	membertest.Agree(t, func() error { return members[0].Apply(t.Context(), state.Command{Stage: &weight}) })
	shown := members[0].State()
	commit := &ringdv1.CommitRequest{Epoch: &ringdv1.Epoch{Generation: shown.Ring.Epoch().Generation}, Revision: &shown.Revision}
	membertest.AgreeAsAdmin(t, func() error { return expect.ErrOf(admin.NewAdmin(front).Commit(t.Context(), commit)) })
}

// TestGatewayIsRemovedAndComesBack: the cluster forgets a gateway that stays down. With the same directory,
// the gateway joins again, even without --join.
func TestGatewayIsRemovedAndComesBack(t *testing.T) {
	t.Parallel()
	leader := membertest.StartWith(t, "a", func(c *member.Config) { c.SetRemoveGatewayAfter(2 * time.Second) })
	config := membertest.ConfigOf(t, "front", leader.Endpoints().GRPC)
	config.Role = state.RoleGateway
	front := membertest.StartConfig(t, config)
	former := front.ID
	membertest.Stop(t, front)
	wait.Until(t, "the gateway is removed", func() bool { return leader.State().Removed[former] })
	wait.Until(t, "its address is forgotten", func() bool {
		_, isKnown := leader.Node.Resolve(former)
		return !isKnown
	})

	config.Join = nil
	front = membertest.StartConfig(t, config)
	m, _ := front.State().MemberNamed("front")
	expect.Equal(t, "it is a new member", m.ID == front.ID && m.ID != former, true)
}

// A container without a volume has an empty directory at each start.
func TestGatewayComesBackWithAnEmptyDirectory(t *testing.T) {
	t.Parallel()
	leader := membertest.Start(t, "a")
	newGateway := func() member.Config {
		config := membertest.ConfigOf(t, "front", leader.Endpoints().GRPC)
		config.Role = state.RoleGateway
		return config
	}
	front := membertest.StartConfig(t, newGateway())
	former := front.ID
	membertest.Stop(t, front)

	front = membertest.StartConfig(t, newGateway())
	expect.Equal(t, "the former gateway is removed", front.State().Removed[former], true)
}
