package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// runToFailure starts the member, and returns the error with which it ends.
func (h *host) runToFailure(options ...func(*Config)) error {
	if err := h.prepare(options...); err != nil {
		return err
	}
	if err := h.node.Start(within(h.t)); err != nil {
		return err
	}
	return h.awaitFailure()
}

// TestGatewaysDirectoryDecidesNothing gives a gateway each kind of wrong directory. The cluster must stay
// as it is, and the gateway must get its name back.
func TestGatewaysDirectoryDecidesNothing(t *testing.T) {
	type directory struct {
		state  *state.State
		starts uint64
	}
	for name, change := range map[string]func(d directory, storage ring.MemberID) directory{
		"a later generation": func(d directory, storage ring.MemberID) directory {
			return directory{recoveredFrom(d.state, storage), d.starts}
		},
		"a later version": func(d directory, _ ring.MemberID) directory {
			return directory{after(d.state, create("x"), create("y"), create("z")), d.starts}
		},
		"a later start": func(d directory, storage ring.MemberID) directory {
			return directory{after(d.state, startMember(storage, 1, d.state.Members[storage].GRPC)), d.starts}
		},
		"more starts":  func(d directory, _ ring.MemberID) directory { return directory{d.state, d.starts + 3} },
		"fewer starts": func(d directory, _ ring.MemberID) directory { return directory{d.state, 0} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			storage := newCluster(t, newFakeNet(), 1)[0]
			front := newHost(t, storage.net, "front")
			front.start(gateway, joining(storage.addr))
			front.started()
			former := front.node.ID()
			wrong := change(directory{front.node.State(), front.node.Starts()}, storage.node.ID())
			front.stop()
			check(t, front.prepare(gateway))
			check(t, datadir.ReplaceFile(front.dir.Path(datadir.StateFile), datadir.WithChecksumLine(must(wrong.state.Encode()))))
			check(t, front.dir.SetStarts(state.StartRecord{Count: wrong.starts}))
			front.stop()

			// The storage member asks the gateway, and the gateway sends its state.
			check(t, front.prepare(gateway))
			storage.stop()
			storage.start(joining(front.addr))
			storage.started()
			_ = storage.node.fetch(within(t), former, callRequest{})
			front.node.Spread()
			front.stop()

			err := front.runToFailure(gateway)
			wantEqual(t, "the gateway is outdated", errors.Is(err, ErrGatewayOutdated), true)
			check(t, front.node.Close())
			check(t, front.dir.ResetToJoin(front.node.RemovalWitness()))
			front.stop()
			front.start(gateway)
			front.started()

			s := storage.node.State()
			wantEqual(t, "the log", s.Log(), "")
			wantEqual(t, "bucket types", len(s.BucketTypes), 1)
			wantEqual(t, "the former gateway is removed", s.Removed[former], true)
			wantEqual(t, "the storage member's failure", storage.failure(), nil)
		})
	}
}

// TestGatewayIgnoresAMemberThatLags: only the leader's state can make a gateway outdated.
func TestGatewayIgnoresAMemberThatLags(t *testing.T) {
	h := idleHost(t, gateway)
	earlier := h.node.State()
	h.adopt(after(earlier, create("b")))
	lagging := answers(callResponse{State: must(earlier.Encode()), Roles: ledByM1})
	h.net.play("m2:1", lagging)
	h.net.play("m1:1", leads(h.node.State()))
	_, err := h.node.follower.pollAt("m2:1")
	check(t, err)

	// A leader that can't confirm its lead may have been deposed.
	h.net.play("m1:1", lagging, unavailable)
	_, err = h.node.follower.pollAt("m2:1")
	check(t, err)

	h.net.play("m1:1", lagging)
	_, err = h.node.follower.pollAt("m2:1")
	wantEqual(t, "error", err, ErrGatewayOutdated)
	wantEqual(t, "where it joins", h.node.RemovalWitness(), "m1:1")
}

// TestGatewayFindsNewMembersThroughJoin: none of the members in the gateway's state exists any more.
func TestGatewayFindsNewMembersThroughJoin(t *testing.T) {
	h := idleHost(t, gateway, joining("seed:1"))
	h.net.play("seed:1", leads(after(h.node.State(), create("b"))))
	check(t, h.node.follower.askForState())
	wantEqual(t, "it has the state", hasType(h, "b")(), true)
}

// TestGatewayThatPollsIsNotRemoved has two gateways that can't be reached. One of them polls a follower.
func TestGatewayThatPollsIsNotRemoved(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 2, func(c *Config) { c.RemoveGatewayAfter = 50 * time.Millisecond })
	leader, other := leaderOf(t, hosts), follower(t, hosts)
	polling, silent := memberID(1), memberID(2)
	// The poll is dated ahead, so that it is recent however long the test takes.
	s := after(leader.node.State(), addGateway(1))
	other.node.polls.record(s, polling, clock.Now().Add(time.Hour))
	mustAgree(t, leader, addGateway(1))
	mustAgree(t, leader, addGateway(2))
	leader.await("the silent gateway is removed", func() bool { return leader.node.State().Removed[silent] })
	mustAgree(t, leader, addGateway(3))
	leader.await("a later one is removed too", func() bool { return leader.node.State().Removed[memberID(3)] })
	wantEqual(t, "the polling gateway is removed", leader.node.State().Removed[polling], false)
}

// TestRunningGatewayKeepsItsName: a gateway that joins again can't take the name of one that only polls.
func TestRunningGatewayKeepsItsName(t *testing.T) {
	t.Parallel()
	storage := newCluster(t, newFakeNet(), 1)[0]
	front := newHost(t, storage.net, "front")
	front.start(gateway, joining(storage.addr))
	front.started()
	storage.net.play(front.addr, disconnects)
	wait.Until(t, "the gateway has polled", func() bool {
		return storage.node.polls.has(pollQuery{Gateway: front.node.ID(), Within: followEvery}, clock.Now())
	})
	successor := front.node.member()
	successor.ID = memberID(9)
	err := storage.node.admit(within(t), callRequest{Member: &successor, Rejoins: true})
	wantEqual(t, "kind", replica.KindOf(err), replica.KindUnavailable)
	wantEqual(t, "the gateway is removed", storage.node.State().Removed[front.node.ID()], false)
}

// TestGatewayTakesNoStorageMembersName has a storage member that is down, and owns no slots yet.
func TestGatewayTakesNoStorageMembersName(t *testing.T) {
	t.Parallel()
	leader := newCluster(t, newFakeNet(), 1)[0]
	mustAgree(t, leader, addMember(7))
	successor := addGateway(9).AddMember.Member
	successor.Name = leader.node.State().NameOf(memberID(7))
	err := leader.node.admit(within(t), callRequest{Member: &successor, Rejoins: true})
	wantEqual(t, "reason", replica.ReasonOf(err), replica.ReasonNameTaken)
	wantEqual(t, "the storage member is removed", leader.node.State().Removed[memberID(7)], false)
}
