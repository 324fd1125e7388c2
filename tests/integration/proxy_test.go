package integration

import (
	"errors"
	"io"
	"net"
	"path"
	"strconv"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// grpcProxy forwards each gRPC call to the member that its function route chooses.
type grpcProxy struct {
	address string
	members []*grpc.ClientConn
	mu      sync.Mutex
	route   func(method string) int // called under mu
}

func startProxy(t *testing.T, cluster *devcluster.Cluster, route func(method string) int) *grpcProxy {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	p := &grpcProxy{address: listener.Addr().String(), route: route}
	for _, address := range cluster.Addresses() {
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		p.members = append(p.members, conn)
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(p.forward))
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return p
}

func (p *grpcProxy) dial(t *testing.T) *client.Client {
	c, err := client.Dial(patient(t), p.address)
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (p *grpcProxy) forward(_ any, front grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(front)
	p.mu.Lock()
	member := p.members[p.route(method)%len(p.members)]
	p.mu.Unlock()
	headers, _ := metadata.FromIncomingContext(front.Context())
	ctx := metadata.NewOutgoingContext(front.Context(), headers)
	back, err := member.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	go func() {
		_ = copyMessages(back.SendMsg, front.RecvMsg)
		_ = back.CloseSend()
	}()
	return copyMessages(front.SendMsg, back.RecvMsg)
}

func copyMessages(send, receive func(any) error) error {
	for {
		m := new(emptypb.Empty) // keeps all fields, as unknown ones
		err := receive(m)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := send(m); err != nil {
			return err
		}
	}
}

// roundRobin routes the calls of one method to the members in turn, and all others to the first member.
func roundRobin(spread string) func(string) int {
	next := -1
	return func(method string) int {
		if method != spread {
			return 0
		}
		next++
		return next
	}
}

func TestCallForOneMemberThroughAProxy(t *testing.T) {
	cluster := clustertest.Start(t, devcluster.Config{Members: []devcluster.Member{{Name: "m1"}, {Name: "m2", Gateway: true}}})
	status, err := cluster.Member("m1").Client().Admin().Status(patient(t), &ringdv1.StatusRequest{})
	must(t, err)
	id := status.Self.Id

	// The second call of the given method goes to the gateway. The client checks a member by Status.
	for _, spread := range []string{
		ringdv1.Admin_Status_FullMethodName, ringdv1.Admin_Transfers_FullMethodName, ringdv1.Admin_CheckTrees_FullMethodName,
	} {
		t.Run(path.Base(spread), func(t *testing.T) {
			m1 := startProxy(t, cluster, roundRobin(spread)).dial(t).AdminOf(id)
			for range 2 {
				transfers, err := m1.Transfers(patient(t), &ringdv1.TransfersRequest{})
				must(t, err)
				stream, err := m1.CheckTrees(patient(t), &ringdv1.CheckTreesRequest{})
				must(t, err)
				trees, err := stream.Recv()
				must(t, err)
				if transfers.MemberId != id || trees.PartitionsTotal == 0 {
					t.Fatalf("the gateway has answered for m1: %v, %v", transfers, trees)
				}
				for err == nil {
					_, err = stream.Recv()
				}
			}
		})
	}
}

// subscribeWithoutGap returns a subscription that all members have confirmed. If one of them is slow, a
// subscription begins with a gap instead.
func subscribeWithoutGap(t *testing.T, c *client.Client, topic string) (s *client.Subscription) {
	wait.Until(t, "a subscription begins without a gap", func() bool {
		var err error
		s, err = c.Subscribe(patient(t), topic)
		must(t, err)
		_, err = c.Publish(patient(t), topic, nil)
		must(t, err)
		first, err := s.Next(patient(t))
		must(t, err)
		if first.Gap != nil {
			s.Close()
		}
		return first.Gap == nil
	})
	return s
}

// Every second message is published at the subscriber's member, so it has the shorter way.
func TestPublishingThroughAProxyKeepsTheOrder(t *testing.T) {
	cluster := clustertest.Start(t, devcluster.Config{Members: devcluster.Alike(2)})
	subscription := subscribeWithoutGap(t, cluster.Member("m1").Client(), "news")
	defer subscription.Close()
	c := startProxy(t, cluster, roundRobin(ringdv1.Topics_BatchPublish_FullMethodName)).dial(t)
	const messages = 2000
	ctx := patient(t)
	for n := range messages {
		_, err := c.Publish(ctx, "news", []byte(strconv.Itoa(n)))
		must(t, err)
	}
	for n := range messages {
		m, err := subscription.Next(ctx)
		must(t, err)
		if m.Gap != nil && n > 0 { // the machine has stalled
			return
		}
		if string(m.Data) != strconv.Itoa(n) {
			t.Fatalf("message %d is %q (gap: %v)", n, m.Data, m.Gap)
		}
	}
}
