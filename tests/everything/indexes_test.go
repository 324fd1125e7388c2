package everything

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

// indexed checks that queries find the keys of a bucket, and none from before the bucket was dropped or its type deleted.
type indexed struct{ values }

func useIndexes(p *place) usage { return indexed{values{p}} }

func (x indexed) store(ctx context.Context) error {
	lives := func(key, city string) error { return x.put(ctx, key, fmt.Sprintf(`{"city":%q}`, city)) }
	if err := errors.Join(lives("deleted", "Bern"), x.renewType(ctx)); err != nil {
		return err
	}
	if x.w.canBeChecked() {
		if err := x.finds(ctx); err != nil {
			return err
		}
	}
	return errors.Join(
		lives("dropped", "Bern"), x.spoil(ctx),
		lives("alice", "Oslo"), lives("bob", "Rome"), lives(kept, "Bern"),
	)
}

// renewType deletes the bucket type, and creates it again with its grant, which has ended with it.
func (x indexed) renewType(ctx context.Context) error {
	name, admin := x.feature.bucketType, x.w.admin
	described, err := admin.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: name})
	for waitsFor := []string{"all"}; err == nil && len(waitsFor) > 0; {
		waitsFor, err = admin.BucketType(name).DeleteWithKeys(ctx)
	}
	if err == nil {
		_, err = admin.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: described.BucketType})
	}
	if err != nil {
		return err
	}
	grant := append([]string{"grant", "--to-role", appRole}, x.feature.grant()...)
	return wait.Poll(ctx, askEvery, func() error { return x.w.release.ctl(x.w.Cluster).Run(ctx, grant...).Err })
}

func (x indexed) spoil(ctx context.Context) error {
	return x.w.admin.BucketType(x.feature.bucketType).Bucket(x.feature.bucket).Drop(ctx)
}

func (x indexed) find(ctx context.Context) (keys []string, _ error) {
	for m, err := range x.bucket().Query(ctx, client.Query{Index: "city", Terms: client.Between("Bern", "Oslo")}) {
		if err != nil {
			return nil, err
		}
		keys = append(keys, m.Key)
	}
	return keys, nil
}

func (x indexed) look(ctx context.Context) error {
	_, err := x.find(ctx)
	return err
}

func (x indexed) check(ctx context.Context) error {
	return errors.Join(x.finds(ctx, kept, "alice"), x.startsUp(ctx))
}

func (x indexed) finds(ctx context.Context, want ...string) error {
	keys, err := x.find(ctx)
	return errors.Join(err, same("the matches", keys, want), x.findsSeveral(ctx, want))
}

// findsSeveral queries and counts two terms.
func (x indexed) findsSeveral(ctx context.Context, want []string) error {
	cities := client.Query{Index: "city", Terms: client.OneOf("Oslo", "Bern")}
	n, uncounted := x.bucket().CountMatches(ctx, cities)
	var keys []string
	var unlisted error
	for m, err := range x.bucket().Query(ctx, cities) {
		keys, unlisted = append(keys, m.Key), err
	}
	return errors.Join(cmp.Or(unlisted, same("the matches of two terms", keys, want)), cmp.Or(uncounted, same("their count", int(n), len(want))))
}
