package cluster

import (
	"testing"

	"github.com/ringd/ringd/cluster/state"
)

// TestAddedMemberKeepsItsName renames a member that the cluster has added, but that never got the answer.
func TestAddedMemberKeepsItsName(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	first := newHost(t, f, "first")
	first.start(begin)
	first.started()
	h := newHost(t, f, "added")
	check(t, h.prepare())
	check(t, first.node.Apply(within(t), state.Command{AddMember: &state.AddMember{Member: h.node.member()}}))
	h.stop()

	h.name = "other"
	mustSay(t, h.try(joining(first.addr)), `is named "added"`)
	h.name = first.name
	mustSay(t, h.try(joining(first.addr), func(c *Config) { c.Succeeds = true }), `is named "added"`)
	h.name = "added"
	h.start(joining(first.addr))
	h.started()
	wantEqual(t, "members", len(first.node.State().Members), 2)
}
