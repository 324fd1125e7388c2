package coordinator

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/executor"
)

// sendOnce sends a message in a flight, and returns a channel for its outcome.
func sendOnce(c *Coordinator, v quorum.View, s replica.Send) <-chan replica.Event {
	outcome := make(chan replica.Event, 1)
	c.launch(opFunc(func(_ time.Time, e replica.Event) quorum.Effects {
		if _, ok := e.(replica.Begin); ok {
			return quorum.Effects{Sends: []replica.Send{s}}
		}
		outcome <- e
		return quorum.Effects{Finished: true}
	}), v, waiter{ctx: context.Background()})
	return outcome
}

var readAtFallback = replica.Send{Seq: 7, To: otherOwner, Fallback: true, Message: replica.Read{Key: key("k")}}

// A message reaches another member as the op meant it, and its answer comes back.
func TestAnswer(t *testing.T) {
	c, began := newRig(t), time.Now()
	outcome := sendOnce(c.Coordinator, c.view(), readAtFallback)
	got := receive(t, "the read", c.inbox)
	if got.From != c.self || got.Epoch != c.node.State().Ring.Epoch() || got.Partition != 3 || !got.Fallback ||
		got.Deadline.IsZero() || time.Until(got.Deadline) > time.Minute {
		t.Errorf("envelope: %+v", got.Envelope)
	}
	got.answer(replica.ReadAnswer{Digest: 9})
	answer := receive(t, "the answer", outcome).(replica.Answer)
	equal(t, "seq", answer.Seq, 7)
	equal(t, "digest", answer.Message.(replica.ReadAnswer).Digest, 9)
	if mean, p95 := c.Latency(began, otherOwner); mean <= 0 || mean > time.Since(began) || p95 <= mean {
		t.Errorf("latency: mean %v, 95th percentile %v", mean, p95)
	}
}

func TestOnlyRequestsOfClientsCountAsLatency(t *testing.T) {
	c := newRig(t)
	for i, m := range []replica.Message{replica.Status{}, replica.Store{}, replica.Forward{}, replica.List{}} {
		c.latency = newLatencyTracker()
		outcome := sendOnce(c.Coordinator, c.view(), replica.Send{To: otherOwner, Message: m})
		receive(t, "the message", c.inbox).answer(refusal(replica.KindInternal))
		receive(t, "the answer", outcome)
		mean, p95 := c.Latency(time.Time{}, otherOwner)
		equal(t, fmt.Sprintf("%T counts", m), mean > 0, i > 0)
		equal(t, "percentile of reads", p95, 0)
	}
}

func TestLostMessages(t *testing.T) {
	c := newRig(t)
	unsent := sendOnce(c.Coordinator, c.view(), replica.Send{Seq: 6, Message: readAtFallback.Message})
	equal(t, "without a receiver", receive(t, "the loss", unsent), replica.Event(replica.Lost{Seq: 6}))

	outcome := sendOnce(c.Coordinator, c.view(), readAtFallback)
	receive(t, "the read", c.inbox)
	c.other.Stop()
	equal(t, "after the stream broke", receive(t, "the loss", outcome), replica.Event(replica.Lost{Seq: 7, Sent: true}))
	mean, _ := c.Latency(time.Time{}, otherOwner)
	equal(t, "the member counts as slow", mean >= lostLatency, true)
}

func TestReadsEarnHedges(t *testing.T) {
	c, g := newRig(t), replica.Get{Key: replica.Key{Type: "lone", Bucket: "b", Key: "k"}, Options: replica.Options{Timeout: time.Minute}}
	equal(t, "may hedge at first", c.hedges.has(), true)
	c.hedges.take(hedgeBurst)
	for i := range 21 {
		equal(t, "may hedge early", i < 19 && c.hedges.has(), false)
		must(t, errOf(c.Get(t.Context(), g)))
	}
	equal(t, "may hedge", c.hedges.has(), true)
}

func TestFullMailbox(t *testing.T) {
	c := newRig(t, func(config *executor.Config) { config.Executors, config.MailboxMax = 1, 1 })
	blocked := make(chan struct{})
	c.ProbeQueues(func() { blocked <- struct{}{}; <-blocked })
	receive(t, "the executor", blocked)
	c.ProbeQueues(func() {})
	send := func() error {
		e := receive(t, "the refusal", sendOnce(c.Coordinator, c.view(), replica.Send{To: c.self, Message: readAtFallback.Message}))
		return failureOf(e.(replica.Answer).Message)
	}
	equal(t, "retry after", failsWith(t, "full", send(), replica.KindOverloaded).RetryAfter, retryAfter)
	began, waited := time.Now(), make(chan time.Duration, 1)
	c.ProbeQueues(func() { waited <- time.Since(began) })
	equal(t, "a refused probe counts as lag", receive(t, "the probe", waited) >= retryAfter, true)
	close(blocked)
	must(t, c.pool.Close())
	failsWith(t, "closed", send(), replica.KindUnavailable)
	equal(t, "refusals", c.metrics.MailboxRefusals.Load(), 2)
}

func TestRefusalCarriesANewerState(t *testing.T) {
	c, stale := newRig(t), refusal(replica.KindStaleRing)
	stale.State = []byte("the newer state")
	outcome := sendOnce(c.Coordinator, c.view(), readAtFallback)
	receive(t, "the read", c.inbox).answer(stale)
	failsWith(t, "an old ring", failureOf(receive(t, "the refusal", outcome).(replica.Answer).Message), replica.KindStaleRing)
	if len(c.newer) == 0 {
		t.Fatal("no state waits to be adopted")
	}
	equal(t, "the state", (<-c.newer).encoded, stale.State)
}

func TestRefusalMentionsANewerRing(t *testing.T) {
	c := newRig(t)
	for ahead, want := range [][]ring.MemberID{nil, {otherOwner}} {
		outcome := sendOnce(c.Coordinator, c.view(), readAtFallback)
		got := receive(t, "the read", c.inbox)
		got.Epoch.Number += uint64(ahead)
		got.answer(refusal(replica.KindNotOwner))
		receive(t, "the refusal", outcome)
		equal(t, "fetched", c.fetched, want)
	}
}
