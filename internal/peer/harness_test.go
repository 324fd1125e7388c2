package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/test/bufconn"

	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// patience bounds what a test waits for: only a failing test takes that long.
const patience = time.Minute

func id(n byte) ring.MemberID { return ring.MemberID{0: 0xaa, 15: n} }

// network maps members to their addresses.
type network struct {
	// memory has the listeners by address, if members are connected in memory. If it is nil, they use TCP.
	memory *sync.Map

	asked atomic.Int64 // calls of resolve: one for each attempt to connect
	mu    sync.Mutex
	addrs map[ring.MemberID]string
}

func (n *network) resolve(id ring.MemberID) (string, bool) {
	n.asked.Add(1)
	n.mu.Lock()
	defer n.mu.Unlock()
	addr, ok := n.addrs[id]
	return addr, ok
}

func (n *network) set(id ring.MemberID, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.addrs == nil {
		n.addrs = make(map[ring.MemberID]string)
	}
	n.addrs[id] = addr
}

func (n *network) remove(id ring.MemberID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.addrs, id)
}

func (n *network) listen(t testing.TB) (l net.Listener, addr string) {
	t.Helper()
	if n.memory != nil {
		l = bufconn.Listen(64 << 10)
		addr = fmt.Sprintf("%p", l)
		n.memory.Store(addr, l)
		return l, addr
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l, l.Addr().String()
}

func (n *network) dial(ctx context.Context, addr string) (net.Conn, error) {
	if l, ok := n.memory.Load(addr); ok {
		return l.(*bufconn.Listener).DialContext(ctx)
	}
	return nil, net.ErrClosed
}

// inMemory runs body in virtual time, with a network in memory.
func inMemory(t *testing.T, body func(*testing.T, *network)) {
	synctest.Test(t, func(t *testing.T) { body(t, &network{memory: new(sync.Map)}) })
}

// deadAddress returns the address of a listener that closes every connection at once.
func deadAddress(t *testing.T) string {
	l, addr := new(network).listen(t)
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			c.Close()
		}
	}()
	return addr
}

// member is a Transport and its server, on a port of the system's choice.
type member struct {
	*Transport
	addr   string
	start  atomic.Uint64
	log    *logBuffer
	server *grpc.Server
	served chan struct{}
	once   sync.Once
	// onlyGRPC makes the member's port close direct connections.
	onlyGRPC atomic.Bool
}

// port tells direct connections from those of gRPC, as package tlsport does for sockets.
type port struct {
	credentials.TransportCredentials
	m *member
}

func (p port) ServerHandshake(conn net.Conn) (_ net.Conn, info credentials.AuthInfo, err error) {
	if c := p.m.config.TLS; c != nil {
		config := c.Source.Current().ServerConfig()
		config.NextProtos = []string{"h2", DirectProtocol}
		secure := tls.Server(conn, config)
		if err := secure.Handshake(); err != nil {
			return nil, nil, err
		}
		conn, info = secure, credentials.TLSInfo{State: secure.ConnectionState()}
	}
	first := make([]byte, 1)
	if _, err := conn.Read(first); err != nil {
		return nil, nil, err
	}
	conn = replay{conn, io.MultiReader(bytes.NewReader(first), conn)}
	if first[0] != DirectFirstByte || p.m.onlyGRPC.Load() {
		return conn, info, nil
	}
	p.m.ServeDirect(grpcpeer.NewContext(context.Background(), &grpcpeer.Peer{AuthInfo: info}), conn)
	return nil, nil, credentials.ErrConnDispatched
}

// replay is a connection whose bytes are read from somewhere else.
type replay struct {
	net.Conn
	from io.Reader
}

func (r replay) Read(p []byte) (int, error) { return r.from.Read(p) }

type logBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *logBuffer) count(text string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return bytes.Count(b.buf.Bytes(), []byte(text))
}

func startMember(t testing.TB, n *network, self byte, h Handler, change func(*Config)) *member {
	t.Helper()
	m := &member{log: new(logBuffer), served: make(chan struct{})}
	m.start.Store(1)
	c := DefaultConfig()
	c.Self = id(self)
	c.ClusterID = func() string { return "c1" }
	c.StartCount = m.start.Load
	c.AgreedStarts = func(ring.MemberID) uint64 { return 0 }
	c.Epoch = func() ring.Epoch { return ring.Epoch{Generation: 1, Number: 7} }
	c.Resolve = n.resolve
	c.Logger = slog.New(slog.NewTextHandler(m.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	c.BackoffMin, c.BackoffMax = time.Millisecond, 20*time.Millisecond
	if n.memory != nil {
		c.Dial = n.dial
	} else {
		c.DialTimeout, c.StallAfter = patience, patience // in real time, a busy machine may exceed the defaults
	}
	if change != nil {
		change(&c)
	}
	var err error
	if m.Transport, err = New(c); err != nil {
		t.Fatal(err)
	}
	if h != nil {
		m.Handle(h)
	}
	l, addr := n.listen(t)
	m.addr = addr
	m.server = grpc.NewServer(append(c.ServerOptions(), grpc.Creds(port{insecure.NewCredentials(), m}))...)
	m.Register(m.server)
	m.RegisterTopics(m.server, confirmAll)
	go func() {
		defer close(m.served)
		m.server.Serve(l)
	}()
	n.set(c.Self, m.addr)
	t.Cleanup(func() {
		m.stop()
		m.checkReleased(t)
	})
	return m
}

// checkReleased checks that a closed transport counts no streams and no requests.
func (m *member) checkReleased(t testing.TB) {
	for _, s := range m.Stats() {
		if up := m.linksUp.Load(); up != 0 || s.Bulk || [5]int{s.Connected, s.Incoming, s.Queued, s.QueuedBytes, s.InFlight} != [5]int{} {
			t.Errorf("after Close, %d lanes are up: %+v", up, s)
		}
	}
	if n := m.queued.Load(); n != 0 {
		t.Errorf("after Close, %d bytes count as queued", n)
	}
	if n := len(m.starts.mu.streams); n > 0 {
		t.Errorf("after Close, streams of %d members are registered", n)
	}
}

func (m *member) stop() {
	m.once.Do(func() {
		m.Close()
		m.server.Stop()
		<-m.served
	})
}

// echo answers every request at once, with what its functions say.
type echo struct {
	answer  func(replica.Envelope) replica.Message
	control func(kind string, body []byte) ([]byte, error)
}

func (e echo) Receive(env replica.Envelope, back Answerer) {
	m := replica.Message(replica.StoreAnswer{Durable: true, Changed: true})
	if e.answer != nil {
		m = e.answer(env)
	}
	if m != nil {
		back.Answer(replica.Envelope{ID: env.ID, Partition: env.Partition, Epoch: env.Epoch, Message: m})
	}
}

func (e echo) Control(_ context.Context, kind string, body []byte) ([]byte, error) {
	return e.control(kind, body)
}

type outcome struct {
	env replica.Envelope
	err error
}

// ask sends one request and returns where its outcome comes.
func (m *member) ask(to byte, p ring.PartitionID, message replica.Message, deadline time.Time) <-chan outcome {
	out := make(chan outcome, 2) // a second outcome would be seen
	m.Send(replica.Envelope{ID: 42, To: id(to), Partition: p, Deadline: deadline, Message: message}, func(env replica.Envelope, err error) {
		out <- outcome{env, err}
	})
	return out
}

func get(t testing.TB, c <-chan outcome) outcome {
	t.Helper()
	select {
	case o := <-c:
		return o
	case <-time.After(patience):
		t.Fatal("no outcome came")
		panic("unreachable")
	}
}

// eagerly waits with short pauses, because a state of a stream may last only a moment.
var eagerly = wait.Limits{Within: patience, Every: time.Millisecond}

func store(size int) replica.Store {
	return replica.Store{Key: replica.Key{Type: "default", Bucket: "b", Key: "k"}, Object: make([]byte, size)}
}

func (m *member) statsOf(peer byte) Stats {
	for _, s := range m.Stats() {
		if s.Peer == id(peer) {
			return s
		}
	}
	return Stats{}
}
