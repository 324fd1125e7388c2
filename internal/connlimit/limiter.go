package connlimit

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/clock"
)

// Kind is what a connection is used for.
type Kind uint8

// The kinds of connections.
const (
	Unused Kind = iota // no request is under way, and perhaps there never was one
	Client
	Member
	Kinds
)

// String returns the kind as metrics and logs name it.
func (k Kind) String() string { return [...]string{"unused", "client", "member"}[k] }

const (
	// sweepEvery is the least time between two searches for connections that have ended: with ten
	// thousand of them a search takes a millisecond.
	sweepEvery = 100 * time.Millisecond
	// reportEvery is the least time between two calls of Config.Full for one kind.
	reportEvery = time.Minute
)

// Config describes a Limiter.
type Config struct {
	// Most is the maximum number of connections of each kind. Most[Unused] must be at least 1.
	Most [Kinds]int
	// Full is called when the limit of a kind made the Limiter refuse or close a connection. It is called at most
	// once a minute for each kind.
	Full func(Kind)
}

// Limiter counts and limits the connections of one listener. It is safe for concurrent use.
type Limiter struct {
	config Config

	mu struct {
		sync.Mutex
		// conns has the accepted connections by their remote addresses. Some may have ended.
		conns map[netip.AddrPort]*conn
		// byKind has the same connections, the oldest first.
		byKind   [Kinds]list.List
		refused  [Kinds]uint64
		swept    [Kinds]time.Time
		reported [Kinds]time.Time
	}
}

// conn is an accepted connection. The server gets the *net.TCPConn itself and no wrapper, because gRPC keeps a
// read buffer for each connection of another type.
type conn struct {
	*net.TCPConn
	from    netip.AddrPort
	kind    Kind
	element *list.Element // in byKind[kind]
}

// New returns a Limiter without connections.
func New(c Config) *Limiter {
	l := &Limiter{config: c}
	l.mu.conns = make(map[netip.AddrPort]*conn)
	return l
}

// Listen returns a listener whose connections are added as they are accepted.
func (l *Limiter) Listen(inner net.Listener) net.Listener { return listener{inner, l} }

type listener struct {
	net.Listener
	limiter *Limiter
}

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.limiter.Add(c)
	}
	return c, err
}

// Add adds an accepted connection as Unused. If there are too many unused connections, Add closes the oldest.
// It ignores connections that are not TCP, such as the in-memory connections of tests.
func (l *Limiter) Add(accepted net.Conn) {
	tcp, ok := accepted.(*net.TCPConn)
	if !ok {
		return
	}
	from := AddressOf(tcp.RemoteAddr())
	l.mu.Lock()
	if before := l.mu.conns[from]; before != nil {
		l.removeLocked(before) // it has ended: otherwise its address could not be in use again
	}
	var oldest *conn
	if !l.hasRoomLocked(Unused) {
		oldest = l.mu.byKind[Unused].Front().Value.(*conn)
		l.removeLocked(oldest)
	}
	c := &conn{TCPConn: tcp, from: from}
	l.mu.conns[from] = c
	c.element = l.mu.byKind[Unused].PushBack(c)
	l.mu.Unlock()
	if oldest != nil {
		_ = oldest.Close()
		l.refuse(Unused)
	}
}

// Use sets the kind of the connection with the given remote address. It returns false if that kind has reached
// its limit. A Client or Member connection can only become Unused: for any other kind, Use returns true and
// changes nothing.
func (l *Limiter) Use(from netip.AddrPort, kind Kind) bool {
	l.mu.Lock()
	c := l.mu.conns[from]
	if c == nil || c.kind == kind || c.kind != Unused && kind != Unused {
		l.mu.Unlock()
		return true
	}
	room := kind == Unused || l.hasRoomLocked(kind)
	if room {
		l.mu.byKind[c.kind].Remove(c.element)
		c.kind, c.element = kind, l.mu.byKind[kind].PushBack(c)
	}
	l.mu.Unlock()
	if !room {
		l.refuse(kind)
	}
	return room
}

// refuse counts a connection that was refused, or closed to make room, and calls Config.Full if that is due.
func (l *Limiter) refuse(kind Kind) {
	l.mu.Lock()
	l.mu.refused[kind]++
	now := clock.Now()
	due := now.Sub(l.mu.reported[kind]) >= reportEvery
	if due {
		l.mu.reported[kind] = now
	}
	l.mu.Unlock()
	if due {
		l.config.Full(kind)
	}
}

// hasRoomLocked reports whether there is room for one more connection of a kind.
func (l *Limiter) hasRoomLocked(kind Kind) bool {
	all, most := &l.mu.byKind[kind], l.config.Most[kind]
	if now := clock.Now(); all.Len() >= most && now.Sub(l.mu.swept[kind]) >= sweepEvery {
		l.mu.swept[kind] = now
		l.sweepLocked(kind)
	}
	return all.Len() < most
}

// sweepLocked removes the connections of a kind that have ended.
func (l *Limiter) sweepLocked(kind Kind) {
	for e := l.mu.byKind[kind].Front(); e != nil; {
		c := e.Value.(*conn)
		e = e.Next()
		if c.ended() {
			l.removeLocked(c)
		}
	}
}

func (l *Limiter) removeLocked(c *conn) {
	delete(l.mu.conns, c.from)
	l.mu.byKind[c.kind].Remove(c.element)
}

// ended reports whether the server has closed the connection.
func (c *conn) ended() bool {
	raw, err := c.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// Open returns how many connections of a kind are open.
func (l *Limiter) Open(kind Kind) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sweepLocked(kind)
	return l.mu.byKind[kind].Len()
}

// Refused returns how many connections of a kind were refused, or closed to make room, so far.
func (l *Limiter) Refused(kind Kind) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.refused[kind]
}

// AddressOf returns the address by which a Limiter knows a connection.
func AddressOf(remote net.Addr) netip.AddrPort {
	tcp, ok := remote.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	p := tcp.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap(), p.Port())
}
