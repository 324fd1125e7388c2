package requests_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

func startLone(t *testing.T) *membertest.Member {
	return membertest.StartAlone(t, func(c *member.Config) { c.Partitions = 8 })
}

// bucketOfNew creates a bucket type, and returns its bucket "b".
func bucketOfNew(t *testing.T, m *membertest.Member, of *ringdv1.BucketType) *client.Bucket {
	of.Timeout = membertest.Patient
	expect.NoError(t, expect.ErrOf(m.Client().Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: of})))
	return m.Client().BucketType(of.Name).Bucket("b")
}

func sortedKeys(t *testing.T, b *client.Bucket) (keys []string) {
	for item, err := range b.Range(t.Context(), client.Range{}) {
		expect.NoError(t, err)
		keys = append(keys, item.Key)
	}
	return keys
}

func putAll(t *testing.T, b *client.Bucket, keys []string) {
	items := make([]client.PutItem, len(keys))
	for i, key := range keys {
		items[i] = client.PutItem{Key: key, Value: []byte("v")}
	}
	for _, r := range b.BatchPut(t.Context(), items) {
		expect.NoError(t, r.Err)
	}
}

// The keys and prefixes have the letters that encodings and bounds get wrong. Partitions have several pages.
func TestDeletePrefixDeletesExactlyItsKeys(t *testing.T) {
	t.Parallel()
	m := startLone(t)
	for _, of := range []*ringdv1.BucketType{
		{Name: "plain"},
		{Name: "agreed", Strict: true},
		{Name: "collections", Separator: "/"},
		{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET, Separator: "/"},
	} {
		b, random := bucketOfNew(t, m, of), rand.New(rand.NewPCG(1, 2))
		var keys []string
		for range 1500 {
			key := make([]byte, 1+random.IntN(6))
			for i := range key {
				key[i] = "\x00/ab\xff"[random.IntN(5)]
			}
			keys = append(keys, string(key))
		}
		for i := range 200 {
			keys = append(keys, fmt.Sprint("a/", i))
		}
		keys = slices.Compact(slices.Sorted(slices.Values(keys)))
		if of.Data == ringdv1.DataKind_DATA_KIND_NONE {
			putAll(t, b, keys)
		} else {
			for _, key := range keys {
				expect.NoError(t, b.Set(key).Add(t.Context(), []string{"x", "y"}))
			}
		}
		for _, prefix := range []string{"ba", "b\x00", "\xff\xff", "a/1", "a/", "a/", "\x00", "b", "c", "\xff"} {
			before := len(keys)
			keys = slices.DeleteFunc(keys, func(key string) bool { return strings.HasPrefix(key, prefix) })
			deleted := expect.Got(b.DeletePrefix(t.Context(), prefix))(t)
			expect.Equal(t, fmt.Sprintf("the deleted keys of %q in %s", prefix, of.Name), int(deleted), before-len(keys))
			expect.Equal(t, fmt.Sprintf("the keys after %q in %s", prefix, of.Name), sortedKeys(t, b), keys)
		}
	}
}

// The rate ends each call early. Nothing is refused, and the feed has every deletion.
func TestDeletePrefixPaysItsRateAndResumes(t *testing.T) {
	t.Parallel()
	const keys, rate = 400, 100
	m := startLone(t)
	b := bucketOfNew(t, m, &ringdv1.BucketType{Name: "fed", FeedRetention: durationpb.New(time.Hour)})
	names := []string{"other"}
	for i := range keys {
		names = append(names, fmt.Sprint("t/", i))
	}
	putAll(t, b, names)
	isLive := map[string]bool{}
	var position client.Position
	follow := func() {
		for batch, err := range m.Client().Changes(t.Context(), b, client.From(position), client.UntilCaughtUp()) {
			expect.NoError(t, err)
			position = batch.Position
			for _, e := range batch.Events {
				isLive[e.Key] = e.Kind != client.KeyDeleted
			}
		}
	}
	follow()
	expect.Equal(t, "the keys in the feed", len(isLive), len(names))
	limited := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "fed", RequestRate: new(uint32(rate))}}
	expect.NoError(t, expect.ErrOf(m.Client().Admin().UpdateBucketType(t.Context(), limited)))

	drops := ringdv1.NewDropsClient(membertest.Dial(t, m, ""))
	r := &ringdv1.DeletePrefixRequest{BucketType: "fed", Bucket: []byte("b"), Prefix: []byte("t/")}
	began, deleted, calls := time.Now(), 0, 0
	for ; calls == 0 || len(r.Cursor) > 0; calls++ {
		got := expect.Got(drops.DeletePrefix(t.Context(), r))(t)
		deleted += int(got.Deleted)
		r.Cursor = got.Cursor
		if calls == 0 {
			other := &ringdv1.DeletePrefixRequest{BucketType: "fed", Bucket: r.Bucket, Prefix: []byte("o"), Cursor: r.Cursor}
			expect.RefusedWith(t, expect.ErrOf(drops.DeletePrefix(t.Context(), other)), codes.InvalidArgument, "cursor")
		}
	}
	if took := time.Since(began); deleted != keys || calls < 2 || took < keys/rate*time.Second/2 {
		t.Errorf("%d calls have deleted %d keys in %v", calls, deleted, took)
	}
	wait.Until(t, "the feed has all deletions", func() bool {
		follow()
		return !slices.ContainsFunc(names[1:], func(key string) bool { return isLive[key] })
	})
	expect.Equal(t, "the keys that are left", sortedKeys(t, b), names[:1])
}

// A deletion has reached one owner only. A read from the two others would bring the key back.
func TestDeletePrefixFinishesAnEarlierDeletion(t *testing.T) {
	t.Parallel()
	cluster := membertest.StartCluster(t, 3)
	a, b, c := cluster.Members[0], cluster.Members[1], cluster.Members[2]
	k := membertest.Key("t/k")
	membertest.Put(t, a, k, "v")
	deletion := membertest.WriteOf(k, "")
	deletion.Delete = true
	deletion.Context.Seen = membertest.Get(t, a, k).Context
	deletion.Options.W = 1
	cluster.Without(t, func() { expect.NoError(t, expect.ErrOf(a.Write(t.Context(), deletion))) }, b, c)
	cluster.Without(t, func() { expect.NoError(t, expect.ErrOf(a.Client().Bucket("b").DeletePrefix(t.Context(), "t/"))) }, c)
	cluster.Without(t, func() { expect.Equal(t, "the keys at the others", sortedKeys(t, c.Client().Bucket("b")), nil) }, a)
}

func TestDeletePrefixRefusals(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	refused := func(drops ringdv1.DropsClient, bucketType, prefix string, code codes.Code, words string) {
		t.Helper()
		_, err := drops.DeletePrefix(t.Context(), &ringdv1.DeletePrefixRequest{BucketType: bucketType, Bucket: []byte("b"), Prefix: []byte(prefix)})
		expect.RefusedWith(t, err, code, words)
	}
	putAll(t, s.Client().Bucket("b"), []string{"k"})
	admin := ringdv1.NewDropsClient(s.Admin)
	refused(admin, "", "", codes.InvalidArgument, "prefix: is empty")
	refused(admin, "", strings.Repeat("k", 1<<20), codes.InvalidArgument, "key_bytes_max")
	refused(admin, "missing", "k", codes.NotFound, "missing")
	bucketOfNew(t, s.Member, &ringdv1.BucketType{Name: replica.RedisType, Strict: true})
	refused(admin, replica.RedisType, "k", codes.FailedPrecondition, "SCAN and DEL")

	grants := []ringdv1.Action{membertest.ToList, membertest.ToRead, membertest.ToWrite}
	for i, missing := range []string{"list", "read", "write"} {
		others := slices.Delete(slices.Clone(grants), i, i+1)
		user := s.NewUser(t, fmt.Sprint("user", i), membertest.OneBucket("b"), others...)
		refused(ringdv1.NewDropsClient(user), "", "k", codes.PermissionDenied, missing)
	}
	expect.Equal(t, "the keys", sortedKeys(t, s.Client().Bucket("b")), []string{"k"})
}
