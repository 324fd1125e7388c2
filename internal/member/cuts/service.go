package cuts

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/feature/txn/hold"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Config holds the dependencies of a Service.
type Config struct {
	Node *cluster.Node
	Hold *hold.Gate
	// Serves returns an error unless the member is accepting requests.
	Serves func() error
	// AskVnode passes a message to the member's own vnode. It is only called after Serves has returned nil.
	AskVnode func(replica.Envelope, func(replica.Envelope))
	// Go runs the given function in a new goroutine, unless the member is stopping.
	Go func(func(context.Context))
}

// Service implements the gRPC service ringd.v1.Cuts, which tells a backup which keys transactions
// have used. It is safe for concurrent use.
type Service struct {
	ringdv1.UnimplementedCutsServer
	config Config
}

// New returns a service.
func New(config Config) *Service { return &Service{config: config} }

// WatchTransactions implements ringdv1.CutsServer.
func (s *Service) WatchTransactions(
	ctx context.Context, r *ringdv1.WatchTransactionsRequest,
) (*ringdv1.WatchTransactionsResponse, error) {
	out, err := s.watch(ctx, r)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return out, nil
}

func (s *Service) watch(
	ctx context.Context, r *ringdv1.WatchTransactionsRequest,
) (_ *ringdv1.WatchTransactionsResponse, err error) {
	if err := s.config.Serves(); err != nil {
		return nil, err
	}
	clusterState := s.config.Node.State()
	isFirst := len(r.Cursor) == 0
	var c transactionWatchCursor
	if isFirst {
		c = newCursor(clusterState, r.SkippedBucketTypes)
	} else if json.Unmarshal(r.Cursor, &c) != nil {
		return nil, replica.Invalid("cursor", "is corrupt")
	}
	out := new(ringdv1.WatchTransactionsResponse)
	if r.End {
		s.end(c)
		return out, nil
	}
	if err := cmp.Or(clusterState.CheckOwners(), c.checkState(clusterState)); err != nil {
		return nil, err
	}
	if r.Hold {
		s.broadcast(transactionWatchQuery{Holds: true})
	}
	c.dropMoved(clusterState.Ring)
	// New watchers begin before the others report. Otherwise a transaction could pass in between, and be
	// known only to a watcher that never reports again.
	var joined watchAnswers
	if isFirst || r.AddsOwners {
		joined = s.askAll(ctx, c.ID, clusterState.Ring, c.newWatchers(clusterState.Ring, s.config.Node.Alive()))
	}
	reported := s.askAll(ctx, c.ID, clusterState.Ring, c.rounds())
	if !isFirst {
		out.Gaps = c.gaps(clusterState, r.SkippedBucketTypes, reported)
	}
	if !r.ReportsGaps {
		if err := checkNoGaps(clusterState, r.SkippedBucketTypes, out.Gaps); err != nil {
			s.end(c)
			return nil, err
		}
	}
	for _, k := range reported.keys {
		if !slices.Contains(r.SkippedBucketTypes, k.Type) {
			out.Keys = append(out.Keys, &ringdv1.Key{BucketType: k.Type, Bucket: []byte(k.Bucket), Key: []byte(k.Key)})
		}
	}
	c.advance(clusterState, r.SkippedBucketTypes, reported.partitions, joined.partitions)
	out.Cursor, err = json.Marshal(c)
	return out, err
}

func (s *Service) end(c transactionWatchCursor) {
	s.broadcast(transactionWatchQuery{Watch: replica.WatchTransactions{ID: c.ID, Ends: true}})
}

// broadcast sends a query to all members that are up, including gateways. It does not wait, because
// correctness does not depend on the answers.
func (s *Service) broadcast(q transactionWatchQuery) {
	for id, isAlive := range s.config.Node.Alive() {
		if isAlive {
			s.config.Go(func(ctx context.Context) { s.ask(ctx, id, q) })
		}
	}
}

// watchAnswers is what the vnodes have answered to one poll.
type watchAnswers struct {
	// partitions lists the vnodes that have answered, and keys what they have reported, sorted.
	partitions partitionsByMember
	keys       []replica.Key
	// failures says for a member why some of its vnodes have not answered.
	failures map[ring.MemberID]string
}

// askAll sends each of the given vnodes its round of a watch, and waits for all answers.
func (s *Service) askAll(
	ctx context.Context, id uint64, r *ring.Ring, vnodes map[memberRound][]ring.PartitionID,
) watchAnswers {
	asked := slices.Collect(maps.Keys(vnodes))
	replies := make([]transactionWatchReply, len(asked))
	var asking sync.WaitGroup
	for i, to := range asked {
		q := transactionWatchQuery{
			Watch:      replica.WatchTransactions{ID: id, Round: to.round},
			Epoch:      r.Epoch(),
			Partitions: vnodes[to],
		}
		asking.Go(func() { replies[i] = s.ask(ctx, to.member, q) })
	}
	asking.Wait()
	all := watchAnswers{partitions: make(partitionsByMember), failures: make(map[ring.MemberID]string)}
	for i, reply := range replies {
		member := asked[i].member
		for _, k := range reply.Keys {
			all.keys = append(all.keys, replica.Key{Type: k.Type, Bucket: string(k.Bucket), Key: string(k.Key)})
		}
		all.partitions.add(member, reply.Partitions)
		if reply.Failure != "" {
			all.failures[member] = reply.Failure
		}
	}
	slices.SortFunc(all.keys, replica.Key.Compare)
	all.keys = slices.Compact(all.keys)
	return all
}
