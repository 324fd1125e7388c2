package request

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// The begin methods in this file start an operation without blocking, on a Pipeline's step queue. If
// one returns true, it calls in.end exactly once, possibly later. It returns false, having done
// nothing, if the request may need more than one round trip to the owners. A worker goroutine then
// executes the request with the blocking operationSpec.run.

func (c *Core) beginGet(in *call, r *ringdv1.GetRequest) bool {
	if !c.knowsOwners(r.GetKey()) {
		return false
	}
	get, err := c.getFrom(in.ctx, r, AnswerBytesMax)
	if err != nil {
		in.end(nil, err)
		return true
	}
	in.shortenTimeout(&get.Options)
	c.member.BeginGet(in.ctx, get, in.expect(get.Key, (*Core).endGet))
	return true
}

func (c *Core) endGet(in *call, r *pendingQuorum) (proto.Message, error) {
	if r.err != nil {
		return nil, r.err
	}
	return c.getResponse(r.key, in.request.(*ringdv1.GetRequest).Head, r.result), nil
}

func (c *Core) beginPut(in *call, r *ringdv1.PutRequest) bool {
	if !c.knowsOwners(r.GetKey()) || checks.IsAtMostOnce(r.Options) || c.isLongKey(r.GetKey()) {
		return false
	}
	w, err := c.writeFrom(in.ctx, r)
	if err != nil {
		in.end(nil, err)
		return true
	}
	in.shortenTimeout(&w.Options)
	c.member.BeginWrite(in.ctx, w, in.expect(w.Key, (*Core).endPut))
	return true
}

func (c *Core) endPut(in *call, r *pendingQuorum) (proto.Message, error) {
	if r.err != nil {
		return nil, r.err
	}
	return c.putResponse(in.ctx, r.key, replica.Return(in.request.(*ringdv1.PutRequest).Return), r.result), nil
}

func (c *Core) beginDelete(in *call, r *ringdv1.DeleteRequest) bool {
	if !c.knowsOwners(r.GetKey()) || checks.IsAtMostOnce(r.Options) || c.isLongKey(r.GetKey()) {
		return false
	}
	w, err := c.deletionFrom(in.ctx, r)
	if err != nil {
		in.end(nil, err)
		return true
	}
	if w.IfAbsent {
		return false
	}
	in.shortenTimeout(&w.Options)
	c.member.BeginWrite(in.ctx, w, in.expect(w.Key, (*Core).endDelete))
	return true
}

func (c *Core) endDelete(_ *call, r *pendingQuorum) (proto.Message, error) {
	if r.err != nil {
		return nil, r.err
	}
	return &ringdv1.DeleteResponse{Context: c.check.Seal(r.key, r.result.Context)}, nil
}

func (c *Core) beginUpdate(in *call, r *ringdv1.UpdateRequest) bool {
	if !c.knowsOwners(r.GetKey()) || checks.IsAtMostOnce(r.Options) || slices.ContainsFunc(r.Changes, isClear) {
		return false
	}
	u, err := c.updateFrom(in.ctx, r)
	if err == nil && len(u.withoutContext()) > 0 {
		return false
	}
	if err == nil {
		err = c.setExpiries(u)
	}
	if err != nil {
		in.end(nil, err)
		return true
	}
	w, ok := u.asOneWrite()
	if !ok {
		return false
	}
	in.shortenTimeout(&w.Options)
	c.member.BeginWrite(in.ctx, w, in.expect(w.Key, (*Core).endUpdate))
	return true
}

func (*Core) endUpdate(in *call, r *pendingQuorum) (proto.Message, error) {
	if r.err != nil {
		return nil, withoutValue(in.ctx, r.key, r.err)
	}
	return new(ringdv1.UpdateResponse), nil
}

// pendingQuorum is the single quorum read or write that a call in a Pipeline waits for. It is
// stored inside the call to save an allocation.
type pendingQuorum struct {
	call   *call
	key    replica.Key
	answer func(*Core, *call, *pendingQuorum) (proto.Message, error)
	result quorum.Result
	err    error
}

// expect returns the completion callback for a quorum read or write of key. The callback schedules
// answer() on the Pipeline's step queue, to build the response and end the call.
func (c *call) expect(
	key replica.Key, answer func(*Core, *call, *pendingQuorum) (proto.Message, error),
) func(quorum.Result, error) {
	r := &c.pending
	r.call = c
	r.key = key
	r.answer = answer
	return func(result quorum.Result, err error) {
		r.result = result
		r.err = err
		r.call.pipeline.steps.do(r)
	}
}

// Run implements workpool.Job.
func (r *pendingQuorum) Run() {
	answer, err := r.answer(r.call.core, r.call, r)
	r.result = quorum.Result{} // free the result now, because a batch keeps its calls until all have ended
	r.call.end(answer, err)
	if r.call.isRecycled {
		r.call.recycle()
	}
}

// knowsOwners reports whether this member can find the owners of k without asking for a newer cluster state.
func (c *Core) knowsOwners(k *ringdv1.Key) bool {
	clusterState := c.member.State()
	if clusterState == nil || !clusterState.Ring.HasOwners() {
		return false
	}
	_, ok := clusterState.BucketType(cmp.Or(k.GetBucketType(), replica.DefaultBucketType))
	return ok
}
