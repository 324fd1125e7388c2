package strict_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/replica"
)

// Transactions on keys with five owners take locks.
func TestEditsOfBusyKeysWithLocks(t *testing.T) {
	t.Parallel()
	testEditsOfBusyKeys(t, membertest.StartCluster(t, 5))
}

func TestEditsOfBusyKeysWithJointWrites(t *testing.T) {
	t.Parallel()
	c := startJointCluster(t, 3)
	testEditsOfBusyKeys(t, c.Cluster)
	c.awaitNoHolds(t)
}

// testEditsOfBusyKeys uses the embedded client of each member, so that most writes of the strict key are forwarded.
func testEditsOfBusyKeys(t *testing.T, c *membertest.Cluster) {
	c.Create(t, replica.NewStrictBucketType("strict", len(c.Members)))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var clients []*client.Client
	for _, m := range c.Members {
		local := expect.Got(client.DialLocal(ctx, m.Servers.Local()))(t)
		defer local.Close()
		clients = append(clients, local)
	}
	const writers, rounds = 16, 10
	together := func(bucketType string, members int, write func(b *client.Bucket, writer int)) *client.Bucket {
		var running sync.WaitGroup
		for i := range writers {
			running.Go(func() { write(clients[i%members].BucketType(bucketType).Bucket("b"), i) })
		}
		running.Wait()
		return clients[0].BucketType(bucketType).Bucket("b")
	}
	// repeat has each writer write in rounds.
	repeat := func(t *testing.T, bucketType string, members int, write func(b *client.Bucket, writer int) error) {
		together(bucketType, members, func(b *client.Bucket, writer int) {
			for range rounds {
				if err := write(b, writer); err != nil {
					t.Error(err)
				}
			}
		})
	}

	t.Run("patches lose no field", func(t *testing.T) {
		b := clients[0].BucketType("strict").Bucket("b")
		expect.NoError(t, expect.ErrOf(b.Put(ctx, "patched", []byte("{}"))))
		var sent atomic.Int32
		acknowledged := make([][]string, writers)
		repeat(t, "strict", 3, func(b *client.Bucket, writer int) error {
			field := fmt.Sprint(sent.Add(1))
			_, err := b.Patch(ctx, "patched", fmt.Appendf(nil, `{%q:1}`, field))
			if err == nil {
				acknowledged[writer] = append(acknowledged[writer], field)
			}
			return err
		})
		var fields map[string]int
		expect.NoError(t, json.Unmarshal(expect.Got(b.Get(ctx, "patched"))(t).Siblings[0].Value, &fields))
		for _, field := range slices.Concat(acknowledged...) {
			expect.Equal(t, "field "+field, fields[field], 1)
		}
		if len(fields) > int(sent.Load()) {
			t.Errorf("the value has %d fields after %d patches", len(fields), sent.Load())
		}
		expect.ErrorIs(t, expect.ErrOf(b.Patch(ctx, "missing", []byte("{}"))), client.ErrNotFound)
	})

	const increment = `[{"op":"default","path":"","value":0},{"op":"increment","path":"","value":1}]`
	strict := clients[0].BucketType("strict").Bucket("b")
	stored := func(t *testing.T, key string) client.Sibling { return expect.Got(strict.Get(ctx, key))(t).Siblings[0] }

	t.Run("each increment takes one request", func(t *testing.T) {
		var drawn sync.Map
		repeat(t, "strict", 3, func(b *client.Bucket, _ int) error {
			w, err := b.JSONPatch(ctx, "count", []byte(increment), client.ReturnBody())
			for _, s := range w.Siblings {
				if _, isTaken := drawn.LoadOrStore(string(s.Value), true); isTaken {
					t.Errorf("two increments have returned %s", s.Value)
				}
			}
			return err
		})
		expect.Equal(t, "the count", string(stored(t, "count").Value), "160")
	})

	t.Run("a retry returns no later value", func(t *testing.T) {
		once := []client.PutOption{client.ReturnBody(), client.Deliver(client.ExactlyOnce), client.WithRequestID(client.NewRequestID())}
		expect.Equal(t, "the result", string(expect.Got(strict.JSONPatch(ctx, "id", []byte(increment), once...))(t).Siblings[0].Value), "1")
		expect.NoError(t, expect.ErrOf(strict.JSONPatch(ctx, "id", []byte(increment))))
		expect.Equal(t, "the values of the retry", len(expect.Got(strict.JSONPatch(ctx, "id", []byte(increment), once...))(t).Siblings), 0)
		expect.Equal(t, "the count", string(stored(t, "id").Value), "2")
	})

	t.Run("transactions sell no more than the stock", func(t *testing.T) {
		const take = `[{"op":"test-gt","path":"","value":0},{"op":"increment","path":"","value":-1}]`
		expect.NoError(t, expect.ErrOf(strict.Put(ctx, "stock", []byte("5"))))
		var sold atomic.Int32
		together("strict", 3, func(b *client.Bucket, writer int) {
			sale := []client.Operation{b.JSONPatchOp("sold", []byte(increment)), b.JSONPatchOp("stock", []byte(take))}
			_, err := clients[writer%3].Transact(ctx, client.Transaction{Then: sale}, client.Deliver(client.ExactlyOnce))
			if err == nil {
				sold.Add(1)
			} else if !errors.Is(err, client.ErrPrecondition) {
				t.Error(err)
			}
		})
		expect.Equal(t, "the sales", fmt.Sprintf("%d %s %s", sold.Load(), stored(t, "sold").Value, stored(t, "stock").Value), "5 5 0")
	})

	t.Run("puts keep the expiry", func(t *testing.T) {
		expect.NoError(t, expect.ErrOf(strict.Put(ctx, "session", nil, client.KeepTTL(), client.WithTTL(time.Hour))))
		expiry := stored(t, "session").Expiry
		for _, r := range strict.BatchPut(ctx, []client.PutItem{{Key: "session"}, {Key: "other"}}, client.KeepTTL()) {
			expect.NoError(t, r.Err)
			expect.Equal(t, "a put of the batch has a version", r.Written.Version != 0, true)
		}
		expect.NoError(t, clients[1].RunTransaction(ctx, func(tx *client.Tx) error {
			tx.Put(strict, "session", []byte("last"), client.KeepTTL())
			return expect.ErrOf(tx.Get(strict, "session"))
		}))
		if s := stored(t, "session"); string(s.Value) != "last" || expiry.IsZero() || !s.Expiry.Equal(expiry) {
			t.Errorf("got %+v, want the expiry %v", s, expiry)
		}
	})

	t.Run("a transaction keeps the expiry of its own writes", func(t *testing.T) {
		expires := map[string]bool{"put": true, "deleted": false, "kept": true}
		expect.NoError(t, expect.ErrOf(strict.Put(ctx, "put", nil)))
		expect.NoError(t, expect.ErrOf(strict.Put(ctx, "deleted", nil, client.WithTTL(time.Hour))))
		expect.NoError(t, expect.ErrOf(strict.Put(ctx, "kept", nil, client.WithTTL(time.Hour))))
		expect.NoError(t, clients[1].RunTransaction(ctx, func(tx *client.Tx) error {
			tx.Put(strict, "put", nil, client.WithTTL(time.Hour))
			tx.Delete(strict, "deleted")
			tx.Put(strict, "kept", nil, client.KeepTTL())
			for key := range expires {
				tx.Put(strict, key, []byte("last"), client.KeepTTL())
			}
			return nil
		}))
		for key, want := range expires {
			expect.Equal(t, key+" expires", !stored(t, key).Expiry.IsZero(), want)
		}
	})

	t.Run("if it exists", func(t *testing.T) {
		expect.NoError(t, expect.ErrOf(strict.Put(ctx, "k", []byte("v"))))
		repeat(t, "strict", 3, func(b *client.Bucket, _ int) error {
			return expect.ErrOf(b.Put(ctx, "k", []byte("v"), client.IfExists()))
		})
		var deleted atomic.Int32
		b := together("strict", 3, func(b *client.Bucket, _ int) {
			if _, err := b.Delete(ctx, "k", client.IfExists()); err == nil {
				deleted.Add(1)
			} else if !errors.Is(err, client.ErrPrecondition) && !errors.Is(err, client.ErrAborted) {
				t.Error(err)
			}
		})
		expect.Equal(t, "the deletions that have found the value", deleted.Load(), 1)
		expect.ErrorIs(t, expect.ErrOf(b.Put(ctx, "k", nil, client.IfExists())), client.ErrPrecondition)
		expect.ErrorIs(t, expect.ErrOf(b.Put(ctx, "k", nil, client.IfExists(), client.Replaces(client.Context{}))), client.ErrInvalid)
	})
}
