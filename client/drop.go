package client

import (
	"context"
	"errors"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// dropTimeout replaces Config.Timeout for Bucket.Drop and Bucket.DeletePrefix, whose durations grow with the
// number of keys.
const dropTimeout = 24 * time.Hour

// Drop removes all keys of the bucket. It needs a majority of the owners of every partition, and
// the grant to administer the bucket. Keys that are written concurrently may or may not be removed. After
// [ErrUnknown], some keys may be gone: call it again.
func (b *Bucket) Drop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, dropTimeout)
	defer cancel()
	_, err := ringdv1.NewDropsClient(b.c.Conn()).DropBucket(ctx, &ringdv1.DropBucketRequest{
		BucketType: b.bucketType,
		Bucket:     []byte(b.name),
	})
	return err
}

// DeletePrefix deletes the keys that begin with prefix, which must not be empty, and returns how many it
// has deleted. It is not atomic, and keys that are written concurrently may or may not be deleted. It needs
// the grants to list, read and write. After [ErrUnknown], some keys may be gone: call it again.
func (b *Bucket) DeletePrefix(ctx context.Context, prefix string) (deleted int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, dropTimeout)
	defer cancel()
	request := &ringdv1.DeletePrefixRequest{BucketType: b.bucketType, Bucket: []byte(b.name), Prefix: []byte(prefix)}
	for {
		got, err := ringdv1.NewDropsClient(b.c.Conn()).DeletePrefix(ctx, request)
		if e, ok := errors.AsType[*Error](err); ok && deleted > 0 {
			e.Code = CodeUnknown
			e.MaybeApplied = true
		}
		deleted += int64(got.GetDeleted())
		request.Cursor = got.GetCursor()
		if len(request.Cursor) == 0 {
			return deleted, err
		}
	}
}

// Delete deletes the bucket type. It returns [ErrPrecondition] if the type has keys.
//
// The name can be reused once every member has confirmed the deletion. waitsFor lists the members
// that did not confirm within a few seconds. Until they do, creating the type fails with
// [ErrPrecondition].
func (t *BucketType) Delete(ctx context.Context) (waitsFor []string, _ error) {
	return t.delete(ctx, false)
}

// DeleteWithKeys is like [BucketType.Delete], but also deletes the type's keys.
func (t *BucketType) DeleteWithKeys(ctx context.Context) (waitsFor []string, _ error) {
	return t.delete(ctx, true)
}

func (t *BucketType) delete(ctx context.Context, withKeys bool) ([]string, error) {
	got, err := ringdv1.NewDropsClient(t.c.Conn()).DeleteBucketType(ctx,
		&ringdv1.DeleteBucketTypeRequest{BucketType: t.name, WithKeys: withKeys})
	t.c.typeState(t.name).forget()
	return got.GetWaitsFor(), err
}
