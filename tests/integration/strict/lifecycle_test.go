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
	"github.com/ringd/ringd/ring"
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
