package peer

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func answerWith(m replica.Message) echo {
	return echo{answer: func(replica.Envelope) replica.Message { return m }}
}

// An answer is still delivered shortly after the deadline. Later, the request fails as one that may have arrived, and
// its answer does no harm. A request without a deadline keeps waiting.
func TestLateAnswers(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		late := make(chan func(), 1)
		a := startMember(t, n, 1, echo{}, nil)
		startMember(t, n, 2, holdBack{late, new(atomic.Int64)}, nil)
		unlimited := a.ask(2, 1, store(1), time.Time{})
		answerUnlimited := <-late
		for delay, want := range map[time.Duration]error{1900 * time.Millisecond: nil, 2500 * time.Millisecond: ErrNoAnswer} {
			out := a.ask(2, 1, store(1), time.Now().Add(time.Second))
			<-time.After(delay)
			(<-late)()
			synctest.Wait()
			if o := get(t, out); !errors.Is(o.err, want) || want != nil && !MayHaveArrived(o.err) || len(out) > 0 {
				t.Errorf("answered after %v: %v, and %d more outcomes", delay, o.err, len(out))
			}
		}
		<-time.After(time.Minute) // an idle stream does not count as stalled
		answerUnlimited()
		if o := get(t, unlimited); o.err != nil || a.statsOf(2).InFlight != 0 {
			t.Errorf("without a deadline: %v, %+v", o.err, a.statsOf(2))
		}
	})
}

// An answer of the wrong kind breaks the stream, and is not delivered.
func TestAnswerOfAnotherKind(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, nil)
		startMember(t, n, 2, answerWith(replica.ReadAnswer{}), nil)
		for _, m := range []replica.Message{store(1), replica.Forward{}, replica.List{}, replica.Parts{}} {
			out := a.ask(2, 0, m, time.Time{})
			<-time.After(time.Second)
			if o := get(t, out); !errors.Is(o.err, ErrBroken) || len(out) > 0 {
				t.Errorf("%T: %+v, and %d more outcomes", m, o, len(out))
			}
		}
	})
}

// A request that can't be encoded has one outcome, and does not disturb the others in its frame.
func TestRequestThatCannotBeEncoded(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, nil)
		startMember(t, n, 2, echo{}, nil)
		bad, good := a.ask(2, 0, replica.Store{Slot: -1}, time.Time{}), a.ask(2, 0, store(1), time.Time{})
		if o := get(t, good); o.err != nil {
			t.Error(o.err)
		}
		a.stop()
		if o := get(t, bad); !errors.Is(o.err, wire.ErrUnsendable) || len(bad) > 0 {
			t.Errorf("%v, and %d more outcomes", o.err, len(bad))
		}
	})
}

// If the answer to a forwarded write can't be sent, the failure says that the write may have been applied.
func TestLostAnswerToAWrite(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		unsorted := causal.Vector{{Actor: 2, Counter: 1}, {Actor: 1, Counter: 1}}
		a := startMember(t, n, 1, echo{}, nil)
		startMember(t, n, 2, answerWith(replica.ForwardAnswer{Result: replica.WriteResult{Context: causal.Context{Seen: unsorted}}}), nil)
		o := get(t, a.ask(2, 0, replica.Forward{}, time.Time{}))
		if f, ok := o.env.Message.(replica.Failure); !ok || !f.Err.MaybeApplied {
			t.Errorf("%+v", o)
		}
	})
}

// While a peer does not read, large answers are refused as overloaded, but small ones wait. If the peer does not read
// for long, its stream is closed.
func TestAnswersForASlowReader(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, 5 * time.Second} {
		inMemory(t, func(t *testing.T, n *network) {
			a := startMember(t, n, 1, echo{}, nil)
			b := startMember(t, n, 2, echo{answer: func(env replica.Envelope) replica.Message {
				return replica.ReadAnswer{Object: make([]byte, env.Message.(replica.Read).BytesMax)}
			}}, func(c *Config) { c.QueueBytes = 1 })
			a.Send(replica.Envelope{To: id(2), Message: replica.Read{}}, func(replica.Envelope, error) { <-time.After(pause) })
			var large <-chan outcome
			for range 20 {
				synctest.Wait()
				large = a.ask(2, 0, replica.Read{BytesMax: 200 << 10}, time.Time{})
			}
			small := get(t, a.ask(2, 0, replica.Read{}, time.Time{}))
			if pause > b.config.StallAfter {
				if !errors.Is(small.err, ErrBroken) || b.statsOf(1).Stalls != 1 {
					t.Errorf("after a stall: %v, %+v", small.err, b.statsOf(1))
				}
				return
			}
			if _, ok := small.env.Message.(replica.ReadAnswer); !ok {
				t.Errorf("the small answer: %+v", small)
			}
			if f, ok := get(t, large).env.Message.(replica.Failure); !ok || f.Err.Kind != replica.KindOverloaded || f.Err.RetryAfter == 0 {
				t.Errorf("the large answer: %+v", f)
			}
		})
	}
}

// A lane may connect again while it still delivers the errors of its last attempt. New requests don't get these
// errors.
func TestRequestSentWhileOthersFail(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, nil)
		a.Send(replica.Envelope{To: id(2), Message: store(1)}, func(replica.Envelope, error) { <-time.After(time.Second) })
		synctest.Wait()
		startMember(t, n, 2, answerWith(nil), nil)
		out := a.ask(2, 0, store(1), time.Time{})
		<-time.After(2 * time.Second)
		if len(out) > 0 {
			t.Errorf("a request that is still in flight ended with %v", get(t, out).err)
		}
	})
}

// The pause between attempts to connect grows to BackoffMax and stays there. A lasting connection resets it.
func TestBackoff(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		n.set(id(2), "nowhere")
		a := startMember(t, n, 1, echo{}, func(c *Config) { c.BackoffMax = time.Second })
		a.Reachable(id(2))
		<-time.After(100 * time.Second)
		if attempts := n.asked.Load(); attempts < 100 || attempts > 160 {
			t.Errorf("%d attempts in 100 s", attempts)
		}
		b := startMember(t, n, 2, echo{}, nil)
		<-time.After(5 * time.Second)
		startMember(t, n, 2, echo{}, nil)
		b.stop()
		<-time.After(10 * time.Millisecond)
		if !a.Reachable(id(2)) {
			t.Error("the first attempt after a lasting connection was delayed")
		}
	})
}

// Closing a transport does not wait for data of a raft connection that nobody reads.
func TestCloseWithUnreadRaftData(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a, b := startMember(t, n, 1, echo{}, nil), startMember(t, n, 2, echo{}, nil)
		listener, accepted := b.RaftConns(""), make(chan net.Conn, 1)
		go func() {
			c, _ := listener.Accept()
			accepted <- c
		}()
		dialed, err := a.DialRaft(t.Context(), b.addr, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []net.Conn{dialed, <-accepted} {
			defer c.Close()
			if _, err := c.Write([]byte("unread")); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		closed := make(chan outcome, 1)
		go func() { closed <- outcome{err: errors.Join(a.Close(), b.Close())} }()
		get(t, closed)
	})
}
