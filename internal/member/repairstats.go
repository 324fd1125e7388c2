package member

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/replica"
)

// repairStats counts the transfers and repairs of a member.
type repairStats struct {
	hintsStored, hintsRefused, hintsDropped, hintsDelivered, hintBytes tally
	sessions, sessionsFailed, differed, sent, sentBytes                tally
	readBytes, reaped, damaged, restored                               tally
	moves, movesFailed, movedObjects, movedBytes, expired              tally
}

// tally is a counter for a metric that ringctl transfers shows as well.
type tally struct{ atomic.Int64 }

func (t *tally) Inc() { t.Int64.Add(1) }

func newRepairStats(registry *prometheus.Registry) *repairStats {
	s := new(repairStats)
	for _, c := range []struct {
		to         *tally
		name, help string
	}{
		{&s.hintsStored, "hints_stored_total", "Objects taken for owners that could not be reached."},
		{&s.hintsRefused, "hints_refused_total", "Objects not taken for others because hint_bytes_max was reached."},
		{&s.hintsDropped, "hints_dropped_total", "Hints given up because they were corrupt."},
		{&s.hintsDelivered, "hints_delivered_total", "Hints that their owners have durably."},
		{&s.hintBytes, "hints_delivered_bytes_total", "Bytes of the hints delivered."},
		{&s.sessions, "anti_entropy_sessions_total", "Comparisons of a partition with another owner that succeeded."},
		{&s.sessionsFailed, "anti_entropy_sessions_failed_total", "Comparisons that did not come to their end."},
		{&s.differed, "anti_entropy_keys_differed_total", "Keys that two owners did not agree on."},
		{&s.sent, "anti_entropy_objects_sent_total", "Objects sent to owners that lacked them."},
		{&s.sentBytes, "anti_entropy_bytes_sent_total", "Bytes of the objects sent."},
		{&s.readBytes, "anti_entropy_bytes_read_total", "Bytes of sums, entries and heads that were compared."},
		{&s.reaped, "deletes_reaped_total", "Deletions forgotten because every owner had seen them."},
		{&s.damaged, "records_corrupt_total", "Records found corrupt."},
		{&s.moves, "moves_handed_over_total", "Slots whose data was brought to their new owner."},
		{&s.movesFailed, "moves_failed_total", "Attempts to hand a slot over that did not come to their end."},
		{&s.movedObjects, "moved_objects_total", "Objects brought to new owners of slots."},
		{&s.movedBytes, "moved_bytes_total", "Bytes of the objects brought to new owners of slots."},
		{&s.expired, "expired_deleted_total", "Keys deleted because all their values had expired."},
		{&s.restored, "records_restored_total", "Corrupt records restored from other owners."},
	} {
		registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: "ringd", Name: c.name, Help: c.help}, func() float64 {
			return float64(c.to.Load())
		}))
	}
	return s
}

// ended counts an op that has ended. Failure is nil if it succeeded.
func (s *repairStats) ended(op handoff.Op, failure *replica.Error) {
	p := op.Progress()
	switch op := op.(type) {
	case *handoff.Exchange:
		switch {
		case op.Busy(): // a vnode was being compared with another: that is no failure
		case failure != nil:
			s.sessionsFailed.Inc()
		default:
			s.sessions.Inc()
		}
		s.differed.Add(int64(p.Differed))
		s.sent.Add(int64(p.Done))
		s.sentBytes.Add(p.Bytes)
		s.readBytes.Add(p.Read)
	case *handoff.Move:
		if failure != nil {
			s.movesFailed.Inc()
		} else {
			s.moves.Inc()
		}
		s.movedObjects.Add(int64(p.Done))
		s.movedBytes.Add(p.Bytes)
	case *handoff.Delivery:
		s.hintsDelivered.Add(int64(p.Done))
		s.hintBytes.Add(p.Bytes)
	}
}

// follow takes the totals that the step machine of upkeep has counted.
func (s *repairStats) follow(t upkeep.Totals) {
	s.reaped.Store(t.Reaped)
	s.damaged.Store(t.Damaged)
	s.restored.Store(t.Restored)
}

// Transfers implements api.Backend.
func (m *Member) Transfers() api.Transfers {
	var out api.Transfers
	if !m.serving.Load() {
		return out
	}
	k, now := m.keeper, clock.Now()
	for _, t := range k.transfers.snapshot() {
		out.Running = append(out.Running, api.Transfer{
			Kind: string(t.Kind), Partition: t.Partition, Slot: t.Slot, From: t.From, To: t.To,
			Done: t.Done, Total: t.Total, Bytes: t.Bytes, Elapsed: now.Sub(t.began),
		})
	}
	s, status := k.stats, k.status()
	out.Hints = api.HintTotals{
		Stored: s.hintsStored.Load(), Delivered: s.hintsDelivered.Load(), Refused: s.hintsRefused.Load(), Dropped: s.hintsDropped.Load(),
		Kept: int(status.Hints), KeptBytes: status.HintBytes,
	}
	out.AntiEntropy = api.AntiEntropyTotals{
		Sessions: s.sessions.Load(), SessionsFailed: s.sessionsFailed.Load(), ObjectsSent: s.sent.Load(),
		BytesSent: s.sentBytes.Load(), BytesRead: s.readBytes.Load(), KeysDiffered: s.differed.Load(), Oldest: status.OldestCompare,
	}
	out.Reaping.Reaped, out.Reaping.Kept, out.Reaping.Stuck = s.reaped.Load(), status.Tombstones, status.Stuck
	return out
}
