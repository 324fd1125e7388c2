package client

import (
	"context"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/memberheader"
	"github.com/ringd/ringd/internal/format/pipewire"
)

// publishRoute sends all requests of a publisher to the same member until that member fails,
// because messages sent through different members may be reordered. Behind a proxy that is
// impossible, so the members answer only once the subscribers' members have the messages.
type publishRoute struct {
	c *Client
	// member is the member that accepted the last request. It is nil after a failure.
	member *endpoint
	// memberID is the member that the last request was for, or memberheader.Any.
	memberID string
	// publisher and epoch are sent in each ringdv1.PublishRequest, to keep messages in order when the
	// member changes. publisher is a random id, and epoch increases after each failure or change.
	publisher, epoch uint64
}

// send returns a result for each request, or an error. It tries another member only if nothing can have been published.
func (r *publishRoute) send(
	requests []*ringdv1.PublishRequest,
) (results []*ringdv1.BatchPublishResponse_Result, err *Error) {
	ctx, cancel := context.WithTimeout(r.c.ctx, r.c.config.Timeout)
	defer cancel()
	try := func(e *endpoint) (err *Error) {
		r.member = e
		results, err = r.sendTo(ctx, e, requests)
		if err != nil && err.isFromOtherMember() && e.isProxy.Load() {
			results, err = r.sendTo(ctx, e, requests)
		}
		if err != nil {
			r.member = nil
			r.epoch++
		}
		return err
	}
	if r.member != nil {
		if err = try(r.member); err == nil {
			return results, nil
		}
	}
	if err == nil || !err.MaybeApplied {
		err = r.c.tryForTopics(ctx, try)
	}
	if err != nil && r.c.ctx.Err() != nil {
		err.cause = ErrClosed
	}
	return results, err
}

func (r *publishRoute) sendTo(
	ctx context.Context, e *endpoint, requests []*ringdv1.PublishRequest,
) ([]*ringdv1.BatchPublishResponse_Result, *Error) {
	cc, err := failoverConn{c: r.c}.open(ctx, e, true)
	if err != nil {
		return nil, err
	}
	r.chooseMember(e)
	for _, one := range requests {
		one.Publisher, one.Epoch = r.publisher, r.epoch
	}
	began := r.c.now()
	answer, failure := ringdv1.NewTopicsClient(cc).BatchPublish(forMember(ctx, r.memberID),
		&ringdv1.BatchPublishRequest{Requests: requests}, grpc.ForceCodecV2(pipewire.Codec()))
	switch {
	case failure != nil:
		err = e.callFailed(ctx, failure)
		err.MaybeApplied = err.MaybeApplied && !err.exceedsMessageSize
		if err.MaybeApplied {
			err.Code = CodeUnknown
			e.silent(began)
			e.checked.Store(nil) // check the member again before sending it another message
		}
		return nil, err
	case len(answer.Results) != len(requests):
		return nil, &Error{
			Code:         CodeUnknown,
			MaybeApplied: true,
			Address:      e.address,
			Message:      "invalid response: the number of results does not match the request",
		}
	}
	return answer.Results, nil
}

// chooseMember sets memberID for a request to e, which must have been identified.
func (r *publishRoute) chooseMember(e *endpoint) {
	id := e.identity.Load().member
	if e.isProxy.Load() {
		id = memberheader.Any
	}
	if r.memberID != "" && r.memberID != id {
		r.epoch++
	}
	r.memberID = id
}

// tryForTopics calls the function try with each member in turn, until it succeeds, fails in a way
// that must not be retried, or ctx ends.
func (c *Client) tryForTopics(ctx context.Context, try func(*endpoint) *Error) (last *Error) {
	for round := 0; ; round++ {
		var transient *Error // a transient error from this round
		for _, e := range (failoverConn{c: c}).members() {
			err := try(e)
			switch {
			case err == nil || err.MaybeApplied:
				return err
			case !err.final():
				transient = err
			case err.rejection == nil:
				return err
			}
			if last == nil || !last.fromMember || err.fromMember {
				last = err
			}
			if ctx.Err() != nil {
				return last
			}
		}
		if transient == nil {
			return last
		}
		// Don't retry if the embedded member runs without topics. That won't change, and the caller may be
		// a service handler, which would be held up.
		localLacksTopics := c.local != nil && transient.fromMember && transient.RetryAfter == 0
		if localLacksTopics || !clock.Sleep(ctx, transient.RetryAfter+jitter(round)) {
			return last
		}
	}
}
