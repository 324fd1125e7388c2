package request

import (
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/base/quotaexempt"
	"github.com/ringd/ringd/internal/request/checks"
)

// Quotas knows which storage quotas are used up.
type Quotas interface {
	// Exist reports whether the cluster has any quota.
	Exist() bool
	// Check returns an error if a quota that covers the bucket is used up.
	Check(bucket account.Range) error
}

// EnforceQuotas makes the core refuse writes beyond a quota. Call it before serving requests.
func (c *Core) EnforceQuotas(q Quotas) { c.quotas = q }

// checkQuotas refuses a request that may add data to a bucket whose quota is used up. It runs before
// any part of the request, so it never leaves a transaction or an update half done.
func (c *call) checkQuotas() error {
	if c.core == nil || c.core.quotas == nil || !c.core.quotas.Exist() {
		return nil
	}
	switch r := c.request.(type) {
	case *ringdv1.DeleteRequest, *ringdv1.ExpireRequest, *ringdv1.RenewLockRequest, *ringdv1.ReleaseLockRequest:
		return nil
	case *putBundle, recordWrite: // parts of requests that were checked already
		return nil
	case *RedisCall: // only the key's owner can tell whether a command adds data
		return nil
	case *ringdv1.TransactRequest:
		return c.checkTransactionQuotas(r)
	case *ringdv1.RestoreRequest:
		return c.checkRestoreQuotas(r)
	case *ringdv1.UpdateRequest:
		if !slices.ContainsFunc(r.GetChanges(), addsData) {
			return nil
		}
	}
	if c.op.class != writes || quotaexempt.IsMarked(c.ctx) {
		return nil
	}
	return c.core.quotas.Check(c.op.rangeOf(c.request))
}

func addsData(c *ringdv1.Change) bool {
	_, isRemoval := c.GetChange().(*ringdv1.Change_Remove)
	return !isRemoval && !c.GetClear()
}

func (c *call) checkTransactionQuotas(r *ringdv1.TransactRequest) error {
	for _, op := range r.GetOperations() {
		key, action := checks.KeyOfOperation(op)
		if key == nil || action != account.Write || op.GetDelete() != nil {
			continue
		}
		if err := c.core.quotas.Check(checks.NamedBucket(key)); err != nil {
			return err
		}
	}
	return nil
}

// checkRestoreQuotas exempts the restore of a backup if its caller could raise the quotas anyway. A
// backup may hold more than its own quotas allow.
func (c *call) checkRestoreQuotas(r *ringdv1.RestoreRequest) error {
	wholeType := account.Range{Type: c.bucketType}
	if r.GetIgnoreSizeLimits() && c.caller.May(account.Need{Action: account.Administer, Range: wholeType}) {
		return nil
	}
	granted := checks.NamedBucket(r)
	for _, record := range r.GetRecords() {
		bucket := checks.NamedBucket(record.GetKey())
		if record.GetDeleted() || !granted.Covers(bucket) { // the operation refuses records of other buckets
			continue
		}
		if err := c.core.quotas.Check(bucket); err != nil {
			return err
		}
	}
	return nil
}
