package site

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/pipe"
	"github.com/ringd/ringd/replica"
)

func TestSourceThatDialsSendsSeveralWindowsInARoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const answers = 160
		l := line{roundTrip: 200 * time.Millisecond, bytesPerSecond: 1 << 30}
		took, _ := l.carry(t, answers)
		if trips := int(took / l.roundTrip); trips > answers/2 {
			t.Errorf("%d MiB have taken %d round trips", answers, trips)
		}
	})
}

func TestSlowLineNeverLooksSilent(t *testing.T) {
	for _, rate := range []int{8 << 10, 128 << 10, 700 << 10, 1 << 20} {
		synctest.Test(t, func(t *testing.T) {
			l := line{roundTrip: 200 * time.Millisecond, bytesPerSecond: rate}
			if _, silence := l.carry(t, 24); silence > newsWithin {
				t.Errorf("at %d bytes a second, nothing has arrived for %v", rate, silence)
			}
		})
	}
}

// line is a network path in virtual time. Its buffers have no limit, like those of a proxy.
type line struct {
	roundTrip      time.Duration
	bytesPerSecond int
}

// carry sends answers of 1 MiB from a dialling source to a gRPC server with a member's windows. Like
// a mirror, the server asks for 16 at a time. carry returns the time taken, and the longest time
// between two messages at the server.
func (l line) carry(t *testing.T, answers int) (took, silence time.Duration) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m := &askingMirror{answer: make([]byte, 1<<20), left: answers, done: make(chan error, 1)}
	_, _ = rand.Read(m.answer)

	listener := bufconn.Listen(1 << 20)
	server := grpc.NewServer(grpc.StaticStreamWindowSize(1<<20), grpc.StaticConnWindowSize(16<<20))
	defer server.Stop()
	ringdv1.RegisterSiteLinesServer(server, m)
	running.Go(func() { _ = server.Serve(listener) })
	conn, err := grpc.NewClient("passthrough:///mirror", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			near, err := listener.Dial()
			slow := &slowConn{Conn: near, line: l, packets: make(chan packet, 1<<14)}
			running.Go(func() { slow.deliver(ctx) })
			return slow, err
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	stream, err := ringdv1.NewSiteLinesClient(conn).Line(ctx)
	if err != nil {
		t.Fatal(err)
	}

	end := linkEnd{clusterState: new(state.State), link: state.Link{Addresses: []string{"mirror"}}, bucketType: replica.NewStrictBucketType("t", 1)}
	source := new(Service).newConnection(ctx, end, nil, nil, false, dialledStream{stream}).pipe
	running.Go(func() { _ = source.Write(ctx) })
	running.Go(func() {
		_ = source.Read(0, func(pipe.Record) error { return source.Send(pipe.Record{Body: m.answer}) })
	})
	began := time.Now()
	if err := <-m.done; !errors.Is(err, errAllArrived) {
		t.Fatal(err)
	}
	return time.Since(began), m.silence
}

var errAllArrived = errors.New("all answers have arrived")

// askingMirror serves one stream, on which it asks for answers until none is left.
type askingMirror struct {
	ringdv1.UnimplementedSiteLinesServer
	acceptedStream
	answer  []byte
	left    int
	silence time.Duration
	done    chan error
}

func (m *askingMirror) Line(stream ringdv1.SiteLines_LineServer) error {
	const inFlight = 16
	m.stream = stream
	p := pipe.New(m)
	go func() { _ = p.Write(stream.Context()) }()
	for range inFlight {
		_ = p.Send(pipe.Record{})
	}
	m.done <- p.Read(len(m.answer), func(r pipe.Record) error {
		m.left--
		switch {
		case !bytes.Equal(r.Body, m.answer):
			return errors.New("an answer has changed on its way")
		case m.left == 0:
			return errAllArrived
		case m.left >= inFlight:
			return p.Send(pipe.Record{})
		}
		return nil
	})
	return nil
}

func (m *askingMirror) Receive() ([]byte, error) {
	began := time.Now()
	piece, err := m.acceptedStream.Receive()
	m.silence = max(m.silence, time.Since(began))
	return piece, err
}

// slowConn delays what is written to it by a whole round trip of its line, and reads without delay.
type slowConn struct {
	net.Conn
	line
	busyUntil time.Time
	packets   chan packet
}

type packet struct {
	due  time.Time
	data []byte
}

func (c *slowConn) Write(b []byte) (int, error) {
	wait := max(0, time.Until(c.busyUntil))
	c.busyUntil = time.Now().Add(wait + time.Duration(len(b))*time.Second/time.Duration(c.bytesPerSecond))
	c.packets <- packet{c.busyUntil.Add(c.roundTrip), bytes.Clone(b)}
	return len(b), nil
}

func (c *slowConn) deliver(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-c.packets:
			time.Sleep(time.Until(p.due))
			_, _ = c.Conn.Write(p.data)
		}
	}
}
