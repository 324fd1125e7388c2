package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// A salvage can't always complete a transaction that was unfinished on the lost disk. Once the cluster has
// accepted the loss of one of its keys, it settles the others: it aborts them if the commit record is
// lost, and otherwise removes that record. Either value of a lost key may thus contradict the keys
// that have survived. So the key is *in doubt*: a salvage names it, and writes it only on request.

const errUnfinished = partialError("it may belong to an unfinished transaction")

// readLedgers enters in s.unfinished the keys that have a lock or a commit record, and the keys that
// the commit records name. It has to run before any key is salvaged.
func (s *salvageJob) readLedgers(ctx context.Context, partitions []ring.PartitionID) {
	for _, p := range partitions {
		lower, upper := storage.UnsettledRange(uint32(p))
		var entryErr error
		err := s.store.Scan(lower, upper, func(entry, _ []byte) bool {
			entryErr = cmp.Or(entryErr, s.readLedger(entry))
			return ctx.Err() == nil
		})
		if err = cmp.Or(err, entryErr); err != nil {
			s.reportUnknownTransaction(err)
		}
	}
}

// readLedger is s.readLedgers for one entry of the index of unsettled keys.
func (s *salvageJob) readLedger(entry []byte) error {
	parsed, _, err := storage.ParseExpiryKey(entry)
	if err != nil {
		return err
	}
	k := replica.Key{Type: string(parsed.BucketType), Bucket: string(parsed.Bucket), Key: string(parsed.Key)}
	o, err := vnode.FindObject(s.store, ring.PartitionID(parsed.Partition), k)
	switch {
	case errors.Is(err, storage.ErrNotFound):
		return nil
	case err != nil || !replica.IsUnsettled(k, o):
		return err
	}
	s.unfinished[k] = true
	ledger, err := ledgerOf(o)
	for _, commit := range ledger.Commits {
		for _, other := range commit.Others {
			s.unfinished[other.Key] = true
		}
	}
	return err
}

// ledgerOf returns the ledger of an unsettled object. A Redis keyset has it in its value.
func ledgerOf(o causal.Object) (txn.Ledger, error) {
	if !o.IsUnsettled() {
		return store.LedgerIn(o.State().Value)
	}
	ledger, err := txn.LedgerIn(o.State())
	if err != nil {
		return ledger, err
	}
	return ledger, nil
}

// reportUnknownTransaction reports that the keys of an unfinished transaction can't be read.
func (s *salvageJob) reportUnknownTransaction(err error) {
	s.doubtAll(errUnfinished)
	s.count(func(sum *reports.SalvageProgress) {
		sum.RecordsDamaged++
		sum.LastError = fmt.Errorf("the record of an unfinished transaction can't be read: %w", err)
	})
}

// mayWrite reports whether the operator has asked for the strict key k, should the cluster lack it.
func (s *salvageJob) mayWrite(k replica.Key) bool {
	return s.scope.StrictKeys && (s.scope.PartialTransactions || s.doubtOf(k) == nil)
}

// doubtOf returns why the strict key k may be only a part of a transaction, or nil.
func (s *salvageJob) doubtOf(k replica.Key) error {
	if s.unfinished[k] {
		return errUnfinished
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.doubtOfAll
}

// doubtAll puts all missing strict keys in doubt, unless reason is nil.
func (s *salvageJob) doubtAll(reason error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.doubtOfAll = cmp.Or(reason, s.mu.doubtOfAll)
}

// leaveMissing reports that the cluster lacks keys that are stored in k, for which s.mayWrite is false.
func (s *salvageJob) leaveMissing(k replica.Key, keys int) error {
	if keys > 0 && s.scope.StrictKeys {
		return s.doubtOf(k)
	}
	s.count(func(sum *reports.SalvageProgress) { sum.StrictKeysMissing += keys })
	return nil
}

// unsettledKey is s.strictKey for a key that has a transaction's lock or commit record. If the store being
// salvaged shows that the key's staged write has committed, that write is the key's value.
func (s *salvageJob) unsettledKey(ctx context.Context, v strictValue) error {
	ledger, decodeErr := txn.LedgerIn(v.old)
	if decodeErr != nil {
		return decodeErr
	}
	found, err := s.runner.coord.Get(ctx, replica.Get{Key: v.key})
	if err != nil {
		return err
	}
	if !found.Object.Live() {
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

// reportInDoubt reports the lost key k once, if it was in an unfinished transaction.
func (s *salvageJob) reportInDoubt(k replica.Key) {
	if !s.unfinished[k] {
		return
	}
	s.mu.Lock()
	wasNamed := s.mu.named[k]
	s.mu.named[k] = true
	s.mu.Unlock()
	if wasNamed {
		return
	}
	event.SalvageInDoubt.Report(s.runner.log, "bucket_type", k.Type, "bucket", k.Bucket, "key", store.NameOf(k))
	s.count(func(sum *reports.SalvageProgress) { sum.StrictKeysUnfinished++ })
}
