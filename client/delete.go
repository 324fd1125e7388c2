package client

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Delete deletes a key. With [Replaces] or [IfMatch], it deletes what the context covers. Otherwise it first
// reads what a quorum of the owners knows, and deletes that. It is no error if the key has no value.
//
// With Replaces, a nil context counts as none. The empty context that Get returns for a key that was never written
// deletes nothing, in any bucket type.
//
// Apart from that, a strict key is deleted whatever its value is, unless the delete has the option IfMatch.
func (b *Bucket) Delete(ctx context.Context, key string, opts ...DeleteOption) (Written, error) {
	d := &deleteOp{opHead: b.head("delete", key)}
	d.write = true
	for _, o := range opts {
		o.applyDelete(d)
	}
	if len(d.settings.context) == 0 && !d.settings.ifMatch {
		if d.settings.context != nil {
			// The context is that of a key that had no value, so it covers nothing. A member would treat it as a
			// missing context, and delete everything.
			return Written{Context: d.settings.context}, nil
		}
		if !b.c.typeState(b.bucketType).isStrict() {
			var cancel context.CancelFunc
			ctx, cancel = b.c.bounded(ctx)
			defer cancel()
			all, err := b.look(ctx, key, &d.settings)
			if err != nil || len(all) == 0 {
				return Written{}, err
			}
			d.settings.context = all
		}
	}
	d.setWrite(&d.settings)
	d.size += len(d.settings.context)
	d.protoKey = protoKey(d.key)
	r, err := b.c.do(ctx, d)
	if err != nil {
		return Written{}, err
	}
	return Written{Context: r.GetDelete().GetContext(), RequestID: d.id}, nil
}

type deleteOp struct {
	opHead
	settings writeSettings
	protoKey *ringdv1.Key
}

func (d *deleteOp) head() *opHead { return &d.opHead }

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
