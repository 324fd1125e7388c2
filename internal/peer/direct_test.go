package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// wantAnswers checks that both members answer each other.
func wantAnswers(t *testing.T, a, b *member) {
	t.Helper()
	if err := errors.Join(get(t, a.ask(2, 0, store(1), time.Time{})).err, get(t, b.ask(1, 0, store(1), time.Time{})).err); err != nil {
		t.Fatal(err)
	}
}

// wantOneConnection checks that member 1 has dialed the only connection between the two.
func wantOneConnection(t *testing.T, a, b *member) {
	t.Helper()
	time.Sleep(2 * certs.Grace) // virtual time
	if x, y := a.statsOf(2), b.statsOf(1); !x.Shared || !y.Shared || x.Incoming != 0 || y.Incoming != 1 {
		t.Errorf("the two have\n%+v and\n%+v", x, y)
	}
	wantAnswers(t, a, b)
}

// Whoever dials first, two members end up with one connection, and no request fails on the way there.
func TestMembersShareOneConnection(t *testing.T) {
	for _, lead := range []time.Duration{-300 * time.Millisecond, 0, 300 * time.Millisecond} {
		inMemory(t, func(t *testing.T, n *network) {
			a, b := startMember(t, n, 1, new(delayed), nil), startMember(t, n, 2, new(delayed), nil)
			var fromA <-chan outcome
			asked := make(chan struct{})
			time.AfterFunc(time.Second+lead, func() { fromA = a.ask(2, 0, store(1), time.Time{}); close(asked) })
			time.Sleep(time.Second) // virtual time
			fromB := b.ask(1, 0, store(1), time.Time{})
			<-asked
			if err := errors.Join(get(t, fromA).err, get(t, fromB).err); err != nil {
				t.Errorf("with a lead of %v: %v", lead, err)
			}
			wantOneConnection(t, a, b)
			a.sessionTo(2).end(errors.New("broken by the test"))
			wantOneConnection(t, a, b)
		})
	}
}

func (m *member) sessionTo(peer byte) *session {
	ln := m.link(id(peer)).clients
	ln.mu.Lock()
	defer ln.mu.Unlock()
	return ln.mu.session
}

func TestConnectionsThatAreNotShared(t *testing.T) {
	unshared := func(c *Config) { c.Share = false }
	for _, changes := range [][2]func(*Config){{unshared, nil}, {nil, unshared}} {
		inMemory(t, func(t *testing.T, n *network) {
			a, b := startMember(t, n, 1, echo{}, changes[0]), startMember(t, n, 2, echo{}, changes[1])
			wantAnswers(t, a, b)
			synctest.Wait()
			for _, s := range []Stats{a.statsOf(2), b.statsOf(1)} {
				if !s.Direct || s.Shared || s.Incoming != 1 {
					t.Errorf("%+v", s)
				}
			}
		})
	}
}

// When a member drops a peer from its list, the peer's requests on their shared connection still get answers.
func TestLettingGoOfASharedConnection(t *testing.T) {
	for _, leaves := range []byte{1, 2} {
		inMemory(t, func(t *testing.T, n *network) {
			members := map[byte]*member{1: startMember(t, n, 1, new(delayed), nil), 2: startMember(t, n, 2, new(delayed), nil)}
			wantAnswers(t, members[1], members[2])
			out := members[3-leaves].ask(leaves, 0, store(1), time.Time{})
			synctest.Wait()
			members[leaves].SetPeers(nil)
			if err := get(t, out).err; err != nil || members[leaves].statsOf(3-leaves).Connected != 0 {
				t.Errorf("member %d let go: %v, %+v", leaves, err, members[leaves].statsOf(3-leaves))
			}
		})
	}
}

// If its direct connection is refused, a member falls back on gRPC, and tries again later.
func TestFallsBackOnGRPC(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a, b := startMember(t, n, 1, echo{}, nil), startMember(t, n, 2, echo{}, nil)
		b.onlyGRPC.Store(true)
		wantAnswers(t, a, b)
		if s := a.statsOf(2); s.Direct || s.Problem != "" {
			t.Errorf("stats: %+v", s)
		}
		b.onlyGRPC.Store(false)
		time.Sleep(directAgainAfter) // virtual time
		wantAnswers(t, a, b)
		wantOneConnection(t, a, b)
	})
}

// faulty is the dialer's side of a connection. It counts writes, and can delay or lose bytes.
type faulty struct {
	net.Conn
	*faults
}

type faults struct {
	loseOut, loseIn atomic.Bool
	writes          atomic.Int64
	perByte         time.Duration
}

func (f *faults) install(c *Config) {
	dial := c.Dial
	c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		return faulty{conn, f}, err
	}
}

func (c faulty) Write(p []byte) (int, error) {
	c.writes.Add(1)
	if c.loseOut.Load() {
		return len(p), nil
	}
	time.Sleep(time.Duration(len(p)) * c.perByte) // virtual time
	return c.Conn.Write(p)
}

func (c faulty) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if err != nil || !c.loseIn.Load() {
			time.Sleep(time.Duration(n) * c.perByte) // virtual time
			return n, err
		}
	}
}

// An idle connection stays open, with nothing but heartbeats. One that loses all bytes in one direction is closed.
func TestHeartbeats(t *testing.T) {
	for _, outwards := range []bool{true, false} {
		inMemory(t, func(t *testing.T, n *network) {
			var f faults
			a, b := startMember(t, n, 1, echo{}, f.install), startMember(t, n, 2, echo{}, nil)
			wantAnswers(t, a, b)
			synctest.Wait()
			before := f.writes.Load()
			time.Sleep(10*keepaliveAfter + time.Second) // virtual time
			s := a.sessionTo(2)
			if writes := f.writes.Load() - before; writes != 10 || a.statsOf(2).Connects != 1 || s.writer.stalls.armed.Load() || s.lane.sweeps.armed.Load() {
				t.Errorf("while idle: %d writes, or a watchdog runs: %+v", writes, a.statsOf(2))
			}
			f.loseOut.Store(outwards)
			f.loseIn.Store(!outwards)
			cut := time.Now()
			for _, out := range []<-chan outcome{a.ask(2, 0, store(1), time.Time{}), b.ask(1, 0, store(1), time.Time{})} {
				if err := get(t, out).err; !errors.Is(err, ErrBroken) || time.Since(cut) > keepaliveAfter+keepaliveTimeout {
					t.Errorf("%v after the cut: %v", time.Since(cut), err)
				}
			}
			f.loseOut.Store(false)
			f.loseIn.Store(false)
			wantOneConnection(t, a, b)
		})
	}
}

// A peer counts as stalled if its kernel accepts bytes but the peer never confirms reading them. A peer that merely
// answers late does not.
func TestReceipts(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		var f faults
		a := startMember(t, n, 1, echo{}, f.install)
		startMember(t, n, 2, answerWith(nil), nil)
		send := func() (last <-chan outcome) {
			for range 20 {
				last = a.ask(2, 0, store(windowBytes/10), time.Time{})
			}
			return last
		}
		send()
		time.Sleep(3 * a.config.StallAfter) // virtual time
		if s := a.statsOf(2); s.Stalls != 0 || s.InFlight != 20 {
			t.Fatalf("while the peer reads: %+v", s)
		}
		f.loseOut.Store(true)
		frozen := time.Now()
		if err := get(t, send()).err; !errors.Is(err, ErrBroken) || time.Since(frozen) > 2*a.config.StallAfter || a.statsOf(2).Stalls != 1 {
			t.Errorf("%v after the peer froze: %v", time.Since(frozen), err)
		}
	})
}

// A slow request is still answered on its old connection, after its sender has switched to the connection that the peer
// has dialed.
func TestBorrowingBreaksNoSlowRequest(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, slow{after: 3 * certs.Grace}, nil)
		b := startMember(t, n, 2, echo{}, nil)
		n.remove(id(2))
		out := b.ask(1, 0, store(1), time.Time{})
		synctest.Wait()
		n.set(id(2), b.addr)
		if err := errors.Join(get(t, a.ask(2, 0, store(1), time.Time{})).err, get(t, out).err); err != nil || !b.statsOf(1).Shared {
			t.Errorf("%v, %+v", err, b.statsOf(1))
		}
	})
}

// Peers connect to a restarting member before the cluster has counted its new start. When the count then rises, no
// request fails on either side.
func TestCountingAStartBreaksNoConnection(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a, starting := startMember(t, n, 1, echo{}, nil), startMember(t, n, 2, slow{after: time.Second}, nil)
		early := a.ask(2, 0, store(1), time.Time{})
		synctest.Wait()
		starting.start.Add(1)
		if err := errors.Join(get(t, starting.ask(1, 0, store(1), time.Time{})).err, get(t, early).err); err != nil {
			t.Error(err)
		}
		if got := a.LastStart(id(2)); got != 2 {
			t.Errorf("the last start is %d, want 2", got)
		}
	})
}

// When a member starts as a new process, its peers close the connections of the old process.
func TestNewerStartEndsAnotherProcess(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, nil)
		startMember(t, n, 2, slow{after: time.Second}, nil)
		early := a.ask(2, 0, store(1), time.Time{})
		synctest.Wait()
		newer := startMember(t, n, 2, echo{}, nil)
		newer.start.Add(1)
		newer.SetPeers([]ring.MemberID{id(1)})
		if err := get(t, early).err; !errors.Is(err, ErrBroken) {
			t.Errorf("the request to the older process: %v, want %v", err, ErrBroken)
		}
	})
}

// slow answers each request after some time.
type slow struct {
	echo
	after time.Duration
}

func (s slow) Receive(env replica.Envelope, back Answerer) {
	time.AfterFunc(s.after, func() { s.echo.Receive(env, back) })
}

// Large requests that fill their queue leave room for small ones.
func TestLargeRequestsCrowdOutNoSmallOnes(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		f := faults{perByte: 100 * time.Nanosecond}
		a := startMember(t, n, 1, echo{}, func(c *Config) { f.install(c); c.QueueBytes = 2 * wire.PieceBytes })
		startMember(t, n, 2, echo{}, nil)
		var last <-chan outcome
		for range 4 {
			last = a.ask(2, 0, store(4*wire.PieceBytes), time.Time{})
		}
		small := a.ask(2, 0, store(1), time.Time{})
		if large, small := get(t, last).err, get(t, small).err; !errors.Is(large, ErrQueueFull) || small != nil {
			t.Errorf("the last large request: %v; the small one: %v", large, small)
		}
	})
}

// On a slow link, a small request is answered long before a large request or a large answer that began earlier.
func TestSmallMessagesOvertakeLargeOnes(t *testing.T) {
	const size = 32 * wire.PieceBytes
	for _, m := range []replica.Message{store(size), replica.Read{}} {
		inMemory(t, func(t *testing.T, n *network) {
			f := faults{perByte: 100 * time.Nanosecond}
			a := startMember(t, n, 1, echo{}, f.install)
			startMember(t, n, 2, echo{answer: func(env replica.Envelope) replica.Message {
				if _, ok := env.Message.(replica.Read); ok {
					return replica.ReadAnswer{Object: make([]byte, size)}
				}
				return replica.StoreAnswer{}
			}}, nil)
			large := a.ask(2, 0, m, time.Time{})
			time.Sleep(size / 4 * f.perByte) // virtual time
			asked := time.Now()
			if err := get(t, a.ask(2, 0, store(1), time.Time{})).err; err != nil || time.Since(asked) > 3*wire.PieceBytes*f.perByte {
				t.Errorf("behind a %T, after %v: %v", m, time.Since(asked), err)
			}
			if err := get(t, large).err; err != nil {
				t.Error(err)
			}
		})
	}
}

// The last key of a transfer is the cursor of its move, so a small transfer must not overtake a large one.
func TestTransfersKeepTheirOrder(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, nil)
		var arrived atomic.Int64
		startMember(t, n, 2, echo{answer: func(replica.Envelope) replica.Message {
			return replica.TransferAnswer{Changed: int(arrived.Add(1))}
		}}, nil)
		var outs []<-chan outcome
		for _, size := range []int{3 * wire.PieceBytes, 1, 2 * wire.PieceBytes, 1} {
			outs = append(outs, a.ask(2, 0, replica.Transfer{Items: []replica.Item{{Object: make([]byte, size)}}}, time.Time{}))
		}
		for i, out := range outs {
			if o := get(t, out); o.env.Message != (replica.TransferAnswer{Changed: i + 1}) {
				t.Errorf("transfer %d: %+v", i, o)
			}
		}
	})
}

// A member stops sending its requests to a dialer whose CA it no longer trusts, as it would if it had dialed itself.
func TestBorrowerLeavesAMemberWhoseCAWasRemoved(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		ca, other := newCA(t), newCA(t)
		dir := issue(t, t.TempDir(), ca, 2, time.Hour, other.Cert)
		a := startMember(t, n, 1, echo{}, withTLS(t, issue(t, t.TempDir(), other, 1, time.Hour, ca.Cert)))
		b := startMember(t, n, 2, echo{}, withTLS(t, dir))
		wantAnswers(t, a, b)
		wantOneConnection(t, a, b)
		if err := certs.WriteTrusted(dir, ca.Cert); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * certs.ReloadEvery) // virtual time
		wantTLSError(t, get(t, b.ask(1, 0, store(1), time.Time{})).err, "not trusted here")
	})
}

// A copy of a member that runs at another address gets no requests, although it offers its connection.
func TestCopyOfAMemberGetsNoRequests(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		copied := startMember(t, n, 1, answerWith(replica.StoreAnswer{}), nil)
		startMember(t, n, 1, answerWith(replica.StoreAnswer{Durable: true}), nil) // takes the address
		b := startMember(t, n, 2, echo{}, nil)
		copied.SetPeers([]ring.MemberID{id(2)})
		time.Sleep(time.Second) // virtual time
		if o := get(t, b.ask(1, 0, store(1), time.Time{})); o.env.Message != (replica.StoreAnswer{Durable: true}) || !copied.statsOf(2).Shared {
			t.Errorf("%+v, and the copy has %+v", o, copied.statsOf(2))
		}

		// Once b is connected to the original, the copy gets no stream, whatever start it reports.
		copied.start.Add(1)
		copied.sessionTo(2).end(errors.New("broken by the test"))
		time.Sleep(time.Second) // virtual time
		b.RaftConns("")
		_, raftErr := copied.DialRaft(t.Context(), b.addr, "")
		if raftErr == nil || !strings.Contains(raftErr.Error(), "another process of member") {
			t.Errorf("the copy's raft gets %v", raftErr)
		}
		if get(t, copied.ask(2, 0, store(1), time.Time{})).err == nil {
			t.Error("the copy's request is answered")
		}
		if o := get(t, b.ask(1, 0, store(1), time.Time{})); o.env.Message != (replica.StoreAnswer{Durable: true}) {
			t.Errorf("the copy has displaced the original: %+v", o)
		}
	})
}

// Renewing either member's certificate fails no request that is in flight on their shared connection.
func TestRenewalOfASharedConnection(t *testing.T) {
	for _, renewed := range []byte{1, 2} {
		inMemory(t, func(t *testing.T, n *network) {
			ca := newCA(t)
			dirs := map[byte]string{1: issue(t, t.TempDir(), ca, 1, time.Hour), 2: issue(t, t.TempDir(), ca, 2, time.Hour)}
			issue(t, dirs[renewed], ca, renewed, 5*time.Second)
			a, b := startMember(t, n, 1, new(delayed), withTLS(t, dirs[1])), startMember(t, n, 2, new(delayed), withTLS(t, dirs[2]))
			var outcomes []<-chan outcome
			for i := range 60 {
				if i == 10 {
					issue(t, dirs[renewed], ca, renewed, time.Hour)
				}
				outcomes = append(outcomes, a.ask(2, 0, store(1), time.Time{}), b.ask(1, 0, store(1), time.Time{}))
				time.Sleep(200 * time.Millisecond) // virtual time
			}
			for i, o := range outcomes {
				if err := get(t, o).err; err != nil {
					t.Errorf("member %d renewed: request %d: %v", renewed, i, err)
				}
			}
			wantOneConnection(t, a, b)
		})
	}
}

// framed returns frames as they travel on a direct connection.
func framed(frames ...*peerpb.Frame) (b []byte) {
	for _, f := range frames {
		encoded := marshal(f)
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(encoded))), encoded...)
	}
	return b
}

// greeting returns what member 1 sends first on a direct connection to member 2.
func greeting(change func(*peerpb.Hello)) []byte {
	from, to := id(1), id(2)
	h := &peerpb.Hello{ClusterId: "c1", Member: from[:], To: to[:], StartCount: 1, WireMin: wire.VersionMin, WireMax: wire.VersionMin}
	if change != nil {
		change(h)
	}
	return append([]byte{DirectFirstByte}, framed(&peerpb.Frame{Hello: h})...)
}

// The bytes with which a direct connection begins don't change.
func TestGoldenGreeting(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		const member = "\x10\xaa\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
		b := startMember(t, n, 2, echo{}, func(c *Config) { c.WireMax = 11 })
		b.process = 0x0807060504030201
		conn, err := n.dial(t.Context(), b.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		io.WriteString(conn, "\xd7\x00\x00\x00\x20\x0a\x1e\x0a\x02c1\x12"+member+"\x01\x20\x01\x28\x04\x30\x0b\x50\x01")
		want := "\x00\x00\x00\x41\x0a\x3f\x0a\x02c1\x12" + member + "\x02\x1a" + member + "\x01\x20\x01\x28\x0b\x30\x0b\x42\x04\x08\x01\x10\x07\x50\x01" +
			"\x59\x01\x02\x03\x04\x05\x06\x07\x08"
		got := make([]byte, len(want))
		if _, err := io.ReadFull(conn, got); err != nil || string(got) != want || DirectProtocol != "ringd-peer" {
			t.Errorf("the answer is %x: %v", got, err)
		}
	})
}

// A direct connection that breaks the protocol is closed in time, and its requests reach no handler.
func TestBadDirectConnections(t *testing.T) {
	request := framed(frameOf(t, store(1)))
	answer := framed(frameOf(t, replica.StoreAnswer{}))
	good := greeting(nil)
	for name, sent := range map[string][]byte{
		"half a hello":          good[:len(good)/2],
		"no hello":              slices.Concat(good[:1], request, request),
		"a long hello":          {DirectFirstByte, 0, 1, 0, 1},
		"another cluster":       append(greeting(func(h *peerpb.Hello) { h.ClusterId = "c2" }), request...),
		"an earlier version":    append(greeting(func(h *peerpb.Hello) { h.WireMax = wire.VersionMin - 1 }), request...),
		"a long frame":          slices.Concat(good, []byte{0, 16, 0, 1}),
		"no protobuf":           slices.Concat(good, []byte{0, 0, 0, 1, 0xff}, request),
		"a second hello":        slices.Concat(good, good[1:], request),
		"an answer":             slices.Concat(good, answer, request),
		"an answer to no one's": slices.Concat(greeting(func(h *peerpb.Hello) { h.Shared = true }), answer, request),
	} {
		inMemory(t, func(t *testing.T, n *network) {
			b := startMember(t, n, 2, echo{answer: func(replica.Envelope) replica.Message {
				t.Errorf("%s: a request was taken", name)
				return nil
			}}, nil)
			conn, err := n.dial(t.Context(), b.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			began := time.Now()
			conn.Write(sent)
			io.Copy(io.Discard, conn)
			if took := time.Since(began); took > 0 && (name != "half a hello" || took > b.config.DialTimeout) {
				t.Errorf("%s: closed after %v", name, took)
			}
		})
	}
}

// A member closes a direct connection once its peer has read nothing for Config.StallAfter.
func TestDirectConnectionStalls(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, nil)
		startMember(t, n, 2, echo{answer: func(replica.Envelope) replica.Message { time.Sleep(10 * time.Second); return nil }}, nil)
		a.ask(2, 0, store(1), time.Time{})
		time.Sleep(time.Second) // virtual time, in which the idle watchdog stops its timer
		began := time.Now()
		err := get(t, a.ask(2, 0, store(wire.PieceBytes/2), time.Time{})).err
		if took := time.Since(began); !errors.Is(err, ErrBroken) || !strings.Contains(err.Error(), "read nothing") || took > 3*time.Second {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

// Any bytes on a direct connection are either refused as malformed, or decode to messages that can be encoded again.
// Generated code agrees with that encoding.
func FuzzDirectConnection(f *testing.F) {
	for _, frame := range goldenFrames(f) {
		for _, e := range frame.Envelopes {
			whole, b := &peerpb.Frame{Envelopes: []*peerpb.Envelope{e}}, marshal(e)
			f.Add(framed(whole))
			f.Add(framed(&peerpb.Frame{Piece: &peerpb.Piece{Data: b[:3], Rest: uint64(len(b) - 3)}}, whole, &peerpb.Frame{Piece: &peerpb.Piece{Data: b[3:]}}))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		st, p := newDirectStream(replay{from: strings.NewReader(string(b))}), wire.FrameParser{BytesMax: 1 << 20, Interleaved: true}
		var items []wire.Item
		now := time.Unix(1_700_000_000, 0)
		for {
			frame, err := st.receive()
			if err == nil {
				items, err = p.Parse(items, frame, now)
			}
			if errors.Is(err, errHungUp) || errors.Is(err, wire.ErrMalformed) {
				break
			} else if err != nil {
				t.Fatal(err)
			}
		}
		for _, it := range items {
			again, err := wire.AppendEnvelope(nil, it.Env, now)
			if err != nil {
				t.Fatalf("%+v was decoded, but is not encoded: %v", it.Env, err)
			}
			if generated := marshal(unmarshal(t, again, new(peerpb.Envelope))); !slices.Equal(generated, again) {
				t.Fatalf("encoded as %x, and by generated code as %x", again, generated)
			}
			if got, err := wire.ParseEnvelope(again, now); err != nil || !reflect.DeepEqual(got, it.Env) {
				t.Fatalf("got %+v, %v\nwant %+v", got, err, it.Env)
			}
		}
	})
}
