package e2e

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// sendRaw sends text over a new connection.
func sendRaw(t *testing.T, address, text string) *net.TCPConn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(proctest.Within))
	if _, err := conn.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	return conn.(*net.TCPConn)
}

func firstLineOf(conn net.Conn) string {
	line, _ := bufio.NewReader(conn).ReadString('\n')
	return line
}

// freeze stops a member, and returns once it has left a request unanswered for a second.
func freeze(t *testing.T, m *proctest.Process, kv ringdv1.KVClient) {
	t.Helper()
	m.Signal(syscall.SIGSTOP)
	t.Cleanup(func() { m.Signal(syscall.SIGCONT) })
	wait.For(t, "the member to stop", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := kv.Get(ctx, &ringdv1.GetRequest{Key: key("none")}); err == nil {
			return errors.New("it answers")
		}
		return nil
	})
}

func briefPut(k string) *ringdv1.PutRequest {
	return &ringdv1.PutRequest{Key: key(k), Value: []byte("v"), Options: &ringdv1.WriteOptions{Timeout: durationpb.New(time.Second)}}
}

func TestAWokenMemberBeginsNoAbandonedWrite(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3, "--redis", "127.0.0.1:0")
	m := cluster.Members[0]
	halfClosed := func(conn *net.TCPConn) *net.TCPConn {
		_ = conn.CloseWrite()
		return conn
	}
	wait.For(t, "a command after which the client closes its sending side", func(context.Context) error {
		if line := firstLineOf(halfClosed(sendRaw(t, m.At.Redis, "SET k before\r\n"))); line != "+OK\r\n" {
			return errors.New(line)
		}
		return nil
	})
	kv := proctest.KV(t, m)
	stream, err := kv.Pipeline(within(t))
	if err != nil {
		t.Fatal(err)
	}
	putOverHTTP := func(key, timeout string) *net.TCPConn {
		const form = "PUT /v1/buckets/b/keys/%s?timeout=%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nv"
		return sendRaw(t, m.At.HTTP, fmt.Sprintf(form, key, timeout))
	}

	freeze(t, m, kv)
	answers := map[net.Conn]string{
		putOverHTTP("patient", "60s"):                        "HTTP/1.1 204",
		putOverHTTP("timed-out", "1s"):                       "HTTP/1.1 503",
		halfClosed(putOverHTTP("hung-up", "60s")):            "HTTP/1.1 503",
		halfClosed(sendRaw(t, m.At.Redis, "SET k late\r\n")): "-UNAVAILABLE",
	}
	beyondSocketBuffer := strings.Repeat("SET k late\r\n", 40_000)
	answers[halfClosed(sendRaw(t, m.At.Redis, beyondSocketBuffer))] = "-UNAVAILABLE"
	piped := &ringdv1.PipelineRequest{Id: 1, Request: &ringdv1.PipelineRequest_Put{Put: briefPut("piped")}}
	if err := stream.Send(&ringdv1.PipelineRequests{Requests: []*ringdv1.PipelineRequest{piped}}); err != nil {
		t.Fatal(err)
	}
	brief, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	batch := &ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{{Key: key("batched"), Value: []byte("v")}}}
	if _, err := kv.BatchPut(brief, batch); err == nil {
		t.Fatal("the stopped member has answered")
	}
	m.Signal(syscall.SIGCONT)

	for conn, want := range answers {
		if got := firstLineOf(conn); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
	if got, err := stream.Recv(); err != nil || got.Responses[0].GetError() == nil || got.Responses[0].GetError().MaybeApplied {
		t.Errorf("the put in the stream: %v, %v", got, err)
	}
	bucket := cluster.Client().Bucket("b")
	for _, k := range []string{"timed-out", "hung-up", "piped", "batched"} {
		if _, err := bucket.Get(within(t), k); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("reading %s: got the error %v, want not found", k, err)
		}
	}
	if got := redistest.Dial(t, m.At.Redis).Do(redistest.Command("GET", "k")); !strings.Contains(got, "before") {
		t.Errorf("the Redis key has %s", got)
	}
}

// The pause is longer than the bucket type's timeout, but only the stream's client may have given up.
func TestAWokenMemberServesClientsThatWait(t *testing.T) {
	t.Parallel()
	m := proctest.Start(t, 1, "--redis", "127.0.0.1:0").Members[0]
	wait.For(t, "the Redis port", func(context.Context) error {
		if line := firstLineOf(sendRaw(t, m.At.Redis, "SET k before\r\n")); line != "+OK\r\n" {
			return errors.New(line)
		}
		return nil
	})
	kv := proctest.KV(t, m)
	stream, err := kv.Pipeline(t.Context()) // without a deadline
	if err != nil {
		t.Fatal(err)
	}
	const put = "PUT /v1/buckets/b/keys/%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nv"

	freeze(t, m, kv)
	redis := sendRaw(t, m.At.Redis, "SET k waiting\r\n"+strings.Repeat("PING\r\n", 10_000))
	http := sendRaw(t, m.At.HTTP, fmt.Sprintf(put, "waiting"))
	piped := &ringdv1.PipelineRequest{Id: 1, Request: &ringdv1.PipelineRequest_Put{Put: &ringdv1.PutRequest{Key: key("piped")}}}
	if err := stream.Send(&ringdv1.PipelineRequests{Requests: []*ringdv1.PipelineRequest{piped}}); err != nil {
		t.Fatal(err)
	}
	usual, cancel := context.WithTimeout(t.Context(), replica.DefaultTimeout)
	defer cancel()
	if _, err := kv.Get(usual, &ringdv1.GetRequest{Key: key("none")}); err == nil {
		t.Fatal("the stopped member has answered")
	}
	m.Signal(syscall.SIGCONT)

	expect := func(what string, conn net.Conn, want string) {
		if got := firstLineOf(conn); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %s", what, got, want)
		}
	}
	expect("a waiting Redis client", redis, "+OK")
	expect("a waiting HTTP client", http, "HTTP/1.1 204")
	expect("a new HTTP connection", sendRaw(t, m.At.HTTP, fmt.Sprintf(put, "new?timeout=5s")), "HTTP/1.1 204")
	fresh := briefPut("fresh")
	fresh.Options.Timeout = durationpb.New(replica.DefaultTimeout)
	if _, err := proctest.KV(t, m).Put(within(t), fresh); err != nil {
		t.Errorf("a new gRPC connection: %v", err)
	}
	if got, err := stream.Recv(); err != nil || got.Responses[0].GetError() == nil {
		t.Errorf("the put in the stream: %v, %v", got, err)
	}
}

func TestAWokenMemberBeginsNoAbandonedForwardedWrite(t *testing.T) {
	t.Parallel()
	m := proctest.Start(t, 1).Members[0]
	ctl(t, m, "bucket-type", "create", "single", "--strict", "--n", "1")
	front := newGateway(t, "front", filepath.Join(t.TempDir(), "front"))
	front.Start("--join", m.At.GRPC)
	kv := proctest.KV(t, front)
	create := func(ctx context.Context, k string) error {
		put := briefPut(k)
		put.Key.BucketType = "single"
		put.IfMatch = true // so that it is forwarded without a probe
		_, err := kv.Put(ctx, put)
		return err
	}
	createAnother := func(ctx context.Context) error { return create(ctx, rand.Text()) }
	wait.For(t, "a write through the gateway", createAnother)

	freeze(t, m, proctest.KV(t, m))
	if create(within(t), "abandoned") == nil {
		t.Fatal("the stopped member has answered")
	}
	m.Signal(syscall.SIGCONT)

	wait.For(t, "a write after the pause", createAnother)
	abandoned := key("abandoned")
	abandoned.BucketType = "single"
	if got, err := proctest.KV(t, m).Get(within(t), &ringdv1.GetRequest{Key: abandoned}); err != nil || got.Found {
		t.Errorf("the key of the abandoned write: %v, %v", got, err)
	}
}
