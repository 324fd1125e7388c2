package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/ringd/ringd/ring"
)

// fakeNet connects the members of a test without sockets.
type fakeNet struct {
	mu struct {
		sync.Mutex
		hosts   map[string]*fakeTransport
		cut     map[string]bool       // hosts that are cut off from the rest, but reach each other
		conns   map[string][]net.Conn // of the log, by both addresses
		names   map[string][]string   // of several addresses; the lookup of a name without any fails
		scripts map[string]script     // answer in place of a member
	}
}

func newFakeNet() *fakeNet {
	f := new(fakeNet)
	f.mu.hosts, f.mu.cut, f.mu.conns = make(map[string]*fakeTransport), make(map[string]bool), make(map[string][]net.Conn)
	f.mu.names, f.mu.scripts = make(map[string][]string), make(map[string]script)
	return f
}

func (f *fakeNet) setCut(addr string, cut bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.cut[addr] = cut
}

// sever closes the connections of a member for the log.
func (f *fakeNet) sever(addr string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.mu.conns[addr] {
		_ = c.Close()
	}
	delete(f.mu.conns, addr)
}

// fakeTransport is the Transport of one member.
type fakeTransport struct {
	net  *fakeNet
	addr string
	node *Node

	mu struct {
		sync.Mutex
		listener *fakeListener // nil until RaftConns
		heard    map[ring.MemberID]uint64
	}
}

// fakeListener accepts the connections for one log.
type fakeListener struct {
	log    string
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

var errDown = errors.New("nobody listens there")

func (f *fakeNet) find(from, to string) (*fakeTransport, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	h := f.mu.hosts[to]
	if h == nil || f.mu.cut[from] != f.mu.cut[to] {
		return nil, errDown
	}
	return h, nil
}

// Lookup implements Transport.
func (w *fakeTransport) Lookup(_ context.Context, addr string) ([]string, error) {
	w.net.mu.Lock()
	defer w.net.mu.Unlock()
	if addrs, ok := w.net.mu.names[addr]; ok {
		if len(addrs) == 0 {
			return nil, errors.New("no such host")
		}
		return slices.Clone(addrs), nil
	}
	return []string{addr}, nil
}

// Call implements Transport.
func (w *fakeTransport) Call(ctx context.Context, addr, kind string, body []byte) ([]byte, error) {
	w.net.mu.Lock()
	scripted := w.net.mu.scripts[addr]
	w.net.mu.Unlock()
	if scripted != nil {
		return scripted.call(ctx, kind, body)
	}
	h, err := w.net.find(w.addr, addr)
	if err != nil {
		return nil, err
	}
	return h.node.HandleCall(ctx, kind, body)
}

// DialRaft implements Transport.
func (w *fakeTransport) DialRaft(ctx context.Context, id ring.MemberID, addr, log string) (net.Conn, error) {
	h, err := w.net.find(w.addr, addr)
	if err != nil {
		return nil, err
	}
	if h.node.ID() != id {
		return nil, errors.New("another member is there")
	}
	if outdated(w.node, h.node) || outdated(h.node, w.node) {
		return nil, errors.New("refused: an earlier start")
	}
	h.mu.Lock()
	l := h.mu.listener
	h.mu.Unlock()
	if l == nil {
		return nil, errDown
	}
	if l.log != log {
		return nil, fmt.Errorf("%w: %q, not %q", ErrOtherLog, l.log, log)
	}
	mine, theirs := net.Pipe()
	select {
	case l.conns <- theirs:
		w.net.mu.Lock()
		for _, a := range []string{w.addr, addr} {
			w.net.mu.conns[a] = append(w.net.mu.conns[a], mine)
		}
		w.net.mu.Unlock()
		return mine, nil
	case <-l.closed:
		err = errDown
	case <-ctx.Done():
		err = ctx.Err()
	}
	_, _ = mine.Close(), theirs.Close()
	return nil, err
}

// outdated reports whether a member refuses another one, because it knows of a later start of it.
func outdated(n, by *Node) bool {
	s := by.State()
	return s != nil && n.Starts() < s.Members[n.ID()].Starts
}

// LastStart implements Transport.
func (w *fakeTransport) LastStart(id ring.MemberID) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.heard[id]
}

// RaftConns implements Transport.
func (w *fakeTransport) RaftConns(log string) net.Listener {
	l := &fakeListener{log: log, conns: make(chan net.Conn), closed: make(chan struct{})}
	w.mu.Lock()
	before := w.mu.listener
	w.mu.listener = l
	w.mu.Unlock()
	if before != nil {
		_ = before.Close()
	}
	return l
}

// Close closes the listener.
func (w *fakeTransport) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.listener == nil {
		return nil
	}
	return w.mu.listener.Close()
}

// Accept implements net.Listener.
func (l *fakeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *fakeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *fakeListener) Addr() net.Addr { return new(net.TCPAddr) }
