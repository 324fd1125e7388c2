package maintenance

import (
	"maps"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
)

// count records the finished transfer op in the metrics. The last argument is its error, or nil if
// it succeeded.
func (mr *Runner) count(op handoff.Op, failure *replica.Error) {
	s, p := mr.metrics, op.Progress()
	switch op := op.(type) {
	case *handoff.Session:
		if op.Busy() { // a vnode was busy with another anti-entropy session, which is not a failure
			return
		}
		if failure != nil {
			s.SessionsFailed.Inc()
		} else {
			s.Sessions.Inc()
		}
		s.KeysDiffered.Add(int64(p.Differed))
		s.ObjectsSent.Add(int64(p.Done))
		s.BytesSent.Add(p.Bytes)
		s.BytesCompared.Add(p.Read)
	case *handoff.Move:
		if failure != nil {
			s.MovesFailed.Inc()
		} else {
			s.MovesHandedOver.Inc()
		}
		s.MovedObjects.Add(int64(p.Done))
		s.MovedBytes.Add(p.Bytes)
	case *handoff.Delivery:
		s.HintsDelivered.Add(int64(p.Done))
		s.HintBytesDelivered.Add(p.Bytes)
	}
	mr.mu.Lock()
	defer mr.mu.Unlock()
	if failure == nil {
		delete(mr.mu.lastFailure, p.Kind)
	} else {
		mr.mu.lastFailure[p.Kind] = failure.Error()
	}
}

// ReadTransfers returns the running transfers and the last failures, for the monitor.
func (mr *Runner) ReadTransfers() reading.Transfers {
	out := reading.Transfers{
		MovedBytes:   mr.metrics.MovedBytes.Load(),
		MovesFailed:  mr.metrics.MovesFailed.Load(),
		HintsRefused: mr.metrics.HintsRefused.Load(),
	}
	for _, t := range mr.transfers.snapshot() {
		out.Running = append(out.Running, t.Progress)
		if t.Kind == handoff.KindMove {
			out.MovedBytes += t.Bytes
		}
	}
	mr.mu.Lock()
	defer mr.mu.Unlock()
	out.LastFailure = maps.Clone(mr.mu.lastFailure)
	return out
}

// countTotals copies the totals that the state machine has counted into the metrics.
func (mr *Runner) countTotals(t upkeep.Totals) {
	s := mr.metrics
	s.Reaped.Store(t.Reaped)
	s.RecordsCorrupt.Store(t.Damaged)
	s.RecordsRestored.Store(t.Restored)
}

// Transfers returns the transfers in flight, and the totals of hints, anti-entropy sessions and tombstones.
func (mr *Runner) Transfers() reports.Transfers {
	var out reports.Transfers
	now := clock.Now()
	for _, t := range mr.transfers.snapshot() {
		out.Running = append(out.Running, reports.Transfer{
			Kind: string(t.Kind), Partition: t.Partition, Slot: t.Slot, From: t.From, To: t.To,
			Done: t.Done, Total: t.Total, Left: t.Left, Bytes: t.Bytes, Elapsed: now.Sub(t.began),
			Limit: mr.throttle.limitOf(now, t.Priority, mr.node.State().Settings.TransferRate),
		})
	}
	s, status := mr.metrics, mr.Status()
	out.Hints = reports.HintTotals{
		Stored:    s.HintsStored.Load(),
		Delivered: s.HintsDelivered.Load(),
		Refused:   s.HintsRefused.Load(),
		Dropped:   s.HintsDropped.Load(),
		Kept:      int(status.Hints),
		KeptBytes: status.HintBytes,
	}
	out.AntiEntropy = reports.AntiEntropyTotals{
		Sessions:       s.Sessions.Load(),
		SessionsFailed: s.SessionsFailed.Load(),
		ObjectsSent:    s.ObjectsSent.Load(),
		BytesSent:      s.BytesSent.Load(),
		BytesRead:      s.BytesCompared.Load(),
		KeysDiffered:   s.KeysDiffered.Load(),
		Oldest:         status.OldestCompare,
	}
	out.Reaping.Reaped = s.Reaped.Load()
	out.Reaping.Kept = status.Tombstones
	out.Reaping.Stuck = status.Stuck
	out.Rebuilding = status.Mending
	mr.machine.Lock()
	defer mr.machine.Unlock()
	for _, v := range mr.machine.Verifications() {
		scan := reports.Transfer{Kind: "scan", Partition: v.Partition, From: mr.self, To: mr.self, Bytes: v.Bytes}
		if !v.Began.IsZero() {
			scan.Elapsed = now.Sub(v.Began)
		}
		out.Running = append(out.Running, scan)
	}
	for _, b := range mr.machine.Backlogs() {
		out.Backlogs = append(out.Backlogs, reports.Backlog(b))
	}
	return out
}
