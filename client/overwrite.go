package client

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// needsOverwrite reports whether somebody has to read the key, so that p replaces its values. A put to
// a strict key always replaces the value.
func (b *Bucket) needsOverwrite(p *putOp) bool {
	return p.overwrite && !p.settings.ifExists && p.invalidErr == nil && !b.c.typeState(b.bucketType).isStrict()
}

// putOver carries out a put with the option [Overwrite] or [OverwriteAtMember].
func (b *Bucket) putOver(ctx context.Context, p *putOp) (Written, error) {
	ctx, cancel := b.c.withProgressTimeout(ctx)
	defer cancel()
	if p.isReadByMember {
		return b.c.sendOverwrite(ctx, p)
	}
	if err := b.readOverwritten(ctx, p)[0]; err != nil {
		return Written{}, err
	}
	return b.c.sendPut(ctx, p)
}

// readOverwritten reads and sets the causal context of each put that has the option [Overwrite]. It
// returns one error, or nil, for each put.
func (b *Bucket) readOverwritten(ctx context.Context, puts ...*putOp) []error {
	errs := make([]error, len(puts))
	var reads []operation
	var putIndexes []int // the index in puts of each element of reads
	for i, p := range puts {
		if b.needsOverwrite(p) {
			reads = append(reads, b.readContextOp(p.key.key, &p.settings))
			putIndexes = append(putIndexes, i)
		}
	}
	if reads == nil {
		return errs
	}
	for j, o := range b.c.batch(ctx, reads, callBatchGet) {
		i := putIndexes[j]
		var found Context
		found, errs[i] = reads[j].(*getOp).contextFrom(o.response, o.err)
		puts[i].settings.context = b.contextToReplace(found)
	}
	return errs
}

// overwriteOp is a request of Values.Overwrite.
type overwriteOp struct{ *putOp }

func (c *Client) sendOverwrite(ctx context.Context, p *putOp) (Written, error) {
	r, err := c.do(ctx, overwriteOp{p})
	if err != nil {
		return Written{}, err
	}
	return p.result(r.GetOverwrite()), nil
}

func (op overwriteOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	p := op.request(timeout)
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Overwrite{Overwrite: &ringdv1.OverwriteRequest{
		Key: p.Key, Value: p.Value, ContentType: p.ContentType, Metadata: p.Metadata, Options: p.Options,
		Return: p.Return, RequestId: p.RequestId, Ttl: p.Ttl, ExpiryUnixMs: p.ExpiryUnixMs,
	}}}
}
