package lifecycle_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// Salvage brings back single keys of the Redis port, and a large one only with all of its pages.
func TestSalvageRedisKeys(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 1)
	a := c.Members[0]
	old := membertest.StartWith(t, "old", func(c *member.Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC)
	membertest.Share(t, a, old)
	membertest.Stop(t, old)
	membertest.Agree(t, func() error {
		return a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: old.ID}})
	})
	execute := func(lines string) string {
		replies, _ := membertest.RedisInTime(t, a, lines)
		return replies
	}
	checkLargeKey := membertest.StoreLargeRedisKey(t, a)
	for _, line := range []string{"set {t}lost 1", "set {t}changed 1", "set {t}same 1", "set deleted 1", "del deleted"} {
		execute(line)
	}
	disk := redisObjectsOf(t, a)
	execute("del large")
	execute("del {t}lost; set {t}changed 2")
	wait.Until(t, "the pages are collected", func() bool {
		return !slices.ContainsFunc(slices.Collect(maps.Keys(redisObjectsOf(t, a))), isPage)
	})

	type counts struct{ Missing, Written, Differing, Left int }
	salvage := func(records map[replica.Key][]byte, scope reports.SalvageScope, want counts) (lastError string) {
		t.Helper()
		expect.NoError(t, os.RemoveAll(old.Path("store")))
		store := membertest.OpenStoreIn(t, old.Path("store"))
		for k, record := range records {
			setStrictRecord(t, store, a.State().Partition(k), k, record)
		}
		expect.NoError(t, store.Close())
		var p reports.SalvageProgress
		scope.Directory = old.Config.DataDir
		expect.NoError(t, a.Salvage(t.Context(), scope, func(latest reports.SalvageProgress) { p = latest }))
		lastError = fmt.Sprint(p.LastError)
		got := counts{p.StrictKeysMissing, p.StrictKeysWritten, p.StrictKeysDiffering, p.ObjectsLeft}
		expect.Equal(t, "counts; last error: "+lastError, got, want)
		return lastError
	}
	strictKeys := reports.SalvageScope{StrictKeys: true}
	salvage(disk, reports.SalvageScope{}, counts{Missing: 2, Differing: 1})
	expect.Equal(t, "keys without the flag", execute("exists large {t}lost"), ":0")

	withoutPages := maps.Clone(disk)
	maps.DeleteFunc(withoutPages, func(k replica.Key, _ []byte) bool { return isPage(k) })
	lastError := salvage(withoutPages, strictKeys, counts{Written: 1, Differing: 1, Left: 1})
	expect.Equal(t, "the error names the cause", strings.Contains(lastError, "another lost disk"), true)
	expect.Equal(t, "keys without pages", execute("exists large deleted"), ":0")
	expect.Equal(t, "keys of the tag", execute("mget {t}lost {t}changed {t}same"), "*3 $1 1 $1 2 $1 1")

	salvage(disk, strictKeys, counts{Written: 1, Differing: 1})
	checkLargeKey(a)

	// The disk has the result of a transaction. The cluster has a state that was not built on it.
	for _, transaction := range []string{"decrby {a}x 10; set {a}y 10", "rename {a}x {a}y"} {
		execute("set {a}x 100")
		execute(transaction)
		tagged := keyset.Of(command.Key{Name: "{a}x"}).Key()
		o := expect.Got(causal.DecodeObject(redisObjectsOf(t, a)[tagged]))(t)
		o.State().State.Version += 1 << 40
		execute("set {a}x 100; del {a}y")
		differing := strings.Count(transaction, "decrby")
		lastError = salvage(map[replica.Key][]byte{tagged: causal.AppendObject(nil, o)}, strictKeys, counts{Differing: differing, Left: 1})
		expect.Equal(t, "the error names the cause", strings.Contains(lastError, "transaction"), true)
		expect.Equal(t, "keys of the finished transaction", execute("mget {a}x {a}y"), "*2 $3 100 _")
	}

	execute("set primary 1")
	execute("set finished 1")
	disk = redisObjectsOf(t, a)
	execute("del primary")
	execute("del finished")
	primary, finished := keyset.Of(command.Key{Name: "primary"}).Key(), keyset.Of(command.Key{Name: "finished"}).Key()
	committed := map[replica.Key][]byte{primary: withCommit(t, disk[primary], finished), finished: disk[finished]}
	lastError = salvage(committed, strictKeys, counts{Left: 2})
	expect.Equal(t, "the error names the cause", strings.Contains(lastError, "transaction"), true)
	isNamed := strings.Contains(lastError, `key "primary"`) || strings.Contains(lastError, `key "finished"`)
	expect.Equal(t, "the error has the name of a Redis key: "+lastError, isNamed, true)
	expect.Equal(t, "keys of the transaction", execute("exists primary finished"), ":0")
	salvage(committed, reports.SalvageScope{StrictKeys: true, PartialTransactions: true}, counts{Written: 2})
	expect.Equal(t, "keys of the transaction with the flag", execute("exists primary finished"), ":2")
}

// withCommit adds to the record of a keyset the commit record of a transaction that has written another one too.
func withCommit(t *testing.T, record []byte, other replica.Key) []byte {
	o, err := causal.DecodeObject(record)
	expect.NoError(t, err)
	stored := o.State()
	g, err := keyset.Decode(stored.Value, nil)
	expect.NoError(t, err)
	g.Ledger.Commits = []txn.CommitRecord{{ID: 7, Others: []replica.Lock{{Key: other}}}}
	stored.Value = g.Encode()
	stored.ValueSize = len(stored.Value)
	stored.Meta = replica.UnsettledGroup
	return causal.AppendObject(nil, o)
}

func isPage(k replica.Key) bool { return k.Type == state.RedisPagesType }

// redisObjectsOf returns the records of the keysets and pages of database 0 that have a value.
func redisObjectsOf(t *testing.T, m *membertest.Member) map[replica.Key][]byte {
	snapshot, err := m.Store.Engine().Snapshot()
	expect.NoError(t, err)
	defer func() { expect.NoError(t, snapshot.Close()) }()
	objects := make(map[replica.Key][]byte)
	for p := range ring.PartitionID(m.State().Ring.Partitions()) {
		expect.NoError(t, vnode.Find(snapshot, p, 0, func(f vnode.Found) bool {
			expect.NoError(t, f.Err)
			o, err := causal.DecodeObject(f.Item.Object)
			expect.NoError(t, err)
			if o.Live() && f.Item.Key.Bucket == "0" {
				objects[f.Item.Key] = f.Item.Object
			}
			return true
		}))
	}
	return objects
}
