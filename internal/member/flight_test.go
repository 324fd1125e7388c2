package member

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/executor"
)

// opFunc is a quorum.Op whose steps a test decides.
type opFunc func(now time.Time, e replica.Event) quorum.Effects

func (f opFunc) Step(now time.Time, e replica.Event) quorum.Effects { return f(now, e) }

// A flight ticks at the time that its op asked for last, also after the result, and never after the op's end.
func TestFlightTicks(t *testing.T) {
	set := metrics.NewSet()
	synctest.Test(t, func(t *testing.T) {
		c := &coordinator{metrics: set, tracer: new(tracing.Tracer), hedges: &allowance{share: 1, most: 1}}
		c.hedges.earn()
		began := time.Now()
		at := func(seconds time.Duration) time.Time { return began.Add(seconds * time.Second) }
		effects := []quorum.Effects{
			{Tick: at(9)},
			{Tick: at(2)},
			{Tick: at(2), Hedged: true},
			{Tick: at(5), Result: &quorum.Result{Siblings: 7}},
			{Tick: at(6), Repairs: 3, Finished: true},
		}
		var steps []string
		result := make(chan quorum.Result, 1)
		f := c.launch(opFunc(func(now time.Time, e replica.Event) quorum.Effects {
			steps = append(steps, fmt.Sprintf("%v %T", now.Sub(began), e))
			if tick, ok := e.(replica.Tick); ok && len(steps) != 4 { // the fourth step races with the end of the third
				equal(t, "may hedge", tick.MayHedge, len(steps) == 3)
			}
			return effects[min(len(steps), len(effects))-1]
		}), quorum.View{}, waiter{ctx: context.Background(), kind: metrics.Put, done: func(r quorum.Result, _ error) { result <- r }})
		f.step(replica.Answer{}, replica.Spent{})
		time.Sleep(time.Minute)
		f.step(replica.Answer{}, replica.Spent{})
		equal(t, "steps", steps, []string{"0s replica.Begin", "0s replica.Answer", "2s replica.Tick", "2s replica.Tick", "5s replica.Tick"})
		equal(t, "result", receive(t, "the result", result).Siblings, 7)
	})
	equal(t, "hedges", set.HedgedReads.Load(), 1)
	equal(t, "repairs", set.ReadRepairs.Load(), 3)
}

// sendOnce sends a message in a flight, and returns a channel for its outcome.
func sendOnce(c *coordinator, v quorum.View, s replica.Send) <-chan replica.Event {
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

// checkEnvelope checks a message that a member has sent to a fallback for partition 3.
func checkEnvelope(t *testing.T, h heldMessage, from *Member, within time.Duration) {
	t.Helper()
	if h.From != from.dir.ID() || h.Epoch != from.State().Ring.Epoch() || h.Partition != 3 || !h.Fallback ||
		h.Deadline.IsZero() || time.Until(h.Deadline) > within {
		t.Errorf("envelope: %+v", h.Envelope)
	}
}

// Messages reach other members as the op meant them, and each outcome comes back as the right event.
func TestMessagesBetweenMembers(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b := c.owner(3, 1), c.owner(3, 0)
	atB := c.filters[b]
	view := func() quorum.View {
		return quorum.View{Partition: 3, Epoch: a.State().Ring.Epoch(), Deadline: time.Now().Add(time.Minute)}
	}
	read := replica.Send{Seq: 7, To: b.dir.ID(), Fallback: true, Message: replica.Read{Key: key("k")}}

	t.Run("answer", func(t *testing.T) {
		held, coord := hold[replica.Read](t, atB), a.newCoordinator()
		began := time.Now()
		outcome := sendOnce(coord, view(), read)
		h := receive(t, "the read", held)
		checkEnvelope(t, h, a, time.Minute)
		h.answer(replica.ReadAnswer{Digest: 9})
		answer := receive(t, "the answer", outcome).(replica.Answer)
		equal(t, "seq", answer.Seq, 7)
		equal(t, "digest", answer.Message.(replica.ReadAnswer).Digest, 9)
		if mean, p95 := coord.Latency(began, b.dir.ID()); mean <= 0 || mean > time.Since(began) || p95 <= mean {
			t.Errorf("latency: mean %v, 95th percentile %v", mean, p95)
		}
	})
	t.Run("only requests of clients count as latency", func(t *testing.T) {
		refuse[replica.Message](t, atB, replica.KindInternal, always)
		for i, m := range []replica.Message{replica.Status{}, replica.Store{}, replica.Forward{}, replica.List{}} {
			coord := a.newCoordinator()
			receive(t, "the answer", sendOnce(coord, view(), replica.Send{To: b.dir.ID(), Message: m}))
			mean, p95 := coord.Latency(time.Time{}, b.dir.ID())
			equal(t, fmt.Sprintf("%T counts", m), mean > 0, i > 0)
			equal(t, "percentile of reads", p95, 0)
		}
	})
	t.Run("lost messages", func(t *testing.T) {
		held, coord := hold[replica.Read](t, atB), a.newCoordinator()
		unsent := sendOnce(coord, view(), replica.Send{Seq: 6, Message: read.Message})
		equal(t, "without a receiver", receive(t, "the loss", unsent), replica.Event(replica.Lost{Seq: 6}))
		outcome := sendOnce(coord, view(), read)
		receive(t, "the read", held)
		a.peers.SetPeers(nil)
		equal(t, "after the stream broke", receive(t, "the loss", outcome), replica.Event(replica.Lost{Seq: 7, Sent: true}))
		mean, _ := coord.Latency(time.Time{}, b.dir.ID())
		equal(t, "the member counts as slow", mean >= lostLatency, true)
		atB.clear()
		connect(t, a, b)
	})
	t.Run("the caller leaves", func(t *testing.T) {
		held := hold[replica.Message](t, atB)
		k := keyIn(a, "lone", 3)
		for what, request := range map[string]func(context.Context) error{
			"write": func(ctx context.Context) error { return errOf(a.Write(ctx, writeOf(k, "v"))) },
			"get":   func(ctx context.Context) error { return errOf(a.Get(ctx, replica.Get{Key: k, Options: allOwners})) },
			"list": func(ctx context.Context) error {
				return errOf(a.List(ctx, 3, replica.List{Type: k.Type, Limit: 1}, allOwners))
			},
			"parts": func(ctx context.Context) error {
				return errOf(a.Parts(ctx, replica.Parts{Key: k, Limit: 1}, allOwners))
			},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			result := async(func() error { return request(ctx) })
			h := receive(t, what, held)
			cancel()
			equal(t, what+" has the caller's deadline", time.Until(h.Deadline) <= 30*time.Second, true)
			equal(t, what+" may be applied", failsWith(t, what, receive(t, what, result), replica.KindUnknown).MaybeApplied, what == "write")
		}
	})
	t.Run("reads earn hedges", func(t *testing.T) {
		coord, g := b.newCoordinator(), replica.Get{Key: keyIn(b, "lone", 3), Options: allOwners}
		for i := range 51 {
			equal(t, "may hedge early", i < 49 && coord.hedges.has(), false)
			must(t, errOf(await(func(done func(quorum.Result, error)) { coord.BeginGet(t.Context(), g, done) })))
		}
		equal(t, "may hedge", coord.hedges.has(), true)
	})
	t.Run("inspect", func(t *testing.T) {
		k := keyIn(a, "default", 3)
		inspect := func(ctx context.Context) []api.Copy {
			copies, err := a.Inspect(ctx, k)
			must(t, err)
			return copies
		}
		storeAt(t, b, k)
		copies := inspect(t.Context())
		if c := copies[0]; c.Owner != b.dir.ID() || !c.Object.Live() || c.Bytes == 0 || c.Err != nil {
			t.Errorf("the owner with the key: %+v", c)
		}
		equal(t, "the owner without the key", copies[1], api.Copy{Owner: a.dir.ID()})
		refuse[replica.Read](t, atB, replica.KindStorage, always)
		failsWith(t, "a broken disk", inspect(t.Context())[0].Err, replica.KindStorage)
		atB.set(t, func(env replica.Envelope, back peer.Answerer) bool {
			back.Answer(answerTo(env, replica.ReadAnswer{Object: []byte("garbage")}))
			return true
		})
		equal(t, "garbage is an error", inspect(t.Context())[0].Err != nil, true)
		hold[replica.Read](t, atB)
		failsWith(t, "a silent owner", inspect(cancelled())[0].Err, replica.KindUnknown)
	})
	t.Run("a full mailbox", func(t *testing.T) {
		config, coord := executor.DefaultConfig(), a.newCoordinator()
		config.Executors, config.MailboxMax = 1, 1
		config.Vnode.Self, config.Vnode.Installed, config.Vnode.Random = coord.self, upkeep.ForVnodes(a.State(), coord.self), randomUint64
		var err error
		coord.pool, err = executor.Open(config, openStoreIn(t, t.TempDir()))
		must(t, err)
		blocked := make(chan struct{})
		coord.takeTurn(func() { blocked <- struct{}{}; <-blocked })
		receive(t, "the executor", blocked)
		coord.takeTurn(func() {})
		send := func() error {
			e := receive(t, "the refusal", sendOnce(coord, view(), replica.Send{To: coord.self, Message: read.Message}))
			return failureOf(e.(replica.Answer).Message)
		}
		equal(t, "retry after", failsWith(t, "full", send(), replica.KindOverloaded).RetryAfter, retryAfter)
		began, waited := time.Now(), make(chan time.Duration, 1)
		coord.takeTurn(func() { waited <- time.Since(began) })
		equal(t, "a refused probe counts as lag", receive(t, "the probe", waited) >= retryAfter, true)
		close(blocked)
		must(t, coord.pool.Close())
		failsWith(t, "closed", send(), replica.KindUnavailable)
		equal(t, "refusals", metric(t, a.observer.registry, "mailbox_refusals_total"), 2)
	})
	t.Run("a refusal carries the newer state", func(t *testing.T) {
		coord, old := a.newCoordinator(), view()
		old.Epoch = ring.Epoch{}
		e := receive(t, "the refusal", sendOnce(coord, old, read))
		failsWith(t, "an old ring", failureOf(e.(replica.Answer).Message), replica.KindStaleRing)
		if len(coord.newer) == 0 {
			t.Fatal("no state waits to be adopted")
		}
		must(t, errOf(state.Decode((<-coord.newer).encoded)))
	})
	t.Run("a refusal mentions a newer ring", func(t *testing.T) {
		held, coord := hold[replica.Read](t, atB), a.newCoordinator()
		var fetched []ring.MemberID
		coord.catchUp = func(id ring.MemberID) { fetched = append(fetched, id) }
		for ahead, want := range [][]ring.MemberID{nil, {b.dir.ID()}} {
			outcome := sendOnce(coord, view(), read)
			h := receive(t, "the read", held)
			h.Epoch.Number += uint64(ahead)
			h.answer(refusal(replica.KindNotOwner))
			receive(t, "the refusal", outcome)
			equal(t, "fetched", fetched, want)
		}
	})
	t.Run("a member that is behind catches up", func(t *testing.T) {
		empty, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 2})
		must(t, err)
		var newer *state.State
		until(t, "b has asked the leader, a", func() bool {
			a, b = b, a
			newer, err = b.coord.withOwners(t.Context(), &state.State{Ring: empty})
			return replica.KindOf(err) != replica.KindUnavailable && b.Roles()[a.dir.ID()] == "leader"
		})
		must(t, err)
		equal(t, "has owners", newer.Ring.HasOwners(), true)

		// The raft log does not have the following states, so b gets them only by asking.
		next, err := a.State().Apply(state.Command{CreateBucketType: new(replica.NewBucketType("new", 1))})
		must(t, err)
		adopt(t, next, a)
		must(t, errOf(b.BucketType(t.Context(), "new")))
		epoch := next.Ring.Epoch()
		epoch.Number++
		next.Version++
		next.Ring, err = next.Ring.WithEpoch(epoch)
		must(t, err)
		adopt(t, next, a)
		if answer, ok := ask(t, a, b, 3, read.Message).(replica.ReadAnswer); !ok {
			t.Errorf("a read with a newer ring: %+v", answer)
		}
	})
}
