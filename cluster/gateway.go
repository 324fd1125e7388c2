package cluster

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

const (
	// followEvery is how often a gateway asks for the agreed state. It learns of a newer ring earlier, from the
	// owner that it sends a request with the old one. Bucket types, settings and the leader may be as old as
	// this.
	followEvery = time.Second
	// followAsksMax is how many members it asks at a time until one knows the leader.
	followAsksMax = votersMax
)

func (n *Node) isGateway() bool { return n.config.Role == state.RoleGateway }

// checkRole returns an error if the data directory is that of a member with another role.
func (n *Node) checkRole() error {
	m, ok := n.State().Members[n.id]
	if !ok || m.Role == n.config.Role {
		return nil
	}
	return fmt.Errorf("the data directory %s is that of a %s member: a member keeps its role; start it with --role %s, or start a %s with an empty directory, under another name", n.config.Dir.path, m.Role, m.Role, n.config.Role)
}

// follow keeps the state of a gateway up to date, until the node ends. A gateway takes no part in the log.
func (n *Node) follow() {
	for {
		if err := n.askForState(); err != nil {
			n.fail(err)
			return
		}
		if !sleep(n.ctx, followEvery) {
			return
		}
	}
}

// askForState asks members that take part in the log for the agreed state, until one knows the leader. A member
// that does not may be cut off from the others. An error means that asking again is of no use.
func (n *Node) askForState() error {
	var roles map[ring.MemberID]string
	for _, id := range n.storageMembers() {
		addr, ok := n.Resolve(id)
		if !ok {
			continue
		}
		a, err := n.ask(n.ctx, addr, callState, question{Known: ptr(stampOf(n.State()))})
		if err == nil && len(a.State) > 0 {
			err = n.Adopt(a.State)
		}
		if state.IsRefusal(err) && !isOtherCluster(err) {
			return fmt.Errorf("asking %s: %w", addr, err)
		}
		if err != nil {
			n.log.Debug("what is agreed on could not be asked for", "at", addr, "error", err)
			continue
		}
		roles = a.Roles
		if _, ok := leaderIn(roles); ok {
			break
		}
	}
	if n.ctx.Err() == nil {
		n.setRolesHeard(roles)
	}
	return nil
}

// setRolesHeard remembers the roles in the log that another member told, if this one is a gateway.
func (n *Node) setRolesHeard(roles map[ring.MemberID]string) {
	if n.isGateway() {
		n.rolesHeard.Store(&roles)
	}
}

// storageMembers returns up to followAsksMax members that take part in the log, in random order. Those that are
// up come first.
func (n *Node) storageMembers() []ring.MemberID {
	var ids []ring.MemberID
	for id, m := range n.State().Members {
		if m.Role == state.RoleStorage && !m.Gone {
			ids = append(ids, id)
		}
	}
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	alive := n.Alive()
	down := func(id ring.MemberID) int {
		if alive[id] {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(ids, func(a, b ring.MemberID) int { return cmp.Compare(down(a), down(b)) })
	return ids[:min(len(ids), followAsksMax)]
}
