package backups_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// backedUpCluster makes backups only when the test asks for one.
type backedUpCluster struct {
	*membertest.Cluster
	t     *testing.T
	vault *vault.Vault // of the first member
}

// startBackedUp starts a member for each of the places.
func startBackedUp(t *testing.T, places ...string) *backedUpCluster {
	c := &backedUpCluster{Cluster: new(membertest.Cluster), t: t}
	keyFile := newBackupKey(t)
	var join []string
	for i, place := range places {
		v, err := vault.Open(vault.Config{Location: place, KeyFile: keyFile})
		expect.NoError(t, err)
		expect.NoError(t, expect.ErrOf(v.Mark(t.Context())))
		m := membertest.StartWith(t, string(rune('a'+i)), func(config *member.Config) {
			config.Replicas = len(places)
			config.BackupTo = place
			config.BackupKeyFile = keyFile
		}, join...)
		c.Members = append(c.Members, m)
		if i == 0 {
			c.vault = v
			join = []string{m.Endpoints().GRPC}
			c.Set(t, func(s *state.Settings) { s.AntiEntropyEvery, s.BackupEvery = 0, 0 })
		}
	}
	membertest.Share(t, c.Members...)
	membertest.CommitAll(t, c.Members[0], nil)
	membertest.Connect(t, c.Members...)
	return c
}

func (c *backedUpCluster) awaitBackup() {
	c.t.Helper()
	m := c.Members[0]
	var asked *ringdv1.AskForBackupResponse
	wait.For(c.t, "a backup", func(ctx context.Context) (err error) {
		b := m.State().Backups
		if asked != nil && b.Last.Run >= asked.Run {
			return nil
		}
		if asked == nil || b.Run >= asked.Run && b.Runner.IsZero() {
			asked, err = m.Backups.AskForBackup(ctx, new(ringdv1.AskForBackupRequest))
		}
		return fmt.Errorf("%+v, %v", b, err)
	})
}

// backUp makes a backup, which must have the records that a client reads. It also returns how many deletions the chain has.
func (c *backedUpCluster) backUp() (_ *backupfile.Backup, deletions int) {
	t := c.t
	t.Helper()
	c.awaitBackup()
	all, err := c.vault.AllClusters(t.Context())
	expect.NoError(t, err)
	made, _, err := all[0].List(t.Context())
	expect.NoError(t, err)
	chain, err := all[0].Chain(t.Context(), made[len(made)-1], nil)
	expect.NoError(t, err)
	expect.Equal(t, "the owners have written it", chain.HasSections(), true)
	merged, err := chain.Merge()
	expect.NoError(t, err)
	nextValue := func() *ringdv1.Record {
		for ; ; deletions++ {
			r, err := merged.Next()
			expect.NoError(t, err)
			if !r.GetDeleted() {
				return r
			}
		}
	}
	live := records.BulkClient{Client: c.Members[0].Client(), RetryPolicy: retry.Policy{RetryFor: time.Minute}, Workers: 1}
	for page, err := range live.Scan(t.Context(), records.Sections(chain.Last().BucketTypes, chain.Last().Partitions), "") {
		expect.NoError(t, err)
		for _, want := range page.Records {
			if got := nextValue(); !proto.Equal(got, want) {
				t.Fatalf("the backup has %.200v, want %.200v", got, want)
			}
		}
	}
	if extra := nextValue(); extra != nil {
		t.Fatalf("the backup also has %.200v", extra)
	}
	return chain.Last(), deletions
}

func (c *backedUpCluster) bucket(bucketType string) *client.Bucket {
	return c.Members[0].Client().BucketType(bucketType).Bucket("b")
}

func (c *backedUpCluster) update(bucketType, key string, changes ...client.Change) {
	c.t.Helper()
	wait.For(c.t, "an update", func(ctx context.Context) error { return c.bucket(bucketType).Update(ctx, key, changes) })
}

func (c *backedUpCluster) redis(lines string) {
	replies, _ := membertest.RedisInTime(c.t, c.Members[0], lines)
	c.t.Logf("%.20s: %s", lines, replies)
}

func TestOwnersBackUpChangesOfEveryKind(t *testing.T) {
	t.Parallel()
	c := startBackedUp(t, t.TempDir())
	m := c.Members[0]
	membertest.AwaitRedisType(t, m)
	for name, kind := range map[string]crdt.Kind{"set": crdt.Set, "counter": crdt.Counter, "map": crdt.Map} {
		bucketType := replica.NewBucketType(name, 1)
		bucketType.Data.Kind = kind
		c.Create(t, bucketType)
	}
	for _, name := range []string{"same", "changed", "deleted"} {
		membertest.Put(t, m, membertest.Key(name), strings.Repeat(name, 1000))
		c.update("set", "k", client.Add(name))
		c.update("counter", name, client.Increment(1))
		c.update("map", "k", client.In(name, client.Add("")), client.In(name, client.Increment(2)))
	}
	membertest.Put(t, m, replica.Key{Type: replica.DefaultBucketType, Bucket: "dropped", Key: "k"}, "v")
	for range 14 {
		c.redis("rpush large" + strings.Repeat(" "+strings.Repeat("v", 10_000), 10))
	}
	c.redis("mset {t}a 1 {t}b 2 gone 3")
	c.backUp()
	idle, _ := c.backUp()
	expect.Equal(t, "what an idle cluster stores", idle.Totals.Changed, 0)

	membertest.Put(t, m, membertest.Key("changed"), "sibling")
	membertest.Put(t, m, membertest.Key("brief"), "v")
	for _, name := range []string{"deleted", "brief"} {
		wait.For(t, "a deletion", func(ctx context.Context) error { return expect.ErrOf(c.bucket("default").Delete(ctx, name)) })
	}
	wait.For(t, "a drop", m.Client().Bucket("dropped").Drop)
	c.update("set", "k", client.Remove("deleted"), client.Add("new"))
	c.update("map", "k", client.In("deleted", client.Remove("")))
	wait.For(t, "an increment", func(ctx context.Context) error {
		return c.bucket("counter").Counter("changed").Increment(ctx, 2, client.Deliver(client.ExactlyOnce))
	})
	c.Create(t, replica.NewStrictBucketType("strict", 1))
	wait.For(t, "a strict put", func(ctx context.Context) error { return expect.ErrOf(c.bucket("strict").Put(ctx, "k", nil)) })
	changes, deletions := c.backUp()
	expect.Equal(t, "full pieces", len(changes.Layers[0].Full), 0)
	expect.Equal(t, "changed records", changes.Totals.Changed, 4)
	expect.Equal(t, "deletions", deletions, 4)

	c.redis("ltrim large 0 40; del {t}a gone")
	wait.For(t, "a drop", c.bucket("counter").Drop)
	c.backUp()
	c.redis("set large small")
	c.backUp()
}

func TestAScheduledBackupWorksWithAFullDisk(t *testing.T) {
	t.Parallel()
	c := startBackedUp(t, t.TempDir())
	m := c.Members[0]
	if m.Disk().FreeBytes <= 0 {
		t.Skip("the file system does not report its size")
	}
	membertest.AwaitRedisType(t, m)
	membertest.Put(t, m, membertest.Key("k"), "v")
	for range 14 {
		c.redis("rpush large" + strings.Repeat(" "+strings.Repeat("v", 10_000), 10))
	}
	c.Set(t, func(s *state.Settings) { s.DiskReserveBytes = 1 << 60 })
	wait.Until(t, "the disk is full", func() bool { return m.Disk().Full })
	c.backUp()
}

func TestPiecesHaveWhatTheirOwnersHaveMissed(t *testing.T) {
	t.Parallel()
	c := startBackedUp(t, slices.Repeat([]string{t.TempDir()}, 3)...)
	// In each partition, each owner misses a write that the two others have.
	write := func() {
		for p := range ring.PartitionID(8) {
			for _, missing := range c.Members {
				store := replica.Store{Key: membertest.KeyIn(missing, replica.DefaultBucketType, p), Object: membertest.Object(1)}
				for _, m := range c.Members {
					if m != missing {
						expect.NoError(t, membertest.FailureOf(membertest.Ask(t, m, m, p, store)))
					}
				}
			}
		}
	}
	write()
	c.backUp()
	write()
	membertest.Stop(t, c.Members[2])
	last, _ := c.backUp()
	expect.Equal(t, "the kind", last.Kind(), "changes")
	expect.Equal(t, "the records", last.Totals.Records, 48)
}

func TestAPlaceThatIsNotSharedIsNoticed(t *testing.T) {
	t.Parallel()
	c := startBackedUp(t, t.TempDir(), t.TempDir())
	for p := range ring.PartitionID(8) {
		membertest.Put(t, c.Members[0], membertest.KeyIn(c.Members[0], replica.DefaultBucketType, p), "v")
	}
	c.awaitBackup()
	clusterState := c.Members[0].State().Backups
	if !strings.Contains(clusterState.Problem, "don't share the same backup storage") {
		t.Errorf("the problem is %q", clusterState.Problem)
	}
	v, err := vault.Open(vault.Config{Location: clusterState.Last.Place, KeyFile: c.Members[0].Config.BackupKeyFile})
	expect.NoError(t, err)
	all, err := v.AllClusters(t.Context())
	expect.NoError(t, err)
	made, faults, err := all[0].Verify(t.Context(), nil)
	expect.NoError(t, err)
	expect.Equal(t, "faults", len(faults), 0)
	expect.Equal(t, "the records", made[0].Totals.Records, 8)
}
