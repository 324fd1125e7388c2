package request

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// expire changes the expiry of a strict key by rewriting its value.
func (c *Core) expire(ctx context.Context, r *ringdv1.ExpireRequest) (*ringdv1.ExpireResponse, error) {
	options, err := expireOptionsFrom(r.Options)
	if err != nil {
		return nil, err
	}
	k, err := c.keys.PlainKeyFrom(ctx, r.Key, options)
	if err != nil {
		return nil, err
	}
	if !k.BucketType.Linearizable {
		return nil, checks.NotStrict(k.Key.Type, "a change of the expiry could undo a concurrent write or deletion")
	}
	var expected causal.Context
	needsVersion := r.IfMatch != nil && string(r.IfMatch) != ringdv1.AnyValue
	if needsVersion {
		if expected, err = c.check.Open(k.Key, r.IfMatch); err != nil {
			return nil, err
		}
	}
	expiry, err := c.check.Expiry(ctx, &ringdv1.PutRequest{Ttl: r.Ttl, ExpiryUnixMs: r.ExpiryUnixMs}, k.Key.Type)
	if err != nil {
		return nil, err
	}
	if expiry == 0 && r.ExpiryUnixMs == nil {
		return nil, replica.Invalid("ttl",
			"is missing or 0, and bucket type %q has no default: give a ttl above 0, or an expiry. To remove the key's expiry, give expiry=never over HTTP, or expiry_unix_ms 0", k.Key.Type)
	}
	return keyio.RetryOnConflict(ctx, k, func() (*ringdv1.ExpireResponse, error) {
		found, values, err := k.Read(ctx)
		switch {
		case err != nil:
			return nil, err
		case r.IfMatch != nil && len(values) == 0, needsVersion && register.Version(expected) != values[0].State.Version:
			return nil, replica.Errorf(replica.KindPrecondition,
				"if_match: the key has no value, or was written since the context was read")
		case len(values) == 0:
			return &ringdv1.ExpireResponse{}, nil
		}
		v := values[0]
		tenant := TenantOf(ctx, checks.UncheckedKey(r.Key))
		if err := c.reserveWrite(tenant, len(v.Value)); err != nil {
			return nil, err
		}
		defer c.releaseWrite(tenant, len(v.Value))
		written, err := k.Replace(ctx, found, replica.Write{
			Value:       v.Value,
			ContentType: v.ContentType,
			Meta:        v.Meta,
			Expiry:      expiry,
		})
		if err != nil {
			return nil, err
		}
		return &ringdv1.ExpireResponse{
			Found:        true,
			ExpiryUnixMs: expiry,
			Context:      c.check.Seal(k.Key, written.Context),
			Version:      uint64(register.Version(written.Context)),
		}, nil
	})
}

func expireOptionsFrom(o *ringdv1.WriteOptions) (replica.Options, error) {
	d := o.GetDelivery()
	if d != ringdv1.Delivery_DELIVERY_UNSPECIFIED && d != ringdv1.Delivery_DELIVERY_AT_LEAST_ONCE {
		return replica.Options{}, replica.Invalid("delivery",
			"can only be at least once for a change of the expiry: use if_match so that a retry can't change a newer value")
	}
	if o.GetSloppy() {
		return replica.Options{}, replica.Invalid("sloppy",
			"can't be true for a change of the expiry, because a fallback may not know the latest value: leave sloppy unset")
	}
	return checks.WriteOptionsFrom(o)
}
