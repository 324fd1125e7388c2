package cluster

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// A removed member may not know of its removal, so an operator can run a recovery there. Such a recovery
// is void for each member whose own state lists the founder as removed: it does not follow the new log.
// Once the old log has a leader, its members end the founder, and any member that has followed it.
// DESIGN.md has the reasons.

// errVoidRecovery ends a member that has followed a void recovery.
var errVoidRecovery = replica.Errorf(replica.KindPrecondition,
	"this member has followed a recovery that was run at a removed member, and the cluster goes on without that recovery: "+
		"move this data directory aside, rebuild the member (docs/members.md#replacing-a-disk), and run ringctl salvage on the old directory")

// checkRecoveryIsValid returns an error if s comes from a void recovery.
func (b *nodeBase) checkRecoveryIsValid(s *state.State) error {
	own := b.State()
	if own == nil || !own.VoidsLog(s.Log()) {
		return nil
	}
	b.voidState.Store(s)
	return fmt.Errorf("adopting state: the recovery of generation %d is ignored, because it was run at the removed member %v",
		s.Ring.Epoch().Generation, s.Recovery.By)
}

// checkCallerLogIsValid refuses a storage member that follows a void recovery. The refusal is final only if
// this member has a leader: otherwise its own log may be the one that has no future.
func (n *Node) checkCallerLogIsValid(q callRequest) error {
	s := n.State()
	if q.Served == nil || !s.VoidsLog(q.Served.Log) || isGatewayIn(s, q.From) {
		return nil
	}
	if _, hasLeader := n.consensus.leader(); !hasLeader {
		return errNoLeader
	}
	if err := s.CheckNotOut(q.From); err != nil {
		return err
	}
	return errVoidRecovery
}

// followVoidRecoveryIfOutvoted adopts a void recovery after all, if at least half of the storage members
// follow it. The others are then too few to go on without it. Call it only while there is no leader.
func (b *nodeBase) followVoidRecoveryIfOutvoted() {
	void := b.voidState.Swap(nil)
	if void == nil {
		return
	}
	members := 0
	var followers atomic.Int64
	var all sync.WaitGroup
	own := b.State()
	for id, m := range own.Members {
		if m.Role != state.RoleStorage || m.Gone {
			continue
		}
		members++
		follower, isKnown := void.Members[id]
		if id == b.id || !isKnown {
			continue
		}
		all.Go(func() {
			if s, err := b.readState(follower.GRPC, false); err == nil && s.SharesLog(void) {
				followers.Add(1)
			}
		})
	}
	all.Wait()
	if 2*int(followers.Load()) < members {
		return
	}
	if err := b.serve(void); err != nil {
		b.log.Debug("following a recovery failed", "error", err)
	}
}
