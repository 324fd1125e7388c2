package redis

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/base/workers"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/request"
)

// Config connects a Server to its member.
type Config struct {
	// Handshake wraps an accepted connection in TLS if the member's configuration calls for it. If it
	// rejects a plaintext connection, it first calls refuse(reason).
	Handshake func(raw net.Conn, refuse func(reason error)) (net.Conn, error)
	// Open creates a session for conn. authorization is empty, or holds credentials in the format of an
	// HTTP Authorization header.
	Open func(conn net.Conn, authorization string) request.Session
	// NeedsLogin reports whether authentication is enabled, or might be.
	NeedsLogin func() bool
	// Admit counts a connection toward the limit on clients. It returns false if the limit is reached.
	Admit func(net.Conn, Mode, request.Session) bool
	// Ready returns an error while clients should use another member.
	Ready func() error
	// Describe returns the information about this member that commands such as INFO report.
	Describe func() MemberInfo
	// Sentinels returns the Sentinel addresses of the other members, by member id. The field is nil if
	// this member has no Sentinel port.
	Sentinels func() map[string]string
	// Candidates returns the members that could be the master, in an order on which all members
	// agree. The field is nil if this member has no Sentinel port.
	Candidates func() []MasterCandidate
	// Budget limits the memory of buffered requests and replies. Each connection also has a small
	// allowance outside it.
	Budget *memory.Limit
}

// MemberInfo describes a member to its clients.
type MemberInfo struct {
	ID, Name, Version string
	// Address is the address of the member's Redis data port.
	Address string
	// Copies is the number of members that have a write on disk by the time it is acknowledged.
	Copies     int
	ClientsMax int
}

// Mode says what a port serves. HELLO and INFO report it.
type Mode string

// A port serves either data commands (Standalone) or the Sentinel protocol.
const (
	Standalone Mode = "standalone"
	Sentinel   Mode = "sentinel"
)

// acceptPause is the backoff after Accept fails, for example for lack of file descriptors.
const acceptPause = 50 * time.Millisecond

// Server serves the connections of one member.
type Server struct {
	config  Config
	began   time.Time
	writers *workers.Pool[*outbox]
	running *gate.Gate
	// Drain cancels s.accepting. Close cancels both contexts.
	accepting, ctx        context.Context
	stopAccepting, cancel context.CancelFunc

	masters masterTracker

	lastID atomic.Int64
	// blocked counts the connections that are waiting in a blocking command, such as BLPOP.
	blocked atomic.Int64
	// received counts the requests for each command. The map itself is never modified after New.
	received map[*command.Spec]*atomic.Uint64

	mu struct {
		sync.Mutex
		conns map[int64]*conn
	}
}

// New returns a server without listeners. The caller has to call Close.
func New(config Config) *Server {
	s := &Server{
		config: config, began: clock.Now(), writers: workers.New((*outbox).write), running: gate.New(),
		received: make(map[*command.Spec]*atomic.Uint64),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.accepting, s.stopAccepting = context.WithCancel(s.ctx)
	for _, row := range command.All() {
		s.received[row] = new(atomic.Uint64)
	}
	s.mu.conns = make(map[int64]*conn)
	s.masters.init(&s.config)
	return s
}

// Serve accepts connections until Drain or Close, which close the listener.
func (s *Server) Serve(l net.Listener, mode Mode) {
	context.AfterFunc(s.accepting, func() { _ = l.Close() })
	if mode == Sentinel {
		s.running.Go(func() { clock.Every(s.accepting, mastersEvery, func() { s.masters.refresh() }) })
	}
	for {
		switch raw, err := l.Accept(); {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			clock.Sleep(s.accepting, acceptPause)
		case !s.running.Go(func() { s.serve(raw, mode) }):
			_ = raw.Close()
		}
	}
}

func (s *Server) serve(raw net.Conn, mode Mode) {
	defer raw.Close()
	c := &conn{server: s, id: s.lastID.Add(1), mode: mode, began: clock.Now(), raw: raw}
	s.mu.Lock()
	s.mu.conns[c.id] = c
	s.mu.Unlock()
	if s.accepting.Err() == nil && c.open() {
		c.serve()
	}
	s.mu.Lock()
	delete(s.mu.conns, c.id)
	s.mu.Unlock()
}

func (s *Server) conns() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.mu.conns))
}

// Drain stops accepting connections, and closes each connection once it has answered the commands
// it has read. A client can therefore resend unanswered commands to another member without
// executing any twice. The returned channel is closed when all connections have ended.
func (s *Server) Drain() <-chan struct{} {
	s.stopAccepting()
	for _, c := range s.conns() {
		c.end()
	}
	return s.running.Close()
}

// Close breaks all connections, and waits for their goroutines.
func (s *Server) Close() {
	s.cancel()
	for _, c := range s.conns() {
		_ = c.raw.Close()
	}
	<-s.running.Close()
	s.writers.Close()
}

// Commands returns how many times each command was received, omitting zero counts.
func (s *Server) Commands() map[string]uint64 {
	counts := make(map[string]uint64)
	for row, count := range s.received {
		if n := count.Load(); n > 0 {
			counts[row.Name] = n
		}
	}
	return counts
}
