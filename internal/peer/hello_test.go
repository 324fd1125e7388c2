package peer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/ring"
)

func TestRefusals(t *testing.T) {
	other := id(3)
	for _, test := range []struct {
		name   string
		a, b   func(*Config) // the dialer, and who is dialed
		resets bool          // whether b has seen a later start of a
		want   string
		byB    bool // whether b is who refuses
	}{
		{name: "another cluster", b: func(c *Config) { c.ClusterID = func() string { return "c2" } }, want: "is of cluster c1", byB: true},
		{name: "not joined", a: func(c *Config) { c.ClusterID = func() string { return "" } }, want: "has not joined a cluster yet", byB: true},
		{name: "peer not joined", b: func(c *Config) { c.ClusterID = func() string { return "" } }, want: "has not joined a cluster yet", byB: true},
		{name: "moved", b: func(c *Config) { c.Self = other }, want: "the address has moved", byB: true},
		{name: "older start", resets: true, want: "older copy, or an older process", byB: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			var n network
			a := startMember(t, &n, 1, echo{}, test.a)
			b := startMember(t, &n, 2, echo{}, test.b)
			n.set(id(2), b.addr)
			if test.resets {
				b.hears(t, 1, 2)
			}
			o := get(t, a.ask(2, 0, store(1), time.Time{}))
			if !errors.Is(o.err, ErrRefused) || !errors.Is(o.err, ErrUnreachable) || MayHaveArrived(o.err) || !strings.Contains(o.err.Error(), test.want) {
				t.Fatalf("outcome: %v", o.err)
			}
			if s := a.statsOf(2); !strings.Contains(s.Problem, test.want) {
				t.Errorf("problem: %q", s.Problem)
			}
			if got := b.refused.reason(id(1)); !strings.Contains(got, test.want) {
				t.Errorf("the other side says %q", got)
			}
			// Many attempts, said once.
			before := n.asked.Load()
			eagerly.Until(t, "it is tried again", func() bool { return n.asked.Load() > before+10 })
			if n := a.log.count("no connection to peer"); n != 1 {
				t.Errorf("logged %d times by the dialer", n)
			}
			if n := b.log.count("refused a peer's connection"); n != 1 {
				t.Errorf("logged %d times by the dialed", n)
			}
		})
	}
}

// The dialer, too, refuses an older start, and does not take it for newer.
func TestDialerRefusesOlderStart(t *testing.T) {
	var n network
	a := startMember(t, &n, 1, echo{}, nil)
	b := startMember(t, &n, 2, echo{}, nil)
	a.hears(t, 2, 5)
	o := get(t, a.ask(2, 0, store(1), time.Time{}))
	if !errors.Is(o.err, ErrRefused) || !strings.Contains(o.err.Error(), "start 1, but start 5") {
		t.Errorf("outcome: %v", o.err)
	}
	b.start.Store(5)
	eagerly.Until(t, "start 5 is let in", func() bool { return get(t, a.ask(2, 0, store(1), time.Time{})).err == nil })
	if a.LastStart(id(2)) != 5 || b.LastStart(id(1)) != 1 {
		t.Errorf("last starts %d and %d", a.LastStart(id(2)), b.LastStart(id(1)))
	}
}

// A start that is agreed on counts like one that was heard, whoever dials, but may be news to
// the member itself: nobody is told to stop it.
func TestNoStreamsBelowTheAgreedStart(t *testing.T) {
	var n network
	var agreed atomic.Uint64
	agreed.Store(2)
	a := startMember(t, &n, 1, echo{}, func(c *Config) {
		c.AgreedStarts = func(ring.MemberID) uint64 { return agreed.Load() }
	})
	b := startMember(t, &n, 2, echo{}, nil)
	within, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	a.RaftConns("")
	listener := b.RaftConns("")
	go listener.Accept()
	_, dialed := a.DialRaft(within, b.addr, "")
	_, accepted := b.DialRaft(within, a.addr, "")
	for name, err := range map[string]error{
		"dialed":        get(t, a.ask(2, 0, store(1), time.Time{})).err,
		"accepted":      get(t, b.ask(1, 0, store(1), time.Time{})).err,
		"raft dialed":   dialed,
		"raft accepted": accepted,
	} {
		if !errors.Is(err, ErrUnreachable) || errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "start 2 is recorded") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if a.LastStart(id(2)) != 0 {
		t.Errorf("start %d was heard", a.LastStart(id(2)))
	}
	b.start.Store(2)
	eagerly.Until(t, "start 2 is let in", func() bool {
		return get(t, a.ask(2, 0, store(1), time.Time{})).err == nil && get(t, b.ask(1, 0, store(1), time.Time{})).err == nil
	})
}

// A new start ends the streams of the one before.
func TestNewerStartEndsOlderStreams(t *testing.T) {
	var n network
	b := startMember(t, &n, 2, echo{}, nil)
	older := rawExchange(t, b, 1, 2, 3)
	if _, err := older.Recv(); err != nil {
		t.Fatal(err)
	}
	newer := rawExchange(t, b, 1, 2, 4)
	if _, err := newer.Recv(); err != nil {
		t.Fatal(err)
	}
	_, err := older.Recv()
	if err := fromStatus(err); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "start 4 since") {
		t.Errorf("the older ended with %v", err)
	}
}

// plain is good for what needs no more of a Transport than its configuration.
var plain = &Transport{config: DefaultConfig()}

func TestMalformedHello(t *testing.T) {
	self, to := id(1), id(2)
	good := func() *peerpb.Hello {
		return &peerpb.Hello{ClusterId: "c1", Member: self[:], To: to[:], StartCount: 1, WireMin: 1, WireMax: wire.VersionMax + 1}
	}
	for name, test := range map[string]struct {
		change  func(*peerpb.Hello)
		refused bool
	}{
		"short member id":  {change: func(h *peerpb.Hello) { h.Member = h.Member[:15] }},
		"no member id":     {change: func(h *peerpb.Hello) { h.Member = nil }},
		"zero member id":   {change: func(h *peerpb.Hello) { h.Member = make([]byte, 16) }},
		"long to":          {change: func(h *peerpb.Hello) { h.To = make([]byte, 17) }},
		"capabilities":     {change: func(h *peerpb.Hello) { h.Capabilities = make([]string, 65) }},
		"too new":          {change: func(h *peerpb.Hello) { h.WireMin = wire.VersionMax + 1 }, refused: true},
		"no wire versions": {change: func(h *peerpb.Hello) { h.WireMin, h.WireMax = 0, 0 }, refused: true},
	} {
		h := good()
		test.change(h)
		_, err := plain.parseHello(h)
		if errors.Is(err, ErrRefused) != test.refused || errors.Is(err, wire.ErrMalformed) == test.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := plain.parseHello(nil); !errors.Is(err, wire.ErrMalformed) {
		t.Errorf("none: %v", err)
	}
	if h, err := plain.parseHello(good()); err != nil || h.wire != wire.VersionMax || h.member != self || h.to != to {
		t.Errorf("good: %+v, %v", h, err)
	}
}

func TestOldReleaseIsRefusedWithTheUpgradeStep(t *testing.T) {
	old := id(1)
	_, err := plain.parseHello(&peerpb.Hello{Member: old[:], WireMin: 4, WireMax: 10})
	if want := "refused: member " + old.String() + " runs a release older than 0.8: " + version.UpgradeStep; fmt.Sprint(err) != want {
		t.Errorf("its hello gets: %v", err)
	}
	const answer = "member 2 speaks versions 11 to 12 of the protocol between members, and this one 4 to 10: upgrade the older one first"
	err = fromStatus(status.Error(codes.FailedPrecondition, answer))
	if !errors.Is(err, version.ErrOldRelease) || !needsOperator(err) || !strings.HasSuffix(err.Error(), version.UpgradeStep) {
		t.Errorf("its answer becomes: %v", err)
	}
	if err := fromStatus(toStatus(refuse(answer))); errors.Is(err, version.ErrOldRelease) {
		t.Errorf("the same words from a later release become: %v", err)
	}
}

// Any bytes in place of a hello are accepted, refused, or found to be malformed.
func FuzzHello(f *testing.F) {
	f.Add(greeting(nil)[1+headerBytes:])
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame peerpb.Frame
		if proto.Unmarshal(b, &frame) != nil {
			return
		}
		if _, err := plain.parseHello(frame.GetHello()); err != nil && !errors.Is(err, wire.ErrMalformed) && !errors.Is(err, ErrRefused) {
			t.Fatal(err)
		}
	})
}

// A member that speaks less than it could is as one of an earlier release, both
// ways, and members tell each other what they are capable of.
func TestLowerWireMax(t *testing.T) {
	var n network
	earlier := func(c *Config) { c.WireMax = wire.VersionMin }
	a := startMember(t, &n, 1, echo{}, func(c *Config) { c.Capabilities = []string{"moves"} })
	b := startMember(t, &n, 2, echo{}, earlier)
	for _, m := range []*member{a, b} {
		other := 3 - m.config.Self[15]
		if o := get(t, m.ask(other, 0, store(1), time.Time{})); o.err != nil {
			t.Errorf("from %d: %v", m.config.Self[15], o.err)
		}
		if s := m.statsOf(other); s.WireVersion != wire.VersionMin || s.Problem != "" || slices.Contains(s.Capabilities, "moves") != (m == b) {
			t.Errorf("%d about the other: %+v", m.config.Self[15], s)
		}
	}
}

func TestWireMaxOutOfRange(t *testing.T) {
	for _, version := range []uint32{wire.VersionMin - 1, wire.VersionMax + 1} {
		var n network
		good := startMember(t, &n, 1, echo{}, nil).config
		good.WireMax = version
		if _, err := New(good); err == nil || !strings.Contains(err.Error(), "WireMax") {
			t.Errorf("%d: %v", version, err)
		}
	}
}

// Frames that make no sense end the stream with a reason, and nothing else.
func TestMalformedFramesEndTheStream(t *testing.T) {
	for name, frame := range map[string]*peerpb.Frame{
		"second hello": {Hello: &peerpb.Hello{}},
		"an answer":    {Envelopes: []*peerpb.Envelope{{Id: 1, Message: &peerpb.Envelope_StoreAnswer{StoreAnswer: &peerpb.StoreAnswer{}}}}},
		"no id":        {Envelopes: []*peerpb.Envelope{{Message: &peerpb.Envelope_Read{Read: &peerpb.Read{Key: emptyKey}}}}},
		"no message":   {Envelopes: []*peerpb.Envelope{{Id: 1}}},
		"bad key":      {Envelopes: []*peerpb.Envelope{{Id: 1, Message: &peerpb.Envelope_Read{Read: &peerpb.Read{Key: []byte{9}}}}}},
	} {
		var n network
		b := startMember(t, &n, 2, echo{}, nil)
		stream := rawExchange(t, b, 1, 2, 1)
		if err := stream.Send(frame); err != nil {
			t.Fatal(err)
		}
		_, err := stream.Recv() // its hello
		for err == nil {
			_, err = stream.Recv()
		}
		if !strings.Contains(err.Error(), wire.ErrMalformed.Error()) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHelloThatDoesNotCome(t *testing.T) {
	var n network
	b := startMember(t, &n, 2, echo{}, func(c *Config) { c.DialTimeout = 20 * time.Millisecond })
	dialer := b.config
	dialer.DialTimeout = patience
	conn, err := dialer.connTo(ring.MemberID{}, b.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	stream, err := peerpb.NewPeerClient(conn).Exchange(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err == nil || !strings.Contains(err.Error(), errNoHello.Error()) {
		t.Errorf("ended with %v", err)
	}
	// Nor does a dialer wait for ever.
	n.set(id(2), silentServer(t))
	a := startMember(t, &n, 1, echo{}, func(c *Config) { c.DialTimeout = 20 * time.Millisecond })
	if o := get(t, a.ask(2, 0, store(1), time.Time{})); !errors.Is(o.err, ErrUnreachable) || MayHaveArrived(o.err) {
		t.Errorf("outcome: %v", o.err)
	}
}

func TestNotServingYet(t *testing.T) {
	var n network
	a := startMember(t, &n, 1, echo{}, nil)
	b := startMember(t, &n, 2, nil, nil)
	if o := get(t, a.ask(2, 0, store(1), time.Time{})); !errors.Is(o.err, ErrUnreachable) || errors.Is(o.err, ErrRefused) {
		t.Errorf("outcome: %v", o.err)
	}
	b.Handle(echo{})
	eagerly.Until(t, "an answer", func() bool { return get(t, a.ask(2, 0, store(1), time.Time{})).err == nil })
}
