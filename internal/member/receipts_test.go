package member

import (
	"encoding/hex"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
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
	m.handler.upgrade.Observe(&state.State{ // with an older member, so that there is something to ask about
		Members:     map[ring.MemberID]state.Member{{1}: {WireVersion: 9}},
		BucketTypes: map[string]replica.BucketType{state.FeedGroupsType: {}},
	})
	m.askAboutOldReceipts()
	equal(t, "connections of members", connections(m, "grpc", connlimit.Member).Open, 0)
}

func TestARaiseOfTheWindowOutlastsARestartOfAllMembers(t *testing.T) {
	t.Parallel()
	m := startCluster(t, 1).members[0]
	setWindow := func(window string) {
		agree(t, func() error {
			return errOf(m.Client().Admin().UpdateSettings(t.Context(),
				&ringdv1.UpdateSettingsRequest{Values: map[string]string{"once_window": window}}))
		})
	}
	setWindow("10s")
	setWindow("2h")
	stop(t, m)
	m = startConfig(t, m.config)

	// An attempt from a minute ago would have left a receipt for only ten seconds.
	id := causal.NewRequestID(time.Now().Add(-time.Minute), [10]byte{0x70, 0, 0x80})
	retry := &ringdv1.PutRequest{
		Key: &ringdv1.Key{Bucket: []byte("posts"), Key: []byte("17")}, Value: []byte("like"),
		RequestId: hex.AppendEncode(nil, id[:]),
		Options:   &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
	}
	var err error
	wait.Until(t, "the member decides about the retry", func() bool {
		err = errOf(ringdv1.NewKVClient(m.Client().Conn()).Put(t.Context(), retry))
		return status.Code(err) != codes.Unavailable && status.Code(err) != codes.DeadlineExceeded
	})
	refusedWith(t, err, codes.InvalidArgument, "more than 10s ago")
}

// A member of release 0.8 repeats this call until it gets an answer.
func TestAnOlderMemberGetsAnAnswerAboutRaisesOfTheWindow(t *testing.T) {
	t.Parallel()
	m := startMember(t, "a")
	must(t, errOf(m.handler.Control(t.Context(), "window-raises", nil)))
}
