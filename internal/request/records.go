package request

import (
	"context"
	"iter"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/records"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// WithRestoreRules returns a copy of c that applies the given rules to restores.
func (c Core) WithRestoreRules(rules records.RestoreRules) *Core {
	c.records = c.records.WithRules(rules)
	return &c
}

// NewRecorder returns a Recorder, which converts stored objects to backup records, for one bucket
// type in one partition.
func (c *Core) NewRecorder(ctx context.Context, config records.RecorderConfig) (*records.Recorder, error) {
	return c.records.NewRecorder(ctx, config)
}

// restoreAccesses lists the buckets to which a restore adds records. It lists none of them for a backup
// whose caller could raise the quotas anyway, because a backup may hold more than its own quotas allow.
func restoreAccesses(c *call, r *ringdv1.RestoreRequest) error {
	named := checks.NamedBucket(r)
	c.addAccess(bucketAccess{on: named, action: account.Write, size: pacing.Size{Bytes: encodedSize(r)}})
	raiseQuotas := account.Need{Action: account.Administer, Range: account.Range{Type: named.Type}}
	if r.GetIgnoreSizeLimits() && c.caller.May(raiseQuotas) {
		return nil
	}
	for _, record := range r.GetRecords() {
		bucket := checks.NamedBucket(record.GetKey())
		if !record.GetDeleted() && named.Covers(bucket) { // the operation refuses records of other buckets
			c.addAccess(bucketAccess{on: bucket, mayGrow: true})
		}
	}
	return nil
}

// restoreExecutor adapts a Core to records.Executor.
type restoreExecutor struct{ core *Core }

// recordWrite is the internal request that restores one record.
type recordWrite struct {
	record *ringdv1.Record
	run    func(context.Context) error
}

// recordRestore is the operation that runs a recordWrite under an admission permit.
var recordRestore = operationSpec[recordWrite, proto.Message]{
	accesses: func(c *call, w recordWrite) error {
		size := pacing.Size{Records: 1, Bytes: proto.Size(w.record)}
		c.addAccess(bucketAccess{on: checks.NamedBucket(w.record.GetKey()), size: size})
		return nil
	},
	class: writes,
	run:   func(_ *Core, ctx context.Context, w recordWrite) (proto.Message, error) { return nil, w.run(ctx) },
}.operation()

// Admit implements records.Executor.
func (e restoreExecutor) Admit(ctx context.Context, r *ringdv1.Record, write func(context.Context) error) error {
	_, err := e.core.subrequest(asRestore(ctx), recordRestore, recordWrite{r, write})
	return err
}

// CanBundle implements records.Executor.
func (e restoreExecutor) CanBundle(all []*ringdv1.Record) bool {
	return e.core.canBundle(len(all)) && e.core.knowsOwners(all[0].Key)
}

// PutNewKeys implements records.Executor.
func (e restoreExecutor) PutNewKeys(ctx context.Context, puts iter.Seq2[int, replica.Write], ended func(int, error)) {
	o := &bundleBuilder{clusterState: e.core.member.State(), makesTables: true}
	for i, w := range puts {
		o.add(i, w)
	}
	e.core.putBundles(asRestore(ctx), o, func(put bundleCandidate, _ quorum.Result, err error) { ended(put.index, err) })
}

// Update implements records.Executor.
func (e restoreExecutor) Update(ctx context.Context, r *ringdv1.UpdateRequest) (*ringdv1.UpdateResponse, error) {
	return e.core.update(ctx, r)
}
