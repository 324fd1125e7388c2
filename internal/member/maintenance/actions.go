package maintenance

import (
	"context"
	"errors"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// Do starts an action that the upkeep state machine has requested, and returns immediately. It
// later passes the outcome to done(), which must not block.
func (mr *Runner) Do(ctx context.Context, a upkeep.Action, done func(upkeep.Done)) {
	run := func(do func() error) {
		mr.running.Go(func() { done(upkeep.Done{ID: a.ID, Err: do()}) })
	}
	switch do := a.Do.(type) {
	case upkeep.Ask:
		mr.ask(do, func(answer replica.Message) { done(upkeep.Done{ID: a.ID, Answer: answer}) })
	case upkeep.Transfer:
		run(func() error { return mr.transfer(ctx, do) })
	case upkeep.GiveBack:
		run(func() error { return mr.giveBack(ctx, do) })
	case upkeep.Reclaim:
		run(func() error { return mr.reclaim(ctx, do.Partition) })
	case upkeep.ReclaimBucket:
		run(func() error { return mr.reclaimBucket(ctx, do) })
	case upkeep.Delete:
		run(func() error { return mr.deleteExpired(ctx, do.Write) })
	case upkeep.Settle:
		run(func() error { return mr.settle(ctx, do.Keys) })
	case upkeep.Confirm:
		run(func() error { return mr.confirm(ctx, do.Key) })
	case upkeep.Pause:
		run(func() error {
			clock.Sleep(ctx, do.For)
			return nil
		})
	case upkeep.SaveScrub:
		run(func() error { return mr.saveScrub(do.Record) })
	case upkeep.ScrubTables:
		mr.running.Go(func() {
			record, err := mr.scrubTables(ctx, do)
			done(upkeep.Done{ID: a.ID, Scrub: record, Err: err})
		})
	case upkeep.Propose:
		run(func() error { return mr.propose(ctx, do) })
	}
}

// ask sends a message to a vnode. The callback gets the answer, or nil if there is none.
func (mr *Runner) ask(a upkeep.Ask, then func(replica.Message)) {
	mr.coord.Ask(replica.Envelope{
		From: mr.self, To: a.To, Epoch: mr.node.State().Ring.Epoch(), Partition: a.Partition, Fallback: a.Fallback,
		Deadline: clock.Now().Add(answerWithin), Message: a.Message,
	}, 0, func(e replica.Event, _ replica.Spent) {
		answer, _ := e.(replica.Answer)
		then(answer.Message)
	})
}

// transfer carries out an upkeep.Transfer, and logs how it ended.
func (mr *Runner) transfer(ctx context.Context, t upkeep.Transfer) error {
	failure := mr.transfers.runAt(ctx, t.Epoch, t.Partition, t.Op)
	mr.count(t.Op, failure)
	restore, _ := t.Op.(*handoff.Restore)
	session, _ := t.Op.(*handoff.Session)
	switch {
	case failure == nil && restore != nil:
		event.RecordRestored.Report(mr.log, "partition", t.Partition, "bucket",
			restore.Key().Bucket, "key", restore.Key().Key)
	case failure == nil:
	case ctx.Err() != nil, session != nil && session.Busy():
		return failure
	case restore != nil:
		event.RecordUnrestored.Report(mr.log, "partition", t.Partition, "bucket",
			restore.Key().Bucket, "key", restore.Key().Key, "error", failure)
	default:
		p := t.Op.Progress()
		mr.warn(event.TransferFailed, failure, "kind", p.Kind, "partition", t.Partition, "to", p.To, "error", failure)
	}
	if failure == nil {
		return nil // returning the nil *replica.Error itself would give a non-nil error
	}
	return failure
}

// warn reports a failure of background work. Two common causes are logged only at debug level: the
// other member is down, or has not yet learned that a replica slot has moved. The event MemberLost
// already reports a member that is down.
func (mr *Runner) warn(kind *event.Kind, failure *replica.Error, fields ...any) {
	switch failure.Kind {
	case replica.KindAborted, replica.KindUnavailable, replica.KindUnknown, replica.KindStaleRing, replica.KindNotOwner:
		mr.log.Debug(kind.Text, fields...)
	default:
		kind.Report(mr.log, fields...)
	}
}

// deleteExpired executes w, the deletion of an expired key.
func (mr *Runner) deleteExpired(ctx context.Context, w replica.Write) error {
	_, err := mr.coord.Write(ctx, w, false)
	if err == nil {
		mr.metrics.Expired.Inc()
		return nil
	}
	var failure *replica.Error
	if errors.As(err, &failure) && failure.Kind != replica.KindPrecondition && ctx.Err() == nil {
		mr.warn(event.ExpiryFailed, failure, "bucket", w.Key.Bucket, "error", err)
	}
	return err
}

// propose applies p.Command to the cluster state through raft.
func (mr *Runner) propose(ctx context.Context, p upkeep.Propose) error {
	within, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	err := mr.node.Apply(within, p.Command)
	if err != nil && ctx.Err() == nil && replica.KindOf(err) != replica.KindPrecondition {
		if p.Command.RemoveMember != nil {
			event.LeaveUnagreed.Report(mr.log, "error", err)
		} else if p.Command.TypeCleared == nil && p.Command.UpdateSettings == nil {
			// Only failures to record rebalancing are reported here. The commands TypeCleared and
			// UpdateSettings are retried, and their failure only delays the reuse of a deleted
			// bucket type's name.
			event.MovesUnagreed.Report(mr.log, "error", err)
		}
	}
	return err
}
