package request

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/lockrecord"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/register"
)

// The bounds of a lease id, in bytes. Two callers with the same id would both hold the lock, so the
// lower bound refuses names such as "worker-1".
const (
	leaseIDBytesMin = 16
	leaseIDBytesMax = 128
)

// lockKey is the strict key that stores a lock, in the format of package lockrecord. Members keep
// no other state about a lock, so each call may go to a different member.
type lockKey struct {
	keyio.PlainKey
	core *Core
}

// lockState is the result of reading a lock's key. If the lock is free, only s.found is
// set.
type lockState struct {
	lockrecord.State
	found  quorum.Result
	expiry int64
}

// acquireLock takes a lock that is free. A retry finds its own lease and renews it. The renewal
// must keep the fencing token, because it may be a delayed attempt that arrives after the caller
// has received the token.
func (c *Core) acquireLock(ctx context.Context, r *ringdv1.AcquireLockRequest) (*ringdv1.Lease, error) {
	id := r.LeaseId
	if id == "" {
		id = rand.Text()
	}
	ttl, wrongTTL := leaseTTLFrom(r.Ttl)
	l, err := c.lockFrom(ctx, r.Key, r.Timeout)
	if err := cmp.Or(err, wrongTTL, checkLeaseID(id)); err != nil {
		return nil, err
	}
	limits := c.member.State().Settings
	if err := cmp.Or(c.checkLongKey(ctx, l.Key, limits.KeyBytesMax), checks.Value(r.Value, limits)); err != nil {
		return nil, err
	}
	return keyio.RetryOnConflict(ctx, l.PlainKey, func() (*ringdv1.Lease, error) {
		s, err := l.state(ctx)
		if err != nil {
			return nil, err
		}
		if err := s.CheckAcquire(id); err != nil {
			return nil, replica.Errorf(replica.KindPrecondition, "%v", err)
		}
		if s.IsFree() {
			s.Lease.ID = id
			s.Value = r.Value
		}
		return l.hold(ctx, s, ttl)
	})
}

// renewLock extends the lease on a lock.
func (c *Core) renewLock(ctx context.Context, r *ringdv1.RenewLockRequest) (*ringdv1.Lease, error) {
	ttl, wrongTTL := leaseTTLFrom(r.Ttl)
	l, err := c.lockFrom(ctx, r.Key, r.Timeout)
	if err := cmp.Or(err, wrongTTL, checkLeaseID(r.LeaseId)); err != nil {
		return nil, err
	}
	if r.Token == 0 {
		return nil, replica.Invalid("token", "is missing: send the token of the lease")
	}
	return keyio.RetryOnConflict(ctx, l.PlainKey, func() (*ringdv1.Lease, error) {
		s, err := l.state(ctx)
		if err != nil {
			return nil, err
		}
		if err := s.CheckHeldBy(lockrecord.Lease{ID: r.LeaseId, Token: r.Token}); err != nil {
			return nil, replica.Errorf(replica.KindPrecondition, "%v", err)
		}
		return l.hold(ctx, s, ttl)
	})
}

// renewalBytesMax bounds a put, or the answer to a get, that counts as the renewal of a lock.
const renewalBytesMax = 4 << 10

// lockRenewedBy names the lock that r renews as package client/coord does, or returns "". Such a put
// replaces a given version of a strict key with a lease that has its token already.
func (c *Core) lockRenewedBy(r *ringdv1.PutRequest) string {
	if r.GetContentType() != lockrecord.ContentType || !r.IfMatch || encodedSize(r) > renewalBytesMax {
		return ""
	}
	if c.member.State() == nil || lockrecord.LeaseOf(r.Metadata, 0).Token == 0 {
		return ""
	}
	seen, err := c.check.Open(checks.UncheckedKey(r.Key), r.Context)
	if err != nil || register.Version(seen) == 0 {
		return ""
	}
	return namedLock(c, r)
}

// lockReadBy names the lock that r reads for its holder, or returns "". Package client/coord marks such
// a read by turning repair_blocking off, which has no other effect on a strict key.
func (c *Core) lockReadBy(r *ringdv1.GetRequest) string {
	isMarked := r.GetKey() != nil && r.RepairBlocking != nil && !*r.RepairBlocking
	if !isMarked || c.member.State() == nil || !c.check.IsStrict(bucketOfKey(r).Type) {
		return ""
	}
	return namedLock(c, r)
}

// postponeRates lets the marked read of a lock pass the rates until its answer is known. Beyond the
// allowance for leases, it is an ordinary request.
func (c *call) postponeRates() {
	if c.op.class != reads || c.ticket.Lease == "" {
		return
	}
	c.ticket.PaysLater = c.core.pacer.AllowLease(c.ticket)
	c.ticket.Lease = ""
}

// chargeUnlessLock applies the rates to a get that has passed them as the read of a lock, if it has
// found anything else. It returns their refusal.
func (c *call) chargeUnlessLock(answer proto.Message) error {
	if !c.ticket.PaysLater {
		return nil
	}
	c.ticket.PaysLater = false
	found, _ := answer.(*ringdv1.GetResponse)
	siblings := found.GetSiblings()
	isLock := len(siblings) == 1 && siblings[0].ContentType == lockrecord.ContentType
	if found == nil || isLock && encodedSize(found) <= renewalBytesMax {
		c.core.pacer.ChargeLease(c.ticket)
		return nil
	}
	if refusal := c.core.pacer.Arrive(c.ticket); refusal != nil {
		return refusal
	}
	return nil
}

func (c *Core) releaseLock(ctx context.Context, r *ringdv1.ReleaseLockRequest) (*ringdv1.ReleaseLockResponse, error) {
	l, err := c.lockFrom(ctx, r.Key, r.Timeout)
	if err := cmp.Or(err, checkLeaseID(r.LeaseId)); err != nil {
		return nil, err
	}
	return keyio.RetryOnConflict(ctx, l.PlainKey, func() (*ringdv1.ReleaseLockResponse, error) {
		s, err := l.state(ctx)
		if err != nil {
			return nil, err
		}
		token := cmp.Or(r.Token, s.Lease.Token) // a caller whose Acquire got no answer has none
		if s.CheckHeldBy(lockrecord.Lease{ID: r.LeaseId, Token: token}) != nil {
			return &ringdv1.ReleaseLockResponse{}, nil
		}
		if _, err := l.Replace(ctx, s.found, replica.Write{Delete: true}); err != nil {
			return nil, err
		}
		return &ringdv1.ReleaseLockResponse{Released: true}, nil
	})
}

func (c *Core) lockHolder(ctx context.Context, r *ringdv1.LockHolderRequest) (*ringdv1.LockHolderResponse, error) {
	l, err := c.lockFrom(ctx, r.Key, r.Timeout)
	if err != nil {
		return nil, err
	}
	s, err := l.state(ctx)
	if err != nil {
		return nil, err
	}
	return &ringdv1.LockHolderResponse{Held: !s.IsFree(), Value: s.Value, Token: s.Lease.Token}, nil
}

// lockFrom checks the key of a lock.
func (c *Core) lockFrom(ctx context.Context, key *ringdv1.Key, timeout *durationpb.Duration) (lockKey, error) {
	within, err := checks.TimeoutFrom(timeout)
	if err != nil {
		return lockKey{}, err
	}
	k, err := c.keys.PlainKeyFrom(ctx, key, replica.Options{Timeout: within})
	if err != nil {
		return lockKey{}, err
	}
	if !k.BucketType.Linearizable {
		return lockKey{}, checks.NotStrict(k.Key.Type, "two callers could both get a lock")
	}
	if err := lockrecord.CheckName(k.Key.Key); err != nil {
		return lockKey{}, replica.Invalid("key", "%v", err)
	}
	return lockKey{k, c}, c.check.CheckNotReserved(k.Key)
}

func leaseTTLFrom(d *durationpb.Duration) (time.Duration, error) {
	if d == nil {
		return lockrecord.DefaultTTL, nil
	}
	if err := lockrecord.CheckTTL(d.AsDuration()); err != nil {
		return 0, replica.Invalid("ttl", "%v", err)
	}
	return checks.TTLFrom("ttl", d)
}

func checkLeaseID(id string) error {
	if len(id) < leaseIDBytesMin || len(id) > leaseIDBytesMax {
		return replica.Invalid("lease_id",
			"has %d bytes: use a random text of %d to %d bytes, such as a UUID, and keep it for all calls about one lease",
			len(id), leaseIDBytesMin, leaseIDBytesMax)
	}
	return nil
}

// state reads the lock.
func (l lockKey) state(ctx context.Context) (lockState, error) {
	found, values, err := l.Read(ctx)
	if err != nil || len(values) == 0 {
		return lockState{found: found}, err
	}
	v := &values[0]
	if v.ContentType != lockrecord.ContentType {
		return lockState{}, replica.Invalid("key",
			"has a value of the content type %.100q, which is not a lock: choose another name or bucket", v.ContentType)
	}
	lease := lockrecord.LeaseOf(checks.MetaTo(v.Meta), checks.VersionOf(v))
	return lockState{State: lockrecord.State{Lease: lease, Value: v.Value}, found: found, expiry: v.Expiry}, nil
}

// hold writes the lease and the value of s, so that they last for at least ttl from now. It never
// shortens a lease: the request may arrive after a later one with a longer TTL, on which the holder
// relies.
func (l lockKey) hold(ctx context.Context, s lockState, ttl time.Duration) (*ringdv1.Lease, error) {
	expiry, err := l.core.check.ExpiryAfter(ttl)
	if err != nil {
		return nil, err
	}
	meta, err := checks.MetaFrom(s.Lease.Metadata(), lockrecord.ContentType, l.core.member.State().Settings)
	if err != nil {
		return nil, err
	}
	written, err := l.Replace(ctx, s.found, replica.Write{
		Value:       s.Value,
		ContentType: lockrecord.ContentType,
		Meta:        meta,
		Expiry:      max(expiry, s.expiry),
	})
	if err != nil {
		return nil, err
	}
	token := cmp.Or(s.Lease.Token, uint64(register.Version(written.Context)))
	return &ringdv1.Lease{LeaseId: s.Lease.ID, Token: token, ValidFor: durationpb.New(lockrecord.Trusted(ttl))}, nil
}
