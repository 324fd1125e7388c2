package cluster

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

const (
	// followEvery is how often a gateway asks for the cluster state. Its view of bucket types, settings
	// and the leader may be this old. It learns of a new ring sooner, because an owner sends its own
	// ring in reply to an outdated request.
	followEvery = time.Second
)

func (b *nodeBase) isGateway() bool { return b.config.Role == state.RoleGateway }

// checkRole returns an error if the data directory belongs to a member whose role differs from --role.
func (n *Node) checkRole() error {
	m, ok := n.State().Members[n.id]
	if !ok || m.Role == n.config.Role {
		return nil
	}
	return fmt.Errorf("the data directory %s belongs to a %s member: a member keeps its role; start it with --role %s, or start a %s with an empty directory, under another name",
		n.config.Dir.path, m.Role, m.Role, n.config.Role)
}

// gatewayFollower is the part of a Node that polls storage members for the cluster state. It runs
// only on a gateway.
type gatewayFollower struct {
	*nodeBase
	peers     *peerDirectory
	consensus *consensus
}

func (f *gatewayFollower) start() { f.running.Go(f.follow) }

// follow keeps the state of a gateway up to date, until the node stops. A gateway must poll,
// because it does not run raft.
func (f *gatewayFollower) follow() {
	for {
		if err := f.askForState(); err != nil {
			f.fail(err)
			return
		}
		if !clock.Sleep(f.ctx, followEvery) {
			return
		}
	}
}

// askForState asks storage members for the cluster state, until one of them knows the leader. A
// member that knows no leader may be cut off, and its state may be old. askForState returns an
// error only if the gateway is refused permanently.
func (f *gatewayFollower) askForState() error {
	var roles map[ring.MemberID]string
	for _, id := range f.peers.storageMembers() {
		addr, ok := f.peers.resolve(id)
		if !ok {
			continue
		}
		a, err := f.ask(f.ctx, addr, callState, callRequest{Known: new(stateIDOf(f.State()))})
		if err == nil && len(a.State) > 0 {
			err = f.Adopt(a.State)
		}
		if state.IsRefusal(err) && !isOtherCluster(err) {
			return fmt.Errorf("asking %s for the cluster state: %w", addr, err)
		}
		if err != nil {
			f.log.Debug("asking for the cluster state failed", "at", addr, "error", err)
			continue
		}
		roles = a.Roles
		if _, ok := leaderIn(roles); ok {
			break
		}
	}
	if f.ctx.Err() == nil {
		f.consensus.setRolesHeard(roles)
	}
	return nil
}

// setRolesHeard stores the raft roles that another member reported. It does nothing unless this member is a
// gateway.
func (cs *consensus) setRolesHeard(roles map[ring.MemberID]string) {
	if cs.isGateway() {
		cs.rolesHeard.Store(&roles)
	}
}
