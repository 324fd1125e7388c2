package member

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"os"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// Salvage changes a strict key only if it is asked to, and only if the key has no value.
func TestSalvageStrictKeys(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b := c.owner(3, 0), c.owner(3, 1)
	strict := replica.NewStrictBucketType("strict", 2)
	strict.Time = time.Minute
	c.create(t, strict)
	old := startMemberWith(t, "old", func(c *Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC) // has no vote
	share(t, a, b, old)
	stop(t, old)
	agree(t, func() error {
		return a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: old.dir.ID()}})
	})
	connect(t, a, b)

	// The old states have a ballot above all that the cluster has used, as after an accepted loss of data.
	const ballot = causal.Ballot(1<<50 + 1)
	register := func(s causal.Sibling) []byte {
		s.Dot, s.ValueSize, s.State = ballot.Dot(2), len(s.Value), cmp.Or(s.State, new(causal.State))
		s.State.Version = ballot
		s.State.Voted = true
		return causal.AppendObject(nil, causal.Object{Context: causal.Ballots{Accepted: ballot}.Vector(2), Siblings: []causal.Sibling{s}})
	}
	oldValue := register(causal.Sibling{Value: []byte("old")})
	fill := func(t *testing.T, records map[replica.Key][]byte) {
		must(t, os.RemoveAll(old.dir.Path("store")))
		store := openStoreIn(t, old.dir.Path("store"))
		for k, record := range records {
			setRecord(t, store, dataKey(3, k), record)
		}
		must(t, store.Close())
	}
	type counts struct{ Missing, Written, Differing, Left, Damaged uint64 }
	admin := ringdv1.NewAdminClient(plainConn(t, a))
	run := func(t *testing.T, strictKeys bool, want counts) {
		t.Helper()
		stream, err := admin.Salvage(t.Context(), &ringdv1.SalvageRequest{Directory: old.config.DataDir, StrictKeys: strictKeys})
		must(t, err)
		var p *ringdv1.SalvageProgress
		for !p.GetDone() {
			p, err = stream.Recv()
			must(t, err)
		}
		got := counts{p.StrictKeysMissing, p.StrictKeysWritten, p.StrictKeysDiffering, p.ObjectsLeft, p.RecordsDamaged}
		equal(t, "counts; last error: "+p.LastError, got, want)
		equal(t, "copies changed or hinted", p.CopiesChanged+p.ObjectsHinted, 0)
		equal(t, "an error and its partition are reported", p.LastError != "" && len(p.PartitionsLeft) == 1, want.Left > 0)
	}
	kv := strictClientOf(t, b, "strict")
	newKey := func() replica.Key { return keyIn(a, "strict", 3) }

	t.Run("values", func(t *testing.T) {
		lost, deleted, same, rewritten, deletedInOld, expired := newKey(), newKey(), newKey(), newKey(), newKey(), newKey()
		kv.put(deleted.Key, "old")
		must(t, errOf(kv.Delete(t.Context(), &ringdv1.DeleteRequest{Key: kv.key(deleted.Key)})))
		kv.put(same.Key, "old")
		kv.put(deletedInOld.Key, "new")
		version := kv.put(rewritten.Key, "new").Version
		whole := causal.Sibling{
			Value: make([]byte, 64<<10), ContentType: "text/plain", Meta: []causal.Meta{{Key: "k", Value: "v"}},
			Expiry: time.Now().Add(time.Hour).UnixMilli(),
		}
		fill(t, map[replica.Key][]byte{
			lost: register(whole), deleted: oldValue, same: oldValue, rewritten: oldValue,
			deletedInOld: register(causal.Sibling{Tombstone: true}), expired: register(causal.Sibling{Value: []byte("old"), Expiry: 1}),
		})
		others := func() []string {
			return []string{kv.value(deleted.Key), kv.value(same.Key), kv.value(rewritten.Key), kv.value(deletedInOld.Key), kv.value(expired.Key)}
		}

		run(t, false, counts{Missing: 2, Differing: 1})
		equal(t, "the lost key is found", kv.get(lost.Key).Found, false)
		equal(t, "values", others(), []string{"", "old", "new", "new", ""})

		run(t, true, counts{Written: 2, Differing: 1})
		equal(t, "values", others(), []string{"old", "old", "new", "new", ""})
		equal(t, "version of the rewritten key", kv.get(rewritten.Key).Siblings[0].Version, version)
		found, err := b.Get(t.Context(), replica.Get{Key: lost})
		must(t, err)
		got := found.Object.State()
		equal(t, "the lost key", causal.Sibling{Value: got.Value, ContentType: got.ContentType, Meta: got.Meta, Expiry: got.Expiry}, whole)
		equal(t, "its version is new", got.State.Version != ballot, true)

		run(t, true, counts{Differing: 1})
	})
	t.Run("unfinished transactions", func(t *testing.T) {
		primary, changed, created, deleted := newKey(), newKey(), newKey(), newKey()
		late, undecided, kept := newKey(), newKey(), newKey()
		kv.put(kept.Key, "old")
		before := causal.Sibling{Value: []byte("old")}
		after := causal.Sibling{Value: []byte("new"), ValueSize: 3}
		none := causal.Sibling{Tombstone: true}
		locked := func(s, staged causal.Sibling, primary replica.Key) []byte {
			lock := txn.Intent[struct{}]{Transaction: replica.Transaction{ID: 7, Primary: primary}, Ticket: ballot}
			s.State = &causal.State{Ledger: txn.Encode(&txn.Ledger{Intents: []txn.Intent[struct{}]{lock}}), Staged: &staged}
			return register(s)
		}
		commit := txn.CommitRecord{ID: 7, Others: []replica.Lock{{Key: late, Ticket: ballot - 1}}}
		for _, k := range []replica.Key{changed, created, deleted} {
			commit.Others = append(commit.Others, replica.Lock{Key: k, Ticket: ballot})
		}
		decided := after
		decided.State = &causal.State{Ledger: txn.Encode(&txn.Ledger{Commits: []txn.CommitRecord{commit}})}
		fill(t, map[replica.Key][]byte{
			primary: register(decided), changed: locked(before, after, primary), created: locked(none, after, primary),
			deleted: locked(before, none, primary), late: locked(before, after, primary),
			undecided: locked(before, after, newKey()), kept: locked(before, after, newKey()),
		})
		run(t, false, counts{Missing: 5, Damaged: 6})
		run(t, true, counts{Written: 5, Damaged: 6})
		for k, want := range map[replica.Key]string{
			primary: "new", changed: "new", created: "new", deleted: "", late: "old", undecided: "old", kept: "old",
		} {
			equal(t, "value of "+k.Key, kv.value(k.Key), want)
		}
	})
	// The value from before the transaction must not come back, because no later salvage would replace it.
	t.Run("a commit record that only a later salvage can read", func(t *testing.T) {
		primary, k := newKey(), newKey()
		lock := txn.Intent[struct{}]{Transaction: replica.Transaction{ID: 7, Primary: primary}, Ticket: ballot}
		locked := register(causal.Sibling{Value: []byte("old"), State: &causal.State{
			Ledger: txn.Encode(&txn.Ledger{Intents: []txn.Intent[struct{}]{lock}}),
			Staged: &causal.Sibling{Value: []byte("new"), ValueSize: 3},
		}})
		commit := txn.CommitRecord{ID: 7, Others: []replica.Lock{{Key: k, Ticket: ballot}}}
		decided := register(causal.Sibling{
			Value: []byte("new"), State: &causal.State{Ledger: txn.Encode(&txn.Ledger{Commits: []txn.CommitRecord{commit}})},
		})
		// Like a disk error, a record in an unknown format fails the read without being corrupt.
		unreadable := []byte{0xff}
		unreadable = binary.BigEndian.AppendUint32(unreadable, crc32.Checksum(unreadable, crc32.MakeTable(crc32.Castagnoli)))

		fill(t, map[replica.Key][]byte{primary: unreadable, k: locked})
		run(t, true, counts{Left: 2, Damaged: 1})
		equal(t, "the locked key is found", kv.get(k.Key).Found, false)

		fill(t, map[replica.Key][]byte{primary: decided, k: locked})
		run(t, true, counts{Written: 2, Damaged: 2})
		equal(t, "value", kv.value(k.Key), "new")
	})
	t.Run("a client writes between the read and the write", func(t *testing.T) {
		k := newKey()
		fill(t, map[replica.Key][]byte{k: oldValue})
		var taken atomic.Bool
		written := make(chan error, 1)
		c.filters[b].set(t, func(env replica.Envelope, back peer.Answerer) bool {
			if _, ok := env.Message.(replica.Read); !ok || taken.Swap(true) {
				return false
			}
			go func() {
				written <- errOf(kv.Put(t.Context(), &ringdv1.PutRequest{Key: kv.key(k.Key), Value: []byte("new")}))
				back.Answer(answerTo(env, replica.ReadAnswer{})) // what b had when the read arrived
			}()
			return true
		})
		run(t, true, counts{Differing: 1})
		must(t, <-written)
		equal(t, "value", kv.value(k.Key), "new")
	})
	t.Run("failures count as left", func(t *testing.T) {
		k := newKey()
		fill(t, map[replica.Key][]byte{k: oldValue})
		refuse[replica.Read](t, c.filters[b], replica.KindStorage, always)
		run(t, false, counts{Left: 1})
		c.filters[b].set(t, func(env replica.Envelope, back peer.Answerer) bool {
			switch env.Message.(type) {
			case replica.Prepare, replica.Accept, replica.Forward: // b takes no part in a write, and coordinates none
				back.Answer(answerTo(env, refusal(replica.KindStorage)))
				return true
			}
			return false
		})
		run(t, true, counts{Left: 1})
		c.filters[b].clear()
		run(t, true, counts{Written: 1})
		equal(t, "value", kv.value(k.Key), "old")
	})
	t.Run("the bucket type was created again as another kind", func(t *testing.T) {
		fill(t, map[replica.Key][]byte{newKey(): object(1), keyIn(a, "default", 3): oldValue})
		run(t, true, counts{Left: 2})
	})
}
