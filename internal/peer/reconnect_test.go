package peer

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A member that comes back elsewhere is met without anybody sending to it.
func TestComesBackAtAnotherAddress(t *testing.T) {
	var n network
	a := startMember(t, &n, 1, echo{}, nil)
	a.SetPeers([]ring.MemberID{id(1), id(2)})
	b := startMember(t, &n, 2, echo{answer: func(replica.Envelope) replica.Message { return nil }}, nil)
	a.SetPeers([]ring.MemberID{id(1), id(2)})
	eagerly.Until(t, "connected", func() bool { return a.statsOf(2).Connected == 1 })
	out := a.ask(2, 0, store(1), time.Time{})
	eagerly.Until(t, "in flight", func() bool { return a.statsOf(2).InFlight == 1 })
	b.stop()
	if o := get(t, out); !errors.Is(o.err, ErrBroken) || !MayHaveArrived(o.err) {
		t.Errorf("in flight: %v", o.err)
	}
	// At once, not after a timeout.
	if o := get(t, a.ask(2, 0, store(1), time.Time{})); o.err != nil && !errors.Is(o.err, ErrUnreachable) && !errors.Is(o.err, ErrBroken) {
		t.Errorf("while it is down: %v", o.err)
	}
	before := b.addr
	b = startMember(t, &n, 2, echo{}, nil)
	if b.addr == before {
		t.Skip("the system gave the same port again")
	}
	eagerly.Until(t, "connected again", func() bool { return a.statsOf(2).Connected == 1 })
	if o := get(t, a.ask(2, 0, store(1), time.Time{})); o.err != nil {
		t.Error(o.err)
	}
	eagerly.Until(t, "logged", func() bool { return a.log.count("connected to peer again") > 0 })
	eagerly.Until(t, "the new connections are counted, and the problem is gone", func() bool {
		s := a.statsOf(2)
		return s.Connects >= 2 && s.Problem == ""
	})
}

// A member that dials is dialed at once, whatever the backoff.
func TestDialedAtOnceWhenHeardOf(t *testing.T) {
	var n network
	n.set(id(2), deadAddress(t))
	a := startMember(t, &n, 1, echo{}, func(c *Config) { c.BackoffMin, c.BackoffMax = time.Hour, time.Hour })
	for p := range ring.PartitionID(2) {
		if o := get(t, a.ask(2, p, store(1), time.Time{})); !errors.Is(o.err, ErrUnreachable) {
			t.Fatal(o.err)
		}
	}
	b := startMember(t, &n, 2, echo{}, nil)
	b.SetPeers([]ring.MemberID{id(1)})
	eagerly.Until(t, "connected", func() bool { return a.statsOf(2).Connected == 1 })
}

func TestSetPeers(t *testing.T) {
	var n network
	a := startMember(t, &n, 1, echo{}, nil)
	startMember(t, &n, 2, echo{}, nil)
	idle := func() bool { return a.link(id(2)).isIdle() }
	for range 3 {
		a.SetPeers([]ring.MemberID{id(2)})
		eagerly.Until(t, "connected", func() bool { return a.statsOf(2).Connected == 1 })
		a.SetPeers(nil)
		eagerly.Until(t, "let go", idle)
	}
	// Changing one's mind at once leaves it connected.
	for range 100 {
		a.SetPeers(nil)
		a.SetPeers([]ring.MemberID{id(2)})
	}
	eagerly.Until(t, "connected after all", func() bool { return a.statsOf(2).Connected == 1 })
	// Without an address nothing is tried, and nothing runs.
	n.remove(id(2))
	a.SetPeers(nil)
	eagerly.Until(t, "let go", idle)
	if a.Reachable(id(2)) || !idle() {
		t.Error("connecting to a member without an address")
	}
}

// Every request has exactly one outcome, whatever breaks when.
func TestOneOutcomeWhateverBreaks(t *testing.T) {
	t.Parallel()
	var n network
	a := startMember(t, &n, 1, echo{}, func(c *Config) {
		c.QueueMessages, c.SweepAfter, c.FrameBytes = 64, time.Millisecond, 1<<10
	})
	answer := echo{answer: func(env replica.Envelope) replica.Message {
		if env.Partition%7 == 0 {
			return nil
		}
		return replica.StoreAnswer{}
	}}
	b := startMember(t, &n, 2, answer, nil)

	const workers, each = 8, 400
	var fine, failed atomic.Int64
	var outcomes sync.WaitGroup
	// send counts the outcomes of a request, and returns a channel for the first one.
	send := func(p ring.PartitionID, deadline time.Time) <-chan error {
		var count atomic.Int32
		first := make(chan error, 1)
		outcomes.Add(1)
		a.Send(replica.Envelope{To: id(2), Partition: p, Deadline: deadline, Message: store(100)}, func(_ replica.Envelope, err error) {
			if count.Add(1) > 1 {
				t.Errorf("a request had another outcome: %v", err)
				return
			}
			if err == nil {
				fine.Add(1)
			} else {
				failed.Add(1)
			}
			first <- err
			outcomes.Done()
		})
		return first
	}
	var senders sync.WaitGroup
	for range workers {
		senders.Go(func() {
			for i := range each {
				var deadline time.Time
				if i%2 == 0 {
					deadline = time.Now().Add(time.Duration(i%5) * time.Millisecond)
				}
				send(ring.PartitionID(i), deadline)
				switch i % 100 {
				case 40: // so that some get through between the breaks
					// While the stream is down, a request fails at once. The pause leaves the processor to the dialer.
					for began := time.Now(); <-send(1, time.Now().Add(time.Second)) != nil; <-time.After(time.Millisecond) {
						if time.Since(began) > patience {
							t.Error("nothing gets through any more")
							return
						}
					}
				case 90:
					ln := a.link(id(2)).clients
					ln.mu.Lock()
					s := ln.mu.session
					ln.mu.Unlock()
					if s != nil {
						s.end(errors.New("broken by the test"))
					}
				}
			}
		})
	}
	senders.Wait()
	b.stop()
	a.stop()
	outcomes.Wait()
	t.Logf("%d answered, %d not, %d connections", fine.Load(), failed.Load(), a.statsOf(2).Connects)
	if fine.Load() == 0 || failed.Load() == 0 || a.statsOf(2).Connects < 4 {
		t.Error("nothing broke, or nothing worked")
	}
}

// The link to a member that has left is forgotten, but its traffic still counts.
func TestDepartedPeerIsForgotten(t *testing.T) {
	var n network
	a := startMember(t, &n, 1, echo{}, nil)
	b := startMember(t, &n, 2, echo{}, nil)
	a.SetPeers([]ring.MemberID{id(2)})
	eagerly.Until(t, "an answer", func() bool { return get(t, a.ask(2, 0, store(1), time.Time{})).err == nil })
	_ = b.Close()
	eagerly.Until(t, "the link is gone", func() bool {
		a.SetPeers(nil)
		return len(a.links()) == 0
	})
	if all := a.Stats(); len(all) != 1 || !all[0].Peer.IsZero() || all[0].MessagesReceived == 0 {
		t.Errorf("stats: %+v", all)
	}
}
