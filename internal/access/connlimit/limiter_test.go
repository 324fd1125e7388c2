package connlimit

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// server accepts connections of this process, as limited.
type server struct {
	*Limiter
	net.Listener
	full [Kinds]atomic.Int32 // calls of Config.Full
}

func newServer(t *testing.T, most [Kinds]int) *server {
	t.Helper()
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := new(server)
	s.Limiter = New(Config{Most: most, Full: func(k Kind, _ netip.Addr) { s.full[k].Add(1) }})
	s.Listener = s.Limiter.Listen(inner)
	t.Cleanup(func() { _ = s.Listener.Close() })
	return s
}

// connect returns both ends of a new connection.
func (s *server) connect(t *testing.T) (ours, theirs net.Conn) {
	t.Helper()
	return s.connectFrom(t, 1)
}

// connectFrom is like connect, for a client at 127.0.0.host.
func (s *server) connectFrom(t *testing.T, host byte) (ours, theirs net.Conn) {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, host)}}
	theirs, err := dialer.Dial("tcp", s.Addr().String())
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Skip("loopback has only one address here")
	}
	if err == nil {
		ours, err = s.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = ours.Close(), theirs.Close() })
	return ours, theirs
}

func (s *server) use(c net.Conn, k Kind) bool { return s.Use(AddressOf(c.RemoteAddr()), k) }

// ended reports whether the server has closed the connection, as its client sees it.
func ended(theirs net.Conn) bool {
	_ = theirs.SetReadDeadline(time.Now().Add(5 * time.Second)) // it ends at once, or never
	_, err := theirs.Read(make([]byte, 1))
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

func TestUnusedGiveWay(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 3, Client: 1, Member: 1})
	used, _ := s.connect(t)
	if !s.use(used, Client) {
		t.Fatal("the first client is refused")
	}
	var clients []net.Conn
	for range 10 {
		_, theirs := s.connect(t)
		clients = append(clients, theirs)
	}
	for i, c := range clients[:7] {
		if !ended(c) {
			t.Errorf("unused connection %d is open beside newer ones", i)
		}
	}
	if n := s.Open(Unused); n != 3 {
		t.Errorf("%d unused connections are open, and may be 3", n)
	}
	if _, err := used.Write([]byte("x")); err != nil {
		t.Errorf("the one that is used: %v", err)
	}
	member, _ := s.connect(t)
	if !s.use(member, Member) {
		t.Error("a member is refused for what others have")
	}
	if n := s.full[Unused].Load(); n != 1 || s.Refused(Unused) != 8 {
		t.Errorf("told %d times of %d connections that gave way", n, s.Refused(Unused))
	}
}

func TestClientsAreRefused(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 10, Client: 2, Member: 1})
	first, _ := s.connect(t)
	second, _ := s.connect(t)
	third, _ := s.connect(t)
	if !s.use(first, Client) || !s.use(second, Client) || !s.use(first, Client) {
		t.Fatal("refused below the limit")
	}
	if s.use(third, Client) || s.Refused(Client) != 1 || s.full[Client].Load() != 1 {
		t.Error("there is one client more than there may be")
	}
	if n := s.Open(Client); n != 2 {
		t.Errorf("%d clients", n)
	}
	_ = first.Close()
	if n := s.Open(Client); n != 1 {
		t.Errorf("%d clients after one has gone", n)
	}
	if !s.use(third, Client) {
		t.Error("refused although another has gone")
	}
	if !s.use(second, Unused) || s.Open(Unused) != 1 || s.Open(Client) != 1 {
		t.Error("one that is not used any more counts as a client")
	}
}

func (s *server) wantOpen(t *testing.T, want [Kinds]int) {
	t.Helper()
	if got := [Kinds]int{s.Open(Unused), s.Open(Client), s.Open(Member)}; got != want {
		t.Errorf("open connections by kind: %v, want %v", got, want)
	}
}

// A used connection keeps its kind, and a refused one stays unused. A connection can always become unused,
// and is then the last to be closed.
func TestChangesOfKind(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 1, Client: 1, Member: 1})
	first, _ := s.connect(t)
	if !s.use(first, Member) || !s.use(first, Client) {
		t.Error("a member's request is refused")
	}
	second, _ := s.connect(t)
	if s.use(second, Member) || s.Refused(Member) != 1 {
		t.Error("a second member is not refused")
	}
	s.wantOpen(t, [Kinds]int{Unused: 1, Member: 1})
	s.use(first, Unused)
	s.wantOpen(t, [Kinds]int{Unused: 2})
	s.connect(t)
	if _, err := first.Write([]byte("x")); err != nil {
		t.Errorf("the connection that was used last: %v", err)
	}
}

// Closed connections make room without a call of Open, even while refused requests keep coming. They are forgotten.
func TestClosedConnectionsMakeRoom(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 5, Client: 3})
	var conns [5]net.Conn
	for i := range conns {
		conns[i], _ = s.connect(t)
	}
	synctest.Test(t, func(t *testing.T) {
		for _, c := range conns {
			s.use(c, Client)
		}
		_, _ = conns[1].Close(), conns[2].Close()
		for range 2 {
			time.Sleep(sweepEvery / 2)
			s.use(conns[3], Member) // a search among the members must not delay the search among the clients
			s.use(conns[3], Client)
		}
		if !s.use(conns[4], Client) || len(s.mu.conns) != 3 {
			t.Errorf("closed connections still count; the limiter knows %d", len(s.mu.conns))
		}
		s.wantOpen(t, [Kinds]int{Client: 3})
	})
}

// Lasting refusals are reported once a minute for each kind.
func TestFullIsReportedAgain(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 1})
	c, _ := s.connect(t)
	synctest.Test(t, func(t *testing.T) {
		for range 5 {
			s.use(c, Client)
			s.use(c, Member)
			time.Sleep(reportEvery / 2)
		}
		if clients, members := s.full[Client].Load(), s.full[Member].Load(); clients != 3 || members != 3 {
			t.Errorf("%d reports of clients and %d of members, want 3 each", clients, members)
		}
	})
}

// A connection replaces an earlier one from the same address. Connections that are not TCP are not limited.
func TestAddresses(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 1, Client: 1})
	c, _ := s.connect(t)
	s.use(c, Client)
	s.Add(c)
	pipe, _ := net.Pipe()
	s.Add(pipe)
	if !s.use(pipe, Member) {
		t.Error("an in-memory connection is refused")
	}
	s.wantOpen(t, [Kinds]int{Unused: 1})
	if got := AddressOf(&net.TCPAddr{IP: net.ParseIP("::ffff:127.0.0.1"), Port: 1}); got.String() != "127.0.0.1:1" {
		t.Errorf("an IPv4 client of an IPv6 listener has the address %v", got)
	}
	_ = s.Close()
	if _, err := s.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a closed listener returns %v", err)
	}
}

func TestOneHostDisplacesOnlyItself(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 3})
	other, _ := s.connectFrom(t, 2)
	for range 10 {
		s.connectFrom(t, 3)
	}
	if _, err := other.Write([]byte("x")); err != nil || s.Open(Unused) != 3 {
		t.Errorf("%d connections are open, and that of the other host says %v", s.Open(Unused), err)
	}
}

func TestLimitPerHost(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 10, Client: 10})
	s.config.PerHost[Client] = 1
	try := func(what string, host byte, want bool) net.Conn {
		c, _ := s.connectFrom(t, host)
		if got := s.use(c, Client); got != want {
			t.Errorf("%s is admitted: %v", what, got)
		}
		return c
	}
	first := try("the first of a host", 2, true)
	try("the second of that host", 2, false)
	try("the first of another host", 3, true)
	try("the first of the server's host", 1, true)
	try("the second of the server's host", 1, true)
	_ = first.Close()
	if n := s.Open(Client); n != 3 {
		t.Errorf("%d clients are left, want 3", n)
	}
	try("one in the place of the first", 2, true)
}

func TestUsersShareOnlyTheReserve(t *testing.T) {
	s := newServer(t, [Kinds]int{Unused: 9, Client: 64})
	for user, want := range []int{60, 2, 1, 1, 0} {
		got := 0
		for ; got <= want; got++ {
			c, _ := s.connect(t)
			if !s.UseAs(AddressOf(c.RemoteAddr()), Client, strconv.Itoa(user), func() bool { return false }) {
				break
			}
		}
		if got != want {
			t.Errorf("user %d got %d connections, want %d", user, got, want)
		}
	}
}
