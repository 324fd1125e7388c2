package member

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// Salvage brings back single keys of the Redis port, and a large one only with all of its pages.
func TestSalvageRedisKeys(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	a := c.members[0]
	old := startMemberWith(t, "old", func(c *Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC)
	share(t, a, old)
	stop(t, old)
	agree(t, func() error {
		return a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: old.dir.ID()}})
	})
	execute := func(lines string) string {
		replies, _ := executeInTime(t, a, lines)
		return replies
	}
	checkLargeKey := storeLargeRedisKey(t, a)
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
	salvage := func(objects map[replica.Key]causal.Object, writes bool, want counts) (lastError string) {
		t.Helper()
		must(t, os.RemoveAll(old.dir.Path("store")))
		store := openStoreIn(t, old.dir.Path("store"))
		for k, o := range objects {
			setRecord(t, store, dataKey(a.State().Partition(k), k), causal.AppendObject(nil, o))
		}
		must(t, store.Close())
		var p admin.SalvageProgress
		must(t, a.salvage(t.Context(), old.config.DataDir, writes, func(latest admin.SalvageProgress) { p = latest }))
		lastError = fmt.Sprint(p.LastError)
		got := counts{p.StrictKeysMissing, p.StrictKeysWritten, p.StrictKeysDiffering, p.ObjectsLeft}
		equal(t, "counts; last error: "+lastError, got, want)
		return lastError
	}
	salvage(disk, false, counts{Missing: 2, Differing: 1})
	equal(t, "keys without the flag", execute("exists large {t}lost"), ":0")

	withoutPages := maps.Clone(disk)
	maps.DeleteFunc(withoutPages, func(k replica.Key, _ causal.Object) bool { return isPage(k) })
	lastError := salvage(withoutPages, true, counts{Written: 1, Differing: 1, Left: 1})
	equal(t, "the error names the cause", strings.Contains(lastError, "another lost disk"), true)
	equal(t, "keys without pages", execute("exists large deleted"), ":0")
	equal(t, "keys of the tag", execute("mget {t}lost {t}changed {t}same"), "*3 $1 1 $1 2 $1 1")

	salvage(disk, true, counts{Written: 1, Differing: 1})
	checkLargeKey(a)
}

func isPage(k replica.Key) bool { return k.Type == state.RedisPagesType }

// redisObjectsOf returns the keysets and pages of database 0 that have a value.
func redisObjectsOf(t *testing.T, m *Member) map[replica.Key]causal.Object {
	snapshot, err := m.data.Engine().Snapshot()
	must(t, err)
	defer func() { must(t, snapshot.Close()) }()
	objects := make(map[replica.Key]causal.Object)
	for p := range ring.PartitionID(m.State().Ring.Partitions()) {
		must(t, vnode.Find(snapshot, p, 0, func(f vnode.Found) bool {
			must(t, f.Err)
			o, err := causal.DecodeObject(f.Item.Object)
			must(t, err)
			if o.Live() && f.Item.Key.Bucket == "0" {
				objects[f.Item.Key] = o
			}
			return true
		}))
	}
	return objects
}
