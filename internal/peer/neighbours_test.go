package peer

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// far is a member that is distant from member 1 in the cluster of amongHundred.
const far = 50

// amongHundred starts member 1 of a hundred that gossip sees, one of its neighbours, and the member far.
func amongHundred(t *testing.T, n *network) (a, near, distant *member, seen map[ring.MemberID]bool) {
	a = startMember(t, n, 1, echo{}, nil)
	near, distant = startMember(t, n, 100, echo{}, nil), startMember(t, n, far, echo{}, nil)
	seen = make(map[ring.MemberID]bool)
	for i := range byte(100) {
		seen[id(i+1)] = true
	}
	a.SetPeers(slices.Collect(maps.Keys(seen)))
	a.SetSeen(seen)
	return a, near, distant, seen
}

// wantFar checks whether the member far is reachable, and then whether it is connected.
func (m *member) wantFar(t *testing.T, when string, reachable, connected bool) {
	t.Helper()
	synctest.Wait()
	got := m.Reachable(id(far))
	synctest.Wait()
	if s := m.statsOf(far); got != reachable || (s.Connected > 0) != connected {
		t.Fatalf("%s: reachable is %v: %+v", when, got, s)
	}
}

func TestDistantPeerIsDialedWhenNeeded(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a, _, distant, seen := amongHundred(t, n)
		a.wantFar(t, "unused", true, false)
		if o := get(t, a.ask(far, 0, store(1), time.Time{})); o.err != nil {
			t.Fatal(o.err)
		}
		a.wantFar(t, "used", true, true)
		distant.stop()
		a.wantFar(t, "ended, but still in gossip", false, false)
		a.SetSeen(nil)
		distant = startMember(t, n, far, echo{}, nil)
		a.SetSeen(seen)
		a.wantFar(t, "back", true, false)
		distant.stop()
		if o := get(t, a.ask(far, 0, store(1), time.Time{})); !errors.Is(o.err, ErrUnreachable) {
			t.Fatal(o.err)
		}
		a.wantFar(t, "after a failed request", false, false)
	})
}

func TestDistantPeerBehindAProxy(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a, _, distant, _ := amongHundred(t, n)
		distant.onlyGRPC.Store(true)
		if o := get(t, a.ask(far, 0, store(1), time.Time{})); o.err != nil || a.statsOf(far).Direct {
			t.Fatalf("%v: %+v", o.err, a.statsOf(far))
		}
	})
}

func TestLostZoneIsDialedSlowly(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a, _, _, _ := amongHundred(t, n)
		for i := range byte(33) {
			n.set(id(10+i), "nobody")
			get(t, a.ask(10+i, 0, store(1), time.Time{}))
		}
		before := n.asked.Load()
		clock.Sleep(t.Context(), time.Minute)
		if dials := n.asked.Load() - before; dials < 100 || dials > 130 {
			t.Errorf("%d dials in a minute", dials)
		}
	})
}

func TestDoubtedPeerIsDialedLater(t *testing.T) {
	for cause, doubt := range map[string]func(a, near *member){
		"gossip is broken":   func(a, _ *member) { a.SetSeen(nil) },
		"no neighbour is up": func(_, near *member) { near.stop() },
	} {
		inMemory(t, func(t *testing.T, n *network) {
			a, near, _, _ := amongHundred(t, n)
			doubt(a, near)
			a.wantFar(t, cause, false, false)
			clock.Sleep(t.Context(), doubtFor)
			a.Reachable(id(far))
			a.wantFar(t, cause+" for long", true, true)
		})
	}
}

func TestUnusedConnectionsClose(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, nil)
		b := startMember(t, n, 2, echo{
			answer:  func(replica.Envelope) replica.Message { return replica.StatusAnswer{} },
			control: func(string, []byte) ([]byte, error) { return nil, nil },
		}, nil)
		for range 2 {
			_, err := a.Call(t.Context(), b.addr, "any", nil)
			if err := errors.Join(err, get(t, a.ask(2, 0, replica.Status{}, time.Time{})).err); err != nil || !a.statsOf(2).Bulk {
				t.Fatalf("%v: %+v", err, a.statsOf(2))
			}
			clock.Sleep(t.Context(), bulkIdle+time.Second)
			synctest.Wait()
			if streams, calls := b.statsOf(1).Incoming, len(a.control.mu.byAddr); streams+calls > 0 {
				t.Fatalf("%d streams and %d connections for calls are open", streams, calls)
			}
		}
	})
}
