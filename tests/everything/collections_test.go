package everything

import (
	"context"
	"errors"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// collections checks that a type keeps its separator, and that ranges find its keys.
type collections struct{ values }

func useCollections(p *place) usage { return collections{values{p}} }

func (c collections) store(ctx context.Context) error {
	return errors.Join(c.put(ctx, "alice/1", "eggs"), c.put(ctx, "alice/2", "milk"), c.put(ctx, "bob/1", "tea"), c.put(ctx, kept, "salt"))
}

func (c collections) look(ctx context.Context) error {
	_, err := c.bucket().CountKeys(ctx, "")
	return err
}

func (c collections) check(ctx context.Context) error {
	described, err := c.w.app.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: c.feature.bucketType})
	count, countErr := c.bucket().CountKeys(ctx, "")
	return errors.Join(
		err, same("the separator", described.GetBucketType().GetSeparator(), "/"),
		countErr, same("the count", count.Keys, 4),
		c.lists(ctx, client.Range{Prefix: "alice/", Reverse: true, Values: true}, "milk", "eggs"),
		c.lists(ctx, client.Range{Start: "alice/2", Values: true}, "milk", "tea", "salt"),
	)
}

// ordered checks that a type stays ordered, and that its index has old keys and follows new ones.
type ordered struct{ collections }

func useOrdered(p *place) usage { return ordered{collections{values{p}}} }

func (o ordered) check(ctx context.Context) error {
	described, err := o.w.app.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: o.feature.bucketType})
	if err != nil {
		return err
	}
	tail := client.Range{Start: "alice/2", Values: true}
	errPut := o.put(ctx, "carol/1", "rice")
	missing := o.lists(ctx, tail, "milk", "tea", "rice", "salt")
	_, errDelete := o.bucket().Delete(ctx, "carol/1")
	stale := o.lists(ctx, tail, "milk", "tea", "salt")
	return errors.Join(same("the type is ordered", described.BucketType.GetOrdered(), true), errPut, missing, errDelete, stale)
}

func (c collections) lists(ctx context.Context, r client.Range, want ...string) error {
	var got []string
	for item, err := range c.bucket().Range(ctx, r) {
		if err != nil {
			return err
		}
		for _, s := range item.Siblings {
			if !s.Deleted { // a put keeps a tombstone as its sibling if its coordinator has missed the deletion
				got = append(got, string(s.Value))
			}
		}
	}
	return same("the values of the range", got, want)
}
