package request

import (
	"cmp"
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/listing"
	"github.com/ringd/ringd/internal/request/records"
	"github.com/ringd/ringd/replica"
)

func deletePrefixAccesses(c *call, r *ringdv1.DeletePrefixRequest) error {
	bucket := checks.NamedBucket(r)
	c.addAccess(bucketAccess{on: bucket, action: account.Write, size: pacing.Size{Records: 1}})
	c.addAccess(bucketAccess{on: bucket, action: account.List})
	return nil
}

// deletePrefix deletes the next keys that begin with a prefix. Each gets a tombstone, so that feeds, sites,
// backups and quotas see its deletion.
func (c *Core) deletePrefix(ctx context.Context, r *ringdv1.DeletePrefixRequest) (*ringdv1.DeletePrefixResponse, error) {
	clusterState, err := c.check.State()
	if err != nil {
		return nil, err
	}
	bucket, err := checks.BucketFrom(r.BucketType, r.Bucket, clusterState.Settings)
	if err != nil {
		return nil, err
	}
	t, err := c.member.BucketType(ctx, bucket.Type)
	if err := cmp.Or(err, checkPrefix(clusterState, t, r.Prefix)); err != nil {
		return nil, err
	}
	out := new(ringdv1.DeletePrefixResponse)
	deleteKeys := func(keys [][]byte) error {
		n, err := pacing.ReadPage(ctx, func() (int, pacing.Size, error) {
			n, err := c.deleteKeys(ctx, t, r.Bucket, keys)
			return n, pacing.Size{Writes: len(keys)}, err
		})
		out.Deleted += uint64(n)
		if err != nil {
			return errUnfinished("deleting the prefix", err)
		}
		return nil
	}
	out.Cursor, err = c.listing.Walk(ctx, listing.PrefixWalk{
		Type:    t,
		Bucket:  bucket.Bucket,
		Prefix:  string(r.Prefix),
		Visit:   deleteKeys,
		KeysMax: dropParallel,
	}, r.Cursor)
	return out, err
}

// checkPrefix returns an error if the prefix can't be deleted in the bucket type t.
func checkPrefix(clusterState *state.State, t replica.BucketType, prefix []byte) error {
	const advice = "use SCAN and DEL"
	switch {
	case len(prefix) == 0:
		return replica.Invalid("prefix", "is empty: give it a value, or drop the bucket to remove all its keys")
	case len(prefix) > checks.NameBytesMax(clusterState.Settings):
		return replica.Invalid("prefix", "has %d bytes, and key_bytes_max is %d",
			len(prefix), clusterState.Settings.KeyBytesMax)
	case t.Name == replica.RedisType && t.Linearizable:
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q stores the keys of Redis' clients under other names: %s", t.Name, advice)
	}
	return cmp.Or(t.CheckWritable(), records.CheckNotPages(clusterState, t.Name, advice))
}
