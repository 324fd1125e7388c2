package client

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Insert stores a value under a new key, which a member generates, and returns that key. It never
// replaces a value. The key is prefix followed by 32 hex digits, so keys with the same prefix sort by the
// time at which they were generated. Prefix may be empty, or name a collection, as "alice/" does.
//
// An insert is sent only once, unless it is [ExactlyOnce]. With ExactlyOnce, the key, including its
// timestamp, is derived from the request id, so all attempts get the same key.
//
// Insert accepts the options of [Bucket.Put], except for contexts, conditions and options that
// return siblings.
func (b *Bucket) Insert(ctx context.Context, prefix string, value []byte, opts ...PutOption) (string, Written, error) {
	op := &insertOp{b.put(prefix, value, opts)}
	s := &op.settings
	if op.overwrite || op.ifAbsent || s.ifMatch || s.context != nil || op.answer != ringdv1.PutRequest_RETURN_NOTHING {
		op.invalidErr = invalid("options",
			"an insert makes a new key, so it takes no context, no condition and no option that returns siblings")
	}
	op.name = "insert"
	// Route to the partition of an arbitrary key with this prefix. If the prefix names a collection,
	// that is the right partition. Otherwise it spreads the inserts over the members.
	op.key.partition = new(b.Partition(prefix + op.id.String()))
	if s.delivery != ExactlyOnce {
		// A second attempt could bring back a value that somebody has found and deleted in the meantime.
		op.repeat = repeatNever
		op.id = s.id
	}
	r, err := b.c.do(ctx, op)
	if err != nil {
		return "", Written{}, err
	}
	answer := r.GetInsert()
	return string(answer.GetKey()), Written{
		Context:   answer.GetContext(),
		Version:   answer.GetVersion(),
		RequestID: op.id,
	}, nil
}

// insertOp is the request of Bucket.Insert. The key in the embedded putOp is the prefix for the new
// key.
type insertOp struct{ *putOp }

func (op *insertOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	p := op.request(timeout)
	r := &ringdv1.InsertRequest{
		BucketType:   p.Key.BucketType,
		Bucket:       p.Key.Bucket,
		Prefix:       p.Key.Key,
		Value:        p.Value,
		ContentType:  p.ContentType,
		Metadata:     p.Metadata,
		Options:      p.Options,
		Ttl:          p.Ttl,
		ExpiryUnixMs: p.ExpiryUnixMs,
	}
	if op.id != (RequestID{}) {
		r.RequestId = p.RequestId
	}
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Insert{Insert: r}}
}
