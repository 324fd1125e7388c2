package client

import (
	"context"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/pipewire"
)

// publishRoute sends the requests of a publisher to one member, until that fails. Messages that go through different
// members may overtake each other.
type publishRoute struct {
	c *Client
	// at has taken the last request. It is nil after a failure.
	at *endpoint
	// publisher and epoch are those of ringdv1.PublishRequest.
	publisher, epoch uint64
}

// send returns a result for each request, or an error. It tries another member only if nothing can have been published.
func (r *publishRoute) send(requests []*ringdv1.PublishRequest) (results []*ringdv1.BatchPublishResponse_Result, err *Error) {
	ctx, cancel := context.WithTimeout(r.c.ctx, r.c.config.Timeout)
	defer cancel()
	try := func(e *endpoint) (err *Error) {
		r.at = e
		if results, err = r.sendTo(ctx, e, requests); err != nil {
			r.at = nil
			r.epoch++
		}
		return err
	}
	if r.at != nil {
		if err = try(r.at); err == nil {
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

func (r *publishRoute) sendTo(ctx context.Context, e *endpoint, requests []*ringdv1.PublishRequest) ([]*ringdv1.BatchPublishResponse_Result, *Error) {
	cc, err := failover{c: r.c}.open(ctx, e, true)
	if err != nil {
		return nil, err
	}
	for _, one := range requests {
		one.Publisher, one.Epoch = r.publisher, r.epoch
	}
	began := r.c.now()
	answer, failure := ringdv1.NewTopicsClient(cc).BatchPublish(ctx, &ringdv1.BatchPublishRequest{Requests: requests}, grpc.ForceCodecV2(pipewire.Codec()))
	switch {
	case failure != nil:
		err = e.callFailed(ctx, failure)
		if err.MaybeApplied = err.MaybeApplied && !err.size; err.MaybeApplied {
			err.Code = CodeUnknown
			e.silent(began)
			e.checked.Store(nil) // the next message goes there only after the member has answered again
		}
		return nil, err
	case len(answer.Results) != len(requests):
		return nil, &Error{Code: CodeUnknown, MaybeApplied: true, Address: e.address, Message: "the answer lacks results"}
	}
	return answer.Results, nil
}

// tryForTopics calls try with one member after the other, until it succeeds, another attempt is of no use, or ctx ends.
func (c *Client) tryForTopics(ctx context.Context, try func(*endpoint) *Error) (last *Error) {
	for round := 0; ; round++ {
		var passing *Error // an error of this round that may go away
		for _, e := range (failover{c: c}).members() {
			err := try(e)
			switch {
			case err == nil || err.MaybeApplied:
				return err
			case err.unimplemented:
				err.Message = "the member runs a release without topics"
			case !err.final():
				passing = err
			case err.rejection == nil:
				return err
			}
			if last == nil || !last.told || err.told {
				last = err
			}
			if ctx.Err() != nil {
				return last
			}
		}
		if passing != nil && last.unimplemented {
			last = passing
		}
		// A local member without topics has none later either, and a call of an entity may be waiting.
		if passing == nil || c.local != nil && passing.told && passing.RetryAfter == 0 || !clock.Sleep(ctx, passing.RetryAfter+jitter(round)) {
			return last
		}
	}
}
