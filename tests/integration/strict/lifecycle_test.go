package strict_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// startSweeping starts three members that own all partitions, and that often look for expired values.
func startSweeping(t *testing.T) []*membertest.Member {
	often := func(c *member.Config) { c.SweepEvery = 50 * time.Millisecond }
	members := []*membertest.Member{membertest.StartWith(t, "a", often)}
	for _, name := range []string{"b", "c"} {
		members = append(members, membertest.StartWith(t, name, often, members[0].Endpoints().GRPC))
	}
	membertest.Share(t, members...)
	membertest.CommitAll(t, members[0], nil)
	membertest.Connect(t, members...)
	return members
}

// With a member down, the keys of a type with n=2 can't be deleted. Those of other types that expire later still are.
func TestExpiryGoesOnBehindUndeletableKeys(t *testing.T) {
	t.Parallel()
	cluster := membertest.StartCluster(t, 3)
	cluster.Create(t, replica.NewBucketType("pair", 2))
	for _, m := range cluster.Members {
		wait.Until(t, "all members vote", func() bool { return len(m.Node.Voters()) == 3 })
	}
	const p = 3
	first, second := cluster.Owner(p, 0), cluster.Owner(p, 1)
	expired := func(expiry int64) []byte {
		dot := causal.Dot{Actor: replica.NewActor(membertest.Serial.Add(1)<<8, 1), Counter: 1}
		value := causal.Sibling{Dot: dot, Value: []byte("v"), ValueSize: 1, Expiry: expiry}
		return causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, value))
	}
	last := replica.Store{Key: membertest.KeyIn(first, "default", p), Object: expired(2000)}
	for _, m := range cluster.Members {
		expect.NoError(t, membertest.FailureOf(membertest.Ask(t, m, m, p, last)))
	}
	undeletable := new(storage.Batch)
	for range 2500 { // more than may fail, and be in flight meanwhile
		k := membertest.KeyIn(first, "pair", p)
		undeletable.Set(membertest.DataKey(p, k), expired(1000))
		undeletable.Set(storage.AppendExpiryKey(nil, p, 1000, []byte(k.Type), []byte(k.Bucket), []byte(k.Key)), nil)
	}
	membertest.Stop(t, second)
	membertest.Stop(t, first)
	disk := membertest.OpenStoreIn(t, first.Path("store"))
	expect.NoError(t, expect.ErrOf(disk.Apply(undeletable)))
	expect.NoError(t, disk.Close())

	config := first.Config
	config.SweepEvery = 200 * time.Millisecond
	first = membertest.StartConfig(t, config)
	wait.Until(t, "the last key is deleted", func() bool { return first.Metric(t, "expired_deleted_total") > 0 })
}

// Strict keys keep their values and versions while a member joins, one leaves, and one is rebuilt.
func TestStrictKeysSurviveChangesOfOwners(t *testing.T) {
	t.Parallel()
	members := startSweeping(t)
	a, b, leaver := members[0], members[1], members[2]
	expect.NoError(t, membertest.CreateStrict(t, a, "strict", 3))
	kv := membertest.StrictClientOf(t, a, "strict")
	versions := make([]uint64, 40)
	for i := range versions {
		versions[i] = kv.Write(fmt.Sprint(i), "0").Version
	}
	changes := 0
	change := func(changed map[ring.MemberID]state.Change, staying ...*membertest.Member) {
		t.Helper()
		membertest.CommitAll(t, a, changed)
		wait.Until(t, "all slots have moved", func() bool { return len(a.State().Moves) == 0 })
		membertest.Connect(t, staying...)
		for i, before := range versions {
			found := kv.Read(fmt.Sprint(i))
			expect.Equal(t, "value and version", fmt.Sprint(string(found.Siblings[0].Value), " ", found.Siblings[0].Version), fmt.Sprint(changes, " ", before))
			wait.Until(t, "the key is written", func() bool {
				w, err := kv.Put(t.Context(), &ringdv1.PutRequest{
					Key: kv.Key(fmt.Sprint(i)), Value: fmt.Append(nil, changes+1), Context: found.Context, IfMatch: true,
					RequestId: fmt.Appendf(nil, "%16d", changes), Options: &ringdv1.WriteOptions{Repeated: true},
				})
				versions[i] = w.GetVersion()
				return err == nil
			})
			expect.Equal(t, "the version has grown", versions[i] > before, true)
		}
		changes++
	}
	d, e := membertest.Start(t, "d", a.Endpoints().GRPC), membertest.Start(t, "e", a.Endpoints().GRPC)
	change(map[ring.MemberID]state.Change{d.ID: {Join: true}, e.ID: {Join: true}}, a, b, leaver, d, e)
	change(map[ring.MemberID]state.Change{leaver.ID: {Leave: true}}, a, b, d, e)
	wait.Until(t, "the member that leaves is out", func() bool { return a.State().Removed[leaver.ID] })
	membertest.Stop(t, b)
	change(map[ring.MemberID]state.Change{b.ID: {Remove: true}}, a, d, e)
}

// The record of a deleted or expired strict key is finally removed at all owners. The key's next version is still higher.
func TestStrictKeysAreForgotten(t *testing.T) {
	t.Parallel()
	members := startSweeping(t)
	c, a := &membertest.Cluster{Members: members}, members[0]
	c.Set(t, func(s *state.Settings) { s.AntiEntropyEvery, s.OnceWindow = time.Second, 10*time.Second })
	expect.NoError(t, membertest.CreateStrict(t, a, "three", 3))
	expect.NoError(t, membertest.CreateStrict(t, a, "one", 1))
	membertest.Connect(t, members...)
	versions := make(map[replica.Key]uint64)
	for _, bucketType := range []string{"three", "one"} {
		kv := membertest.StrictClientOf(t, a, bucketType)
		versions[replica.Key{Type: bucketType, Bucket: "b", Key: "deleted"}] = kv.Write("deleted", "v").Version
		expect.NoError(t, expect.ErrOf(kv.Delete(t.Context(), &ringdv1.DeleteRequest{Key: kv.Key("deleted")})))
		expired, err := kv.Put(t.Context(), &ringdv1.PutRequest{Key: kv.Key("expired"), ExpiryUnixMs: new(int64(1))})
		expect.NoError(t, err)
		versions[replica.Key{Type: bucketType, Bucket: "b", Key: "expired"}] = expired.Version
	}
	wait.Limits{Within: 3 * time.Minute, Every: 100 * time.Millisecond}.For(t, "the records to be forgotten", func(context.Context) error {
		for k, before := range versions {
			if slices.ContainsFunc(members, func(m *membertest.Member) bool { return membertest.Holds(m, k) }) {
				continue
			}
			kv := membertest.StrictClientOf(t, a, k.Type)
			expect.Equal(t, "a forgotten value", kv.Value(k.Key), "")
			expect.Equal(t, "the next version is higher", kv.Write(k.Key, "again").Version > before, true)
			t.Log("forgotten: ", k)
			delete(versions, k)
		}
		if len(versions) > 0 {
			return fmt.Errorf("these are still there: %v", versions)
		}
		return nil
	})
}
