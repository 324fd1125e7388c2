package peer

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A stream of repair that is held up holds up no client, whatever its partition.
func TestBulkHoldsUpNoClient(t *testing.T) {
	var n network
	a := startMember(t, &n, 1, echo{}, nil)
	held := make(chan struct{})
	release := sync.OnceFunc(func() { close(held) })
	startMember(t, &n, 2, echo{answer: func(env replica.Envelope) replica.Message {
		if _, ok := env.Message.(replica.Fetch); ok {
			<-held
			return replica.FetchAnswer{Objects: [][]byte{make([]byte, 1<<20)}}
		}
		return replica.StoreAnswer{}
	}}, nil)
	t.Cleanup(release) // before the member's, which waits for its streams
	fetched := a.ask(2, 0, replica.Fetch{Keys: make([]replica.Key, 1)}, time.Time{})
	for p := range ring.PartitionID(8) {
		if o := get(t, a.ask(2, p, store(1), time.Time{})); o.err != nil {
			t.Errorf("partition %d: %v", p, o.err)
		}
	}
	release()
	if o := get(t, fetched); o.err != nil || len(o.env.Message.(replica.FetchAnswer).Objects[0]) != 1<<20 {
		t.Errorf("fetched: %v", o.err)
	}
	if s := a.statsOf(2); s.Connected != 1 || !s.Bulk {
		t.Errorf("stats: %+v", s)
	}
}

// The bulk stream does not stand for the others: a member is connected when
// clients' requests reach it.
func TestBulkAloneIsNotConnected(t *testing.T) {
	var n network
	a := startMember(t, &n, 1, echo{}, nil)
	startMember(t, &n, 2, echo{answer: func(replica.Envelope) replica.Message { return replica.EndSessionAnswer{} }}, nil)
	if o := get(t, a.ask(2, 0, replica.EndSession{}, time.Time{})); o.err != nil {
		t.Fatal(o.err)
	}
	if s := a.statsOf(2); s.Connected != 0 || !s.Bulk || s.RTT != 0 || a.linksUp.Load() != 0 {
		t.Errorf("stats: %+v", s)
	}
	a.SetPeers([]ring.MemberID{id(2)})
	eagerly.Until(t, "connected", func() bool { return a.statsOf(2).Connected == 1 })
	a.SetPeers(nil)
	eagerly.Until(t, "let go", func() bool { s := a.statsOf(2); return s.Connected == 0 && !s.Bulk })
	if a.linksUp.Load() != 0 {
		t.Error("counted as up")
	}
	eagerly.Until(t, "an answer again", func() bool { return get(t, a.ask(2, 0, replica.EndSession{}, time.Time{})).err == nil })
}

// The bulk queue is bounded by itself.
func TestBulkQueueIsItsOwn(t *testing.T) {
	var n network
	a := startMember(t, &n, 1, echo{}, func(c *Config) { c.QueueMessages = 3 })
	startMember(t, &n, 2, echo{answer: func(env replica.Envelope) replica.Message {
		if _, ok := env.Message.(replica.Transfer); ok {
			return nil
		}
		return replica.StoreAnswer{}
	}}, nil)
	for p := range ring.PartitionID(3) {
		a.ask(2, p, replica.Transfer{}, time.Time{})
	}
	eagerly.Until(t, "all are in flight", func() bool { return a.statsOf(2).InFlight == 3 })
	if o := get(t, a.ask(2, 3, replica.Transfer{}, time.Time{})); !errors.Is(o.err, ErrQueueFull) || MayHaveArrived(o.err) {
		t.Errorf("the fourth: %v", o.err)
	}
	for p := range ring.PartitionID(2) {
		if o := get(t, a.ask(2, p, store(1), time.Time{})); o.err != nil {
			t.Errorf("a client's, partition %d: %v", p, o.err)
		}
	}
}
