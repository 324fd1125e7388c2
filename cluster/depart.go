package cluster

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

// departWithin is how long a removed member keeps running while it waits to be removed from raft's
// configuration. Until then, raft may need its vote for a majority. The time allows for an
// election.
const departWithin = 30 * time.Second

var (
	// ErrLeft is delivered by Node.Failed after the member has given all its replica slots to others
	// and left the cluster.
	ErrLeft = errors.New("this member has left the cluster")
	// ErrRemoved is delivered by Node.Failed after the member was removed from the cluster.
	ErrRemoved = errors.New("this member was removed from the cluster: keep this data directory for ringctl salvage, and start with the disk that has replaced it, or with an empty directory under another name")
)

// removalWatcher is the part of a Node that notices when a storage member is out of the cluster.
type removalWatcher struct {
	*nodeBase
	consensus *consensus
}

func (d *removalWatcher) start() { d.running.Go(d.depart) }

// depart shuts this member down once it has been removed from both the cluster state and the raft
// configuration.
func (d *removalWatcher) depart() {
	var since time.Time
	for clock.Sleep(d.ctx, clock.UntilTick(updateServersEvery)) {
		s := d.State()
		if s == nil {
			continue
		}
		if !s.IsOut(d.id) {
			if _, ok := d.consensus.leader(); !ok && shouldAskAnother(len(s.Members)) {
				d.askAnother(s)
				d.followVoidRecoveryIfOutvoted()
			}
			continue
		}
		if since.IsZero() {
			since = clock.Now()
			event.Departing.Report(d.log, "left", s.Left[d.id])
		}
		if _, in := d.consensus.raft.Load().Roles()[d.id]; in && !d.hasMissedRemoval(s) {
			if clock.Now().Sub(since) <= departWithin {
				continue
			}
			event.DepartureUnconfirmed.Report(d.log, "waited", departWithin)
		}
		if s.Left[d.id] {
			d.fail(ErrLeft)
		} else {
			d.fail(ErrRemoved)
		}
		return
	}
}

// hasMissedRemoval asks another member whether this member has been removed from the raft
// configuration. Raft does not send that entry to the removed member if an earlier entry is still
// in flight, as is common under load.
func (d *removalWatcher) hasMissedRemoval(s *state.State) bool {
	if _, hasLeader := d.consensus.leader(); hasLeader {
		return false
	}
	for _, m := range s.Members { // The order is random, so the next call asks another member.
		if m.Role == state.RoleStorage {
			a, err := d.ask(d.ctx, m.GRPC, callRoles, callRequest{})
			_, hasLeader := leaderIn(a.Roles)
			return err == nil && hasLeader && a.Roles[d.id] == ""
		}
	}
	return false
}

// shouldAskAnother decides whether a member without a raft leader asks a peer for the cluster state
// in this round. In a large cluster only about two members ask in each round, so that their calls
// don't delay an election.
func shouldAskAnother(members int) bool { return members <= askedMax || rand.N(members) < 2 }

// askAnother exchanges states with one of the other storage members. A member that was removed from raft
// during a network partition does not learn that from the log.
func (d *removalWatcher) askAnother(s *state.State) {
	for id, m := range s.Members { // The order is random, so the next call asks another member.
		if id != d.id && m.Role == state.RoleStorage {
			if err := d.checkNotDisplaced(m.GRPC); err != nil {
				d.fail(err)
				return
			}
			d.exchangeStates(m.GRPC)
			return
		}
	}
}

// warnOfFlags logs a warning if --zone or --weight differ from the cluster state. Once the member
// has replica slots, the flags are ignored, and only a committed plan changes its zone and weight.
func (b *nodeBase) warnOfFlags() {
	m := b.State().Members[b.id]
	if !m.Placed || (m.Zone == b.config.Zone && m.Weight == b.config.Weight) {
		return
	}
	event.PlacementFlagsIgnored.Report(b.log,
		"name", m.Name, "zone", b.config.Zone, "weight", b.config.Weight, "agreed zone", m.Zone,
		"agreed weight", m.Weight)
}
