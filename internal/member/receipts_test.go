package member

import (
	"testing"

	"github.com/ringd/ringd/cluster/state"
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
