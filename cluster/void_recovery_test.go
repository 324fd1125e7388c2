package cluster

import (
	"testing"

	"github.com/ringd/ringd/cluster/state"
)

// TestVoidRecoveryEndsItsFollowers: a member has missed the removal of another one, and follows a recovery there.
// The other three go on with their log, and end both.
func TestVoidRecoveryEndsItsFollowers(t *testing.T) {
	t.Parallel()
	hosts := allOwned(t, newFakeNet(), 5)
	intact, lagging, removed := hosts[:3], hosts[3], hosts[4]
	id := removed.node.ID()
	lagging.stop()
	removed.stop()
	mustAgree(t, intact[0], removeMember(id))
	for _, h := range intact {
		h.await("it knows of the removal", func() bool { return h.node.State().IsOut(id) })
		voting(h, 4)
	}
	for _, h := range intact {
		h.stop()
	}
	lagging.start()
	removed.start()
	mustFollow(t, lagging, recoverAt(t, removed).State)

	for _, h := range intact {
		h.start()
	}
	wantEqual(t, "the founder's end", removed.awaitFailure(), ErrRemoved)
	removed.stop()
	mustSay(t, lagging.awaitFailure(), "recovery that was run at a removed member")
	lagging.stop()
	createType(t, intact[0], "after")
	for _, h := range intact {
		mustNotHaveChanged(t, h)
	}
}

// TestVoidRecoveryIsFollowedWithTheMajority: as after a restore from snapshots, only one member knows of the removal.
func TestVoidRecoveryIsFollowedWithTheMajority(t *testing.T) {
	h := idleHost(t)
	void := recoveredBy(h.node.State(), 3)
	h.adopt(replaceM3(h.node.State()))
	sent := callRequest{From: memberID(1), Served: &state.Fingerprint{ID: state.IDOf(void)}, State: must(void.Encode())}
	wantEqual(t, "a refusal without a leader", h.handle(callRecovered, sent).Err.Field, "no_leader")
	for _, follower := range []string{"m1:1", "m2:1"} {
		wantEqual(t, "log", h.node.State().Log(), "")
		h.net.play(follower, leads(void))
		mustSay(t, h.node.Adopt(sent.State), "removed member")
		h.node.followVoidRecoveryIfOutvoted()
	}
	wantEqual(t, "log", h.node.State().Log(), void.Log())
}

// TestFounderMayLeaveItsLog: a removal voids only logs that would replace the one in which it happened.
func TestFounderMayLeaveItsLog(t *testing.T) {
	second := recoveredBy(idleHost(t).node.State(), 3)
	without := replaceM3(second)
	for _, s := range []*state.State{without, recoveredBy(without, 1)} {
		wantEqual(t, "the second log is void", s.VoidsLog(second.Log()), false)
	}
}

func TestGatewayFollowsNoVoidRecovery(t *testing.T) {
	h := idleHost(t)
	before := h.node.State()
	void := recoveredBy(before, 3)
	wantEqual(t, "without the removal, it follows", h.node.follower.mayFollow(before, void), true)
	wantEqual(t, "with the removal, it follows", h.node.follower.mayFollow(replaceM3(before), void), false)
}
