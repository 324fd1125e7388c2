package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/gossip"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

// This file records each start of the member in the raft log. state.StartRecord describes the
// protocol and makes its decisions.

// countWithin is the timeout of one attempt to record this member's start in the raft log. After a
// failed attempt, the member asks its peers again how many of its starts are recorded.
const countWithin = 2 * time.Second

// restoreAdvice tells the operator how to start a cluster whose members refuse each other's disk snapshots.
const restoreAdvice = `but if all members were restored from disk snapshots, stop them, put the snapshots back again (which loses all writes since), start only the member with the oldest one, run "ringctl recover --i-accept-data-loss" there, and start the others one by one`

// startRecorder is the part of a Node that records this start of the member in the raft log.
type startRecorder struct {
	*nodeBase
	peers     *peerDirectory
	consensus *consensus

	count     atomic.Uint64 // the number of this member's starts recorded in the raft log
	committed chan struct{} // closed once the current start is recorded in the raft log
	// mayBeRestored is the result of Node.MayBeRestored. Only returnToCluster changes it.
	mayBeRestored bool
}

func newStartRecorder(b *nodeBase, peers *peerDirectory, cs *consensus) *startRecorder {
	sc := &startRecorder{nodeBase: b, peers: peers, consensus: cs, committed: make(chan struct{})}
	sc.count.Store(b.config.Dir.Starts().Count)
	return sc
}

func (sc *startRecorder) start() { sc.running.Go(sc.commitStart) }

// addressedResponse is the answer or error that a rejoin request (callReturn) to addr returned.
type addressedResponse struct {
	addr   string
	named  bool // addr comes from --join
	answer callResponse
	err    error
}

// returnToCluster checks with other members that this directory is not an old copy, that the member does
// not run elsewhere, and that it has not been removed.
func (sc *startRecorder) returnToCluster(ctx context.Context) error {
	if err := sc.config.Dir.CheckNotMarked(); err != nil {
		return err
	}
	if damage := sc.config.Dir.StartsDamage(); damage != nil {
		event.FileDamaged.Report(sc.log, "error", damage)
	}
	sc.reportDiscardedState()
	sc.mayBeRestored = true
	if sc.State() == nil {
		if err := sc.regainState(ctx); err != nil {
			return err
		}
	}
	if err := sc.checkNotRunningElsewhere(ctx); err != nil {
		return err
	}
	sc.reportNewAddress()
	// If starts.json was restored from an old copy, the saved cluster state may have a higher start
	// count. A gateway's state proves nothing.
	if own := sc.State().Members[sc.id]; !sc.isGateway() {
		if err := sc.checkStarts(own.Starts, own.Nonce, ""); err != nil {
			return err
		}
	}
	asked, err := sc.rejoin(ctx)
	if err != nil || !sc.DoubtsState() {
		return err
	}
	sc.awaitEndOfFork(ctx, asked)
	_, err = sc.rejoin(ctx)
	return err
}

// rejoin asks the other members once, and learns from their replies. It returns the addresses that it has asked.
func (sc *startRecorder) rejoin(ctx context.Context) (asked []string, _ error) {
	replies, err := sc.askOthers(ctx, true)
	if err != nil {
		return nil, err
	}
	for _, r := range replies {
		asked = append(asked, r.addr)
		if r.answer.SawStart {
			sc.mayBeRestored = false
		}
		if err := sc.checkSeen(r.answer.Seen.Store, r.answer.Seen.Log); err != nil {
			return nil, err
		}
		if r.err != nil && state.IsRefusal(r.err) && !isOtherCluster(r.err) {
			return nil, fmt.Errorf("rejoining the cluster at %s: %w", r.addr, r.err)
		}
	}
	if err := checkNotAmongOldReleases(replies); err != nil {
		return nil, err
	}
	if err := sc.checkSeeds(replies); err != nil {
		return nil, err
	}
	return asked, sc.learn(replies)
}

// checkSeeds reports the addresses of --join that lead to another cluster. Such a seed may have lost its
// disk and created a cluster of its own, so it must not stop the members of the intact one. The
// result is an error only if this member's directory is the likelier mistake.
func (sc *startRecorder) checkSeeds(replies []addressedResponse) error {
	var foreign []addressedResponse
	seeds, reachesOwnCluster := 0, false
	for _, r := range replies {
		if !r.named {
			continue // A remembered address may belong to another cluster by now, which is harmless.
		}
		seeds++
		reachesOwnCluster = reachesOwnCluster || r.err == nil
		if isOtherCluster(r.err) {
			foreign = append(foreign, r)
		}
	}
	if len(foreign) == 0 {
		return nil
	}
	s := sc.State()
	// For a gateway, and for the only member of a cluster, --join says in which cluster it is expected.
	isLoner := sc.isGateway() || (s != nil && len(s.Members) == 1)
	// A pod's seeds are the other pods of its StatefulSet, which say where it belongs.
	isOutvotedPod := sc.config.Succeeds && len(foreign) > 1 && !reachesOwnCluster
	if isOutvotedPod || (isLoner && len(foreign) == seeds) {
		return fmt.Errorf("rejoining the cluster at %s: %w", foreign[0].addr, foreign[0].err)
	}
	for _, r := range foreign {
		event.SeedIgnored.Report(sc.log, "at", r.addr, "error", r.err)
	}
	return nil
}

// askOthers sends a rejoin request (callReturn) to at most askedMax known addresses of other
// members, and returns the replies. If the parameter insist is true, it asks all addresses when
// that sample does not answer, or when this member's address has changed.
func (sc *startRecorder) askOthers(ctx context.Context, insist bool) ([]addressedResponse, error) {
	named := sc.peers.joinAddrs(ctx)
	addrs := sc.addressesToAsk(named)
	first := min(len(addrs), askedMax)
	if s := sc.State(); insist && s != nil && s.Members[sc.id].GRPC != sc.config.GRPC {
		first = len(addrs)
	}
	replies := sc.askAt(ctx, addrs[:first], named)
	isFromStorage := func(r addressedResponse) bool { return r.err == nil && !r.answer.IsGateway }
	if insist && !slices.ContainsFunc(replies, isFromStorage) {
		replies = append(replies, sc.askAt(ctx, addrs[first:], named)...)
	}
	return replies, ctx.Err()
}

// addressesToAsk returns the known addresses of other members. Those of --join (named) come first, so
// that an address in another cluster is always noticed. The storage members follow, in random order.
func (sc *startRecorder) addressesToAsk(named []string) (addrs []string) {
	known, _ := sc.config.Dir.Peers() // peerDirectory.open reports a damaged file.
	var storage, others []string
	if s := sc.State(); s != nil {
		maps.DeleteFunc(known, func(id ring.MemberID, _ datadir.Peer) bool { return s.Removed[id] })
		for id, m := range s.Members {
			if m.Role == state.RoleStorage {
				storage = append(storage, m.GRPC, known[id].GRPC)
			} else {
				others = append(others, m.GRPC)
			}
		}
	}
	for _, p := range known {
		others = append(others, p.GRPC)
	}
	skip := map[string]bool{"": true, sc.config.GRPC: true}
	for _, addr := range slices.Concat(named, sample(storage, len(storage)), sample(others, len(others))) {
		if !skip[addr] {
			skip[addr] = true
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// askAt sends a rejoin request (callReturn) to all addrs concurrently. The last argument lists the
// addresses of --join.
func (sc *startRecorder) askAt(ctx context.Context, addrs, named []string) []addressedResponse {
	q := callRequest{Starts: sc.config.Dir.Starts().Count}
	if s := sc.State(); s != nil {
		q.Known = new(state.IDOf(s))
	}
	replies := make([]addressedResponse, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() {
			a, err := sc.ask(ctx, addr, callReturn, q)
			replies[i] = addressedResponse{addr: addr, named: slices.Contains(named, addr), answer: a, err: err}
		})
	}
	all.Wait()
	return replies
}

// learn adopts the states and gossip addresses in replies. It returns an error if a reply shows another
// process of this member, or a start that is missing from the data directory, which is then an old copy.
func (sc *startRecorder) learn(replies []addressedResponse) error {
	for _, r := range replies {
		if runsElsewhere(r.err) {
			return sc.config.Dir.MarkDuplicate(r.err)
		}
	}
	replies = slices.DeleteFunc(slices.Clone(replies), func(r addressedResponse) bool { return r.err != nil })
	for _, r := range replies {
		if err := sc.checkStarts(r.answer.Starts, r.answer.Nonce, r.addr); err != nil {
			return err
		}
	}
	for _, r := range replies {
		sc.peers.addSeeds(r.answer.Gossip)
		if err := sc.adoptFrom(r.answer); err != nil {
			event.StateRefused.Report(sc.log, "from", r.addr, "error", err)
		}
	}
	return nil
}

// checkStarts returns an error if the data directory is an old copy, judging by how many starts of
// this member another source has counted. nonce identifies the last of those starts. If that is the
// directory's pending start, the new count is saved immediately, because other members refuse
// messages with a lower one. The source is the member at addr, or the saved state if addr is empty.
func (sc *startRecorder) checkStarts(count uint64, nonce, addr string) error {
	record, err := sc.config.Dir.Starts().Learn(count, nonce)
	switch {
	case err == nil:
		return sc.saveStarts(record)
	case sc.isGateway():
		return sc.outdatedGateway(addr)
	}
	return fmt.Errorf("%s: %w; %s", sc.config.Dir.Path(datadir.StartsFile), err, restoreAdvice)
}

// saveStarts saves the record in the directory if it has changed, and announces a new count to the other members.
func (sc *startRecorder) saveStarts(record state.StartRecord) error {
	before := sc.config.Dir.Starts()
	if record == before {
		return nil
	}
	if err := sc.config.Dir.SetStarts(record); err != nil {
		return err
	}
	sc.count.Store(record.Count)
	if g := sc.peers.gossip.Load(); g != nil && record.Count != before.Count {
		g.Update(func(m *gossip.Meta) {
			m.Starts = record.Count
			m.Counted = true
		})
	}
	return nil
}

// commitStart records the member's current start in the raft log. It retries until it succeeds or
// the node stops.
func (sc *startRecorder) commitStart() {
	if sc.config.Dir.MustBegin("") && !sc.consensus.writeFirstEntry("") {
		return
	}
	var start state.Start
	for {
		record, done := start.Next(sc.config.Dir.Starts(), func() string { return uuid.New().String() })
		if done {
			break
		}
		err := sc.proposeStart(record)
		if sc.ctx.Err() != nil {
			return
		}
		if err != nil {
			sc.fail(err)
			return
		}
		if sc.config.Dir.Starts().Pending() && !clock.Sleep(sc.ctx, retryEvery) {
			return
		}
	}
	if sc.isGateway() && sc.State().Members[sc.id].Starts != sc.count.Load() {
		// The state that records this start does not follow from the gateway's.
		sc.fail(sc.outdatedGateway(sc.consensus.leaderAddr()))
		return
	}
	if !sc.isGateway() && sc.State() == sc.unchecked {
		// The state that records this start has not replaced the saved one, whose version is thus too high.
		sc.fail(sc.consensus.discardForLeaders())
		return
	}
	sc.warnOfFlags()
	close(sc.committed)
	sc.notify()
}

// proposeStart saves the record, and makes one attempt to record its pending start in the raft log.
// It returns an error only if the member can't go on.
func (sc *startRecorder) proposeStart(record state.StartRecord) error {
	if err := sc.saveStarts(record); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(sc.ctx, countWithin)
	defer cancel()
	result := sc.consensus.apply(ctx, state.Command{StartMember: &state.StartMember{
		ID:           sc.id,
		Before:       record.Count,
		Nonce:        record.Nonce,
		GRPC:         sc.config.GRPC,
		Gossip:       sc.peers.gossip.Load().Address(),
		HTTP:         sc.config.HTTP,
		Zone:         sc.config.Zone,
		Weight:       sc.config.Weight,
		WireVersion:  sc.config.WireVersion,
		Capabilities: sc.config.Capabilities,
	}})
	record, err := record.AfterProposal(result)
	if err != nil {
		return sc.explainRefusal(err, record)
	}
	if !record.Pending() {
		return sc.saveStarts(record)
	}
	sc.log.Debug("start not yet recorded in the cluster state", "error", result)
	// Ask again: members that can be reached by now may run under this id, or may know a higher start
	// count than the data directory.
	if err := sc.checkNotRunningElsewhere(sc.ctx); err != nil {
		return err
	}
	replies, err := sc.askOthers(sc.ctx, false)
	if err != nil {
		return err
	}
	return sc.learn(replies)
}

// explainRefusal returns the error with which the member ends, because the log has refused the start
// in record. For a gateway, that is ErrGatewayOutdated if the leader counts its starts differently.
func (sc *startRecorder) explainRefusal(refusal error, record state.StartRecord) error {
	if !sc.isGateway() {
		return refusal
	}
	addr := sc.consensus.leaderAddr()
	s, err := sc.readState(addr, false)
	if err != nil {
		return refusal
	}
	if m, isMember := s.Members[sc.id]; isMember && m.Starts == record.Count {
		return refusal
	}
	return sc.outdatedGateway(addr)
}

// WaitStarted waits until this start is recorded in the raft log, ctx is done, or the node stops.
// It reports whether the start was recorded.
func (n *Node) WaitStarted(ctx context.Context) bool {
	select {
	case <-n.starts.committed:
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
	return n.Committed()
}

// Committed reports whether this start of the member is recorded in the raft log.
func (n *Node) Committed() bool {
	select {
	case <-n.starts.committed:
		return true
	default:
		return false
	}
}

// MayBeRestored reports whether the whole cluster may have been put back from disk snapshots before this
// start. The directories can't show that. But a restore ends all processes, so it is ruled out if a
// storage member that still runs has seen this member's previous start. Call it after Start.
func (n *Node) MayBeRestored() bool { return n.starts.mayBeRestored }

// Starts returns the number of this member's starts that are recorded in the raft log.
func (n *Node) Starts() uint64 { return n.starts.count.Load() }
