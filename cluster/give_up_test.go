package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestAbsencesHaveNoBreak(t *testing.T) {
	var a downtimeTracker
	began := time.Now()
	for _, look := range []struct {
		second int
		starts uint64
		isAway bool
		want   time.Duration
	}{
		{0, 1, true, 0},
		{5, 1, true, 5},
		{6, 1, false, 0}, // it has answered
		{7, 1, true, 0},
		{9, 1, true, 2},
		{10, 2, true, 0}, // it has started
		{20, 2, true, 10},
		{90, 2, true, 0}, // nobody has looked
	} {
		got := a.record(state.Member{Starts: look.starts}, look.isAway, began.Add(time.Duration(look.second)*time.Second))
		wantEqual(t, "the absence", got, look.want*time.Second)
	}
}

// TestWhichPodBeginsACluster: three empty members have met, and the other hosts may have a cluster.
func TestWhichPodBeginsACluster(t *testing.T) {
	hosts := func(err error, names ...string) func(*Config) {
		return func(c *Config) { c.Hosts = func(context.Context) ([]string, error) { return names, err } }
	}
	for name, c := range map[string]struct {
		rule  func(*Config)
		waits string // empty if the candidate begins a cluster
	}{
		"all have answered": {hosts(nil, "candidate", "m1", "m2"), ""},
		"two more are down": {hosts(nil, "candidate", "m1", "m2", "m3", "m4"), "m3 to start"},
		"hosts are unknown": {hosts(errors.New("no answer")), "no answer"},
		"it never founds":   {func(c *Config) { c.NeverFounds = true }, "to admit this one"},
	} {
		virtually(t, name, func(t *testing.T) {
			h := newHost(t, newFakeNet(), "candidate")
			h.net.play("a:1", admittingNobody(yielding(1, state.RoleStorage)))
			h.net.play("b:1", admittingNobody(yielding(2, state.RoleStorage)))
			check(t, h.prepare(expecting(3, "a:1", "b:1"), c.rule))
			ctx, cancel := context.WithTimeout(t.Context(), joinWithin/2)
			defer cancel()
			waits := make(chan string, 1)
			look := time.AfterFunc(joinWithin/3, func() { waits <- h.node.Waiting() })
			defer look.Stop()
			if h.node.bootstrapper.enterCluster(ctx) != nil {
				mustSay(t, errors.New(<-waits), c.waits)
			}
			wantEqual(t, "begins a cluster", h.dir.ClusterID() != "", c.waits == "")
		})
	}
}

// TestOnlyAnAbsentMemberIsGivenUp: gossip does not see the member, and its address still answers.
func TestOnlyAnAbsentMemberIsGivenUp(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 2)
	check(t, hosts[1].node.Apply(within(t), addMember(2)))
	m := hosts[1].node.State().Members[memberID(2)]
	var h, follower *host
	wait.For(t, "the answers of one leader and its follower", func(context.Context) error { // a stall causes an election
		if h, follower = hosts[0], hosts[1]; leaderOf(t, hosts) == follower {
			h, follower = follower, h
		}
		f.play(m.GRPC, answers(callResponse{From: m.ID}))
		ofLeader, ofFollower := h.node.GiveUp(m), follower.node.GiveUp(m) // the follower does not call the member
		f.play(m.GRPC, answers(callResponse{From: memberID(3)}))
		return errors.Join(says(ofLeader, "still seems to run"), says(ofFollower, "the leader removes the member"), says(h.node.GiveUp(m), "once it has been down for 30s"))
	})

	t.Log("a member that is out does not pass its own refusal on to a new member")
	f.play(h.addr, saysRemoved)
	body, err := json.Marshal(callRequest{From: memberID(4), Process: 1, Member: &addMember(4).AddMember.Member})
	check(t, err)
	_, err = follower.node.answer(within(t), callJoin, body)
	wantEqual(t, "the answer", err, error(errNoLeader))
}
