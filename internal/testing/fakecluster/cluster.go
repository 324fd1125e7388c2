// Package fakecluster serves the calls that manage a cluster, for the tests of ringctl. Its members
// give the answers that a test sets, such as a full disk or a plan that loses data. They store no
// keys: tests of data use a real member.
package fakecluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Sizes of the fake.
const (
	ClusterID  = "11111111-2222-3333-4444-555555555555"
	partitions = 8
	replicas   = 3
	seed       = 7
)

// Cluster is a set of fake members and their shared state.
type Cluster struct {
	addresses []string
	servers   []*grpc.Server
	// membership is atomic because it is read both with and without mu held.
	membership atomic.Pointer[Membership]
	accountsOn atomic.Bool
	mu         struct {
		sync.Mutex
		types   map[string]*ringdv1.BucketType
		epoch   uint64
		planned bool // there is something to commit
		blocked string

		revision uint64
		staged   []*ringdv1.MemberChange
		removed  []string
		commits  []*ringdv1.CommitRequest
		statuses int // counts the Status calls that the first member has answered

		settings   map[string]string // the settings that differ from their defaults
		repairs    Repairs
		recoveries Recoveries
		asked      []proto.Message
	}
}

// New starts members on ports of their own, and stops them with the test.
func New(t testing.TB, members int, options ...grpc.ServerOption) *Cluster {
	t.Helper()
	return NewMonitored(t, members, healthyMonitor{}, options...)
}

// NewMonitored does what New does, and lets all members serve monitor.
func NewMonitored(t testing.TB, members int, monitor ringdv1.MonitorServer, options ...grpc.ServerOption) *Cluster {
	t.Helper()
	c := new(Cluster)
	c.mu.types = map[string]*ringdv1.BucketType{"default": bucketType("default", replicas)}
	c.mu.settings = make(map[string]string)
	c.mu.epoch = 1
	listeners := make([]net.Listener, members)
	for i := range members {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners[i] = l
		c.addresses = append(c.addresses, l.Addr().String())
	}
	for i, l := range listeners {
		s := grpc.NewServer(append(options, grpc.MaxRecvMsgSize(64<<20), grpc.UnaryInterceptor(c.checkLogin))...)
		ringdv1.RegisterKVServer(s, emptyKVServer{})
		ringdv1.RegisterAdminServer(s, &adminServer{c: c, self: i})
		ringdv1.RegisterAccountsServer(s, &accountsServer{c: c})
		ringdv1.RegisterRecordsServer(s, ringdv1.UnimplementedRecordsServer{}) // only a Script answers
		ringdv1.RegisterCutsServer(s, ringdv1.UnimplementedCutsServer{})       // likewise
		ringdv1.RegisterMonitorServer(s, monitor)
		c.servers = append(c.servers, s)
		var served sync.WaitGroup
		served.Go(func() {
			if err := s.Serve(l); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
				t.Errorf("serving: %v", err)
			}
		})
		t.Cleanup(func() {
			s.Stop()
			served.Wait()
		})
	}
	return c
}

// Addresses of the members.
func (c *Cluster) Addresses() []string { return c.addresses }

// SetPlan sets whether there is a plan to commit, and the reason why it is blocked, if any.
func (c *Cluster) SetPlan(planned bool, blocked string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.planned, c.mu.blocked = planned, blocked
}

// MoveRing changes the epoch, so that a plan seen before is out of date.
func (c *Cluster) MoveRing() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.epoch++
}

// Committed reports whether the plan was committed.
func (c *Cluster) Committed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.mu.planned && c.mu.epoch > 1
}

func bucketType(name string, n uint32) *ringdv1.BucketType {
	// Each field gets its own message, because requests are merged into them.
	quorum := func() *ringdv1.Count {
		return &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: ringdv1.Count_QUORUM}}
	}
	none := func() *ringdv1.Count {
		return &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: ringdv1.Count_NONE}}
	}
	yes, no := true, false
	return &ringdv1.BucketType{
		Name: name, N: n, R: quorum(), W: quorum(), Pr: none(), Pw: none(), Dw: quorum(),
		Sloppy: &yes, Timeout: &durationpb.Duration{Seconds: 5}, RepairBlocking: &no, LastWriteWins: &no,
	}
}

// Refuse returns the error with which a member refuses a request. Its RetryAfter is an hour, so the
// client gives up immediately instead of retrying until its timeout.
func Refuse(code codes.Code, message string) *ringdv1.ErrorDetail {
	return &ringdv1.ErrorDetail{Code: int32(code), Message: message, RetryAfter: &durationpb.Duration{Seconds: 3600}}
}

func invalid(field, format string, args ...any) *ringdv1.ErrorDetail {
	d := Refuse(codes.InvalidArgument, field+": "+fmt.Sprintf(format, args...))
	d.Field = field
	return d
}

// Refusal returns the error of a call that a member has refused.
func Refusal(code codes.Code, message string) error { return statusOf(Refuse(code, message)) }

func statusOf(d *ringdv1.ErrorDetail) error {
	s, err := status.New(codes.Code(d.GetCode()), d.GetMessage()).WithDetails(d)
	if err != nil {
		return err
	}
	return s.Err()
}

func noSuchType(name string) *ringdv1.ErrorDetail {
	return Refuse(codes.NotFound, `bucket type "`+name+`" does not exist`)
}

// emptyKVServer serves ringd.v1.KV only so far as to say that there are no buckets.
type emptyKVServer struct{ ringdv1.UnimplementedKVServer }

func (emptyKVServer) ListBuckets(*ringdv1.ListBucketsRequest, ringdv1.KV_ListBucketsServer) error {
	return nil
}

// healthyMonitor reports that there is no alarm, and answers no other call.
type healthyMonitor struct {
	ringdv1.UnimplementedMonitorServer
}

func (healthyMonitor) Health(context.Context, *ringdv1.HealthRequest) (*ringdv1.HealthResponse, error) {
	return &ringdv1.HealthResponse{Well: true, Summary: "all is well"}, nil
}
