package member

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// Salvage brings each object of a former member to its owners, keeps it as a hint, or reports it as left.
func TestSalvage(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b := c.owner(3, 0), c.owner(3, 1)
	old := startMemberWith(t, "old", func(c *Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC) // has no vote
	share(t, a, b, old)
	stop(t, old)
	dir := old.config.DataDir
	says(t, a.Salvage(t.Context(), dir, nil), "was not removed")
	agree(t, func() error {
		return a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: old.dir.ID()}})
	})
	says(t, a.Salvage(t.Context(), dir, func(admin.SalvageProgress) {}), "can't be read")

	// fill replaces the old store by one with the given keys in partition 3.
	fill := func(t *testing.T, keys ...replica.Key) *pebblestore.Store {
		must(t, os.RemoveAll(old.dir.Path("store")))
		store := openStoreIn(t, old.dir.Path("store"))
		for _, k := range keys {
			setRecord(t, store, dataKey(3, k), object(1))
		}
		return store
	}
	run := func(t *testing.T, store *pebblestore.Store, want admin.SalvageProgress) {
		t.Helper()
		must(t, store.Close())
		var got admin.SalvageProgress
		must(t, a.Salvage(t.Context(), dir, func(p admin.SalvageProgress) { got = p }))
		equal(t, "an error is reported", got.LastError != nil, want.ObjectsLeft+want.RecordsDamaged > 0)
		want.Member, want.Name, want.PartitionsTotal, want.PartitionsDone = old.dir.ID(), "old", 8, 8
		want.BytesRead, want.LastError = max(got.BytesRead, 1), got.LastError
		equal(t, "progress", got, want)
	}
	newKey := func() replica.Key { return keyIn(a, "default", 3) }

	t.Run("objects and hints", func(t *testing.T) {
		large, k, hinted, lone := newKey(), newKey(), newKey(), keyIn(a, "lone", 3)
		store := fill(t, k, lone)
		setRecord(t, store, dataKey(3, large), object(pageBytes))
		setRecord(t, store, storage.AppendHintKey(nil, 3, 1, []byte(k.Type), []byte(k.Bucket), []byte(hinted.Key)), object(1))
		run(t, store, admin.SalvageProgress{ObjectsRead: 4, CopiesChanged: 7})
		for _, k := range []replica.Key{large, k, hinted, lone} {
			equal(t, fmt.Sprint("owners with ", k), []bool{holds(a, k), holds(b, k)}, []bool{true, k != lone})
		}
		run(t, store, admin.SalvageProgress{ObjectsRead: 4})
		failsWith(t, "cancelled", a.Salvage(cancelled(), dir, func(admin.SalvageProgress) {}), replica.KindUnavailable)
	})
	t.Run("bad records", func(t *testing.T) {
		store := fill(t, keyIn(a, "absent", 3), keyIn(a, "absent", 3), keyIn(a, "default", 4), newKey())
		setRecord(t, store, dataKey(3, newKey()), []byte("damaged"))
		run(t, store, admin.SalvageProgress{ObjectsRead: 3, CopiesChanged: 2, ObjectsLeft: 2, RecordsDamaged: 2, PartitionsLeft: []ring.PartitionID{3}})
	})
	t.Run("a lost log", func(t *testing.T) {
		store := fill(t, newKey())
		must(t, store.EmptyLogs(t.Context()))
		setRecord(t, store, dataKey(3, newKey()), object(1))
		logs, err := filepath.Glob(old.dir.Path("store/*.log"))
		must(t, err)
		must(t, os.Remove(logs[len(logs)-1]))
		run(t, store, admin.SalvageProgress{ObjectsRead: 1, CopiesChanged: 2, RecordsDamaged: 1})
	})
	t.Run("a deleted type", func(t *testing.T) {
		create := func() error {
			return a.Apply(t.Context(), state.Command{CreateBucketType: new(replica.NewBucketType("again", 1))})
		}
		agree(t, create)
		agree(t, func() error {
			return a.Apply(t.Context(), state.Command{DeleteBucketType: &state.DeleteBucketType{Name: "again"}})
		})
		run(t, fill(t, keyIn(a, "again", 3), newKey()), admin.SalvageProgress{ObjectsRead: 1, CopiesChanged: 2})
		wait.Until(t, "the name is free", func() bool { return len(a.State().HoldersOfDeleted("again")) == 0 })
		agree(t, create)
		share(t, a, b)
		run(t, fill(t, keyIn(a, "again", 3), newKey()), admin.SalvageProgress{ObjectsRead: 1, CopiesChanged: 2})
	})
	t.Run("the slot seems to have moved", func(t *testing.T) {
		for _, kind := range []replica.Kind{replica.KindStaleRing, replica.KindNotOwner} {
			refuse[replica.Transfer](t, c.filters[b], kind, salvageTries-1)
			refuses := *c.filters[b].takes.Load()
			c.filters[b].set(t, func(env replica.Envelope, back peer.Answerer) bool {
				// After a refusal, salvage asks the leader. On a busy machine, there may be an election.
				for tick := time.Tick(10 * time.Millisecond); a.node.Refresh(t.Context()) != nil && t.Context().Err() == nil; {
					<-tick
				}
				return refuses(env, back)
			})
			run(t, fill(t, newKey()), admin.SalvageProgress{ObjectsRead: 1, CopiesChanged: 2})
		}
	})
	t.Run("an owner fails", func(t *testing.T) {
		c.set(t, func(s *state.Settings) { s.HintEvery = time.Second })
		refuse[replica.Transfer](t, c.filters[b], replica.KindStorage, always)
		keys := []replica.Key{newKey(), newKey()}
		store := fill(t, keys...)
		run(t, store, admin.SalvageProgress{ObjectsRead: 2, CopiesChanged: 2, ObjectsHinted: 2})
		run(t, store, admin.SalvageProgress{ObjectsRead: 2})
		wait.Until(t, "the hints are counted", func() bool { h := a.Transfers().Hints; return h.Kept == 2 && h.KeptBytes > 2 })
		c.filters[b].clear()
		wait.Until(t, "the hints are delivered", func() bool { return a.Transfers().Hints == admin.HintTotals{Stored: 2, Delivered: 2} })
		equal(t, "the owner has the keys", holds(b, keys[0]) && holds(b, keys[1]), true)
	})
	t.Run("an owner fails, and hints are refused", func(t *testing.T) {
		c.set(t, func(s *state.Settings) { s.HintBytesMax = 0 })
		c.create(t, replica.NewBucketType("later", 2)) // a vnode that knows this type knows the setting, too
		refuse[replica.Transfer](t, c.filters[b], replica.KindStorage, always)
		run(t, fill(t, keyIn(a, "later", 3), keyIn(a, "later", 3)), admin.SalvageProgress{ObjectsRead: 2, CopiesChanged: 2, ObjectsLeft: 2, PartitionsLeft: []ring.PartitionID{3}})
		equal(t, "refused hints", a.Transfers().Hints.Refused, 2)
	})
}
