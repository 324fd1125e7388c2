package coordinator

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/executor"
)

// otherOwner has the second slot of every partition. The tests answer for it.
var otherOwner = ring.MemberID{2}

// rig is a coordinator without a member. Its vnodes and its connections are real.
type rig struct {
	*Coordinator
	dir *datadir.Dir
	// other is the server of otherOwner, and inbox has the messages that it has received.
	other *grpc.Server
	inbox inbox
	// fetched has the members from which the coordinator wanted to fetch the cluster state.
	fetched []ring.MemberID
}

func newRig(t *testing.T, changes ...func(*executor.Config)) *rig {
	node, dir := nodetest.Idle(t, otherOwner)
	r := &rig{dir: dir, inbox: make(inbox, 100)}
	now, timeOfDay := clock.Now(), NewTimeOfDay(node, discard)
	timeOfDay.estimate.Store(&clock.Estimate{Span: clock.Span{Earliest: now.Round(0), Latest: now.Round(0)}, At: now})

	config := executor.DefaultConfig()
	config.Vnode.Self, config.Vnode.Installed = node.ID(), upkeep.ForVnodes(node.State(), node.ID())
	config.Vnode.Random, config.Vnode.Clock = rand.Uint64, timeOfDay.ForVnodes()
	for _, change := range changes {
		change(&config)
	}
	vnodes, err := executor.Open(config, openStoreIn(t, t.TempDir()))
	must(t, err)
	t.Cleanup(func() { must(t, vnodes.Close()) })

	r.Coordinator = New(Config{
		Node: node, Peers: r.connect(t, node), Vnodes: vnodes, Time: timeOfDay,
		CatchUp: func(id ring.MemberID) { r.fetched = append(r.fetched, id) },
		Metrics: metrics.NewSet(), Tracer: new(tracing.Tracer), Logger: discard,
	})
	return r
}

// connect starts the server of otherOwner, and returns a transport that reaches it.
func (r *rig) connect(t *testing.T, node *cluster.Node) *peer.Transport {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	config := peer.DefaultConfig()
	config.Logger = discard
	config.ClusterID = func() string { return node.State().ClusterID }
	config.StartCount = func() uint64 { return 0 }
	config.AgreedStarts = func(ring.MemberID) uint64 { return 0 }
	config.Epoch = func() ring.Epoch { return node.State().Ring.Epoch() }
	config.Resolve = func(id ring.MemberID) (string, bool) { return listener.Addr().String(), id == otherOwner }
	transportOf := func(id ring.MemberID) *peer.Transport {
		config.Self = id
		transport, err := peer.New(config)
		must(t, err)
		t.Cleanup(func() { must(t, transport.Close()) })
		return transport
	}
	r.other = grpc.NewServer(config.ServerOptions()...)
	other := transportOf(otherOwner)
	other.Handle(r.inbox)
	other.Register(r.other)
	go r.other.Serve(listener)
	t.Cleanup(r.other.Stop)
	return transportOf(node.ID())
}

// view returns the view of a request for partition 3.
func (r *rig) view() quorum.View {
	return quorum.View{Partition: 3, Epoch: r.node.State().Ring.Epoch(), Deadline: time.Now().Add(time.Minute)}
}

// inbox is a peer.Handler that passes all messages to the test.
type inbox chan received

func (in inbox) Receive(env replica.Envelope, back peer.Answerer) { in <- received{env, back} }

func (inbox) Control(context.Context, string, []byte) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

// received is a message that the test may answer.
type received struct {
	replica.Envelope
	back peer.Answerer
}

func (r received) answer(m replica.Message) {
	r.back.Answer(replica.Envelope{ID: r.ID, From: r.To, To: r.From, Epoch: r.Epoch, Partition: r.Partition, Message: m})
}
