package cluster

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/version"
)

func TestRelease07CanNeitherJoinNorStart(t *testing.T) {
	h := idleHost(t)
	refusalOf := func(kind string, q callRequest) error {
		q.Cluster = h.dir.ClusterID()
		_, err := h.node.answer(within(t), kind, must(json.Marshal(q)))
		return err
	}
	mustSay(t, refusalOf(callReturn, callRequest{From: memberID(2)}), "member m2 runs a release older than 0.8", version.UpgradeStep)
	mustSay(t, refusalOf(callJoin, callRequest{Member: &addMember(9).AddMember.Member}), "member m9 runs a release older than 0.8")
	check(t, refusalOf(callState, callRequest{From: memberID(2)}))
	check(t, refusalOf(callReturn, callRequest{From: memberID(2), Process: 1}))
}

func TestNoStartBesideRelease07(t *testing.T) {
	h := idleHost(t)
	listed := startMember(memberID(2), 0, "m2:1")
	listed.StartMember.WireVersion = sharedWireVersion
	h.adopt(after(h.node.State(), listed))
	h.net.play("m2:1", disconnects)
	check(t, h.node.checkReleasesOfOthers(within(t)))
	h.net.play("m2:1", answers(callResponse{From: memberID(2), Process: 1}))
	check(t, h.node.checkReleasesOfOthers(within(t)))
	h.net.play("m2:1", answers(callResponse{From: memberID(2)}))
	err := h.node.Start(within(t))
	mustSay(t, err, "member m2 runs a release older than 0.8", version.UpgradeStep)
	wantEqual(t, "the refusal lasts", state.IsRefusal(err), true)
}

// The member m2 was unreachable while the others were upgraded.
func TestRelease07BlocksNoStartInAnUpgradedCluster(t *testing.T) {
	h := idleHost(t)
	old := startMember(memberID(2), 0, "m2:1")
	old.StartMember.WireVersion = sharedWireVersion
	upgraded := startMember(memberID(1), h.node.State().Members[memberID(1)].Starts, "m1:1")
	upgraded.StartMember.WireVersion = sharedWireVersion + 1
	h.net.play("m2:1", answers(callResponse{From: memberID(2)}))
	h.adopt(after(h.node.State(), old))
	mustSay(t, h.node.checkReleasesOfOthers(within(t)), "member m2 runs a release older than 0.8")
	h.adopt(after(h.node.State(), upgraded))
	check(t, h.node.checkReleasesOfOthers(within(t)))
}

func TestNoStartAmongReleasesUpTo06(t *testing.T) {
	h := idleHost(t)
	h.net.play("m1:1", func(context.Context, string, callRequest) (callResponse, error) {
		return callResponse{}, OldReleaseError("m1:1")
	})
	err := h.node.starts.returnToCluster(within(t))
	mustSay(t, err, "the member at m1:1 runs a release older than 0.8", version.UpgradeStep)
	wantEqual(t, "the refusal lasts", state.IsRefusal(err), true)
	h.net.play("m2:1", leads(h.node.State()))
	check(t, h.node.starts.returnToCluster(within(t)))
}
