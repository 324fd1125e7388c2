package client

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Expire makes the value of a strict key expire after ttl, which has to be above 0. If the key has no
// value, the error is [ErrNotFound]. If the bucket type is not strict, it is [ErrInvalid]. The user
// needs grants to read and to write.
//
// A member writes the value again, as a put with [IfMatch] would. So the key gets a new context and
// version.
//
// The options are IfMatch, [IfExists], [W], [PW] and [DW].
func (b *Bucket) Expire(ctx context.Context, key string, ttl time.Duration, opts ...WriteOption) (Written, error) {
	e := b.expireOp(key, WithTTL(ttl), opts)
	if ttl <= 0 {
		e.invalidErr = invalid("ttl", fmt.Sprintf("is %v: it has to be above 0", ttl))
	}
	return b.expire(ctx, e)
}

// ExpireAt is like [Bucket.Expire], but expires the value when the members' clocks reach t. The
// zero time removes the expiry. If t is in the past, the value expires immediately.
func (b *Bucket) ExpireAt(ctx context.Context, key string, t time.Time, opts ...WriteOption) (Written, error) {
	return b.expire(ctx, b.expireOp(key, WithExpiry(t), opts))
}

// expireOp is a request to change a key's expiry. The embedded putOp holds the key, the expiry and
// the options.
type expireOp struct{ putOp }

func (b *Bucket) expireOp(key string, expiry PutOption, opts []WriteOption) *expireOp {
	e := &expireOp{putOp{opHeader: b.head("expire", key)}}
	expiry.applyPut(&e.putOp)
	for _, o := range opts {
		o(&e.settings)
	}
	s := &e.settings
	hasDelivery := s.delivery == AtMostOnce || s.delivery == ExactlyOnce
	hasReplaces := s.context != nil && !s.ifMatch
	if s.id != (RequestID{}) || hasDelivery || hasReplaces {
		e.invalidErr = invalid("options", "Expire and ExpireAt accept only IfMatch, IfExists, W, PW and DW")
	}
	e.setAnyValue(s)
	e.write = true
	e.needsStrict = true
	e.protoKey = protoKey(e.key)
	e.size += len(s.context)
	// Don't retry: a delayed attempt could change the expiry of a newer value. The exception is a
	// change that is conditional on the key's version.
	e.resend = resendNever
	if s.ifMatch && !s.needsAnyValue() {
		e.resend = resendUnchanged
	}
	return e
}

func (e *expireOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	r := &ringdv1.ExpireRequest{
		Key:          e.protoKey,
		Ttl:          e.ttl,
		ExpiryUnixMs: e.expiry,
		Options:      &ringdv1.WriteOptions{Timeout: durationpb.New(timeout)},
	}
	e.settings.fill(r.Options)
	if e.settings.ifMatch {
		r.IfMatch = append([]byte{}, e.settings.context...) // never nil, because nil means unconditional
	}
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Expire{Expire: r}}
}

func (b *Bucket) expire(ctx context.Context, e *expireOp) (Written, error) {
	r, err := b.c.do(ctx, e)
	switch answer := r.GetExpire(); {
	case err != nil:
		return Written{}, err
	case !answer.GetFound():
		notFound := &Error{Code: CodeNotFound, Message: "the key has no value"}
		e.annotate(notFound)
		return Written{}, notFound
	default:
		return Written{Context: answer.GetContext(), Version: answer.GetVersion()}, nil
	}
}
