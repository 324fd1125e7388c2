package lifecycle_test

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// jointRecord returns the stored record of a joint write on keys of partition 3.
func jointRecord(id uint64, isPending bool, objects map[replica.Key][]byte) []byte {
	const version, generation, epoch, offers, partition = 1, 0, 1, 1, 3
	var slots []byte
	if isPending {
		slots = make([]byte, causal.JointOwners*len(objects))
	}
	b := append(binary.BigEndian.AppendUint64([]byte{version}, id), generation, epoch, byte(len(slots)))
	b = append(append(b, slots...), offers, byte(len(objects)))
	for k, object := range objects {
		b = append(b, partition)
		for _, field := range []string{k.Type, k.Bucket, k.Key, string(object)} {
			b = append(binary.AppendUvarint(b, uint64(len(field))), field...)
		}
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// setStrictRecord stores the record of a key, and lists the key as unsettled if a vnode would, or if
// the record is unreadable.
func setStrictRecord(t *testing.T, store storage.Engine, p ring.PartitionID, k replica.Key, record []byte) {
	membertest.SetRecord(t, store, membertest.DataKey(p, k), record)
	if o, err := causal.DecodeObject(record); err != nil || replica.IsUnsettled(k, o) {
		entry := storage.AppendExpiryKey(nil, uint32(p), storage.UnsettledTime, []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
		membertest.SetRecord(t, store, entry, nil)
	}
}

// Salvage changes a strict key only if it is asked to, and only if the key has no value.
func TestSalvageStrictKeys(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Owner(3, 0), c.Owner(3, 1)
	strict := replica.NewStrictBucketType("strict", 2)
	strict.Time = time.Minute
	c.Create(t, strict)
	old := membertest.StartWith(t, "old", func(c *member.Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC) // has no vote
	membertest.Share(t, a, b, old)
	membertest.Stop(t, old)
	membertest.Agree(t, func() error {
		return a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: old.ID}})
	})
	membertest.Connect(t, a, b)

	// The old states have a ballot above all that the cluster has used, as after an accepted loss of data.
	const ballot = causal.Ballot(1<<50 + 1)
	registerAt := func(ballot causal.Ballot, s causal.Sibling) []byte {
		s.Dot, s.ValueSize, s.State = ballot.Dot(2), len(s.Value), cmp.Or(s.State, new(causal.State))
		s.State.Version = ballot
		s.State.Voted = true
		return causal.AppendObject(nil, causal.Object{Context: causal.Ballots{Accepted: ballot}.Vector(2), Siblings: []causal.Sibling{s}})
	}
	register := func(s causal.Sibling) []byte { return registerAt(ballot, s) }
	oldValue := register(causal.Sibling{Value: []byte("old")})
	fill := func(t *testing.T, records map[replica.Key][]byte, joints ...[]byte) {
		expect.NoError(t, os.RemoveAll(old.Path("store")))
		store := membertest.OpenStoreIn(t, old.Path("store"))
		for k, record := range records {
			setStrictRecord(t, store, 3, k, record)
		}
		for id, record := range joints {
			membertest.SetRecord(t, store, storage.JointKey(uint64(id)), record)
		}
		expect.NoError(t, store.Close())
	}
	type counts struct{ Missing, Written, Differing, Left, InDoubt, Unfinished, Damaged uint64 }
	admin := ringdv1.NewAdminClient(membertest.Dial(t, a, ""))
	runWith := func(t *testing.T, request *ringdv1.SalvageRequest, want counts) {
		t.Helper()
		request.Directory = old.Config.DataDir
		stream, err := admin.Salvage(t.Context(), request)
		expect.NoError(t, err)
		var p *ringdv1.SalvageProgress
		for !p.GetDone() {
			p, err = stream.Recv()
			expect.NoError(t, err)
		}
		got := counts{
			p.StrictKeysMissing, p.StrictKeysWritten, p.StrictKeysDiffering,
			p.ObjectsLeft - p.ObjectsInDoubt, p.ObjectsInDoubt, p.StrictKeysUnfinished, p.RecordsDamaged,
		}
		expect.Equal(t, "counts; last error: "+p.LastError, got, want)
		expect.Equal(t, "strict keys in doubt", p.StrictKeysInDoubt, want.InDoubt)
		expect.Equal(t, "copies changed or hinted", p.CopiesChanged+p.ObjectsHinted, 0)
		expect.Equal(t, "an error and its partition are reported", p.LastError != "" && len(p.PartitionsLeft) == 1, want.Left > 0)
	}
	run := func(t *testing.T, strictKeys bool, want counts) {
		t.Helper()
		runWith(t, &ringdv1.SalvageRequest{StrictKeys: strictKeys}, want)
	}
	runInDoubt := func(t *testing.T, want counts) {
		t.Helper()
		runWith(t, &ringdv1.SalvageRequest{StrictKeys: true, PartialTransactions: true}, want)
	}
	kv := membertest.StrictClientOf(t, b, "strict")
	newKey := func() replica.Key { return membertest.KeyIn(a, "strict", 3) }

	t.Run("values", func(t *testing.T) {
		lost, deleted, same, rewritten, deletedInOld, expired := newKey(), newKey(), newKey(), newKey(), newKey(), newKey()
		kv.Write(deleted.Key, "old")
		expect.NoError(t, expect.ErrOf(kv.Delete(t.Context(), &ringdv1.DeleteRequest{Key: kv.Key(deleted.Key)})))
		kv.Write(same.Key, "old")
		kv.Write(deletedInOld.Key, "new")
		version := kv.Write(rewritten.Key, "new").Version
		whole := causal.Sibling{
			Value: make([]byte, 64<<10), ContentType: "text/plain", Meta: []causal.Meta{{Key: "k", Value: "v"}},
			Expiry: time.Now().Add(time.Hour).UnixMilli(),
		}
		fill(t, map[replica.Key][]byte{
			lost: register(whole), deleted: oldValue, same: oldValue, rewritten: oldValue,
			deletedInOld: register(causal.Sibling{Tombstone: true}), expired: register(causal.Sibling{Value: []byte("old"), Expiry: 1}),
		})
		others := func() []string {
			return []string{kv.Value(deleted.Key), kv.Value(same.Key), kv.Value(rewritten.Key), kv.Value(deletedInOld.Key), kv.Value(expired.Key)}
		}

		run(t, false, counts{Missing: 2, Differing: 1})
		expect.Equal(t, "the lost key is found", kv.Read(lost.Key).Found, false)
		expect.Equal(t, "values", others(), []string{"", "old", "new", "new", ""})

		run(t, true, counts{InDoubt: 2, Differing: 1}) // the rewritten key has not been built on the disk's value
		runInDoubt(t, counts{Written: 2, Differing: 1})
		expect.Equal(t, "values", others(), []string{"old", "old", "new", "new", ""})
		expect.Equal(t, "version of the rewritten key", kv.Read(rewritten.Key).Siblings[0].Version, version)
		found, err := b.Get(t.Context(), replica.Get{Key: lost})
		expect.NoError(t, err)
		got := found.Object.State()
		expect.Equal(t, "the lost key", causal.Sibling{Value: got.Value, ContentType: got.ContentType, Meta: got.Meta, Expiry: got.Expiry}, whole)
		expect.Equal(t, "its version is new", got.State.Version != ballot, true)

		run(t, true, counts{Differing: 1})
	})
	// A transaction has changed or deleted alice, and created bob. The cluster has lost both writes.
	t.Run("a finished transaction", func(t *testing.T) {
		for differing, change := range []causal.Sibling{{Tombstone: true}, {Value: []byte("90")}} {
			alice, bob := newKey(), newKey()
			kv.Write(alice.Key, "100")
			fill(t, map[replica.Key][]byte{alice: register(change), bob: register(causal.Sibling{Value: []byte("10")})})
			named := a.Metric(t, "events_total", "salvage_key_differs")
			run(t, true, counts{Differing: uint64(differing), InDoubt: 1})
			expect.Equal(t, "values", []string{kv.Value(alice.Key), kv.Value(bob.Key)}, []string{"100", ""})
			expect.Equal(t, "keys that events name", a.Metric(t, "events_total", "salvage_key_differs")-named, 1)
			runInDoubt(t, counts{Differing: uint64(differing), Written: 1})
		}
	})
	// The disk has only bob. Alice's part of the transaction is lost if a majority of her owners is.
	t.Run("a finished transaction with a key on other lost disks", func(t *testing.T) {
		path := old.Path(datadir.StateFile)
		saved := expect.Got(os.ReadFile(path))(t)
		defer func() { expect.NoError(t, os.WriteFile(path, saved, 0o600)) }()
		// hadOwners gives the disk a state in which these members stand for a and b.
		hadOwners := func(first, second ring.MemberID) {
			from, to := []string{a.ID.String(), b.ID.String()}, []string{first.String(), second.String()}
			slices.Sort(from) // a ring lists its members in order
			slices.Sort(to)
			ids := strings.NewReplacer(from[0], to[0], from[1], to[1], old.ID.String(), ring.MemberID{3}.String())
			encoded := []byte(ids.Replace(string(expect.Got(a.State().Encode())(t))))
			expect.NoError(t, expect.ErrOf(state.Decode(encoded)))
			expect.NoError(t, os.WriteFile(path, encoded, 0o600))
		}
		lost, alsoLost := ring.MemberID{1}, ring.MemberID{2}
		bob := newKey()
		fill(t, map[replica.Key][]byte{bob: oldValue})
		hadOwners(lost, alsoLost)
		run(t, true, counts{InDoubt: 1})
		runWith(t, &ringdv1.SalvageRequest{StrictKeys: true, InDoubt: true}, counts{InDoubt: 1})
		expect.Equal(t, "bob is found", kv.Read(bob.Key).Found, false)
		runInDoubt(t, counts{Written: 1})

		for _, available := range []ring.MemberID{a.ID, old.ID} {
			fill(t, map[replica.Key][]byte{newKey(): oldValue})
			hadOwners(available, lost)
			run(t, true, counts{Written: 1})
		}

		fill(t, map[replica.Key][]byte{newKey(): oldValue})
		expect.NoError(t, os.Remove(path))
		run(t, true, counts{InDoubt: 1})
	})
	t.Run("a key that was written after the disk's value causes no doubt", func(t *testing.T) {
		alice, bob := newKey(), newKey()
		kv.Write(alice.Key, "90")
		fill(t, map[replica.Key][]byte{alice: causal.AppendObject(nil, membertest.Get(t, a, alice)), bob: oldValue})
		kv.Write(alice.Key, "80")
		run(t, true, counts{Differing: 1, Written: 1})
	})
	t.Run("a record of a consumer group causes no doubt", func(t *testing.T) {
		c.Create(t, replica.NewStrictBucketType(replica.OwnType, 2))
		position := membertest.KeyIn(a, replica.OwnType, 3)
		expect.NoError(t, expect.ErrOf(a.Write(t.Context(), replica.Write{Key: position, Value: []byte("new")})))
		fill(t, map[replica.Key][]byte{position: oldValue, newKey(): oldValue})
		run(t, true, counts{Differing: 1, Written: 1})
	})
	t.Run("unfinished transactions", func(t *testing.T) {
		primary, changed, created, deleted := newKey(), newKey(), newKey(), newKey()
		late, undecided, kept := newKey(), newKey(), newKey()
		finished, lockedPrimary, unrelated := newKey(), newKey(), newKey()
		kv.Write(kept.Key, "old")
		before := causal.Sibling{Value: []byte("old")}
		after := causal.Sibling{Value: []byte("new"), ValueSize: 3}
		none := causal.Sibling{Tombstone: true}
		locked := func(s, staged causal.Sibling, primary replica.Key) []byte {
			lock := txn.Intent[struct{}]{Transaction: replica.Transaction{ID: 7, Primary: primary}, Ticket: ballot}
			s.State = &causal.State{Ledger: txn.Encode(&txn.Ledger{Intents: []txn.Intent[struct{}]{lock}}), Staged: &staged}
			return register(s)
		}
		commit := txn.CommitRecord{ID: 7, Others: []replica.Lock{{Key: late, Ticket: ballot - 1}}}
		for _, k := range []replica.Key{changed, created, deleted, finished} {
			commit.Others = append(commit.Others, replica.Lock{Key: k, Ticket: ballot})
		}
		decided := after
		decided.State = &causal.State{Ledger: txn.Encode(&txn.Ledger{Commits: []txn.CommitRecord{commit}})}
		fill(t, map[replica.Key][]byte{
			primary: register(decided), changed: locked(before, after, primary), created: locked(none, after, primary),
			deleted: locked(before, none, primary), late: locked(before, after, primary),
			undecided: locked(before, after, newKey()), kept: locked(before, after, newKey()),
			finished: register(after), lockedPrimary: locked(before, after, lockedPrimary), unrelated: oldValue,
		})
		run(t, false, counts{Missing: 8, Unfinished: 8})
		run(t, true, counts{Written: 1, InDoubt: 7, Unfinished: 8})
		for _, k := range []replica.Key{primary, changed, created, deleted, late, undecided, finished, lockedPrimary} {
			expect.Equal(t, k.Key+" is found", kv.Read(k.Key).Found, false)
		}
		runInDoubt(t, counts{Written: 7, Unfinished: 8})
		for k, want := range map[replica.Key]string{
			primary: "new", changed: "new", created: "new", deleted: "", late: "old", undecided: "old", kept: "old",
			finished: "new", lockedPrimary: "old", unrelated: "old",
		} {
			expect.Equal(t, "value of "+k.Key, kv.Value(k.Key), want)
		}
	})
	t.Run("unfinished joint writes", func(t *testing.T) {
		stored, changed, created, deleted, rewritten := newKey(), newKey(), newKey(), newKey(), newKey()
		undecided, kept := newKey(), newKey()
		kv.Write(kept.Key, "old")
		after := registerAt(ballot+1, causal.Sibling{Value: []byte("new")})
		deletion := registerAt(ballot+1, causal.Sibling{Tombstone: true})
		decided := jointRecord(0, false, map[replica.Key][]byte{stored: after, changed: after, created: after, rewritten: after, deleted: deletion})
		pending := jointRecord(1, true, map[replica.Key][]byte{undecided: after, kept: after})
		fill(t, map[replica.Key][]byte{
			stored: after, changed: oldValue, deleted: oldValue, rewritten: registerAt(ballot+2, causal.Sibling{Value: []byte("later")}),
			undecided: oldValue, kept: oldValue,
		}, decided, pending)
		run(t, false, counts{Missing: 5, Unfinished: 1})
		run(t, true, counts{Written: 4, InDoubt: 1, Unfinished: 1})
		expect.Equal(t, "the undecided key is found", kv.Read(undecided.Key).Found, false)
		runInDoubt(t, counts{Written: 1, Unfinished: 1})
		for k, want := range map[replica.Key]string{
			stored: "new", changed: "new", created: "new", deleted: "", rewritten: "later", undecided: "old", kept: "old",
		} {
			expect.Equal(t, "value of "+k.Key, kv.Value(k.Key), want)
		}

		fill(t, map[replica.Key][]byte{newKey(): oldValue}, []byte("corrupt"))
		run(t, true, counts{InDoubt: 1, Damaged: 1})
		runInDoubt(t, counts{Written: 1, Damaged: 1})

		// An owner that has survived has missed the decided write.
		fill(t, nil, jointRecord(0, false, map[replica.Key][]byte{newKey(): after, kept: after}))
		run(t, true, counts{Differing: 1, InDoubt: 1, Unfinished: 1})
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
		runInDoubt(t, counts{Left: 2, Unfinished: 1, Damaged: 1})
		expect.Equal(t, "the locked key is found", kv.Read(k.Key).Found, false)

		fill(t, map[replica.Key][]byte{primary: decided, k: locked})
		runInDoubt(t, counts{Written: 2, Unfinished: 2})
		expect.Equal(t, "value", kv.Value(k.Key), "new")
	})
	t.Run("a client writes between the read and the write", func(t *testing.T) {
		k := newKey()
		fill(t, map[replica.Key][]byte{k: oldValue})
		var taken atomic.Bool
		written := make(chan error, 1)
		c.Filters[b].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
			if _, ok := env.Message.(replica.Read); !ok || taken.Swap(true) {
				return false
			}
			go func() {
				written <- expect.ErrOf(kv.Put(t.Context(), &ringdv1.PutRequest{Key: kv.Key(k.Key), Value: []byte("new")}))
				back.Answer(membertest.AnswerTo(env, replica.ReadAnswer{})) // what b had when the read arrived
			}()
			return true
		})
		runInDoubt(t, counts{Differing: 1}) // reads each key only once
		expect.NoError(t, <-written)
		expect.Equal(t, "value", kv.Value(k.Key), "new")
	})
	t.Run("failures count as left", func(t *testing.T) {
		k := newKey()
		fill(t, map[replica.Key][]byte{k: oldValue})
		membertest.Refuse[replica.Read](t, c.Filters[b], replica.KindStorage, membertest.Always)
		run(t, false, counts{Left: 1})
		c.Filters[b].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
			switch env.Message.(type) {
			case replica.Prepare, replica.Accept, replica.Forward: // b takes no part in a write, and coordinates none
				back.Answer(membertest.AnswerTo(env, membertest.Refusal(replica.KindStorage)))
				return true
			}
			return false
		})
		run(t, true, counts{Left: 1})
		c.Filters[b].Clear()
		run(t, true, counts{Written: 1})
		expect.Equal(t, "value", kv.Value(k.Key), "old")
	})
	t.Run("a corrupt file is not blamed on the member that salvages", func(t *testing.T) {
		records := make(map[replica.Key][]byte)
		for range 200 {
			records[newKey()] = register(causal.Sibling{Value: []byte(rand.Text())})
		}
		fill(t, records)
		expect.NoError(t, membertest.OpenStoreIn(t, old.Path("store")).Close()) // turns the log into a table
		tables, err := filepath.Glob(filepath.Join(old.Path("store"), "*.sst"))
		expect.NoError(t, err)
		for _, path := range tables {
			contents, err := os.ReadFile(path)
			expect.NoError(t, err)
			contents[20] ^= 0xff
			expect.NoError(t, os.WriteFile(path, contents, 0o600))
		}
		var last reports.SalvageProgress
		scope := reports.SalvageScope{Directory: old.Config.DataDir}
		expect.NoError(t, a.Salvage(t.Context(), scope, func(p reports.SalvageProgress) { last = p }))
		expect.Says(t, last.LastError, "can't be read")
		expect.Equal(t, "events that raise disk_failing", a.Metric(t, "events_total", "store_corrupt"), 0)
		expect.Equal(t, "an event names the file", a.Metric(t, "events_total", "salvage_disk_fault") > 0, true)
	})
	t.Run("the bucket type was created again as another kind", func(t *testing.T) {
		fill(t, map[replica.Key][]byte{newKey(): membertest.Object(1), membertest.KeyIn(a, "default", 3): oldValue})
		run(t, true, counts{Left: 2})
	})
}
