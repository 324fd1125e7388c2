package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

func expecting(n int, addrs ...string) func(*Config) {
	return func(c *Config) { c.Expect, c.Join, c.BootstrapWait = n, addrs, 10*time.Second }
}

// yielding plays an empty member that yields, and names further addresses.
func yielding(id byte, role state.Role, leads ...string) script {
	return answers(callResponse{From: memberID(id), Yields: true, Name: fmt.Sprint("m", id), Role: role, Leads: leads})
}

// TestWhoCountsAsExpected checks with which answers a candidate that expects three members begins a cluster, and what
// it says otherwise.
func TestWhoCountsAsExpected(t *testing.T) {
	one, two := yielding(1, state.RoleStorage), yielding(2, state.RoleStorage)
	type hosts = map[string]script
	for name, c := range map[string]struct {
		join  hosts
		waits string // empty if the candidate begins a cluster
	}{
		"three":                        {hosts{"a:1": one, "b:1": two}, ""},
		"the name is unknown":          {hosts{}, `found 1 ["candidate"]`},
		"one is silent":                {hosts{"a:1": one, "b:1": disconnects}, `found 2 ["candidate" "m1"]`},
		"one has two addresses":        {hosts{"a:1": one, "b:1": one}, "found 2"},
		"one is a gateway":             {hosts{"a:1": one, "b:1": yielding(2, state.RoleGateway)}, "found 2"},
		"one is of an earlier release": {hosts{"a:1": one, "b:1": answers(callResponse{From: memberID(2), Yields: true})}, "found 2"},
		"one knows the third":          {hosts{"a:1": yielding(1, state.RoleStorage, "unlisted:1")}, ""},
		"three of five":                {hosts{"a:1": one, "b:1": two, "c:1": disconnects, "d:1": disconnects}, ""},
		"three of six":                 {hosts{"a:1": one, "b:1": two, "c:1": disconnects, "d:1": disconnects, "e:1": disconnects}, "more than half"},
		"nobody listens on IPv6":       {hosts{"10.0.0.1:1": one, "10.0.0.2:1": two, "[fd00::1]:1": disconnects, "[fd00::2]:1": disconnects, "[fd00::3]:1": disconnects}, ""},
		"a cluster does not admit it":  {hosts{"a:1": one, "b:1": two, "c:1": ofOtherCluster}, "to admit this one"},
	} {
		virtually(t, name, func(t *testing.T) {
			h := newHost(t, newFakeNet(), "candidate")
			h.net.mu.names["all:1"] = slices.Sorted(maps.Keys(c.join))
			h.net.play("unlisted:1", two)
			for addr, s := range c.join {
				h.net.play(addr, admittingNobody(s))
			}
			check(t, h.prepare(expecting(3, "all:1")))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			entered := make(chan error)
			go func() { entered <- h.node.bootstrapper.enterCluster(ctx) }()
			select {
			case err := <-entered:
				check(t, err)
			case <-time.After(2*joinWithin + time.Second):
				mustSay(t, errors.New(h.node.Waiting()), c.waits)
				cancel()
				<-entered
			}
			wantEqual(t, "begins a cluster", h.dir.ClusterID() != "", c.waits == "")
		})
	}
}

// admittingNobody answers callClaim with s, and other calls like a member that knows no leader.
func admittingNobody(s script) script {
	return func(ctx context.Context, kind string, q callRequest) (callResponse, error) {
		if kind != callClaim {
			return callResponse{}, errNoLeader
		}
		return s(ctx, kind, q)
	}
}

// TestAgreementOutlastsAnAddress: a member stays bound to a claimant whose address another member has taken. It is
// free again when the claimant comes back with an empty data directory.
func TestAgreementOutlastsAnAddress(t *testing.T) {
	h := newHost(t, newFakeNet(), "empty")
	check(t, h.prepare(expecting(3, "all:1")))
	agrees := func(id byte, name string) bool {
		c := datadir.FounderClaim{GRPC: "a:1", Partitions: 16, Replicas: 3, Expect: 3, Name: name}
		return h.handle(callClaim, callRequest{From: memberID(id), Claims: true, Founder: &c}).Yields
	}
	wantEqual(t, "agrees to the first claim", agrees(1, "first"), true)
	check(t, h.dir.LostFounder(map[string]ring.MemberID{"a:1": memberID(2)}))
	wantEqual(t, "agrees to another member at that address", agrees(2, "second"), false)
	wantEqual(t, "agrees to the emptied claimant", agrees(3, "first"), true)
}

func TestExpectedMembersDisagree(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"5 members at other:1, 3 at waiting:1":    func(c *Config) { c.Expect = 5 },
		"0 members at other:1, 3 at waiting:1":    func(c *Config) { c.Expect, c.Bootstrap = 0, true },
		"8 partitions with 3 replicas at other:1": func(c *Config) { c.Partitions = 8 },
		"has --admin-password-file":               func(c *Config) { c.Accounts = new(account.Set) },
		`both named "waiting"`:                    func(c *Config) { c.Name = "waiting" },
	} {
		f := newFakeNet()
		waiting, other := newHost(t, f, "waiting"), newHost(t, f, "other")
		check(t, waiting.prepare(expecting(3, other.addr)))
		mustSay(t, other.try(expecting(3, waiting.addr), change), want)
	}
}

func TestMissingForFirstPlan(t *testing.T) {
	two := after(firstState(t), addMember(2), addMember(3), startMember(memberID(1), 0, "m1:1"), startMember(memberID(2), 0, "m2:1"))
	three := after(two, startMember(memberID(3), 0, "m3:1"))
	roles := map[ring.MemberID]string{memberID(1): raftlog.RoleLeader, memberID(2): "voter", memberID(3): "nonvoter"}
	mustSay(t, errors.New(missingForFirstPlan(two, roles, 3)), "2 joined")
	mustSay(t, errors.New(missingForFirstPlan(three, roles, 3)), "votes")
	roles[memberID(3)] = "voter"
	wantEqual(t, "missing", missingForFirstPlan(three, roles, 3), "")
	mustSay(t, errors.New(missingForFirstPlan(after(three, stageChange(2, state.Change{Weight: 2})), roles, 3)), "staged")
}

// TestFormsAlongAChain: DNS tells each member only of the one before it. They form one cluster, with a gateway that
// has the same flags. A later member joins without slots.
func TestFormsAlongAChain(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	var hosts []*host
	formed := make(chan error)
	for i, role := range []state.Role{state.RoleStorage, state.RoleStorage, state.RoleStorage, state.RoleGateway} {
		h := newHost(t, f, fmt.Sprint("link", i))
		hosts = append(hosts, h)
		go func() {
			err := h.try(expecting(3, fmt.Sprintf("link%d:1", max(0, i-1))), func(c *Config) { c.Role = role })
			if err == nil {
				err = h.node.AwaitOwners(within(t))
			}
			formed <- err
		}()
	}
	check(t, errors.Join(<-formed, <-formed, <-formed, <-formed))
	later := newHost(t, f, "later")
	later.start(expecting(3, hosts[2].addr))
	check(t, later.node.AwaitOwners(within(t)))
	for _, h := range append(hosts, later) {
		wantEqual(t, "cluster of "+h.name, h.dir.ClusterID(), later.dir.ClusterID())
		wantEqual(t, "owners", len(h.node.State().Ring.Members()), 3)
		wantEqual(t, "waiting", h.node.Waiting(), "")
	}
}
