package api

import (
	"cmp"
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// The functions in this file begin a request as a step of a group. They don't block, and they call done once with the
// outcome, perhaps from another goroutine. The callback must not block either. A request that may have to wait for more than
// the owners' answers gets a worker of its own.

// beginGet begins to read a key.
func (s *KV) beginGet(ctx context.Context, g *group, r *ringdv1.GetRequest, done func(*ringdv1.GetResponse, error)) {
	if !s.knowsOwners(r.GetKey()) {
		s.workers.do(jobFunc(func() { done(s.get(ctx, r, answerBytesMax)) }))
		return
	}
	get, err := s.getFrom(ctx, r, answerBytesMax)
	if err != nil {
		done(nil, err)
		return
	}
	key := get.Key
	s.backend.BeginGet(ctx, get, func(result quorum.Result, err error) {
		g.do(func() {
			if err != nil {
				done(nil, err)
				return
			}
			done(s.getResponse(key, r.Head, result), nil)
		})
	})
}

// beginPut begins to write a value.
func (s *KV) beginPut(ctx context.Context, g *group, r *ringdv1.PutRequest, done func(*ringdv1.PutResponse, error)) {
	if !s.knowsOwners(r.GetKey()) || r.GetOptions().GetDelivery() == ringdv1.Delivery_DELIVERY_AT_MOST_ONCE {
		s.workers.do(jobFunc(func() { done(s.put(ctx, r)) }))
		return
	}
	w, err := s.writeFrom(ctx, r)
	if err != nil {
		done(nil, err)
		return
	}
	key := w.Key
	s.backend.BeginWrite(ctx, w, func(result quorum.Result, err error) {
		g.do(func() {
			if err != nil {
				done(nil, err)
				return
			}
			done(s.putResponse(ctx, key, replica.Return(r.Return), result), nil)
		})
	})
}

// knowsOwners reports whether this member can find the owners of k without asking for a newer agreed state.
func (s *KV) knowsOwners(k *ringdv1.Key) bool {
	agreed := s.backend.State()
	if agreed == nil || !agreed.Ring.HasOwners() {
		return false
	}
	_, ok := agreed.BucketType(cmp.Or(k.GetBucketType(), replica.DefaultBucketType))
	return ok
}
