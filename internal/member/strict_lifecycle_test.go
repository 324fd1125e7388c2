package member

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// startSweeping starts three members that own all partitions, and that often look for expired values.
func startSweeping(t *testing.T) []*Member {
	often := func(c *Config) { c.SweepEvery = 50 * time.Millisecond }
	members := []*Member{startMemberWith(t, "a", often)}
	for _, name := range []string{"b", "c"} {
		members = append(members, startMemberWith(t, name, often, members[0].Endpoints().GRPC))
	}
	share(t, members...)
	commitAll(t, members[0], nil)
	connect(t, members...)
	return members
}

// Strict keys keep their values and versions while a member joins, one leaves, and one is rebuilt.
func TestStrictKeysSurviveChangesOfOwners(t *testing.T) {
	t.Parallel()
	members := startSweeping(t)
	a, b, leaver := members[0], members[1], members[2]
	must(t, createStrict(t, a, "strict", 3))
	kv := strictClientOf(t, a, "strict")
	versions := make([]uint64, 40)
	for i := range versions {
		versions[i] = kv.put(fmt.Sprint(i), "0").Version
	}
	changes := 0
	change := func(changed map[ring.MemberID]state.Change, staying ...*Member) {
		t.Helper()
		commitAll(t, a, changed)
		wait.Until(t, "all slots have moved", func() bool { return len(a.State().Moves) == 0 })
		connect(t, staying...)
		for i, before := range versions {
			found := kv.get(fmt.Sprint(i))
			equal(t, "value and version", fmt.Sprint(string(found.Siblings[0].Value), " ", found.Siblings[0].Version), fmt.Sprint(changes, " ", before))
			wait.Until(t, "the key is written", func() bool {
				w, err := kv.Put(t.Context(), &ringdv1.PutRequest{
					Key: kv.key(fmt.Sprint(i)), Value: fmt.Append(nil, changes+1), Context: found.Context, IfMatch: true,
					RequestId: fmt.Appendf(nil, "%16d", changes), Options: &ringdv1.WriteOptions{Repeated: true},
				})
				versions[i] = w.GetVersion()
				return err == nil
			})
			equal(t, "the version has grown", versions[i] > before, true)
		}
		changes++
	}
	d, e := startMember(t, "d", a.Endpoints().GRPC), startMember(t, "e", a.Endpoints().GRPC)
	change(map[ring.MemberID]state.Change{d.dir.ID(): {Join: true}, e.dir.ID(): {Join: true}}, a, b, leaver, d, e)
	change(map[ring.MemberID]state.Change{leaver.dir.ID(): {Leave: true}}, a, b, d, e)
	wait.Until(t, "the member that leaves is out", func() bool { return a.State().Removed[leaver.dir.ID()] })
	stop(t, b)
	change(map[ring.MemberID]state.Change{b.dir.ID(): {Remove: true}}, a, d, e)
}

// The record of a deleted or expired strict key is finally removed at all owners. The key's next version is still higher.
func TestStrictKeysAreForgotten(t *testing.T) {
	t.Parallel()
	members := startSweeping(t)
	c, a := &testCluster{members: members}, members[0]
	c.set(t, func(s *state.Settings) { s.AntiEntropyEvery, s.OnceWindow = time.Second, 10*time.Second })
	must(t, createStrict(t, a, "three", 3))
	must(t, createStrict(t, a, "one", 1))
	connect(t, members...)
	versions := make(map[replica.Key]uint64)
	for _, bucketType := range []string{"three", "one"} {
		kv := strictClientOf(t, a, bucketType)
		versions[replica.Key{Type: bucketType, Bucket: "b", Key: "deleted"}] = kv.put("deleted", "v").Version
		must(t, errOf(kv.Delete(t.Context(), &ringdv1.DeleteRequest{Key: kv.key("deleted")})))
		expired, err := kv.Put(t.Context(), &ringdv1.PutRequest{Key: kv.key("expired"), ExpiryUnixMs: new(int64(1))})
		must(t, err)
		versions[replica.Key{Type: bucketType, Bucket: "b", Key: "expired"}] = expired.Version
	}
	wait.Limits{Within: 3 * time.Minute, Every: 100 * time.Millisecond}.For(t, "the records to be forgotten", func(context.Context) error {
		for k, before := range versions {
			if slices.ContainsFunc(members, func(m *Member) bool { return holds(m, k) }) {
				continue
			}
			kv := strictClientOf(t, a, k.Type)
			equal(t, "a forgotten value", kv.value(k.Key), "")
			equal(t, "the next version is higher", kv.put(k.Key, "again").Version > before, true)
			t.Log("forgotten: ", k)
			delete(versions, k)
		}
		if len(versions) > 0 {
			return fmt.Errorf("these are still there: %v", versions)
		}
		return nil
	})
}
