package client

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Delete deletes a key. With [Replaces] or [IfMatch], it deletes the values that the given causal
// context covers. Otherwise it first does a quorum read, and deletes the values that it finds. It
// is not an error if the key has no value, unless the delete has the option [IfExists].
//
// With Replaces, a nil context is refused, because no read returns one. The empty context that Get
// returns for a key that was never written deletes nothing.
//
// For a strict key, Replaces is a condition, like IfMatch.
func (b *Bucket) Delete(ctx context.Context, key string, opts ...DeleteOption) (Written, error) {
	d := b.delete(key, opts)
	new(strictnessOnce).matchIfStrict(ctx, b, &d.opHeader, &d.settings)
	if b.needsContextRead(d) {
		var cancel context.CancelFunc
		ctx, cancel = b.c.bounded(ctx)
		defer cancel()
		all, err := b.readContext(ctx, key, &d.settings)
		if err != nil || len(all) == 0 {
			return Written{}, err
		}
		d.settings.context = b.contextToReplace(all)
	}
	if d.coversNothing() {
		return Written{Context: d.settings.context}, nil
	}
	d.prepare()
	return d.result(b.c.do(ctx, d))
}

// DeleteItem is one delete of a batch.
type DeleteItem struct {
	Key     string
	Options []DeleteOption // added to the options of the batch
}

// DeleteResult is the outcome of one delete of a batch. It is what [Bucket.Delete] would return.
type DeleteResult struct {
	Written Written
	Err     error
}

// BatchDelete deletes many keys independently of each other, in any order. The results are in the order of items.
func (b *Bucket) BatchDelete(ctx context.Context, items []DeleteItem, opts ...DeleteOption) []DeleteResult {
	ctx, cancel := b.c.withProgressTimeout(ctx)
	defer cancel()
	deletes := make([]*deleteOp, len(items))
	results := make([]DeleteResult, len(items))
	var ops []operation
	var itemIndexes []int // the index in items of each element of ops
	var strictness strictnessOnce
	for i, item := range items {
		deletes[i] = b.delete(item.Key, slices.Concat(opts, item.Options))
		strictness.matchIfStrict(ctx, b, &deletes[i].opHeader, &deletes[i].settings)
		if b.needsContextRead(deletes[i]) {
			ops = append(ops, b.readContextOp(item.Key, &deletes[i].settings))
			itemIndexes = append(itemIndexes, i)
		}
	}
	for j, o := range b.c.batch(ctx, ops, callBatchGet) {
		i := itemIndexes[j]
		var found Context
		found, results[i].Err = ops[j].(*getOp).contextFrom(o.response, o.err)
		deletes[i].settings.context = b.contextToReplace(found)
		if len(found) == 0 {
			deletes[i] = nil // the read has failed, or there is nothing to delete
		}
	}
	ops, itemIndexes = nil, nil
	for i, d := range deletes {
		if d != nil && !d.coversNothing() {
			d.prepare()
			ops = append(ops, d)
			itemIndexes = append(itemIndexes, i)
		}
	}
	for j, o := range b.c.batch(ctx, ops, callBatchDelete) {
		r := &results[itemIndexes[j]]
		r.Written, r.Err = deletes[itemIndexes[j]].result(o.response, o.err)
	}
	return results
}

// callBatchDelete is the batchCall for deletes.
func callBatchDelete(
	ctx context.Context, cc grpc.ClientConnInterface, ops []operation, timeout time.Duration,
) ([]*ringdv1.PipelineResponse, error) {
	request := &ringdv1.BatchDeleteRequest{}
	for _, op := range ops {
		request.Requests = append(request.Requests, op.message(timeout).GetDelete())
	}
	got, err := ringdv1.NewWritesClient(cc).BatchDelete(ctx, request)
	wrap := func(r *ringdv1.DeleteResponse) *ringdv1.PipelineResponse {
		return &ringdv1.PipelineResponse{Response: &ringdv1.PipelineResponse_Delete{Delete: r}}
	}
	return pipelineResponses(got.GetResults(), wrap), err
}

func (b *Bucket) delete(key string, opts []DeleteOption) *deleteOp {
	d := &deleteOp{opHeader: b.head("delete", key)}
	d.write = true
	for _, o := range opts {
		o.applyDelete(d)
	}
	if d.settings.hasOnlyContext() && d.settings.context == nil {
		d.invalidErr = invalid("context", "is nil: pass the context of a read, or leave Replaces out to delete all values")
	}
	return d
}

// needsContextRead reports whether the client has to read the key's context before it sends d.
func (b *Bucket) needsContextRead(d *deleteOp) bool {
	return d.settings.context == nil && !d.settings.ifMatch && d.invalidErr == nil &&
		!b.c.typeState(b.bucketType).isStrict()
}

// coversNothing reports whether d carries an empty causal context, as read from a key without a
// value. A member would treat that as a missing context, and delete everything.
func (d *deleteOp) coversNothing() bool {
	return d.settings.hasOnlyContext() && len(d.settings.context) == 0 && d.invalidErr == nil
}

// prepare sets the fields that all attempts share.
func (d *deleteOp) prepare() {
	d.setWrite(&d.settings)
	d.size += len(d.settings.context)
	d.protoKey = protoKey(d.key)
}

func (d *deleteOp) result(r *ringdv1.PipelineResponse, err error) (Written, error) {
	if err != nil {
		return Written{}, err
	}
	return Written{Context: r.GetDelete().GetContext(), RequestID: d.id}, nil
}

type deleteOp struct {
	opHeader
	settings writeSettings
	protoKey *ringdv1.Key
}

func (d *deleteOp) head() *opHeader { return &d.opHeader }

func (d *deleteOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	options := &ringdv1.WriteOptions{Timeout: durationpb.New(timeout), Repeated: d.repeated, Resent: d.resent}
	d.settings.fill(options)
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Delete{Delete: &ringdv1.DeleteRequest{
		Key:       d.protoKey,
		Context:   d.settings.context,
		Options:   options,
		IfMatch:   d.settings.ifMatch,
		RequestId: d.id[:],
	}}}
}
