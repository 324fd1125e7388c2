package member

import (
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A member that overlooks the receipts of an earlier release may apply a retry twice.
func TestOldReceiptsAreExpectedUntilAMemberRulesThemOut(t *testing.T) {
	t.Parallel()
	m := startMember(t, "a")
	apply := func(c state.Command) { agree(t, func() error { return m.Apply(t.Context(), c) }) }
	expectsOld := func() bool { return m.handler.upgrade.OldReceiptsFor() > 0 }
	apply(state.Command{CreateBucketType: new(replica.NewStrictBucketType(state.FeedGroupsType, 3))})
	equal(t, "in a new cluster", expectsOld(), false)

	older := state.Member{
		ID: ring.MemberID{1}, Name: "b", GRPC: occupy(t), Weight: 1, Role: state.RoleGateway,
		WireVersion: 9, Capabilities: state.CapabilitiesOf(9),
	}
	apply(state.Command{AddMember: &state.AddMember{Member: older}})
	wait.Until(t, "the member expects receipts of the older one", expectsOld)

	apply(state.Command{StartMember: &state.StartMember{
		ID: older.ID, Nonce: "n", GRPC: older.GRPC, Weight: 1, WireVersion: 10, Capabilities: state.CapabilitiesOf(10),
	}})
	stop(t, m)
	m = startConfig(t, m.config)
	equal(t, "after a restart", expectsOld(), true)
	m.askAboutOldReceipts()
	equal(t, "while the other member does not answer", expectsOld(), true)
}

func TestAMemberDoesNotAskItselfAboutReceipts(t *testing.T) {
	t.Parallel()
	m := startMember(t, "a")
	m.askAboutWindowRaises()
	equal(t, "connections of members", connections(m, "grpc", connlimit.Member).Open, 0)
}

func TestARestartedMemberLearnsThatTheWindowWasRaised(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b := c.members[0], c.members[1]
	knowsRaise := func(m *Member) func() bool { return func() bool { return len(m.handler.windows.Raises()) > 0 } }
	settings := a.node.State().Settings
	settings.OnceWindow *= 2
	agree(t, func() error { return a.Apply(t.Context(), state.Command{UpdateSettings: &settings}) })
	wait.Until(t, "a has seen the raise", knowsRaise(a))
	wait.Until(t, "b has seen the raise", knowsRaise(b))

	stop(t, b)
	a.handler.serving.Store(false)
	b = startConfig(t, b.config)
	equal(t, "a has answered", b.learnWindowRaises(), false)
	a.handler.serving.Store(true)
	wait.Until(t, "b has learned of the raise", knowsRaise(b))
}
