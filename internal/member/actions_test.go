package member

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/member/maintenance"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// faultyStore is a store whose reclaims, and scans of snapshots, end with err. It records the ranges to reclaim.
type faultyStore struct {
	storage.Engine
	err       error
	reclaimed []storage.Range
}

var errDisk = errors.New("input/output error")

func (s *faultyStore) Snapshot() (storage.Snapshot, error) {
	snapshot, err := s.Engine.Snapshot()
	return faultySnapshot{snapshot, s.err}, err
}

// faultySnapshot is a snapshot whose scans end with err.
type faultySnapshot struct {
	storage.Snapshot
	err error
}

func (s faultySnapshot) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	return errors.Join(s.Snapshot.Scan(lower, upper, yield), s.err)
}

func (s *faultyStore) Reclaim(_ context.Context, lower, upper []byte) error {
	s.reclaimed = append(s.reclaimed, storage.Range{Lower: lower, Upper: upper})
	return s.err
}

func (s *faultyStore) EstimateBytes(_, _ []byte) (int64, error) { return 0, s.err }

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

// carryOut has a maintenance runner carry out one action, and returns the outcome.
func carryOut(ctx context.Context, t *testing.T, k *maintenance.Runner, action any) upkeep.Done {
	t.Helper()
	ended := make(chan upkeep.Done, 1)
	k.Do(ctx, upkeep.Action{ID: 42, Do: action}, func(done upkeep.Done) { ended <- done })
	done := receive(t, "the end of an action", ended)
	equal(t, "id", done.ID, 42)
	return done
}

// The keeper reports the true outcome of each action. The machine drops data after some actions, so a failure
// that counts as a success can lose writes.
func TestActions(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b, ctx := c.owner(3, 0), c.owner(3, 1), t.Context()
	atB, store := c.filters[b], &faultyStore{Engine: openStoreIn(t, t.TempDir())}
	do := func(ctx context.Context, action any) upkeep.Done {
		return carryOut(ctx, t, a.newMaintenance(store), action)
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
		done := async(func() error { return carryOut(ctx, t, a.maintenance, upkeep.Transfer{Partition: 3, Op: op}).Err })
		h := receive(t, "the read", held)
		got := a.Transfers().Running[0]
		equal(t, "transfer", got, admin.Transfer{Kind: "move", Partition: 3, Slot: 1, From: a.dir.ID(), To: read.To, Done: 4, Total: 5, Bytes: 6, Elapsed: got.Elapsed.Abs(), Limit: admin.LimitMembers})
		h.answer(replica.ReadAnswer{})
		equal(t, "error", receive(t, "the end", done), nil)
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
		equal(t, "deletions", metric(t, a.observer.Registry(), "expired_deleted_total"), 1)
	})
	t.Run("propose", func(t *testing.T) {
		create := upkeep.Propose{Command: state.Command{CreateBucketType: new(replica.NewBucketType("new", 1))}}
		agree(t, func() error { return do(ctx, create).Err })
		must(t, errOf(a.BucketType(ctx, "new")))
		remove := upkeep.Propose{Command: state.Command{RemoveMember: &state.RemoveMember{ID: a.dir.ID()}}}
		equal(t, "removing an owner fails", do(ctx, remove).Err != nil, true)
	})
	t.Run("a corrupt record is restored", func(t *testing.T) {
		k := keyIn(a, "default", 4)
		storeAt(t, b, k)
		setRecord(t, a.data.Engine(), dataKey(4, k), []byte("damaged"))
		failsWith(t, "read", failureOf(ask(t, a, a, 4, replica.Read{Key: k})), replica.KindCorrupt)
		wait.Until(t, "the record is restored", func() bool { return metric(t, a.observer.Registry(), "records_restored_total") == 1 })
	})
}
