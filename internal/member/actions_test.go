package member_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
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

// The keeper reports the true outcome of each action. The machine drops data after some actions, so a failure
// that counts as a success can lose writes.
func TestActions(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b, ctx := c.Owner(3, 0), c.Owner(3, 1), t.Context()
	atB, store := c.Filters[b], &faultyStore{Engine: membertest.OpenStoreIn(t, t.TempDir())}
	do := func(ctx context.Context, action any) upkeep.Done {
		return membertest.CarryOut(ctx, t, a.NewMaintenance(store), action)
	}
	read := replica.Send{Seq: 7, To: b.ID, Fallback: true, Message: replica.Read{Key: membertest.Key("k")}}

	t.Run("ask", func(t *testing.T) {
		held := membertest.Hold[replica.Read](t, atB)
		done := wait.Async(func() upkeep.Done {
			return do(ctx, upkeep.Ask{To: read.To, Partition: 3, Fallback: true, Message: read.Message})
		})
		h := wait.Receive(t, "the read", held)
		checkEnvelope(t, h, a, membertest.AnswerWithin)
		h.Answer(membertest.Refusal(replica.KindStorage))
		expect.FailsWith(t, "answer", membertest.FailureOf(wait.Receive(t, "the end", done).Answer), replica.KindStorage)
		expect.Equal(t, "answer to a lost message", do(ctx, upkeep.Ask{Message: read.Message}).Answer, nil)
	})
	t.Run("transfer", func(t *testing.T) {
		transfer := upkeep.Transfer{Partition: 3, Op: sendOp{send: read}}
		expect.NoError(t, do(ctx, transfer).Err)
		for kind := range replica.KindCorrupt + 1 {
			membertest.Refuse[replica.Read](t, atB, kind, membertest.Always)
			expect.FailsWith(t, "refused", do(ctx, transfer).Err, kind)
		}
		held := membertest.Hold[replica.Read](t, atB)
		expect.FailsWith(t, "cancelled", do(membertest.Cancelled(), transfer).Err, replica.KindUnavailable)
		checkEnvelope(t, wait.Receive(t, "the read", held), a, membertest.AnswerWithin)
	})
	t.Run("a running transfer is listed", func(t *testing.T) {
		held := membertest.Hold[replica.Read](t, atB)
		op := sendOp{read, handoff.Progress{Kind: handoff.KindMove, Partition: 3, Slot: 1, From: a.ID, To: read.To, Done: 4, Total: 5, Bytes: 6}}
		done := wait.Async(func() error {
			return membertest.CarryOut(ctx, t, a.Maintenance, upkeep.Transfer{Partition: 3, Op: op}).Err
		})
		h := wait.Receive(t, "the read", held)
		got := a.Transfers().Running[0]
		expect.Equal(t, "transfer", got, reports.Transfer{Kind: "move", Partition: 3, Slot: 1, From: a.ID, To: read.To, Done: 4, Total: 5, Bytes: 6, Elapsed: got.Elapsed.Abs(), Limit: reports.LimitMembers})
		h.Answer(replica.ReadAnswer{})
		expect.Equal(t, "error", wait.Receive(t, "the end", done), nil)
	})
	t.Run("give back", func(t *testing.T) {
		lone, keys := membertest.KeyIn(a, "lone", 3), []replica.Key{membertest.KeyIn(a, "default", 3), membertest.KeyIn(a, "default", 3)}
		membertest.SetRecord(t, store, membertest.DataKey(3, lone), membertest.Object(1))
		membertest.SetRecord(t, store, membertest.DataKey(3, keys[0]), membertest.Object(membertest.PageBytes))
		membertest.SetRecord(t, store, membertest.DataKey(3, keys[1]), membertest.Object(1))
		g := upkeep.GiveBack{Partition: 3, Slot: 1, Owner: b.ID, Types: a.State().BucketTypes}
		membertest.Refuse[replica.Transfer](t, atB, replica.KindStorage, 1)
		expect.FailsWith(t, "the first of two pages is refused", do(ctx, g).Err, replica.KindStorage)
		expect.NoError(t, do(ctx, g).Err)
		expect.Equal(t, "keys at the owner", []bool{membertest.Holds(b, keys[0]), membertest.Holds(b, keys[1]), membertest.Holds(b, lone)}, []bool{true, true, false})
		store.err = errDisk
		expect.Says(t, do(ctx, g).Err, errDisk.Error())
		store.err = nil
		// The scan now ends at a record that is not sent, so only the context shows that it was incomplete.
		membertest.SetRecord(t, store, membertest.DataKey(3, membertest.Key("0")), []byte("damaged"))
		expect.Says(t, do(membertest.Cancelled(), g).Err, context.Canceled.Error())
		expect.NoError(t, do(ctx, g).Err)
	})
	t.Run("reclaim", func(t *testing.T) {
		expect.NoError(t, do(ctx, upkeep.Reclaim{Partition: 3}).Err)
		expect.Equal(t, "ranges", store.reclaimed, storage.HeldRanges(3))
		store.err = errDisk
		expect.Equal(t, "error", do(ctx, upkeep.Reclaim{Partition: 3}).Err, errDisk)
		store.err = nil
	})
	t.Run("delete", func(t *testing.T) {
		w := membertest.WriteOf(membertest.Key("expired"), "")
		membertest.Put(t, a, w.Key, "v")
		w.Delete, w.IfMatch, w.Context.Seen = true, true, membertest.Get(t, a, w.Key).Context
		membertest.Put(t, a, w.Key, "renewed")
		expect.FailsWith(t, "a renewed key", do(ctx, upkeep.Delete{Write: w}).Err, replica.KindPrecondition)
		w.Context.Seen = membertest.Get(t, a, w.Key).Context
		expect.NoError(t, do(ctx, upkeep.Delete{Write: w}).Err)
		expect.Equal(t, "values", membertest.Values(t, a, w.Key), nil)
		expect.Equal(t, "deletions", a.Metric(t, "expired_deleted_total"), 1)
	})
	t.Run("propose", func(t *testing.T) {
		create := upkeep.Propose{Command: state.Command{CreateBucketType: new(replica.NewBucketType("new", 1))}}
		membertest.Agree(t, func() error { return do(ctx, create).Err })
		expect.NoError(t, expect.ErrOf(a.BucketType(ctx, "new")))
		remove := upkeep.Propose{Command: state.Command{RemoveMember: &state.RemoveMember{ID: a.ID}}}
		expect.Equal(t, "removing an owner fails", do(ctx, remove).Err != nil, true)
	})
	t.Run("a corrupt record is restored", func(t *testing.T) {
		k := membertest.KeyIn(a, "default", 4)
		membertest.StoreAt(t, b, k)
		membertest.SetRecord(t, a.Store.Engine(), membertest.DataKey(4, k), []byte("damaged"))
		expect.FailsWith(t, "read", membertest.FailureOf(membertest.Ask(t, a, a, 4, replica.Read{Key: k})), replica.KindCorrupt)
		wait.Until(t, "the record is restored", func() bool { return a.Metric(t, "records_restored_total") == 1 })
	})
}

// checkEnvelope checks a message that a member has sent to a fallback for partition 3.
func checkEnvelope(t *testing.T, h membertest.HeldMessage, from *membertest.Member, within time.Duration) {
	t.Helper()
	if h.From != from.ID || h.Epoch != from.State().Ring.Epoch() || h.Partition != 3 || !h.Fallback ||
		h.Deadline.IsZero() || time.Until(h.Deadline) > within {
		t.Errorf("envelope: %+v", h.Envelope)
	}
}
