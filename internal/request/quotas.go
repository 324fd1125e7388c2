package request

import (
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/request/idempotency"
)

// Quotas knows which storage quotas are used up.
type Quotas interface {
	// Covers reports whether the bucket has a quota.
	Covers(bucketType, bucket string) bool
	// Check returns an error if a quota that covers the bucket is used up.
	Check(bucket account.Range) error
}

// EnforceQuotas makes the core refuse writes beyond a quota. Call it before serving requests.
func (c *Core) EnforceQuotas(q Quotas) { c.quotas = q }

// checkQuotas refuses a request that may add data to a bucket whose quota is used up. It runs before
// any part of the request, so it never leaves a transaction or an update half done.
func (c *call) checkQuotas() error {
	for _, a := range c.accesses {
		if !a.mayGrow || c.core.quotas == nil {
			continue
		}
		if err := c.core.quotas.Check(a.on); err != nil && !exempt.Of(c.ctx).Has(exempt.Quotas) {
			c.ticket.BucketType = a.on.Type // the refusal counts for this type
			return err
		}
	}
	return nil
}

// isUnderQuota reports whether a quota covers any bucket that the call accesses, or that of the
// service that it calls.
func (c *call) isUnderQuota() bool {
	quotas := c.core.quotas
	if quotas == nil {
		return false
	}
	if r, isCall := c.request.(*ringdv1.CallRequest); isCall {
		bucketType, _ := idempotency.BucketTypeOf(c.core.member.State(), r.Service)
		return quotas.Covers(bucketType, r.Service)
	}
	return slices.ContainsFunc(c.accesses, func(a bucketAccess) bool {
		return quotas.Covers(a.on.Type, string(a.on.Bucket))
	})
}
