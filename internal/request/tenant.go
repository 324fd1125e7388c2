package request

import (
	"context"
	"hash/maphash"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// tenantSeed differs between members, so two applications whose hashes collide do so at one member only.
var tenantSeed = maphash.MakeSeed()

// TenantOf returns the tenant of a request for k by the caller in ctx.
func TenantOf(ctx context.Context, k replica.Key) admission.Tenant {
	return ticketOf(checks.UserOf(ctx), checks.BucketRange(k.Type, k.Bucket)).Tenant
}

// Tenant returns the tenant that the session's buffers count for. Without accounts, all sessions have the same.
func (s Session) Tenant() memory.Tenant {
	if s.User() == "" {
		return 0
	}
	return memory.Tenant(ticketOf(s.User(), account.Range{}).Tenant)
}

// ticketOf returns a ticket that names the sender and the target of a request.
func ticketOf(user string, on account.Range) admission.Ticket {
	t := admission.Ticket{User: user, BucketType: on.Type, Bucket: string(on.Bucket)}
	names := [2]string{t.BucketType, t.Bucket}
	if user != "" {
		names = [2]string{"", user}
	}
	t.Tenant = admission.Tenant(maphash.Comparable(tenantSeed, names) % admission.Tenants)
	return t
}

type restoreKey struct{}

// restoreTenant is the tenant of all restores without accounts. Otherwise the buckets of a restore
// would wait for each other.
var restoreTenant = ticketOf("", account.Range{}).Tenant

// asRestore marks the subrequests in ctx as parts of a restore.
func asRestore(ctx context.Context) context.Context {
	return context.WithValue(ctx, restoreKey{}, true)
}

// SetPacer makes c use the pacer of its Admission. Call it before c serves.
func (c *Core) SetPacer(p *pacing.Pacer) { c.pacer = p }

// fillTicket sets c.ticket from c.accesses. It needs a caller whose login has been checked.
func (c *call) fillTicket(on account.Range) {
	sender := c.caller
	if sender == Program {
		sender = CallerOf(c.ctx) // a subrequest counts for the sender of its parent
	}
	if len(c.accesses) > 0 {
		on = c.accesses[0].on
	}
	c.ticket = ticketOf(sender.User(), on)
	c.ticket.OtherTypes = c.otherTypes(on.Type)
	c.ticket.Lease = c.lease
	if c.caller == Program && c.ticket.User == "" && c.ctx.Value(restoreKey{}) != nil {
		c.ticket.Tenant = restoreTenant
	}
	c.ticket.Class = c.op.class.forAdmission()
	c.ticket.IsInternal = sender == Program
	if c.ticket.IsInternal {
		exemptions := exempt.Of(c.ctx)
		c.ticket.IsRateExempt = exemptions.Has(exempt.RequestRate)
		c.ticket.IsBackground = exemptions.Has(exempt.SharedRate)
	}
	c.ticket.IsAttempt = c.isRedisAttempt()
	if c.op.timeout != nil {
		c.ticket.Timeout = c.op.timeout(c.request).AsDuration()
	}
	c.ticket.Work = c.size.NamedWork()
}

// needsShare reports whether the call is a large write that has to wait for the tenant's other ones.
// A write that scans takes its share with its first page instead.
func (c *call) needsShare() bool {
	return c.op.class == writes && c.op.scan == 0 && c.core.pacer.NeedsShare(c.size) && !IsOwnWork(c.ctx)
}

// awaitShare waits for the share of a large write. The caller must call end() after the write.
func (c *call) awaitShare() (end func()) {
	began := clock.Now()
	end = c.core.pacer.AwaitShare(c.ctx, c.ticket.Tenant, c.ticket.Work)
	if r, ok := c.request.(*RedisCall); ok {
		r.Delayed += clock.Now().Sub(began)
	}
	return end
}

// countWork charges the user for the size of the answer, and records the work of each access. The answer
// counts for the first. The pages of a scan have counted themselves.
func (c *call) countWork(answerBytes int) {
	if b, isBundle := c.request.(*putBundle); isBundle {
		c.refundSkipped(b)
	}
	r, isRedis := c.request.(*RedisCall)
	if isRedis {
		for i := range r.Replies {
			answerBytes += r.Replies[i].Size()
		}
	}
	if c.op.scan == 0 {
		c.core.pacer.ChargeBytes(c.ticket, answerBytes)
	} else if !isRedis { // Redis commands may name keys besides their scan
		return
	}
	t := c.ticket
	for _, a := range c.accesses {
		if a.size.Records == 0 {
			continue
		}
		t.BucketType = a.on.Type
		t.Bucket = string(a.on.Bucket)
		a.size.Bytes += answerBytes
		answerBytes = 0
		c.core.pacer.Record(c.ctx, t, a.size)
	}
}
