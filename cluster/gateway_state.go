package cluster

import (
	"cmp"
	"errors"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A gateway's directory is in no snapshot of the cluster, so its state may be of a history that the
// cluster has given up. Therefore no member takes a state, a count of starts or a removal from a
// gateway. A gateway whose state does not lead to the leader's joins again, as a new member.

// ErrGatewayOutdated is returned by Node.Start, or delivered by Node.Failed, if the directory of a
// gateway does not match the cluster. The gateway may join again; see datadir.Dir.ResetToJoin.
var ErrGatewayOutdated = errors.New("this gateway's directory does not match the cluster state: start it again with --join, and it joins anew")

// isGatewayIn reports whether s lists the given member as a gateway.
func isGatewayIn(s *state.State, id ring.MemberID) bool {
	return s.Members[id].Role == state.RoleGateway
}

// answerAsGateway answers a call for which a storage member would consult its state. It only tells
// where the other members are.
func (n *Node) answerAsGateway() callResponse {
	a := callResponse{IsGateway: true}
	if g := n.peers.gossip.Load(); g != nil {
		a.Gossip = g.LiveAddresses()
	}
	return a
}

// mayFollow reports whether this gateway may go from the state own to s.
func (f *gatewayFollower) mayFollow(own, s *state.State) bool {
	if _, isMember := s.Members[f.id]; !isMember || own.VoidsLog(s.Log()) {
		return false
	}
	if state.IDOf(own) == state.IDOf(s) {
		return newHashedState(own).equals(newHashedState(s))
	}
	return s.NewerThan(own) && !haveForked(own, s)
}

// pollAt asks the member at addr for its state, and adopts that if it follows from the gateway's.
// Otherwise the leader decides, and the error may be ErrGatewayOutdated. pollAt returns the raft roles.
func (f *gatewayFollower) pollAt(addr string) (map[ring.MemberID]string, error) {
	own := f.State()
	a, err := f.ask(f.ctx, addr, callState, callRequest{Known: new(state.IDOf(own))})
	if isStateHashRefusal(err) {
		a, err = f.ask(f.ctx, addr, callState, callRequest{omitsServed: true})
	}
	if err != nil {
		return nil, err
	}
	if a.IsGateway {
		return nil, errors.New("another gateway has that address")
	}
	theirs := own
	if len(a.State) > 0 {
		if theirs, err = state.Decode(a.State); err != nil {
			return nil, err
		}
	}
	if f.mayFollow(own, theirs) {
		return a.Roles, f.serve(theirs)
	}
	leader, hasLeader := leaderIn(a.Roles)
	if !hasLeader {
		return a.Roles, nil
	}
	leaderAddr, _ := f.peers.resolve(leader)
	return a.Roles, f.compareWithLeader(cmp.Or(theirs.Members[leader].GRPC, leaderAddr))
}

// compareWithLeader returns ErrGatewayOutdated if the gateway can't follow the state of the leader at
// addr. The usual cause of the doubt is a member that lags, so the leader only confirms its lead,
// which takes an entry in the log, if its state disagrees too.
func (f *gatewayFollower) compareWithLeader(addr string) error {
	for _, isConfirmed := range []bool{false, true} {
		own := f.State()
		s, err := f.readState(addr, isConfirmed)
		if err != nil {
			f.log.Debug("asking the leader for the cluster state failed", "at", addr, "error", err)
			return nil
		}
		if f.mayFollow(own, s) {
			return f.serve(s)
		}
	}
	return f.outdatedGateway(addr)
}

// outdatedGateway returns ErrGatewayOutdated, given the address of a member that has contradicted this gateway.
func (b *nodeBase) outdatedGateway(addr string) error {
	b.rejoinAddr.Store(&addr)
	return ErrGatewayOutdated
}

func isStateHashRefusal(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	return ok && e.Field == fieldStateHash
}
