package maintenance

import (
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/storage"
)

// salvageOfFailingGets returns a salvage of a store that has a large value of k, and whose Gets fail with err.
func salvageOfFailingGets(t *testing.T, k replica.Key, err error) *salvageJob {
	mr := newLoneKeeper(t, unchanged)
	storeLargeValue(t, mr, k, 1)
	store := watchedStore{mr.store, func() error { return err }}
	return &salvageJob{runner: mr, old: new(datadir.SalvageDir), store: store, report: func(reports.SalvageProgress) {}}
}

// The operator is told to salvage again for an object that is left, but not for a corrupt one.
func TestSalvageLeavesAValueThatTheDiskDoesNotReturn(t *testing.T) {
	type counts struct{ left, damaged int }
	for err, want := range map[error]counts{errDisk: {left: 1}, storage.ErrCorrupt: {damaged: 1}} {
		k := key("large")
		s := salvageOfFailingGets(t, k, err)
		s.partition(t.Context(), s.runner.node.State().Partition(k))
		equal(t, "counts after "+err.Error(), counts{s.mu.progress.ObjectsLeft, s.mu.progress.RecordsDamaged}, want)
	}
}

// To take a disk error for a missing commit record would restore the value from before the transaction.
func TestSalvageFailsIfTheDiskDoesNotReturnACommitRecord(t *testing.T) {
	for err, want := range map[error]error{errDisk: errDisk, storage.ErrCorrupt: nil, storage.ErrNotFound: nil} {
		lock := txn.Intent[struct{}]{Transaction: replica.Transaction{ID: 7, Primary: key("primary")}}
		_, got := salvageOfFailingGets(t, lock.Primary, err).hasOldCommit(key("locked"), lock)
		equal(t, "error after "+err.Error(), got, want)
	}
}
