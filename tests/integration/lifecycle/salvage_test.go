package lifecycle_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// Salvage brings each object of a former member to its owners, keeps it as a hint, or reports it as left.
func TestSalvage(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Owner(3, 0), c.Owner(3, 1)
	old := membertest.StartWith(t, "old", func(c *member.Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC) // has no vote
	membertest.Share(t, a, b, old)
	membertest.Stop(t, old)
	dir := old.Config.DataDir
	expect.Says(t, a.Salvage(t.Context(), reports.SalvageScope{Directory: dir}, nil), "was not removed")
	membertest.Agree(t, func() error {
		return a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: old.ID}})
	})
	expect.Says(t, a.Salvage(t.Context(), reports.SalvageScope{Directory: dir}, func(reports.SalvageProgress) {}), "can't be read")

	// fill replaces the old store by one with the given keys in partition 3.
	fill := func(t *testing.T, keys ...replica.Key) *pebblestore.Store {
		expect.NoError(t, os.RemoveAll(old.Path("store")))
		store := membertest.OpenStoreIn(t, old.Path("store"))
		for _, k := range keys {
			membertest.SetRecord(t, store, membertest.DataKey(3, k), membertest.Object(1))
		}
		return store
	}
	run := func(t *testing.T, store *pebblestore.Store, want reports.SalvageProgress) {
		t.Helper()
		expect.NoError(t, store.Close())
		var got reports.SalvageProgress
		expect.NoError(t, a.Salvage(t.Context(), reports.SalvageScope{Directory: dir}, func(p reports.SalvageProgress) { got = p }))
		expect.Equal(t, "an error is reported", got.LastError != nil, want.ObjectsLeft+want.RecordsDamaged > 0)
		want.Member, want.Name, want.PartitionsTotal, want.PartitionsDone = old.ID, "old", 8, 8
		want.BytesRead, want.LastError = max(got.BytesRead, 1), got.LastError
		expect.Equal(t, "progress", got, want)
	}
	newKey := func() replica.Key { return membertest.KeyIn(a, "default", 3) }

	t.Run("objects and hints", func(t *testing.T) {
		large, k, hinted, lone := newKey(), newKey(), newKey(), membertest.KeyIn(a, "lone", 3)
		store := fill(t, k, lone)
		membertest.SetRecord(t, store, membertest.DataKey(3, large), membertest.Object(membertest.PageBytes))
		membertest.SetRecord(t, store, storage.AppendHintKey(nil, 3, 1, []byte(k.Type), []byte(k.Bucket), []byte(hinted.Key)), membertest.Object(1))
		run(t, store, reports.SalvageProgress{ObjectsRead: 4, CopiesChanged: 7})
		for _, k := range []replica.Key{large, k, hinted, lone} {
			expect.Equal(t, fmt.Sprint("owners with ", k), []bool{membertest.Holds(a, k), membertest.Holds(b, k)}, []bool{true, k != lone})
		}
		run(t, store, reports.SalvageProgress{ObjectsRead: 4})
		expect.FailsWith(t, "cancelled", a.Salvage(membertest.Cancelled(), reports.SalvageScope{Directory: dir}, func(reports.SalvageProgress) {}), replica.KindUnavailable)
	})
	t.Run("bad records", func(t *testing.T) {
		store := fill(t, membertest.KeyIn(a, "absent", 3), membertest.KeyIn(a, "absent", 3), membertest.KeyIn(a, "default", 4), newKey())
		membertest.SetRecord(t, store, membertest.DataKey(3, newKey()), []byte("damaged"))
		run(t, store, reports.SalvageProgress{ObjectsRead: 3, CopiesChanged: 2, ObjectsLeft: 2, RecordsDamaged: 2, PartitionsLeft: []ring.PartitionID{3}})
	})
	t.Run("a lost log", func(t *testing.T) {
		store := fill(t, newKey())
		expect.NoError(t, store.EmptyLogs(t.Context()))
		membertest.SetRecord(t, store, membertest.DataKey(3, newKey()), membertest.Object(1))
		logs, err := filepath.Glob(old.Path("store/*.log"))
		expect.NoError(t, err)
		expect.NoError(t, os.Remove(logs[len(logs)-1]))
		run(t, store, reports.SalvageProgress{ObjectsRead: 1, CopiesChanged: 2, RecordsDamaged: 1})
	})
	t.Run("a deleted type", func(t *testing.T) {
		create := func() error {
			return a.Apply(t.Context(), state.Command{CreateBucketType: new(replica.NewBucketType("again", 1))})
		}
		membertest.Agree(t, create)
		membertest.Agree(t, func() error {
			return a.Apply(t.Context(), state.Command{DeleteBucketType: &state.DeleteBucketType{Name: "again"}})
		})
		run(t, fill(t, membertest.KeyIn(a, "again", 3), newKey()), reports.SalvageProgress{ObjectsRead: 1, CopiesChanged: 2})
		wait.Until(t, "the name is free", func() bool { return len(a.State().HoldersOfDeleted("again")) == 0 })
		membertest.Agree(t, create)
		membertest.Share(t, a, b)
		run(t, fill(t, membertest.KeyIn(a, "again", 3), newKey()), reports.SalvageProgress{ObjectsRead: 1, CopiesChanged: 2})
	})
	t.Run("the slot seems to have moved", func(t *testing.T) {
		for _, kind := range []replica.Kind{replica.KindStaleRing, replica.KindNotOwner} {
			membertest.Refuse[replica.Transfer](t, c.Filters[b], kind, membertest.SalvageTries-1)
			refuses := *c.Filters[b].Takes.Load()
			c.Filters[b].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
				// After a refusal, salvage asks the leader. On a busy machine, there may be an election.
				for tick := time.Tick(10 * time.Millisecond); a.Node.Refresh(t.Context()) != nil && t.Context().Err() == nil; {
					<-tick
				}
				return refuses(env, back)
			})
			run(t, fill(t, newKey()), reports.SalvageProgress{ObjectsRead: 1, CopiesChanged: 2})
		}
	})
	t.Run("an owner fails", func(t *testing.T) {
		c.Set(t, func(s *state.Settings) { s.HintEvery = time.Second })
		membertest.Refuse[replica.Transfer](t, c.Filters[b], replica.KindStorage, membertest.Always)
		keys := []replica.Key{newKey(), newKey()}
		store := fill(t, keys...)
		run(t, store, reports.SalvageProgress{ObjectsRead: 2, CopiesChanged: 2, ObjectsHinted: 2})
		run(t, store, reports.SalvageProgress{ObjectsRead: 2})
		wait.Until(t, "the hints are counted", func() bool { h := a.Transfers().Hints; return h.Kept == 2 && h.KeptBytes > 2 })
		c.Filters[b].Clear()
		wait.Until(t, "the hints are delivered", func() bool { return a.Transfers().Hints == reports.HintTotals{Stored: 2, Delivered: 2} })
		expect.Equal(t, "the owner has the keys", membertest.Holds(b, keys[0]) && membertest.Holds(b, keys[1]), true)
	})
	t.Run("an owner fails, and hints are refused", func(t *testing.T) {
		c.Set(t, func(s *state.Settings) { s.HintBytesMax = 0 })
		c.Create(t, replica.NewBucketType("later", 2)) // a vnode that knows this type knows the setting, too
		membertest.Refuse[replica.Transfer](t, c.Filters[b], replica.KindStorage, membertest.Always)
		run(t, fill(t, membertest.KeyIn(a, "later", 3), membertest.KeyIn(a, "later", 3)), reports.SalvageProgress{ObjectsRead: 2, CopiesChanged: 2, ObjectsLeft: 2, PartitionsLeft: []ring.PartitionID{3}})
		expect.Equal(t, "refused hints", a.Transfers().Hints.Refused, 2)
	})
}
