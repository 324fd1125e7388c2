package client

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Patch changes fields of a strict key's JSON value by a merge patch (RFC 7396):
// {"city":"Oslo","fax":null} sets one field, and removes another. The read-modify-write is atomic.
// The user needs grants to read and to write.
//
// The value keeps its content type, its metadata and its expiry, unless options set them.
// [Metadata] with an empty map removes the metadata. If the key has no value, the error is
// [ErrNotFound], or [ErrPrecondition] with [IfMatch] or [IfExists]. If the value is not JSON, or the
// bucket type is not strict, it is [ErrInvalid].
func (b *Bucket) Patch(ctx context.Context, key string, patch []byte, opts ...PutOption) (Written, error) {
	return b.c.patch(ctx, b.patchOp(key, mergePatch, patch, opts))
}

// JSONPatch is like [Bucket.Patch], for a JSON Patch (RFC 6902). That is a list of operations, of
// which all or none are applied. This one takes two items from a stock that must not go below zero:
//
//	[{"op":"test-ge","path":"/stock","value":2}, {"op":"increment","path":"/stock","value":-2}]
//
// Besides those of the RFC, there are increment, test-gt, test-ge, test-lt, test-le, and default,
// which sets a value if it is absent. A patch that begins with a default at the path "" creates a
// missing key. If operation N fails, the error is [ErrPrecondition], with the field "patch[N]".
//
// [ReturnBody] returns the new value, unless an earlier attempt was applied and has been replaced
// since. After an unknown outcome, the client retries only with [ExactlyOnce] or [IfMatch].
func (b *Bucket) JSONPatch(ctx context.Context, key string, patch []byte, opts ...PutOption) (Written, error) {
	return b.c.patch(ctx, b.patchOp(key, jsonPatch, patch, opts))
}

// patchOp is a request of Writes.Patch. The value in the embedded putOp is the patch.
type patchOp struct {
	*putOp
	format patchFormat
}

type patchFormat uint8

const (
	mergePatch patchFormat = iota
	jsonPatch
	wholeValue // a put with KeepTTL
)

func (b *Bucket) patchOp(key string, format patchFormat, patch []byte, opts []PutOption) *patchOp {
	op := &patchOp{b.put(key, patch, opts), format}
	if op.overwrite || op.ifAbsent || op.settings.hasOnlyContext() {
		op.invalidErr = invalid("options",
			"a patch modifies the existing value, so it can't be combined with Overwrite, Replaces or IfAbsent: use IfMatch to require a version")
	}
	op.name = "patch"
	return op
}

// needsPatch reports whether the put has to be sent as a patch, because it may have an expiry to keep.
func (p *putOp) needsPatch() bool { return p.keepsTTL && !p.ifAbsent }

// inBatch returns the put as a request of a batch.
func (p *putOp) inBatch() operation {
	if !p.needsPatch() {
		return p
	}
	p.isSentAlone = true
	return &patchOp{p, wholeValue}
}

func (c *Client) patch(ctx context.Context, op *patchOp) (Written, error) {
	r, err := c.do(ctx, op)
	if err != nil {
		return Written{}, err
	}
	return op.result(r.GetPatch()), nil
}

// change returns the part of the request that a transaction takes too.
func (op *patchOp) change() *ringdv1.PatchRequest {
	r := &ringdv1.PatchRequest{
		Key: op.protoKey, Metadata: op.metadata, ClearMetadata: op.metadata != nil,
		Ttl: op.ttl, ExpiryUnixMs: op.expiry, KeepTtl: op.keepsTTL,
	}
	if op.contentType != "" {
		r.ContentType = &op.contentType
	}
	switch op.format {
	case mergePatch:
		r.Patch = op.value
	case jsonPatch:
		r.JsonPatch = op.value
	case wholeValue:
		r.Value = op.value
	}
	return r
}

func (op *patchOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	p := op.request(timeout)
	r := op.change()
	r.Options = p.Options
	r.Return = p.Return
	r.RequestId = p.RequestId
	if p.IfMatch {
		r.IfMatch = append([]byte{}, p.Context...) // never nil, because nil means unconditional
	}
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Patch{Patch: r}}
}
