package backups_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// outrunKeyLog overwrites k more often than its partition logs changes for anti-entropy.
func (c *backedUpCluster) outrunKeyLog(k replica.Key) {
	const writers = 64
	m := c.Members[0]
	var all errgroup.Group
	for range writers {
		all.Go(func() (err error) {
			for i := 0; i < 18_000/writers && err == nil; i++ {
				_, err = m.Write(c.t.Context(), membertest.WriteOf(k, rand.Text()))
				if replica.KindOf(err) == replica.KindOverloaded {
					i--
					err = nil
				}
			}
			return err
		})
	}
	expect.NoError(c.t, all.Wait())
}

func (c *backedUpCluster) createHotKey() replica.Key {
	hot := replica.NewBucketType("hot", 1)
	hot.LastWriteWins = true
	c.Create(c.t, hot)
	return replica.Key{Type: hot.Name, Bucket: "b", Key: "k"}
}

// beside returns a new key of a bucket, in the partition of k.
func (c *backedUpCluster) beside(k replica.Key, bucket string) replica.Key {
	for s := c.Members[0].State(); ; {
		other := replica.Key{Type: replica.DefaultBucketType, Bucket: bucket, Key: fmt.Sprint(membertest.Serial.Add(1))}
		if s.Partition(other) == s.Partition(k) {
			return other
		}
	}
}

// sweepAndReap deletes expired keys and removes tombstones, which the member does only once a minute.
func (c *backedUpCluster) sweepAndReap(p ring.PartitionID) {
	m := c.Members[0]
	expired, _ := membertest.Ask(c.t, m, m, p, replica.Expired{By: time.Now(), Limit: 10}).(replica.ExpiredAnswer)
	for i, k := range expired.Keys {
		bucketType, _ := m.State().BucketType(k.Type)
		_, _ = m.Write(c.t.Context(), bucketType.Sweep(k, expired.Contexts[i])) // the caller repeats it
	}
	membertest.Ask(c.t, m, m, p, replica.Reap{Limit: 10})
}

func (c *backedUpCluster) adjustments() int {
	return c.Members[0].Metric(c.t, "events_total", "backup_adjusted")
}

func TestABackupBeyondTheKeyLogStoresOnlyChanges(t *testing.T) {
	t.Parallel()
	c := startBackedUp(t, t.TempDir())
	m := c.Members[0]
	hot := c.createHotKey()
	same, deleted, expired, dropped := c.beside(hot, "b"), c.beside(hot, "b"), c.beside(hot, "b"), c.beside(hot, "dropped")
	for _, k := range []replica.Key{same, deleted, expired, dropped} {
		membertest.Put(t, m, k, "v")
	}
	c.backUp()

	wait.For(t, "a deletion", func(ctx context.Context) error { return expect.ErrOf(c.bucket("default").Delete(ctx, deleted.Key)) })
	wait.For(t, "an expiry", func(ctx context.Context) error {
		if _, err := c.bucket("default").Delete(ctx, expired.Key); err != nil {
			return err
		}
		return expect.ErrOf(c.bucket("default").Put(ctx, expired.Key, nil, client.WithTTL(time.Second)))
	})
	wait.For(t, "a drop", m.Client().Bucket("dropped").Drop)
	wait.Until(t, "no record is left", func() bool {
		c.sweepAndReap(m.State().Partition(hot))
		return !membertest.Holds(m, deleted) && !membertest.Holds(m, expired) && !membertest.Holds(m, dropped)
	})
	c.outrunKeyLog(hot)
	changes, deletions := c.backUp()
	expect.Equal(t, "changed records", changes.Totals.Changed, 1)
	expect.Equal(t, "deletions", deletions, 3)
	expect.Equal(t, "reports of a comparison", c.adjustments(), 1)
}

func TestTheKeyLogOfALargeStoreReachesBackToTheLastBackup(t *testing.T) {
	t.Parallel()
	c := startBackedUp(t, t.TempDir())
	m := c.Members[0]
	hot := c.createHotKey()
	value := make([]byte, 1<<20)
	for i := range 32 {
		rand.Read(value)
		membertest.Put(t, m, membertest.Key(fmt.Sprint(i)), string(value))
	}
	wait.Until(t, "the member knows its size", func() bool { return m.Disk().StoreBytes > 30<<20 })
	c.awaitBackup()
	c.outrunKeyLog(hot)
	changes, _ := c.backUp()
	expect.Equal(t, "changed records", changes.Totals.Changed, 1)
	expect.Equal(t, "reports of a comparison", c.adjustments(), 0)
}

func TestAnotherOwnerFindsNoChangesOfAnyKind(t *testing.T) {
	t.Parallel()
	place := t.TempDir()
	c := startBackedUp(t, place, place, place)
	membertest.AwaitRedisType(t, c.Members...)
	for name, kind := range map[string]crdt.Kind{"set": crdt.Set, "counter": crdt.Counter} {
		bucketType := replica.NewBucketType(name, 3)
		bucketType.Data.Kind = kind
		c.Create(t, bucketType)
	}
	for i := range 24 {
		name := fmt.Sprint(i)
		membertest.Put(t, c.Members[0], membertest.Key(name), "v")
		c.update("set", name, client.Add("e"))
		c.update("counter", name, client.Increment(1))
		c.redis("set " + name + " v")
	}
	c.awaitBackup()
	c.awaitBackup() // has the writes that reached an owner during the first
	membertest.Stop(t, c.Members[2])
	last, _ := c.backUp()
	expect.Equal(t, "full pieces", len(last.Layers[0].Full), 0)
	expect.Equal(t, "changed records", last.Totals.Changed, 0)
}

func TestIdleRedisTagsAreNotStoredAgain(t *testing.T) {
	t.Parallel()
	c := startBackedUp(t, t.TempDir())
	membertest.AwaitRedisType(t, c.Members[0])
	for tag, keys := range map[string]int{"medium": 20, "large": 300} {
		line := "mset"
		for i := range keys {
			line += fmt.Sprintf(" {%s}%d %s", tag, i, strings.Repeat("v", 5000))
			if i%20 == 19 {
				c.redis(line)
				line = "mset"
			}
		}
	}
	c.backUp()
	c.rewriteRedisTag("medium")
	idle, _ := c.backUp()
	expect.Equal(t, "records of idle tags", idle.Totals.Changed, 0)
	c.redis("del {medium}3; set {large}7 new")
	changed, _ := c.backUp()
	expect.Equal(t, "records of changed tags", changed.Totals.Changed, 319)
}

// rewriteRedisTag writes the strict key of a tag without changing it, as garbage collection does every hour.
func (c *backedUpCluster) rewriteRedisTag(tag string) {
	k := keyset.Of(command.Key{Name: "{" + tag + "}"}).Key()
	found, err := c.Members[0].Get(c.t.Context(), replica.Get{Key: k})
	expect.NoError(c.t, err)
	w := membertest.WriteOf(k, string(found.Object.State().Value))
	w.Options = replica.Options{Timeout: time.Minute}
	expect.NoError(c.t, expect.ErrOf(c.Members[0].Write(c.t.Context(), w)))
}
