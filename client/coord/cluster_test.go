package coord_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// address is that of one of the three members that the tests and examples share. They have the strict type "locks".
var address string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "ringd-coord-")
	orExit(err)
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
	defer cancel()
	cluster, err := devcluster.Start(ctx, devcluster.Config{Dir: dir, Members: devcluster.Alike(3), Partitions: 8, Logger: slog.New(slog.DiscardHandler)})
	orExit(err)
	defer cluster.Close()
	all := cluster.Addresses()
	address = all[0]
	orExit(wait.Poll(ctx, 20*time.Millisecond, func() error { return prepare(ctx, all) }))
	m.Run()
}

// prepare creates the bucket type. It succeeds once every member knows it.
func prepare(ctx context.Context, all []string) error {
	c, err := client.Dial(ctx, all...)
	if err != nil {
		return err
	}
	defer c.Close()
	s, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return err
	}
	err = c.BucketType("locks").CreateStrict(ctx)
	for _, m := range s.Members {
		_, described := c.AdminOf(m.Id).DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: "locks"})
		err = errors.Join(err, described)
	}
	return err
}

func orExit(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// link is a client's way to the cluster. Its fault, if set, handles each get, put and delete, and calls send to pass it on.
// It implements client.Local, because only such a client sends each request in a call of its own.
type link struct {
	conn  *grpc.ClientConn
	fault atomic.Pointer[fault]
}

func (l *link) Invoke(ctx context.Context, method string, request, response any) error {
	if f := l.fault.Load(); f != nil && strings.HasPrefix(method, "/ringd.v1.KV/") {
		return (*f)(request, func() error { return l.conn.Invoke(context.WithoutCancel(ctx), method, request, response) })
	}
	return l.conn.Invoke(ctx, method, request, response)
}

func (l *link) Dial(ctx context.Context) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

type fault func(request any, send func() error) error

var errBroken = status.Error(codes.Unavailable, "the test has broken the connection")

func (l *link) set(f fault) { l.fault.Store(&f) }
func (l *link) heal()       { l.fault.Store(nil) }
func (l *link) cut()        { l.set(func(any, func() error) error { return errBroken }) }

// loseAnswers loses the answers to one in n writes, and one in n requests of any kind.
func (l *link) loseAnswers(n int) {
	l.set(func(request any, send func() error) error {
		if rand.N(n) == 0 {
			return errBroken
		}
		if err := send(); isRead(request) || rand.N(n) != 0 {
			return err
		}
		return errBroken
	})
}

func isRead(request any) bool {
	_, ok := request.(*ringdv1.GetRequest)
	return ok
}

// runs keeps the buckets of repeated runs of a test apart.
var runs atomic.Int32

// site is the bucket of one test.
type site struct {
	*testing.T
	ctx    context.Context
	bucket string
}

func newSite(t *testing.T) site {
	t.Parallel()
	return newLoneSite(t)
}

// newLoneSite is for a test that makes thousands of contending requests. The test runs alone, so that it slows down no other.
func newLoneSite(t *testing.T) site {
	ctx, cancel := context.WithTimeout(context.Background(), 3*proctest.Within)
	t.Cleanup(cancel)
	return site{t, ctx, fmt.Sprint(t.Name(), runs.Add(1))}
}

// untilUndisturbed runs a scenario that depends on a time limit of package coord. The scenario returns false if it has seen
// the machine exceed that limit. It is then run again, in a new bucket.
func (s site) untilUndisturbed(scenario func(site) bool) {
	for !scenario(s) {
		if s.ctx.Err() != nil {
			s.Fatal("every run was too slow")
		}
		s.Log("the run was too slow, and is repeated")
		s.bucket = fmt.Sprint(s.Name(), runs.Add(1))
	}
}

// settle repeats a write that does no harm twice, while its outcome is unknown.
func (s site) settle(write func() error) {
	s.Helper()
	err := write()
	for errors.Is(err, client.ErrUnknown) && s.ctx.Err() == nil {
		err = write()
	}
	if err != nil {
		s.Fatal(err)
	}
}

// dial returns the test's bucket through a new client, which makes one call for each request.
func (s site) dial() (*client.Bucket, *link) {
	l := &link{conn: get(grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials())))(s)}
	s.Cleanup(func() { _ = l.conn.Close() })
	c := get(client.DialLocal(s.ctx, l))(s)
	s.Cleanup(func() { _ = c.Close() })
	return c.BucketType("locks").Bucket(s.bucket), l
}

// get returns a function that returns v, or ends the test if err is set.
func get[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func errOf[T any](_ T, err error) error { return err }

func is(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("error %v, want %v", err, want)
	}
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s is %v, want %v", what, got, want)
	}
}
