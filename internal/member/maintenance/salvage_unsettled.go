package maintenance

import (
	"context"
	"fmt"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// unsettledKey is s.strictKey for a key that has a transaction's lock or commit record. If the store being
// salvaged shows that the key's staged write has committed, that write is the key's value.
//
// That does not always keep the transaction whole. Once the cluster has accepted the loss of one of its
// keys, it settles the others: it aborts them if the commit record is lost, and otherwise removes that
// record. So the operator is told if the cluster lacks the key.
func (s *salvageJob) unsettledKey(ctx context.Context, v strictValue) error {
	ledger, decodeErr := txn.LedgerIn(v.old)
	if decodeErr != nil {
		return decodeErr
	}
	found, err := s.runner.coord.Get(ctx, replica.Get{Key: v.key})
	if err != nil {
		return err
	}
	if ledger.SpansKeys(v.key) && !found.Object.Live() {
		s.reportInDoubt(v.key)
	}
	for _, in := range ledger.Intents {
		isCommitted, err := s.hasOldCommit(v.key, in)
		if err != nil {
			return err
		}
		if isCommitted && v.old.State.Staged != nil {
			v.old = v.old.State.Staged
			break
		}
	}
	expiredBy, _ := s.runner.newInput().ExpiredBy()
	if v.old.Tombstone || v.old.Expired(expiredBy.UnixMilli()) {
		return nil
	}
	return s.strictKey(ctx, v)
}

// hasOldCommit reports whether the store being salvaged has a readable commit record for in, the lock on k.
func (s *salvageJob) hasOldCommit(k replica.Key, in txn.Intent[struct{}]) (bool, error) {
	primary, err := s.oldObject(in.Primary)
	if err != nil {
		return false, err
	}
	ledger, _ := txn.LedgerIn(primary.State()) // A malformed ledger is reported with its own key.
	commit := ledger.CommitOf(in.ID)
	return commit != nil && commit.TicketOf(k) == in.Ticket, nil
}

// reportInDoubt reports that the lost key k was in an unfinished transaction. The key counts as damaged,
// because another salvage would do no better.
func (s *salvageJob) reportInDoubt(k replica.Key) {
	event.SalvageInDoubt.Report(s.runner.log, "bucket_type", k.Type, "bucket", k.Bucket, "key", k.Key)
	s.count(func(sum *reports.SalvageProgress) {
		sum.RecordsDamaged++
		sum.LastError = fmt.Errorf("the key %q in bucket %q was in an unfinished transaction, of which only a part may "+
			"have taken effect: check the keys that the events salvage_in_doubt name", k.Key, k.Bucket)
	})
}
