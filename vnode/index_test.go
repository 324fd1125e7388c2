package vnode_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
)

// checkIndexes checks that the vnode's own checks find nothing to correct.
func (b *bench) checkIndexes() {
	b.t.Helper()
	b.equal("trees", b.machine.CheckTrees(b.disk), nil)
	for _, m := range []replica.Message{replica.CheckTree{Limit: 99}, replica.CheckHashes{Class: 2, Range: allLeaves}, replica.CheckHashes{Class: 3, Range: allLeaves}} {
		before := b.held()
		a := b.do(m).(replica.CheckAnswer)
		if a.Hashes > 0 || len(a.Keys) > 0 || fmt.Sprint(b.held()) != fmt.Sprint(before) {
			b.t.Fatalf("%T had to correct something: %+v", m, a)
		}
	}
}

// TestRandomRequestsAgainstAModel compares a vnode with a map of values. After each request, the indexes, the large values
// and the totals of the hints have to match the objects.
func TestRandomRequestsAgainstAModel(t *testing.T) {
	for seed := range uint64(20) {
		b, rng := newOwner(t), rand.New(rand.NewPCG(seed, 0))
		if seed < 10 {
			b.withDenseTrees() // these have no roots that would expose outdated sums
		}
		b.config.CacheBytes = 2000
		model := make(map[string]map[causal.Dot]string)
		var all causal.Vector
		hasExpired := make(map[causal.Dot]bool)
		for i := range 150 {
			key, value := []string{"a", "b", "pair/a"}[rng.IntN(3)], []string{"", fmt.Sprint(i), fmt.Sprint(largeValue, i)}[rng.IntN(3)]
			d := foreign(causal.Actor(i + 1))
			switch n := rng.IntN(11); n {
			case 0:
				b.crash()
			case 1:
				b.restart()
			case 2:
				b.exchanged(all, other, third)
				b.reap()
			case 3:
				b.do(hinted{set(key, value)})
			case 4:
				b.delivered(i%3, 1, b.hints(i%3, 1).Hints...)
			default:
				var replaces []causal.Dot
				if model[key] == nil || rng.IntN(2) == 0 {
					replaces, model[key] = slices.Collect(maps.Keys(model[key])), make(map[causal.Dot]string)
				}
				if m := set(key, value, replaces...); n < 9 {
					m.Write.Expiry, m.MayOmitValues = rng.Int64N(3), n < 7
					d = b.dot(m)
					hasExpired[d] = m.Write.Expiry != 0
					if value != "" { // a put also replaces what has expired
						maps.DeleteFunc(model[key], func(d causal.Dot, _ string) bool { return hasExpired[d] })
					}
				} else {
					b.do(replicated(key, value, d, replaces...))
				}
				if all = all.With(d); value != "" {
					model[key][d] = value
				}
			}
			b.checkModel(model)
			b.checkIndexes()
			b.checkHintTotals()
			if t.Failed() {
				t.Fatalf("seed %d, step %d", seed, i)
			}
		}
	}
}

func (b *bench) checkModel(model map[string]map[causal.Dot]string) {
	expiring := 0
	for key, want := range model {
		o, _ := causal.DecodeObject(b.do(get(key)).(replica.ReadAnswer).Object) // empty if there is no record
		got, large := make(map[causal.Dot]string), 0
		for _, s := range o.WithoutTombstones().Siblings {
			got[s.Dot] = string(s.Value)
			large += len(s.Value) / len(largeValue)
		}
		b.equal(key, got, want)
		b.equal("large values", len(b.valueRecords(key)), large)
		if o.Live() && !o.LiveAt(2) {
			expiring++
		}
	}
	entries, _ := b.records(storage.ExpiryRange(uint32(partition), 3))
	b.equal("entries of the expiry index", len(entries), expiring)
}

// TestChecksRebuildTheIndexes removes index entries and corrupts one, in dense trees. Afterwards, the disk is as it was.
func TestChecksRebuildTheIndexes(t *testing.T) {
	b := newOwner(t).withDenseTrees()
	expiring := set("k", "v")
	expiring.Write.Expiry = 1
	b.do(expiring)
	b.do(replicated("gone", "", foreign(1)))
	want, roots := dump(t, b.disk), b.status().Roots
	entries, _ := b.records(storage.TreeRange(uint32(partition), 3, 0, 4))
	version, _ := b.disk.Get(entries[0])
	b.corrupt(entries[0])
	b.tamper(func(changes *storage.Batch) {
		changes.Delete(entries[1])
		changes.DeleteRange(storage.GraveRange(uint32(partition)))
		changes.DeleteRange(storage.ExpiryRange(uint32(partition), 2))
		bucketType, bucket, key := []byte("default"), []byte("b"), []byte("k")
		changes.Set(storage.AppendGraveKey(nil, uint32(partition), bucketType, bucket, key), nil)
		for leaf := range uint32(4) {
			changes.Set(storage.AppendTreeKey(nil, uint32(partition), 2, leaf, bucketType, bucket, key), version)
		}
	})
	b.equal("corrected", len(b.do(replica.CheckTree{Limit: 9}).(replica.CheckAnswer).Keys), 2)
	for i := range 8 {
		b.do(replica.CheckHashes{Class: 2 + i/4, Range: replica.LeafRange{From: uint32(i % 4), To: uint32(i%4 + 1)}})
	}
	b.equal("disk", dump(t, b.disk), want)
	b.equal("roots", b.status().Roots, roots)

	// An object that vanished was not deleted, so the vnode must no longer claim to have seen it.
	b.tamper(func(changes *storage.Batch) { changes.Delete(diskKey(testKey("k"))) })
	b.answers(replica.CheckHashes{Class: 3, Range: allLeaves}, replica.CheckAnswer{Checked: 2, Keys: []replica.Key{testKey("k")}, Hashes: 1})
	b.equal("seen", b.status().Seen, "[]")
	b.answers(replica.Expired{Limit: 9}, replica.ExpiredAnswer{})
}

// TestSumsAreSavedAtACleanStop starts a vnode whose tree entries can't be read.
func TestSumsAreSavedAtACleanStop(t *testing.T) {
	b := newFilled(t)
	roots := b.status().Roots
	b.restart()
	entries, _ := b.records(storage.TreeRange(uint32(partition), 3, 0, 4))
	b.corrupt(entries[0])
	b.equal("roots", b.status().Roots, roots)
}
