package cluster

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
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
		n.config.Dir.Root(), m.Role, m.Role, n.config.Role)
}

// gatewayFollower is the part of a Node that polls storage members for the cluster state. It runs
// only on a gateway.
type gatewayFollower struct {
	*nodeBase
	peers     *peerDirectory
	consensus *consensus

	// contact is when the gateway sent the last call that a storage member has answered. It is nil before start.
	contact atomic.Pointer[time.Time]
	// lastIsolated is when a call last began or ended while the gateway was isolated. Only follow uses it.
	lastIsolated time.Time
	// wasAnswered is set once a storage member has sent its state since the start. Only follow uses it.
	wasAnswered bool
}

// ErrRemovedWhileAway is delivered by Node.Failed after a gateway was removed while it could reach no
// storage member. It may join again.
var ErrRemovedWhileAway = errors.New("this gateway was removed while it was isolated from the cluster: start it again")

// RemovalWitness returns the address of a member that has answered that this one was removed or is an
// outdated gateway, or an empty string. Unlike other remembered addresses, it is known to lead to the
// same cluster.
func (n *Node) RemovalWitness() string {
	if witness := n.rejoinAddr.Load(); witness != nil {
		return *witness
	}
	return ""
}

// withRejoinAddress returns the configuration with the address of datadir.Dir.ResetToJoin among those of --join.
func withRejoinAddress(config Config) Config {
	if addr := config.Dir.RejoinAt(); addr != "" && !slices.Contains(config.Join, addr) {
		config.Join = slices.Concat([]string{addr}, config.Join)
	}
	return config
}

func (f *gatewayFollower) start() {
	f.contact.Store(new(clock.Now()))
	f.running.Go(f.follow)
}

// IsIsolated reports whether this member is a gateway that has reached no storage member for so long
// that the leader may soon remove it.
func (n *Node) IsIsolated() bool { return n.follower.isIsolated() }

func (f *gatewayFollower) isIsolated() bool {
	contact := f.contact.Load()
	return contact != nil && timeAway(*contact, clock.Now()) > f.removeGatewayAfter()/2
}

// timeAway returns the time from contact to now. The monotonic clock stops while a host is suspended,
// so the wall clock counts too.
func timeAway(contact, now time.Time) time.Duration {
	return max(now.Sub(contact), now.Round(0).Sub(contact.Round(0)))
}

// follow keeps the state of a gateway up to date, until the node stops. A gateway must poll,
// because it does not run raft.
func (f *gatewayFollower) follow() {
	for {
		f.noteIsolation()
		err := f.askForState()
		f.noteIsolation()
		// The leader may remove the gateway just as its isolation ends, so a recent one counts too.
		wasAway := !f.wasAnswered || clock.Now().Sub(f.lastIsolated) < f.removeGatewayAfter()/2
		if wasAway && replica.ReasonOf(err) == replica.ReasonRemoved {
			err = ErrRemovedWhileAway
		}
		if err != nil {
			f.fail(err)
			return
		}
		if !clock.Sleep(f.ctx, followEvery) {
			return
		}
	}
}

func (f *gatewayFollower) noteIsolation() {
	if f.isIsolated() {
		f.lastIsolated = clock.Now()
	}
}

// askForState asks storage members for the cluster state, until one of them knows the leader. A
// member that knows no leader may be cut off, and its state may be old. askForState returns an
// error only if the gateway is refused permanently, or is outdated.
func (f *gatewayFollower) askForState() error {
	var addrs []string
	for _, id := range f.peers.storageMembers() {
		if addr, ok := f.peers.resolve(id); ok {
			addrs = append(addrs, addr)
		}
	}
	roles, err := f.pollUntilLeader(addrs)
	if err == nil && roles == nil {
		// The gateway's state may name none of today's members.
		named := slices.DeleteFunc(f.peers.joinAddrs(f.ctx), func(addr string) bool { return slices.Contains(addrs, addr) })
		roles, err = f.pollUntilLeader(sample(named, raftlog.VotersMax))
	}
	if err == nil && f.ctx.Err() == nil {
		f.consensus.setRolesHeard(roles)
	}
	return err
}

// pollUntilLeader polls the addresses in turn. It returns the raft roles of the last answer, or nil.
func (f *gatewayFollower) pollUntilLeader(addrs []string) (roles map[ring.MemberID]string, _ error) {
	for _, addr := range addrs {
		sent := clock.Now()
		heard, err := f.pollAt(addr)
		switch {
		case errors.Is(err, ErrGatewayOutdated):
			return nil, err
		case state.IsRefusal(err) && !isOtherCluster(err):
			return nil, fmt.Errorf("asking %s for the cluster state: %w", addr, err)
		case err != nil:
			f.log.Debug("asking for the cluster state failed", "at", addr, "error", err)
			continue
		}
		f.contact.Store(&sent)
		f.wasAnswered = true
		roles = heard
		if _, ok := leaderIn(roles); ok {
			break
		}
	}
	return roles, nil
}

// setRolesHeard stores the raft roles that another member reported. It does nothing unless this member is a
// gateway.
func (cs *consensus) setRolesHeard(roles map[ring.MemberID]string) {
	if cs.isGateway() {
		cs.rolesHeard.Store(&roles)
	}
}
