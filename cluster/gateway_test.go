package cluster

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func gateway(c *Config) { c.Role = state.RoleGateway }

func create(name string) state.Command {
	bt := replica.NewBucketType(name, 1)
	return state.Command{CreateBucketType: &bt}
}

// has waits until the member's state has a bucket type.
func (h *host) has(name string) {
	h.t.Helper()
	h.await("it knows "+name, func() bool { _, ok := h.node.State().BucketType(name); return ok })
}

// TestGatewayFollows: a gateway takes no part in the log, but it can make changes, learns of those that others
// make, lets other members join, and finds the next leader.
func TestGatewayFollows(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 3)
	front := newHost(t, f, "front")
	front.start(gateway, joining(hosts[1].addr))
	front.started()
	hosts[0].await("it knows the gateway and its start", func() bool {
		m := hosts[0].node.State().Members[front.node.ID()]
		return m.Role == state.RoleGateway && m.Starts == 1
	})
	if _, err := os.Stat(front.dir.Path(datadir.RaftDir)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it has a log of its own: %v", err)
	}
	mustAgree(t, front, create("one"))
	if _, ok := front.node.State().BucketType("one"); !ok {
		t.Error("it does not see what it had agreed on")
	}
	mustAgree(t, hosts[0], create("two"))
	front.has("two")

	late := newHost(t, f, "late")
	late.start(joining(front.addr))
	late.started()
	another := newHost(t, f, "another")
	another.start(gateway, joining(front.addr))
	another.started()

	var leader ring.MemberID
	front.await("it knows who leads", func() (ok bool) {
		leader, ok = front.node.consensus.leader()
		return ok
	})
	for _, h := range hosts {
		if h.node.ID() == leader {
			h.stop()
			break
		}
	}
	mustAgree(t, front, create("three"))
	another.has("three")
	for id, role := range late.node.Roles() {
		if id == front.node.ID() || id == another.node.ID() {
			t.Errorf("a gateway is a %s in the log", role)
		}
	}
}

// TestGatewayIsRemoved: a gateway is removed at once, without a plan. It learns of it and ends.
func TestGatewayIsRemoved(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 1)
	front := newHost(t, f, "front")
	front.start(gateway, joining(hosts[0].addr))
	front.started()
	id := front.node.ID()
	if err := hosts[0].node.Apply(within(t), state.Command{Stage: &state.Stage{Changes: map[ring.MemberID]state.Change{id: {Join: true}}}}); replica.KindOf(err) != replica.KindPrecondition {
		t.Errorf("a gateway that is to get slots: %v", err)
	}
	if err := hosts[0].node.Apply(within(t), state.Command{RemoveMember: &state.RemoveMember{ID: id}}); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-front.node.Failed():
		mustSay(t, err, "removed", "another name")
	case <-within(t).Done():
		t.Fatal("it does not end")
	}
	front.stop()
	mustSay(t, front.try(gateway), "removed")
}

// TestKeepsItsRole: a gateway does not start with the directory of a storage member, nor the other way round.
func TestKeepsItsRole(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := newCluster(t, f, 2)
	front := newHost(t, f, "front")
	front.start(gateway, joining(hosts[0].addr))
	front.started()
	front.stop()
	mustSay(t, front.try(joining(hosts[0].addr)), "gateway member", "--role gateway")
	front.start(gateway)
	front.started()
	if got := front.node.Starts(); got != 2 {
		t.Errorf("start %d, want 2", got)
	}
	hosts[1].stop()
	mustSay(t, hosts[1].try(gateway), "storage member", "--role storage")
}

// TestGatewayLooksForTheLeader checks that a gateway asks on, in any order, until a member knows the leader.
func TestGatewayLooksForTheLeader(t *testing.T) {
	h := idleHost(t, gateway)
	s := replaceM3(h.node.State())
	h.adopt(s)
	h.net.play("m1:1", leads(after(s, create("b"))))
	h.net.play("m2:1", answers(callResponse{Roles: map[ring.MemberID]string{memberID(2): "voter"}}))
	h.net.play("m4:1", ofOtherCluster)
	gone, self := h.net.play("m3:1", disconnects), h.net.play(h.addr, disconnects)
	for range 30 {
		check(t, h.node.follower.askForState())
		wantEqual(t, "roles", h.node.Roles(), ledByM1)
	}
	wantEqual(t, "calls to gateways and gone members", gone.Load()+self.Load(), 0)
	h.net.play("m1:1", disconnects)
	h.net.play("m2:1", disconnects)
	check(t, h.node.follower.askForState())
	wantEqual(t, "roles when nobody answers", h.node.Roles(), nil)

	h.adopt(after(h.node.State(), addMember(5), addMember(6), addMember(7), addMember(8)))
	meet(t, h.withGossip(), 7)
	for range 30 {
		if ids := h.node.peers.storageMembers(); len(ids) != 5 || ids[0] != memberID(7) {
			t.Fatalf("it asks %v, want five members, the live one first", ids)
		}
	}
}
