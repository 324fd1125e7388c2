package member

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// faultyStore is a store whose scans and reclaims end with err. It records the ranges to reclaim.
type faultyStore struct {
	storage.Engine
	err       error
	reclaimed []storage.Range
}

var errDisk = errors.New("input/output error")

func (s *faultyStore) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	return errors.Join(s.Engine.Scan(lower, upper, yield), s.err)
}

func (s *faultyStore) Reclaim(_ context.Context, lower, upper []byte) error {
	s.reclaimed = append(s.reclaimed, storage.Range{Lower: lower, Upper: upper})
	return s.err
}

// sendOp is a handoff.Op that sends one message, and ends with the error in the answer.
type sendOp struct {
	send     replica.Send
	progress handoff.Progress
}

func (o sendOp) Progress() handoff.Progress { return o.progress }

func (o sendOp) Step(_ time.Time, e replica.Event) handoff.Effects {
	if a, ok := e.(replica.Answer); ok && a.Seq == o.send.Seq {
		f, _ := a.Message.(replica.Failure)
		return handoff.Effects{Finished: true, Err: f.Err}
	}
	return handoff.Effects{Sends: []replica.Send{o.send}}
}

// The keeper reports the true outcome of each action. The machine drops data after some actions, so a failure
// that counts as a success can lose writes.
func TestActions(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b, ctx := c.owner(3, 0), c.owner(3, 1), t.Context()
	atB, store := c.filters[b], &faultyStore{Engine: openStoreIn(t, t.TempDir())}
	do := func(ctx context.Context, action any) upkeep.Done {
		k := a.newKeeper(store)
		k.do(ctx, upkeep.Action{ID: 42, Do: action})
		receive(t, "the end of an action", k.wake)
		done := k.mu.events[0].(upkeep.Done)
		equal(t, "id", done.ID, 42)
		return done
	}
	read := replica.Send{Seq: 7, To: b.dir.ID(), Fallback: true, Message: replica.Read{Key: key("k")}}

	t.Run("ask", func(t *testing.T) {
		held := hold[replica.Read](t, atB)
		done := async(func() upkeep.Done {
			return do(ctx, upkeep.Ask{To: read.To, Partition: 3, Fallback: true, Message: read.Message})
		})
		h := receive(t, "the read", held)
		checkEnvelope(t, h, a, answerWithin)
		h.answer(refusal(replica.KindStorage))
		failsWith(t, "answer", failureOf(receive(t, "the end", done).Answer), replica.KindStorage)
		equal(t, "answer to a lost message", do(ctx, upkeep.Ask{Message: read.Message}).Answer, nil)
	})
	t.Run("transfer", func(t *testing.T) {
		transfer := upkeep.Transfer{Partition: 3, Op: sendOp{send: read}}
		must(t, do(ctx, transfer).Err)
		for kind := range replica.KindCorrupt + 1 {
			refuse[replica.Read](t, atB, kind, always)
			failsWith(t, "refused", do(ctx, transfer).Err, kind)
		}
		held := hold[replica.Read](t, atB)
		failsWith(t, "cancelled", do(cancelled(), transfer).Err, replica.KindUnavailable)
		checkEnvelope(t, receive(t, "the read", held), a, answerWithin)
	})
	t.Run("a running transfer is listed", func(t *testing.T) {
		held := hold[replica.Read](t, atB)
		op := sendOp{read, handoff.Progress{Kind: handoff.KindMove, Partition: 3, Slot: 1, From: a.dir.ID(), To: read.To, Done: 4, Total: 5, Bytes: 6}}
		done := async(func() *replica.Error { return a.keeper.transfers.run(ctx, 3, op) })
		h := receive(t, "the read", held)
		got := a.Transfers().Running[0]
		equal(t, "transfer", got, api.Transfer{Kind: "move", Partition: 3, Slot: 1, From: a.dir.ID(), To: read.To, Done: 4, Total: 5, Bytes: 6, Elapsed: got.Elapsed.Abs()})
		h.answer(replica.ReadAnswer{})
		equal(t, "error", receive(t, "the end", done), nil)
	})
	t.Run("a transfer without answers fails", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			failsWith(t, "silence", newTransfers(a.coord, 1).run(t.Context(), 0, silentOp{}), replica.KindUnknown)
			equal(t, "waited", time.Since(began), answerWithin)
		})
	})
	t.Run("give back", func(t *testing.T) {
		lone, keys := keyIn(a, "lone", 3), []replica.Key{keyIn(a, "default", 3), keyIn(a, "default", 3)}
		setRecord(t, store, dataKey(3, lone), object(1))
		setRecord(t, store, dataKey(3, keys[0]), object(pageBytes))
		setRecord(t, store, dataKey(3, keys[1]), object(1))
		g := upkeep.GiveBack{Partition: 3, Slot: 1, Owner: b.dir.ID(), Types: a.State().BucketTypes}
		refuse[replica.Transfer](t, atB, replica.KindStorage, 1)
		failsWith(t, "the first of two pages is refused", do(ctx, g).Err, replica.KindStorage)
		must(t, do(ctx, g).Err)
		equal(t, "keys at the owner", []bool{holds(b, keys[0]), holds(b, keys[1]), holds(b, lone)}, []bool{true, true, false})
		store.err = errDisk
		says(t, do(ctx, g).Err, errDisk.Error())
		store.err = nil
		// The scan now ends at a record that is not sent, so only the context shows that it was incomplete.
		setRecord(t, store, dataKey(3, key("0")), []byte("damaged"))
		says(t, do(cancelled(), g).Err, context.Canceled.Error())
		must(t, do(ctx, g).Err)
	})
	t.Run("reclaim", func(t *testing.T) {
		must(t, do(ctx, upkeep.Reclaim{Partition: 3}).Err)
		equal(t, "ranges", store.reclaimed, storage.HeldRanges(3))
		store.err = errDisk
		equal(t, "error", do(ctx, upkeep.Reclaim{Partition: 3}).Err, errDisk)
		store.err = nil
	})
	t.Run("delete", func(t *testing.T) {
		w := writeOf(key("expired"), "")
		put(t, a, w.Key, "v")
		w.Delete, w.IfMatch, w.Context.Seen = true, true, get(t, a, w.Key).Context
		put(t, a, w.Key, "renewed")
		failsWith(t, "a renewed key", do(ctx, upkeep.Delete{Write: w}).Err, replica.KindPrecondition)
		w.Context.Seen = get(t, a, w.Key).Context
		must(t, do(ctx, upkeep.Delete{Write: w}).Err)
		equal(t, "values", values(t, a, w.Key), nil)
		equal(t, "deletions", metric(t, a.observer.registry, "expired_deleted_total"), 1)
	})
	t.Run("propose", func(t *testing.T) {
		create := upkeep.Propose{Command: state.Command{CreateBucketType: new(replica.NewBucketType("new", 1))}}
		agree(t, func() error { return do(ctx, create).Err })
		must(t, errOf(a.BucketType(ctx, "new")))
		remove := upkeep.Propose{Command: state.Command{RemoveMember: &state.RemoveMember{ID: a.dir.ID()}}}
		equal(t, "removing an owner fails", do(ctx, remove).Err != nil, true)
	})
	t.Run("the rate follows the setting and the load", func(t *testing.T) {
		k := a.newKeeper(store)
		k.coord = a.newCoordinator()
		c.set(t, func(s *state.Settings) { s.TransferRate = 8 << 20 })
		for _, full := range []bool{false, true, false} {
			k.coord.full = func() bool { return full }
			k.look(ctx)
			equal(t, "rate", int(k.transfers.limiter.Limit()), upkeep.Share(full, 8<<20))
		}
	})
	t.Run("a request arrives before the first tick", func(t *testing.T) {
		k, checked := a.newKeeper(store), make(chan error, 1)
		k.tell(upkeep.CheckTree{Partition: 0, Then: func(_ upkeep.TreeReport, err error) { checked <- err }})
		var running sync.WaitGroup
		running.Go(func() { k.run(t.Context()) })
		t.Cleanup(running.Wait)
		must(t, receive(t, "the check", checked))
	})
	t.Run("a corrupt record is restored", func(t *testing.T) {
		k := keyIn(a, "default", 4)
		storeAt(t, b, k)
		setRecord(t, a.data.store, dataKey(4, k), []byte("damaged"))
		failsWith(t, "read", failureOf(ask(t, a, a, 4, replica.Read{Key: k})), replica.KindCorrupt)
		until(t, "the record is restored", func() bool { return metric(t, a.observer.registry, "records_restored_total") == 1 })
	})
}

// silentOp is a handoff.Op that waits for an answer which never comes.
type silentOp struct{ sendOp }

func (silentOp) Step(time.Time, replica.Event) handoff.Effects { return handoff.Effects{} }

// Each notice of a vnode reaches its metric, and the parts of the member that act on it.
func TestNotices(t *testing.T) {
	for kind := range vnode.NoticeIncomplete + 1 {
		s := metrics.NewSet()
		counters := map[vnode.NoticeKind]*metrics.Counter{
			vnode.NoticeNewActor: &s.NewActors, vnode.NoticeOwnDots: &s.OwnDots, vnode.NoticeScanned: &s.TreeScans,
			vnode.NoticeReadFailed: &s.ReadFailures, vnode.NoticeDamaged: &s.ReadFailures,
			vnode.NoticeRepeated: &s.OnceRepeated, vnode.NoticeTwin: &s.OnceMerged,
			vnode.NoticeHintStored: &s.HintsStored, vnode.NoticeHintRefused: &s.HintsRefused, vnode.NoticeHintDropped: &s.HintsDropped,
		}
		m := &Member{foundation: foundation{config: Config{Logger: discard}, metrics: s, failed: make(chan error, 1)}}
		m.data, m.keeper = &dataStore{disk: newDisk("", discard)}, &keeper{metrics: s}
		m.notice(vnode.Notice{Kind: vnode.NoticeVnodeFailed, Partition: 1})
		m.notice(vnode.Notice{Kind: vnode.NoticeVnodeFailed, Partition: 3})
		m.keeper.mu.events = nil
		n := vnode.Notice{Kind: kind, Partition: 3, Key: key("k")}
		receive(t, "two notices", async(func() bool { m.notice(n); m.notice(n); return true }))
		if c, ok := counters[kind]; ok {
			equal(t, fmt.Sprint("count of notice ", kind), c.Load(), 2)
		}
		var events []upkeep.Event
		failedVnodes := 2
		switch kind {
		case vnode.NoticeDamaged, vnode.NoticeDropped, vnode.NoticeHintStored, vnode.NoticeIncomplete, vnode.NoticeVnodeFailed:
			events = []upkeep.Event{upkeep.Noticed{Notice: n}, upkeep.Noticed{Notice: n}}
		case vnode.NoticeVnodeServes:
			failedVnodes = 1
		}
		equal(t, "events", m.keeper.mu.events, events)
		equal(t, fmt.Sprint("failed vnodes after notice ", kind), m.data.disk.state().FailedVnodes, failedVnodes)
		equal(t, fmt.Sprint("the member ends after notice ", kind), len(m.Failed()) == 1, kind == vnode.NoticeCommitFailed)
	}
}
