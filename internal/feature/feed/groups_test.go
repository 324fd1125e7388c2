package feed

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

func TestGroupsHaveNothingInCommon(t *testing.T) {
	if hashedTag(likeShop) != hashedTag("shop") {
		t.Fatal("the buckets have different hashes")
	}
	for name, other := range map[string]GroupID{
		"name": named("h"), "name of the registry's bucket": named(registryBucket), "bucket": inBucket("shop2"), "whole type": inBucket(""),
		"bucket with the same hash": inBucket(likeShop), "bucket type": {Type: "u", Bucket: "shop", Name: "g"},
	} {
		onBench(t, "another "+name, func(b bench) {
			b.gets(shop, 0)
			b.change(1)
			b.gets(other, 0)
			b.change(1)
			b.gets(other, 1)
			b.delete(other, admin, true)
			b.hasKeys(keysOfGroup)
			b.gets(shop, 2)
		})
	}
}

func TestGroupIsRefusedAfterItsFeedWasOff(t *testing.T) {
	for name, begin := range map[string]func(bench){
		"new group":             func(b bench) { b.gets(shop, 0) },
		"of an earlier release": bench.leaveOldGroup,
		"old, but registered":   bench.leaveRegisteredOldGroup,
	} {
		onBench(t, name, func(b bench) {
			begin(b)
			b.change(2)
			b.switchOffAndOn()
			b.isRefused(shop, whySwitchedOff)
			b.gets(inBucket("other"), 0)
			b.beginsAnew(shop, admin)
			b.hasKeys(2 * keysOfGroup)
		})
	}
	onBench(t, "the earlier release has gone on", func(b bench) {
		b.leaveOldGroup()
		stale := oldKey(0)
		stale.Key = strings.Replace(stale.Key, "0001/", "0009/", 1)
		b.set(stale, b.values[oldKey(0)])
		b.lists("t g (unknown)")
		b.change(1)
		b.gets(shop, 1)
	})
}

func TestGroupIsRefusedIfKeysAreLost(t *testing.T) {
	for name, damage := range map[string]func(bench, groupStore){
		"position":            func(b bench, k groupStore) { b.set(k.key(3).name(), nil) },
		"position and roster": func(b bench, k groupStore) { b.set(k.key(3).name(), nil); b.set(k.key(rosterName).name(), nil) },
		"garbled position":    func(b bench, k groupStore) { b.set(k.key(3).name(), []byte("?")) },
		"registry":            func(b bench, _ groupStore) { b.set(strictKey{nil, registryBucket, "t"}.name(), nil) },
	} {
		onBench(t, name, func(b bench) {
			b.gets(shop, 0)
			b.change(1)
			damage(b, b.keysOf(b.T, "g"))
			b.isRefused(shop, whyCorrupt)
			b.beginsAnew(shop, admin)
		})
	}
	onBench(t, "position of an earlier release", func(b bench) {
		b.leaveOldGroup()
		b.set(oldKey(3), nil)
		b.isRefused(shop, whyCorrupt)
	})
	onBench(t, "a garbled roster does no harm", func(b bench) {
		b.gets(shop, 0)
		b.change(1)
		b.set(b.keysOf(b.T, "g").key(rosterName).name(), []byte(`{"readers":[{"id":"x","partitions":[1]},7]}`))
		began := time.Now()
		if b.gets(shop, 1); time.Since(began) > heartbeatEvery {
			b.Errorf("the reader has waited for %v", time.Since(began))
		}
	})
}

func TestReaderThatResumesBeginsNoGroup(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.isRefused(shop, whyUnknown, resuming)
		b.gets(shop, 0)
		b.gets(shop, 0, resuming)
		b.delete(shop, admin, true)
		b.isRefused(shop, whyUnknown, resuming)
		b.hasKeys(0)
	})
}

// A group expires even if it has never stored a position after its start. Its reader may have handled some keys, and
// would otherwise miss their deletion.
func TestStartOfAGroupExpires(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.change(2)
		r := b.join(shop, false, func(r *streamOf) { r.perChange = time.Second })
		time.Sleep(1500 * time.Millisecond)
		r.stop()
		time.Sleep(smallSource.Feed.Retention)
		b.isRefused(shop, "expired")
	})
}

func (b bench) assign(id GroupID, user string) {
	b.Helper()
	if found, err := b.groups().Assign(b.Context(), id, user); !found || err != nil {
		b.Fatalf("assigning %v: %v, %v", id, found, err)
	}
}

// isDenied checks that a user can neither join, leave nor delete the group shop.
func (b bench) isDenied(user string) {
	b.Helper()
	_, ofLeaving := b.groups().Leave(b.Context(), shop, User{Name: user}, "r", nil)
	_, ofDeleting := b.groups().Delete(b.Context(), shop, User{Name: user})
	for i, err := range []error{b.join(shop, false, as(user)).finish(b.T), ofLeaving, ofDeleting} {
		if replica.KindOf(err) != replica.KindDenied {
			b.Fatalf("request %d of %s: got %v, want a denial", i, user, err)
		}
	}
}

func TestGroupBelongsToOneUser(t *testing.T) {
	for name, begin := range map[string]func(bench){
		"its creator":                   func(b bench) { b.gets(shop, 0, as("ann")) },
		"the first to read in it":       func(b bench) { b.gets(shop, 0); b.gets(shop, 0, as("ann")) },
		"the one to whom it's assigned": func(b bench) { b.gets(shop, 0, as("bob")); b.assign(shop, "ann") },
		"the creator of its successor": func(b bench) {
			b.restore(RestoreInfo{AreNamesUnknown: true}, 0, true)
			b.delete(shop, User{Name: "bob"}, true)
			b.gets(shop, 0, as("ann"))
		},
	} {
		onBench(t, name, func(b bench) {
			begin(b)
			b.gets(shop, 0, func(r *streamOf) { r.user = User{Name: "root", AdministersBucket: true} })
			b.change(1)
			b.isDenied("bob")
			b.gets(shop, 1, as("ann"))

			b.deleteType()
			b.createTypeAgain()
			b.isDenied("bob")
			b.isRefused(shop, whyTypeDeleted, as("ann"))
			b.delete(shop, User{Name: "ann"}, true)
			b.gets(shop, 0, as("bob"))
		})
	}
	onBench(t, "whose stream ends when it is assigned to another", func(b bench) {
		r := b.join(shop, true, as("ann"))
		b.assign(shop, "bob")
		if err := <-r.ended; replica.KindOf(err) != replica.KindDenied {
			b.Errorf("the stream ends with %v", err)
		}
	})
}
