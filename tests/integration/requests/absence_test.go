package requests_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// testBucket is the bucket "b" of a type of its own.
type testBucket struct {
	t *testing.T
	c *membertest.Cluster
	*ringdv1.BucketType
}

func bucketOf(t *testing.T, c *membertest.Cluster, of *ringdv1.BucketType) testBucket {
	t.Helper()
	of.Timeout = durationpb.New(time.Minute)
	wait.Until(t, "the bucket type is created", func() bool {
		_, err := admin.NewAdmin(c.Members[0]).CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: of})
		_, exists := c.Members[0].State().BucketType(of.Name) // an election may leave the outcome unknown
		return err == nil || exists
	})
	membertest.Connect(t, c.Members...)
	return testBucket{t, c, of}
}

func (b testBucket) do(at *membertest.Member, r proto.Message) (proto.Message, error) {
	return at.Core.Open(request.Program).Do(b.t.Context(), r)
}

func (b testBucket) key(name string) *ringdv1.Key {
	return &ringdv1.Key{BucketType: b.Name, Bucket: []byte("b"), Key: []byte(name)}
}

func owners(n int) *ringdv1.WriteOptions {
	return &ringdv1.WriteOptions{W: counts.To(replica.Count(n)), Sloppy: new(false)}
}

// write gives a key a value, or adds the value to its set.
func (b testBucket) write(at *membertest.Member, w int, name, value string) {
	b.t.Helper()
	var r proto.Message = &ringdv1.PutRequest{Key: b.key(name), Value: []byte(value), Options: owners(w)}
	switch b.Data {
	case ringdv1.DataKind_DATA_KIND_SET:
		r = b.update(w, name, &ringdv1.Change{Change: &ringdv1.Change_Add{Add: []byte(value)}})
	case ringdv1.DataKind_DATA_KIND_COUNTER:
		r = b.update(w, name, &ringdv1.Change{Change: &ringdv1.Change_Increment{Increment: 1}})
	}
	expect.NoError(b.t, expect.ErrOf(b.do(at, r)))
}

func (b testBucket) update(w int, name string, changes ...*ringdv1.Change) proto.Message {
	return &ringdv1.UpdateRequest{Key: b.key(name), Changes: changes, Options: owners(w)}
}

// deletion returns the request that deletes a key, or clears its object.
func (b testBucket) deletion(w int, name string) proto.Message {
	if b.Data == ringdv1.DataKind_DATA_KIND_NONE {
		return &ringdv1.DeleteRequest{Key: b.key(name), Options: owners(w)}
	}
	return b.update(w, name, &ringdv1.Change{Change: &ringdv1.Change_Clear{Clear: true}})
}

func (b testBucket) drop(at *membertest.Member) {
	b.t.Helper()
	expect.NoError(b.t, expect.ErrOf(b.do(at, &ringdv1.DropBucketRequest{BucketType: b.Name, Bucket: []byte("b")})))
}

// lists checks the listings of keys and buckets at each pair of owners.
func (b testBucket) lists(want ...string) {
	b.t.Helper()
	for i, away := range b.c.Members {
		var keys, buckets []string
		s := b.c.Members[(i+1)%3].Core.Open(request.Program)
		b.c.Without(b.t, func() {
			expect.NoError(b.t, s.Keys(b.t.Context(), &ringdv1.ListKeysRequest{BucketType: b.Name, Bucket: []byte("b")}, func(page *ringdv1.ListKeysResponse) error {
				for _, k := range page.Keys {
					keys = append(keys, string(k))
				}
				return nil
			}))
			expect.NoError(b.t, s.Buckets(b.t.Context(), &ringdv1.ListBucketsRequest{BucketType: b.Name}, func(page *ringdv1.ListBucketsResponse) error {
				for _, name := range page.Buckets {
					buckets = append(buckets, string(name))
				}
				return nil
			}))
		}, away)
		slices.Sort(keys)
		expect.Equal(b.t, fmt.Sprintf("%s: keys without %s", b.Name, away.Config.Name), keys, want)
		expect.Equal(b.t, fmt.Sprintf("%s: buckets without %s", b.Name, away.Config.Name), len(buckets), min(1, len(want)))
	}
}

func TestListingsAfterAMissedDrop(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	a, away := c.Members[0], c.Members[2]
	for _, of := range []*ringdv1.BucketType{{Name: "plain", Separator: "/"}, {Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET}} {
		b := bucketOf(t, c, of)
		for i := range 40 {
			b.write(a, 3, "k/", fmt.Sprint(i))
			b.write(a, 3, fmt.Sprint("k/", i), "v")
		}
		if of.Data == ringdv1.DataKind_DATA_KIND_NONE {
			b.write(a, 3, "large", strings.Repeat("v", 100<<10))
		}
		c.Without(t, func() { b.drop(a) }, away)
		b.lists()
		c.Without(t, func() { b.write(a, 2, "k/1", "new") }, away)
		b.lists("k/1")
		c.Without(t, func() { b.drop(a) }, away)
		expect.NoError(t, expect.ErrOf(b.do(away, &ringdv1.DeleteBucketTypeRequest{BucketType: b.Name})))
	}
}

// Each of two owners has missed another removal, so both hold an element of a set that is empty.
func TestListingsOfAnEmptiedSet(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	a, b := c.Members[0], bucketOf(t, c, &ringdv1.BucketType{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET})
	for _, away := range c.Members[1:] {
		b.write(a, 3, "k", away.Config.Name)
		removal := b.update(2, "k", &ringdv1.Change{Change: &ringdv1.Change_Remove{Remove: []byte(away.Config.Name)}})
		c.Without(t, func() { expect.NoError(t, expect.ErrOf(b.do(a, removal))) }, away)
	}
	b.lists()

	// An owner gives up on an object that begins with so many removed elements.
	for i := range 11 {
		var additions []*ringdv1.Change
		for j := range 100 {
			additions = append(additions, &ringdv1.Change{Change: &ringdv1.Change_Add{Add: fmt.Append(nil, i, j)}})
		}
		expect.NoError(t, expect.ErrOf(b.do(a, b.update(3, "long", additions...))))
	}
	expect.NoError(t, expect.ErrOf(b.do(a, b.deletion(3, "long"))))
	b.lists()
	b.write(a, 3, "long", "the last")
	b.lists("long")
}

// A deletion that one owner has hides a key from the majorities with that owner. A drop or a clear must not skip the key.
func TestDropAfterDeletionsAtOneOwner(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	a := c.Members[0]
	for _, of := range []*ringdv1.BucketType{
		{Name: "followed", FeedRetention: durationpb.New(time.Hour)},
		{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER},
		{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET},
		{Name: "agreed", Strict: true},
	} {
		b := bucketOf(t, c, of)
		var names []string // of keys that a coordinates, even if they are strict
		for i := 0; len(names) < 2; i++ {
			if k := (replica.Key{Type: b.Name, Bucket: "b", Key: fmt.Sprint(i)}); c.Owner(a.State().ObjectPartition(k), 0) == a {
				names = append(names, k.Key)
			}
		}
		// The owner that answers the drop together with a has the first value, and has never heard of the second.
		c.Without(t, func() { b.write(a, 2, names[0], "v") }, c.Members[2])
		c.Without(t, func() { b.write(a, 2, names[1], "v") }, c.Members[1])
		for _, m := range c.Members[1:] {
			c.Filters[m].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
				switch env.Message.(type) {
				case replica.Read, replica.Parts:
					return false
				}
				back.Answer(membertest.AnswerTo(env, membertest.Refusal(replica.KindUnavailable)))
				return true
			})
		}
		for _, name := range names {
			if _, err := b.do(a, b.deletion(1, name)); !of.Strict {
				expect.NoError(t, err)
			}
		}
		c.Filters[c.Members[1]].Clear()
		c.Without(t, func() {
			if of.Data != ringdv1.DataKind_DATA_KIND_SET {
				b.drop(a)
				return
			}
			for _, name := range names {
				expect.NoError(t, expect.ErrOf(b.do(a, b.deletion(2, name))))
			}
		}, c.Members[2])
		b.lists()
	}
}
