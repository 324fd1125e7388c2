package connlimit

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// Kind is what a connection is used for.
type Kind uint8

// The kinds of connections.
const (
	Unused Kind = iota // no request is in flight, and perhaps there never was one
	Client
	Member
	API // a client of the HTTP API, as opposed to the web page or the metrics on the same port
	Kinds
)

// String returns the name of k used in metrics and logs.
func (k Kind) String() string { return [...]string{"unused", "client", "member", "api"}[k] }

const (
	// sweepEvery is the minimum interval between scans for closed connections. Scanning ten thousand
	// connections takes a millisecond.
	sweepEvery = 100 * time.Millisecond
	// reportEvery is the minimum interval between calls of Config.Full for one kind.
	reportEvery = time.Minute
)

// Config describes a Limiter.
type Config struct {
	// Most is the maximum number of connections of each kind. Most[Unused] must be at least 1.
	Most [Kinds]int
	// PerHost is the maximum number of connections of each kind but Unused from one IP address; 0
	// is no limit. It does not apply to the server's own address, which may be that of a proxy for
	// all clients.
	PerHost [Kinds]int
	// Full is called when a limit made the Limiter refuse or close a connection from a host. It is
	// called at most once a minute for each kind.
	Full func(kind Kind, host netip.Addr)
}

// Limiter counts and limits the connections of one listener. It is safe for concurrent use.
type Limiter struct {
	config Config

	mu struct {
		sync.Mutex
		// conns has the accepted connections by their remote addresses. Some may already be closed.
		conns map[netip.AddrPort]*conn
		// byKind lists the connections of each kind, oldest first.
		byKind [Kinds]list.List
		// byHost counts the connections by host and kind. Entries are deleted when they reach zero.
		byHost map[hostKind]int
		// byUser is the same by user.
		byUser   map[userKind]int
		refused  [Kinds]uint64
		swept    [Kinds]time.Time
		reported [Kinds]time.Time
	}
}

// conn is an accepted connection. The server gets the *net.TCPConn itself rather than this wrapper,
// because gRPC and package rawsock apply their socket handling only to that type.
type conn struct {
	*net.TCPConn
	from    netip.AddrPort
	kind    Kind
	user    string        // empty before a login
	element *list.Element // in byKind[kind]
	opened  time.Time
}

// hostKind stands for the connections of one kind from one IP address.
type hostKind struct {
	host netip.Addr
	kind Kind
}

// New returns a Limiter without connections.
func New(c Config) *Limiter {
	l := &Limiter{config: c}
	l.mu.conns = make(map[netip.AddrPort]*conn)
	l.mu.byHost = make(map[hostKind]int)
	l.mu.byUser = make(map[userKind]int)
	return l
}

// Listen returns a listener that calls l.Add for each connection that it accepts.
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

// Add adds an accepted connection as Unused. If there are too many unused connections, Add closes one.
// It ignores connections that are not TCP, such as the in-memory connections of tests.
func (l *Limiter) Add(accepted net.Conn) {
	tcp, ok := accepted.(*net.TCPConn)
	if !ok {
		return
	}
	from := AddressOf(tcp.RemoteAddr())
	opened := lastSend(tcp)
	l.mu.Lock()
	if before := l.mu.conns[from]; before != nil {
		l.removeLocked(before) // the old connection must be closed, since its address is being reused
	}
	c := &conn{TCPConn: tcp, from: from, opened: opened}
	var oldest *conn
	if !l.hasCapacityLocked(c, Unused, false) {
		oldest = l.evictionCandidateLocked()
		l.removeLocked(oldest)
	}
	l.insertLocked(c, Unused)
	l.mu.Unlock()
	if oldest != nil {
		_ = oldest.Close()
		l.refuse(Unused, oldest.from.Addr())
	}
}

// evictionCandidateLocked returns the oldest unused connection of the host that has the most of them.
func (l *Limiter) evictionCandidateLocked() (spare *conn) {
	most := 0
	for e := l.mu.byKind[Unused].Front(); e != nil; e = e.Next() {
		c := e.Value.(*conn)
		if n := l.mu.byHost[hostKind{c.from.Addr(), Unused}]; n > most {
			spare, most = c, n
		}
	}
	return spare
}

// Use sets the kind of the connection with the given remote address. It returns false if that kind
// has reached a limit. Only changes from or to Unused take effect. Use ignores any other change,
// such as from Client to Member, and returns true.
func (l *Limiter) Use(from netip.AddrPort, kind Kind) bool { return l.UseAs(from, kind, "", nil) }

// tryToUse sets the user of a connection, and its kind if the limits allow that. The user's share
// applies only if withShare is set.
func (l *Limiter) tryToUse(from netip.AddrPort, kind Kind, user string, withShare bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.mu.conns[from]
	if c == nil {
		return true
	}
	if user != "" && user != c.user {
		l.removeLocked(c)
		c.user = user
		l.insertLocked(c, c.kind)
	}
	if c.kind == kind || (c.kind != Unused && kind != Unused) {
		return true
	}
	if kind != Unused && !l.hasCapacityLocked(c, kind, withShare) {
		return false
	}
	l.removeLocked(c)
	l.insertLocked(c, kind)
	return true
}

// refuse counts a connection that was refused, or closed to make room, and calls Config.Full if that is due.
func (l *Limiter) refuse(kind Kind, host netip.Addr) {
	l.mu.Lock()
	l.mu.refused[kind]++
	now := clock.Now()
	due := now.Sub(l.mu.reported[kind]) >= reportEvery
	if due {
		l.mu.reported[kind] = now
	}
	l.mu.Unlock()
	if due {
		l.config.Full(kind, host)
	}
}

// hasCapacityLocked reports whether c can be added to the connections of the given kind without exceeding a
// limit.
func (l *Limiter) hasCapacityLocked(c *conn, kind Kind, withShare bool) bool {
	fits := func() bool { return !l.isFullLocked(c, kind) && (!withShare || l.hasShareLocked(c, kind)) }
	if now := clock.Now(); !fits() && now.Sub(l.mu.swept[kind]) >= sweepEvery {
		l.mu.swept[kind] = now
		l.sweepLocked(kind)
	}
	return fits()
}

// isFullLocked reports whether the given kind has reached its limit, in total or for c's host. The
// counts may still include closed connections.
func (l *Limiter) isFullLocked(c *conn, kind Kind) bool {
	if l.mu.byKind[kind].Len() >= l.config.Most[kind] {
		return true
	}
	host, most := c.from.Addr(), l.config.PerHost[kind]
	return most > 0 && l.mu.byHost[hostKind{host, kind}] >= most && host != AddressOf(c.LocalAddr()).Addr()
}

// sweepLocked removes the closed connections of the given kind.
func (l *Limiter) sweepLocked(kind Kind) {
	for e := l.mu.byKind[kind].Front(); e != nil; {
		c := e.Value.(*conn)
		e = e.Next()
		if c.ended() {
			l.removeLocked(c)
		}
	}
}

func (l *Limiter) insertLocked(c *conn, kind Kind) {
	l.mu.conns[c.from] = c
	c.kind = kind
	c.element = l.mu.byKind[kind].PushBack(c)
	l.mu.byHost[hostKind{c.from.Addr(), kind}]++
	l.mu.byUser[userKind{c.user, kind}]++
}

func (l *Limiter) removeLocked(c *conn) {
	decrement(l.mu.byHost, hostKind{c.from.Addr(), c.kind})
	decrement(l.mu.byUser, userKind{c.user, c.kind})
	delete(l.mu.conns, c.from)
	l.mu.byKind[c.kind].Remove(c.element)
}

func decrement[K comparable](counts map[K]int, key K) {
	counts[key]--
	if counts[key] == 0 {
		delete(counts, key)
	}
}

// ended reports whether the server has closed the connection.
func (c *conn) ended() bool {
	raw, err := c.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// Open returns how many connections of the given kind are open.
func (l *Limiter) Open(kind Kind) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sweepLocked(kind)
	return l.mu.byKind[kind].Len()
}

// Addresses returns the remote addresses of the open connections of the given kind.
func (l *Limiter) Addresses(kind Kind) (all []netip.AddrPort) {
	for _, c := range l.open(kind) {
		all = append(all, c.from)
	}
	return all
}

// CloseAll closes the connections of the given kind.
func (l *Limiter) CloseAll(kind Kind) {
	for _, c := range l.open(kind) {
		_ = c.Close()
	}
}

func (l *Limiter) open(kind Kind) (all []*conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sweepLocked(kind)
	for e := l.mu.byKind[kind].Front(); e != nil; e = e.Next() {
		all = append(all, e.Value.(*conn))
	}
	return all
}

// Refused returns how many connections of the given kind were refused, or closed to make room, so far.
func (l *Limiter) Refused(kind Kind) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.refused[kind]
}

// AddressOf converts a remote address to the form that a Limiter uses to identify a connection.
func AddressOf(remote net.Addr) netip.AddrPort {
	tcp, ok := remote.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	p := tcp.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap(), p.Port())
}
