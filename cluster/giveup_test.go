package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
)

func TestAbsencesHaveNoBreak(t *testing.T) {
	var a absences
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
		got := a.note(state.Member{Starts: look.starts}, look.isAway, began.Add(time.Duration(look.second)*time.Second))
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
			if h.node.founding.enterCluster(ctx) != nil {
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
	h, follower := hosts[0], hosts[1]
	check(t, follower.node.Apply(within(t), addMember(2)))
	m := h.node.State().Members[memberID(2)]
	f.play(m.GRPC, answers(answer{From: m.ID}))
	mustSay(t, h.node.GiveUp(m), "still seems to run")
	mustSay(t, follower.node.GiveUp(m), "the leader removes it") // It has not called the member.
	f.play(m.GRPC, answers(answer{From: memberID(3)}))
	mustSay(t, h.node.GiveUp(m), "once it has been away for 30s")

	t.Log("a member that is out does not pass its own refusal on to a new member")
	f.play(h.addr, saysRemoved)
	body, err := json.Marshal(question{From: memberID(4), Member: &addMember(4).AddMember.Member})
	check(t, err)
	_, err = follower.node.answer(within(t), callJoin, body)
	wantEqual(t, "the answer", err, error(errNoLeader))
}
