package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// State returns the newest cluster state that this member knows. It is nil until the member belongs to a cluster.
func (b *nodeBase) State() *state.State { return b.served.Load() }

// loadState loads the cluster state saved in the data directory. If that is unusable, it sets
// stateLost, and Node.Start regains the state.
func (b *nodeBase) loadState() error {
	cluster, path := b.config.Dir.ClusterID(), b.config.Dir.Path(datadir.StateFile)
	if cluster == "" {
		return nil // If there is a saved state, the member crashed while joining or creating a cluster.
	}
	s, err := b.config.Dir.SavedState()
	switch {
	case errors.Is(err, datadir.ErrLaterState), errors.Is(err, fs.ErrPermission):
		return err
	case err != nil:
		b.stateLost = err
	case s.ClusterID != cluster:
		return fmt.Errorf("the data directory %s belongs to cluster %s, but has the state of cluster %s: remove %s if that is the wrong one; otherwise %s",
			b.config.Dir.Root(), cluster, s.ClusterID, path, datadir.ReplaceAdvice)
	case b.isOutdated(s):
		b.stateLost = fmt.Errorf("%s is older than the state that this member saved last", path)
	default:
		b.served.Store(s)
		raw, _ := b.config.Dir.ReadBytes(datadir.StateFile)
		b.savedBytes.Store(int64(len(raw)))
		if !datadir.HasChecksum(raw) {
			b.unchecked = s
		}
	}
	return nil
}

// isOutdated reports whether this member has served a newer state than s in its cluster. It must not
// go back: by an earlier ring, it would answer for partitions that it has given away.
func (b *nodeBase) isOutdated(s *state.State) bool {
	return state.IDOf(s).IsBefore(b.progress.Get().State.ID)
}

// serve saves s and makes it the state that State returns. It does nothing unless s is newer than that state.
func (b *nodeBase) serve(s *state.State) error {
	b.serving.Lock()
	defer b.serving.Unlock()
	if !s.NewerThan(b.State()) || b.isOutdated(s) || b.isDiscarded.Load() {
		return nil
	}
	if err := b.saveLocked(s); err != nil {
		return err
	}
	before := b.served.Swap(s)
	if before != nil && !s.SharesLog(before) {
		event.RecoveryFollowed.Report(b.log,
			"generation", s.Ring.Epoch().Generation, "begun by", s.NameOf(s.Recovery.By), "at",
			s.Recovery.At, "version", s.Version, "version before", before.Version)
		b.reportLostTypes(before, s)
		select {
		case b.otherLog <- struct{}{}:
		default:
		}
	}
	b.notify()
	return nil
}

// saveLocked writes s to the data directory. The caller holds b.serving.
func (b *nodeBase) saveLocked(s *state.State) error {
	encoded, err := s.Encode()
	if err != nil {
		return err
	}
	if err := datadir.ReplaceFile(b.config.Dir.Path(datadir.StateFile), datadir.WithChecksumLine(encoded)); err != nil {
		return err
	}
	b.savedBytes.Store(int64(len(encoded)))
	if !b.isGateway() && b.config.Dir.ClusterID() != "" {
		b.progress.Advance(func(p *datadir.Progress) { p.State = state.Fingerprint{ID: state.IDOf(s), Hash: hashOf(encoded)} })
	}
	return nil
}

// reportLostTypes reports an event for each bucket type that a recovery has dropped. The event has
// the properties needed to recreate the type.
func (b *nodeBase) reportLostTypes(before, recovered *state.State) {
	for name, t := range before.BucketTypes {
		if isTypeLost(before, recovered, name) {
			event.BucketTypeLost.Report(b.log, "bucket_type", name, "n", t.N, "data", t.Data.Kind,
				"strict", t.Linearizable, "separator", t.Separator)
		}
	}
}

// Adopt replaces this member's cluster state with one sent by another member, if that one is newer.
// It returns an error if the state belongs to another cluster, or contradicts this member's.
func (b *nodeBase) Adopt(encoded []byte) error {
	s, err := state.Decode(encoded)
	if err != nil {
		return err
	}
	return b.adopt(s)
}

func (b *nodeBase) adopt(s *state.State) error {
	if s.ClusterID != b.config.Dir.ClusterID() {
		return fmt.Errorf("adopting state: it belongs to cluster %s, not %s", s.ClusterID, b.config.Dir.ClusterID())
	}
	if err := b.checkRecoveryIsValid(s); err != nil {
		return err
	}
	if b.detectFork(s) {
		return fmt.Errorf("adopting state: version %d and this member's state have different histories", s.Version)
	}
	if b.State() != nil {
		if own, _ := b.ownState(state.IDOf(s)); own != nil && !own.equals(newHashedState(s)) {
			b.noteDifference()
			return fmt.Errorf("adopting state: it differs from this member's state of version %d", s.Version)
		}
	}
	return b.serve(s)
}

// adoptFrom adopts the cluster state in a response. The response has no state if this member's is
// the same.
func (b *nodeBase) adoptFrom(a callResponse) error {
	if len(a.State) == 0 {
		return nil
	}
	return b.Adopt(a.State)
}

// adoptSent adopts the state in callRecovered. That of a gateway is only a reason to ask the leader.
func (n *Node) adoptSent(ctx context.Context, q callRequest) error {
	s, err := state.Decode(q.State)
	switch {
	case err != nil:
		return err
	case !isGatewayIn(s, q.From):
		return n.adopt(s)
	case s.NewerThan(n.State()):
		return n.Refresh(ctx)
	}
	return nil
}

// Fetch asks the given member for its cluster state, and adopts it if it is newer. In place of a
// gateway, it asks the leader.
func (n *Node) Fetch(ctx context.Context, id ring.MemberID) error {
	if s := n.State(); s != nil && isGatewayIn(s, id) {
		return n.Refresh(ctx)
	}
	return n.fetch(ctx, id, callRequest{})
}

func (n *Node) fetch(ctx context.Context, id ring.MemberID, q callRequest) error {
	addr, ok := n.peers.resolve(id)
	if !ok {
		return replica.Errorf(replica.KindUnavailable, "the address of member %v is not known", id)
	}
	if s := n.State(); s != nil {
		q.Known = new(state.IDOf(s))
	}
	a, err := n.ask(ctx, addr, callState, q)
	if err != nil {
		return err
	}
	return n.adoptFrom(a)
}

// Refresh fetches and adopts the raft leader's cluster state. Afterwards, this member knows every
// change made before the call, unless the leader has just changed. ([Node.Change] gives that
// guarantee even then.) Refresh writes nothing to the raft log, so it is cheap enough for data
// requests to trigger.
func (n *Node) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	leader, ok := n.consensus.leader()
	switch {
	case !ok:
		return errNoLeader
	case leader == n.id:
		return nil
	}
	return n.fetch(ctx, leader, callRequest{})
}

// refreshConfirmed is Refresh, but the leader first confirms that it still leads.
func (n *Node) refreshConfirmed(ctx context.Context) error {
	if leader, ok := n.consensus.leader(); ok && leader != n.id {
		return n.fetch(ctx, leader, callRequest{Confirmed: true})
	}
	return n.consensus.confirmLead(ctx)
}

// exchangeStates sends this member's state to the member at addr, and adopts the answer, so that
// both have the newer one. If the other member answers that this one was removed from the cluster,
// this member shuts down.
func (b *nodeBase) exchangeStates(addr string) {
	if b.DoubtsState() {
		return
	}
	s := b.State()
	encoded, err := s.Encode()
	if err != nil {
		b.fail(err)
		return
	}
	a, err := b.ask(b.ctx, addr, callRecovered, callRequest{State: encoded, Known: new(state.IDOf(s))})
	if err == nil {
		err = b.adoptFrom(a)
	}
	switch {
	case err == nil:
	case replica.KindOf(err) == replica.KindPrecondition && !isOtherCluster(err):
		switch replica.ReasonOf(err) {
		case replica.ReasonLeft:
			err = ErrLeft
		case replica.ReasonRemoved:
			err = ErrRemoved
		default:
			err = fmt.Errorf("asking %s for the cluster state: %w", addr, err)
		}
		b.fail(err)
	default:
		b.log.Debug("exchanging states with a member failed", "at", addr, "error", err)
	}
}
