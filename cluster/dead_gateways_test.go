package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// TestWhichGatewaysAreRemoved checks that the leader removes the gateways that are down, unless they
// are the last to run a service. The release that the state lists for them does not matter.
func TestWhichGatewaysAreRemoved(t *testing.T) {
	t.Parallel()
	h := newCluster(t, newFakeNet(), 1, func(c *Config) { c.RemoveGatewayAfter = 50 * time.Millisecond })[0]
	const lost, answering, older, service, sameService, plain = 1, 2, 3, 4, 5, 6
	h.net.play("m2:1", answers(callResponse{From: memberID(answering)}))
	old := addGateway(older)
	old.AddMember.Member.WireVersion = 10
	for _, c := range []state.Command{
		addMember(lost), addGateway(answering), old, addGateway(service, "s"), addGateway(sameService, "s"), addGateway(plain),
	} {
		mustAgree(t, h, c)
	}
	wantEqual(t, "gateways that count as down while a storage member is", len(h.node.downGateways()), 0)
	mustAgree(t, h, removeMember(memberID(lost)))
	h.await("three gateways are removed", func() bool { return len(h.node.State().Removed) >= 4 })
	for _, m := range h.node.downGateways() {
		h.node.removeGateway(m, time.Hour)
	}
	removed := h.node.State().Removed
	one := memberID(service)
	if !removed[one] {
		one = memberID(sameService)
	}
	wantEqual(t, "removed", removed, map[ring.MemberID]bool{memberID(lost): true, memberID(older): true, memberID(plain): true, one: true})
}

// TestGatewayLearnsOfItsRemoval checks that a gateway knows of its isolation before it can be removed, and
// tells such a removal from an operator's.
func TestGatewayLearnsOfItsRemoval(t *testing.T) {
	for name, c := range map[string]struct {
		away, back time.Duration
		rejoins    bool
	}{
		"never away":      {0, time.Minute, false},
		"briefly away":    {time.Minute, time.Second * 2, false},
		"never answered":  {time.Minute, 0, true},
		"away":            {removeGatewayAfter * 2 / 3, 0, true},
		"just back":       {removeGatewayAfter, 5 * time.Second, true},
		"back for a time": {removeGatewayAfter, removeGatewayAfter, false},
	} {
		virtually(t, name, func(t *testing.T) {
			h := idleHost(t, gateway)
			h.node.follower.start()
			clock.Sleep(t.Context(), c.away)
			wantEqual(t, "is isolated", h.node.IsIsolated(), c.away > time.Minute)
			if c.back > 0 {
				h.net.play("m1:1", answers(callResponse{Roles: ledByM1}))
				clock.Sleep(t.Context(), c.back)
				synctest.Wait()
				wantEqual(t, "is isolated after an answer", h.node.IsIsolated(), false)
			}
			h.net.play("m1:1", saysRemoved)
			err := h.awaitFailure()
			wantEqual(t, "has ended", err != nil, true)
			wantEqual(t, "rejoins", errors.Is(err, ErrRemovedWhileAway), c.rejoins)
		})
	}
}
