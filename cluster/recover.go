package cluster

import (
	"context"
	"slices"
	"sync"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// recoverAfter is how long a recovery waits for a leader before it begins. It is the time of two elections.
const recoverAfter = 2 * raftlog.ElectionWithin

// quorumRecovery is the part of a Node that starts a new raft log, at an operator's request, after
// a majority of the voters is lost.
type quorumRecovery struct {
	*nodeBase
	peers     *peerDirectory
	consensus *consensus

	mu sync.Mutex // serializes recoveries
}

// Recovered is the outcome of a recovery.
type Recovered struct {
	// State is the first cluster state after the recovery.
	State *state.State
	// Reached lists the other members that answered with their states.
	Reached []ring.MemberID
	// Cancelled is the number of pending partition moves that the recovery dropped.
	Cancelled int
	// FeedsReset lists the bucket types whose change feeds the recovery has reset, in order.
	FeedsReset []string
}

// Recover restores consensus after a majority of the raft voters is permanently lost. It starts a
// new generation: a new raft log, with this member as its only voter at first. The log begins with
// the newest cluster state found on this member and the members that it can reach. Changes known
// only to other members are lost, which the caller must accept. Call Recover on one member only. If
// two members start the same generation, the changes of one of them are dropped.
//
// The error is of KindInvalid if acceptDataLoss is false, of KindPrecondition if there is a leader
// or this member can't run a recovery, and of KindUnknown if the recovery was saved but no leader
// has been elected yet.
func (n *Node) Recover(ctx context.Context, acceptDataLoss bool) (Recovered, error) {
	return n.recovery.run(ctx, acceptDataLoss)
}

func (rc *quorumRecovery) run(ctx context.Context, acceptDataLoss bool) (Recovered, error) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if !acceptDataLoss {
		return Recovered{}, replica.Invalid("accept_data_loss",
			"is not set: set it to accept that recovery discards the membership, ring and settings changes that only lost members knew of")
	}
	if rc.isGateway() || rc.consensus.raft.Load() == nil {
		return Recovered{}, replica.Errorf(replica.KindPrecondition,
			"member %s is not running raft: recover at a storage member that is up", rc.config.Name)
	}
	if err := rc.checkNoLeader(ctx); err != nil {
		return Recovered{}, err
	}
	reached, err := rc.adoptNewest(ctx)
	if err != nil {
		return Recovered{}, err
	}
	if rc.DoubtsState() {
		return Recovered{}, errStateInDoubt
	}
	s := rc.State()
	next, err := rc.beginGeneration(s, reached)
	if err != nil {
		return Recovered{}, err
	}
	out := Recovered{State: next, Reached: reached, Cancelled: len(s.Moves) - len(next.Moves)}
	out.FeedsReset = typesWithNewFeeds(s, next)
	return out, rc.waitForLog(ctx, next.Log())
}

// typesWithNewFeeds returns the sorted names of the bucket types whose change feeds have another ID in next.
func typesWithNewFeeds(s, next *state.State) (names []string) {
	for name, t := range next.BucketTypes {
		if t.Feed.ID != s.BucketTypes[name].Feed.ID {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// beginGeneration serves and returns the first state of a new generation that continues from s.
// consensus.keepLog then begins its log. The members in reached have no newer state than s.
func (b *nodeBase) beginGeneration(s *state.State, reached []ring.MemberID) (*state.State, error) {
	next, err := s.RecoverWith(b.id, reached, clock.Now())
	if err != nil {
		return nil, err
	}
	// Record that this member must bootstrap the new raft log, before saving the state that refers to
	// that log. If the member crashes in between, the record is ignored.
	if err := b.config.Dir.SetMustBegin(next.Log()); err != nil {
		return nil, err
	}
	return next, b.serve(next)
}

// checkNoLeader returns an error if there is a leader, or if one appears within recoverAfter.
func (rc *quorumRecovery) checkNoLeader(ctx context.Context) error {
	d := recoverAfter
	if h := rc.config.heartbeat; h > 0 {
		d = 4 * h
	}
	for end := clock.Now().Add(d); clock.Now().Before(end); {
		if leader, ok := rc.consensus.leader(); ok {
			return errHasLeader(rc.State(), leader)
		}
		if !clock.Sleep(ctx, retryEvery) {
			return replica.Errorf(replica.KindUnavailable,
				"recovery was interrupted while checking that there is no leader: %v", context.Cause(ctx))
		}
	}
	return nil
}

func errHasLeader(s *state.State, leader ring.MemberID) error {
	return replica.ReasonHasLeader.Errorf(
		"the members have a leader, %s, so that nothing is to be recovered: remove or replace the members that are gone (if the leader was lost just now, try again in some seconds)", s.NameOf(leader))
}

// adoptNewest adopts the newest state that the other members have. It returns the members that it has reached.
func (rc *quorumRecovery) adoptNewest(ctx context.Context) ([]ring.MemberID, error) {
	type result struct {
		id     ring.MemberID
		answer callResponse
		err    error
	}
	before := rc.State()
	replies := make(chan result, len(before.Members))
	var all sync.WaitGroup
	for id, m := range before.Members {
		addr, ok := rc.peers.resolve(id)
		if id == rc.id || m.Role != state.RoleStorage || m.Gone || !ok {
			continue
		}
		all.Go(func() {
			a, err := rc.ask(ctx, addr, callState, callRequest{})
			replies <- result{id, a, err}
		})
	}
	all.Wait()
	close(replies)
	var reached []ring.MemberID
	for r := range replies {
		if r.err != nil && (!state.IsRefusal(r.err) || isOtherCluster(r.err)) {
			continue
		}
		if r.err != nil {
			return nil, r.err
		}
		if leader, ok := leaderIn(r.answer.Roles); ok {
			return nil, errHasLeader(before, leader)
		}
		if err := rc.Adopt(r.answer.State); err != nil {
			return nil, replica.Errorf(replica.KindPrecondition,
				"the state that %s has can't be read or followed: run the same release of ringd on this member, or stop that one: %v",
				before.NameOf(r.id), err)
		}
		reached = append(reached, r.id)
	}
	slices.SortFunc(reached, ring.MemberID.Compare)
	if s := rc.State(); !s.SharesLog(before) {
		return nil, replica.Errorf(replica.KindPrecondition,
			"%s began recovery generation %d already, and this member has now joined that recovery: see whether the cluster gets a leader before you try again",
			s.NameOf(s.Recovery.By), s.Ring.Epoch().Generation)
	}
	return reached, nil
}

// waitForLog waits until this member leads the new log and has written its first entry.
func (rc *quorumRecovery) waitForLog(ctx context.Context, log string) error {
	for {
		if s := rc.State(); s.Log() != log {
			return replica.Errorf(replica.KindAborted,
				"%s began a recovery at the same time, which takes precedence (generation %d)",
				s.NameOf(s.Recovery.By), s.Ring.Epoch().Generation)
		}
		leader, ok := rc.consensus.leader()
		leadsLog := ok && leader == rc.id && rc.consensus.raft.Load().Name() == log
		if leadsLog && !rc.config.Dir.MustBegin(log) {
			return nil
		}
		if rc.ctx.Err() != nil || !clock.Sleep(ctx, retryEvery) {
			e := replica.ReasonRecoverySaved.Errorf(
				"the new recovery generation is saved, and has no leader yet: wait for one, and do not begin another")
			e.MaybeApplied = true
			return e
		}
	}
}
