package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// One member with one replica becomes three with three, and then five with five, while a client writes and reads.
func TestSetReplicas(t *testing.T) {
	t.Parallel()
	cluster := proctest.StartPartitioned(t, 1, 8)
	first := cluster.Members[0]
	one := &ringdv1.Count{Count: &ringdv1.Count_Number{Number: 1}}
	var buckets []*client.Bucket
	create := func(types ...*ringdv1.BucketType) {
		for _, of := range types {
			buckets = append(buckets, rangedBucket(t, cluster, of))
			fillAnyKind(t, buckets[len(buckets)-1], of.Data, 20)
		}
	}
	create(append(typesOfEachKind(), &ringdv1.BucketType{Name: "ones", R: one, W: one}, &ringdv1.BucketType{Name: "flags", Everywhere: true, R: one})...)

	raise := func(n int, wanted ...string) {
		for i := len(cluster.Members); i < n; i++ {
			name := fmt.Sprint("m", i)
			cluster.Members = append(cluster.Members, proctest.New(t, name, filepath.Join(t.TempDir(), name)))
			cluster.Members[i].Start("--join", first.At.GRPC)
			ctl(t, cluster.Members[i], "join", name)
		}
		ctl(t, first, "set-replicas", strconv.Itoa(n))
		stop := keepReadingOwnWrites(t, cluster.Client().BucketType("ones").Bucket(fmt.Sprint("busy", n)))
		defer stop()
		out := ctl(t, first, "commit", "--yes")
		for _, want := range append(wanted, fmt.Sprintf("staged: %d replicas", n), "16 of them are new") {
			if !strings.Contains(out, want) {
				t.Errorf("the plan lacks %q:\n%s", want, out)
			}
		}
		for _, m := range cluster.Members {
			wait.For(t, "all replicas", func(context.Context) error {
				if s := proctest.Status(t, m); int(s.Replicas) != n || s.ShortPartitions > 0 || s.Moves != nil {
					return fmt.Errorf("%d replicas, which %d partitions lack: %v", s.Replicas, s.ShortPartitions, s.Moves)
				}
				return nil
			})
		}
	}
	wantAll := func() {
		for _, b := range buckets {
			wantCount(t, b, 20)
		}
	}
	raise(3, "get 3 replicas: agreed, counters, default, feed-groups, flags, followed, ones, plain, sets.", "ones gets r=quorum instead of 1")
	followers := buckets
	create(&ringdv1.BucketType{Name: "single", N: 1}, &ringdv1.BucketType{Name: "pair", N: 2, Strict: true})
	wantAll()
	raise(5, "bucket type pair keeps n=2")
	create(&ringdv1.BucketType{Name: "three", N: 3, Strict: true})
	wantAll()

	// The members that came last are now a majority, without the one that had the data first.
	cluster.Members[0].Kill()
	cluster.Members[1].Kill()
	for _, b := range followers {
		b = proctest.Of(t, cluster.Members[2:]...).Client().BucketType(b.Type()).Bucket("b")
		var got client.KeyCount
		wait.For(t, "a count", func(ctx context.Context) (err error) {
			got, err = b.CountKeys(ctx, "")
			return err
		})
		if got.Keys != 20 {
			t.Errorf("without the first members, %s has %d keys", b.Type(), got.Keys)
		}
	}
}

// keepReadingOwnWrites writes key after key until stop is called. After each write, a key that was acknowledged must be found.
func keepReadingOwnWrites(t *testing.T, b *client.Bucket) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for n := 0; ctx.Err() == nil; {
			if _, err := b.Put(ctx, strconv.Itoa(n), []byte("v")); err != nil {
				continue
			}
			for _, key := range []int{n, n / 2} {
				if _, err := b.Get(ctx, strconv.Itoa(key)); errors.Is(err, client.ErrNotFound) {
					t.Errorf("the acknowledged key %d is not found", key)
				}
			}
			n++
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
