package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// certifiedName is the key of a context value: the only name that the caller's certificate allows.
type certifiedName struct{}

func TestWhoMayUseAConfirmation(t *testing.T) {
	t.Parallel()
	current := func(c *Config) {
		c.WireVersion = 8
		c.Capabilities = state.ReleaseCapabilities
		c.CheckCaller = func(ctx context.Context, name string) error {
			if allowed, ok := ctx.Value(certifiedName{}).(string); ok && name != "" && name != allowed {
				return errors.New("the certificate names another member")
			}
			return nil
		}
	}
	f := newFakeNet()
	hosts := newCluster(t, f, 3, current)
	asked, lost := follower(t, hosts[:2]), hosts[2]
	s := leaderOf(t, hosts).node.State()
	_, err := leaderOf(t, hosts).node.Commit(within(t), s.Ring.Epoch(), s.Revision, false)
	check(t, err)
	former := s.Members[lost.dir.ID()]
	confirm := state.Stage{Changes: map[ring.MemberID]state.Change{former.ID: {Remove: true, Own: true}}}
	successor := former
	successor.ID = memberID(9)
	body, err := json.Marshal(callRequest{From: successor.ID, Process: 1, Member: &successor})
	check(t, err)

	t.Log("nobody, while the member answers")
	lost.stop()
	f.play(lost.addr, answers(callResponse{From: former.ID}))
	check(t, asked.node.Apply(within(t), state.Command{Stage: &confirm}))
	asked.await("gossip misses the member", func() bool { return !asked.node.Alive()[former.ID] })
	_, err = asked.node.answer(within(t), callJoin, body)
	mustSay(t, err, "still seems to run")
	wantEqual(t, "the successor waits", successorWaits(err), true)

	t.Log("not the holder of another member's certificate")
	f.play(lost.addr, answers(callResponse{From: successor.ID}))
	_, err = asked.node.answer(context.WithValue(within(t), certifiedName{}, asked.name), callJoin, body)
	mustSay(t, err, "names another member")

	t.Log("the host itself, although it does not ask the leader")
	check(t, os.RemoveAll(lost.path))
	lost.start(current, joining(asked.addr))
	lost.started()
	members := lost.node.State().Members
	wantEqual(t, "the successor has joined", members[lost.dir.ID()].Placed, true)
	wantEqual(t, "the former member is gone", members[former.ID].Gone && strings.Contains(members[former.ID].Name, "~"), true)
}
