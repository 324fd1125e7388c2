package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// wantCount waits until all owners answer a count. The first answer must be right.
func wantCount(t testing.TB, b *client.Bucket, want int64) {
	t.Helper()
	var got client.KeyCount
	wait.For(t, "a count", func(ctx context.Context) (err error) {
		if got, err = b.CountKeys(ctx, "", client.R(client.All)); errors.Is(err, client.ErrInvalid) {
			got, err = b.CountKeys(ctx, "") // a strict type takes no r
		}
		return err
	})
	if got.Keys != want {
		t.Errorf("%s/%s has %d keys, want %d", b.Type(), b.Name(), got.Keys, want)
	}
}

// fillAnyKind stores the keys from 0 to n-1 in a bucket of the given data type.
func fillAnyKind(t *testing.T, b *client.Bucket, kind ringdv1.DataKind, n int) {
	for i := range n {
		wait.For(t, "a write", func(ctx context.Context) (err error) {
			switch key := strconv.Itoa(i); kind {
			case ringdv1.DataKind_DATA_KIND_SET:
				err = b.Set(key).Add(ctx, []string{"eggs", "milk"})
			case ringdv1.DataKind_DATA_KIND_COUNTER:
				err = b.Update(ctx, key, []client.Change{client.Increment(1)})
			default:
				_, err = b.Put(ctx, key, fmt.Appendf(nil, `{"n":%d,"pad":"%*s"}`, i, i%2*5000, ""), client.WithTTL(time.Hour))
			}
			return err
		})
	}
}

func typesOfEachKind() []*ringdv1.BucketType {
	return []*ringdv1.BucketType{
		{Name: "plain", Indexes: []string{"n"}},
		{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET},
		{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER},
		{Name: "agreed", Strict: true},
		{Name: "followed", FeedRetention: durationpb.New(time.Hour)},
	}
}

// A member is away while buckets are dropped and used again.
func TestDropBucket(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	c := cluster.Client()
	for _, of := range typesOfEachKind() {
		fillAnyKind(t, rangedBucket(t, cluster, of), of.Data, 40)
		fillAnyKind(t, c.BucketType(of.Name).Bucket("b2"), of.Data, 3)
	}
	cluster.Members[2].Stop()
	for _, of := range typesOfEachKind() {
		ctl(t, cluster.Members[0], "bucket", "drop", "b", "--bucket-type", of.Name, "--yes")
		fillAnyKind(t, c.BucketType(of.Name).Bucket("b"), of.Data, 2)
	}
	cluster.Members[2].Start()
	cluster.WaitServing()
	for range 2 {
		for _, of := range typesOfEachKind() {
			wantCount(t, c.BucketType(of.Name).Bucket("b"), 2)
			wantCount(t, c.BucketType(of.Name).Bucket("b2"), 3)
		}
		wantMatches(t, c.BucketType("plain").Bucket("b"), client.Query{Index: "n"}, "0 0", "1 1")
		repair(t, cluster)
	}
	if n := differing(t, cluster.Members[2]); n > 0 {
		t.Errorf("%d keys differ", n)
	}
}

// deleteType deletes a type, and waits until only the given members have its keys.
func deleteType(t *testing.T, of *client.BucketType, waitsFor ...string) {
	wait.For(t, "the deletion", func(ctx context.Context) error {
		if got, err := of.DeleteWithKeys(ctx); err != nil || !slices.Equal(got, waitsFor) {
			return errors.Join(err, fmt.Errorf("it waits for %q", got))
		}
		return nil
	})
}

// A member is away while types are deleted. Their names are then used for types of other kinds.
func TestDeleteBucketType(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	c, types, away := cluster.Client(), typesOfEachKind(), cluster.Members[2]
	fillAnyKind(t, c.Bucket("b"), 0, 10)
	for _, of := range types {
		fillAnyKind(t, rangedBucket(t, cluster, of), of.Data, 40)
	}
	for _, name := range []string{"plain", "default", "feed-groups"} {
		if _, err := c.BucketType(name).Delete(within(t)); !errors.Is(err, client.ErrPrecondition) {
			t.Errorf("deleting %s: %v", name, err)
		}
	}
	away.Stop()
	deleteAll := func(waitsFor ...string) {
		for _, of := range types {
			deleteType(t, c.BucketType(of.Name), waitsFor...)
		}
	}
	deleteAll(away.Name)
	_, err := c.Admin().CreateBucketType(within(t), &ringdv1.CreateBucketTypeRequest{BucketType: types[0]})
	if !errors.Is(err, client.ErrPrecondition) || !strings.Contains(err.Error(), away.Name) {
		t.Errorf("using the name too early: %v", err)
	}
	away.Start()
	cluster.WaitServing()
	deleteAll()
	for i, of := range typesOfEachKind() {
		of.Name = types[(i+1)%len(types)].Name
		b := rangedBucket(t, cluster, of)
		fillAnyKind(t, b, of.Data, 2)
		wantCount(t, b, 2)
	}
	repair(t, cluster)
	wantCount(t, c.Bucket("b"), 10)
	for _, m := range cluster.Members {
		if strings.Contains(m.Log(), "level=ERROR") {
			t.Errorf("%s has logged an error", m.Name)
		}
	}
}

// What a client has of a deleted type does not count for the next one of that name.
func TestDeletedTypeLeavesNoTrace(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 1)
	m, locks, backup := cluster.Members[0], cluster.Client().BucketType("locks"), filepath.Join(t.TempDir(), "backup")
	put := func() client.Written {
		if err := locks.CreateStrict(within(t)); err != nil {
			t.Fatal(err)
		}
		written, err := locks.Bucket("b").Put(within(t), "k", nil)
		if err != nil {
			t.Fatal(err)
		}
		return written
	}
	old := put()
	ctl(t, m, "bucket-type", "update", "locks", "--feed")
	ctl(t, m, "backup", backup)
	deleteType(t, locks)
	if _, err := ringdv1.NewFeedsClient(proctest.Conn(t, m)).DeleteGroup(within(t), &ringdv1.DeleteGroupRequest{BucketType: "locks", Group: "g"}); err != nil {
		t.Errorf("deleting a group of the deleted type: %v", err)
	}
	put()
	if _, err := locks.Bucket("b").Put(within(t), "k", nil, client.IfMatch(old.Context)); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("a put with a context of the deleted type: %v", err)
	}
	put()
	old = put()
	deleteType(t, locks)
	ctl(t, m, "restore", backup)
	if next := put(); next.Version <= old.Version {
		t.Errorf("after the restore, version %d follows %d", next.Version, old.Version)
	}
}

// A deletion that only one owner has hides a key from that owner's listings. "bucket delete" must not skip the key.
func TestBucketDeleteAfterDeletionsAtOneOwner(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	first, others := cluster.Members[0], cluster.Members[1:]
	ctl(t, first, "settings", "set", "anti_entropy_every", "1h")
	b := cluster.Client().Bucket("b")
	written := make(map[string]client.Context)
	for _, key := range []string{"x", "y", "z"} {
		wait.For(t, "a write", func(ctx context.Context) error {
			w, err := b.Put(ctx, key, nil, client.W(client.All), client.Sloppy(false))
			written[key] = w.Context
			return err
		})
	}
	for _, m := range others {
		m.Stop()
	}
	for key, seen := range written {
		wait.For(t, "a deletion", func(ctx context.Context) error {
			_, err := b.Delete(ctx, key, client.Replaces(seen), client.W(1), client.Sloppy(false))
			return err
		})
	}
	others[0].Start()
	wait.For(t, "a majority", func(ctx context.Context) error {
		_, err := cluster.Client().Bucket("b").CountKeys(ctx, "")
		return err
	})
	ctl(t, first, "bucket", "delete", "b", "--yes")
	first.Stop()
	others[1].Start("--join", others[0].At.GRPC)
	var left client.KeyCount
	wait.For(t, "a count", func(ctx context.Context) (err error) {
		left, err = cluster.Client().Bucket("b").CountKeys(ctx, "")
		return err
	})
	if left.Keys > 0 {
		t.Errorf("%d keys are left", left.Keys)
	}
}
