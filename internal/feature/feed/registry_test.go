package feed

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

func TestGroupsAreBounded(t *testing.T) {
	onBench(t, "of a user", func(b bench) {
		for i := range 64 {
			b.gets(named(fmt.Sprint(i)), 0, as("ann"))
		}
		b.isRefused(inBucket("other"), `user "ann" has created 64 groups`, as("ann"))
		b.hasKeys(64 * keysOfGroup)
		b.gets(named("63"), 0, as("ann"))
		b.gets(named("of bob"), 0, as("bob"))
		b.assign(named("of bob"), "ann")
		b.gets(named("of bob"), 0, as("ann"))
		b.gets(GroupID{Type: "u", Name: "g"}, 0, as("ann"))
		b.leaveOldGroup()
		b.gets(shop, 0, as("ann"))
		b.isRefused(inBucket(likeShop), "the limit", as("ann"))
		for _, id := range []GroupID{named("0"), named("of bob")} {
			b.delete(id, User{Name: "ann"}, true)
		}
		b.assign(shop, "bob")
		b.gets(inBucket("other"), 0, as("ann"))
	})
	onBench(t, "of a bucket type", func(b bench) {
		b.must(b.groups().changeRegistry(b.Context(), "t", func(r *groupRegistry) error {
			for i := range 1023 {
				r.append(named(fmt.Sprint(i)), "")
			}
			return nil
		}))
		b.gets(shop, 0)
		b.isRefused(named("h"), "has 1024 groups")
		b.restore(RestoreInfo{Groups: []GroupID{named("h")}}, 0, true)
	})
	onBench(t, "also by deletions", func(b bench) {
		b.delete(shop, admin, false)
		if len(b.values) > 0 {
			b.Errorf("the deletion of nothing has stored %v", b.values)
		}
		b.restore(RestoreInfo{AreNamesUnknown: true}, 0, true)
		for i := range 64 {
			b.delete(named(fmt.Sprint(i)), User{Name: "ann"}, true)
		}
		b.delete(named("of bob"), User{Name: "bob"}, true)
		b.delete(shop, User{Name: "ann"}, true) // at the user's limit, the oldest deleted group is forgotten
		b.isRefused(named("0"), whyMayBeOld, as("ann"))
		b.gets(shop, 0, as("ann"))
		for i := 1; i < 64; i++ {
			b.gets(named(fmt.Sprint(i)), 0, as("ann"))
		}
		_, err := b.groups().Delete(b.Context(), named("0"), User{Name: "ann"})
		b.wantRefusal(err, "the limit")
	})
}

func TestGroupGoesOnWhileTheRegistryCannotBeRead(t *testing.T) {
	onBench(t, "", func(b bench) {
		r := b.join(shop, true)
		b.locked(func() { r.unreadable = strictKey{nil, registryBucket, "t"}.name() })
		time.Sleep(time.Minute)
		b.change(1)
		time.Sleep(time.Second)
		wantHandledOnce(b.T, 8, r)
	})
}

// Existing clusters have stored registries and keys in this form, so these bytes must never change.
func TestRegistryKeepsItsFormat(t *testing.T) {
	const golden = `{"version":1,"id":"R","groups":[{"name":"g","bucket":"c2hvcA==","stage":"reading","id":"X","feed":1,"user":"ann","ignores_hashed":true},` +
		`{"name":"a","stage":"beginning"},{"name":"b","stage":"restored"},{"name":"c","stage":"deleting"},{"name":"d","stage":"deleted"}],"refuses_new":true,"restored_from":["lost"]}`
	r := &groupRegistry{Version: 1, ID: "R", RefusesNew: true, RestoredFrom: []string{"lost"}, Groups: []registryEntry{
		{Name: "g", Bucket: []byte("shop"), Stage: stageReading, ID: "X", Feed: 1, User: "ann", IgnoresHashed: true},
		{Name: "a", Stage: stageBeginning},
		{Name: "b", Stage: stageRestored},
		{Name: "c", Stage: stageDeleting},
		{Name: "d", Stage: stageDeleted},
	}}
	if encoded, _ := json.Marshal(r); string(encoded) != golden {
		t.Errorf("the registry is %s", encoded)
	}
	if got := r.Groups[0].ownKeys("t").prefix(); got != "t/0000000000000001/8d9001d32c6a703d95921a77115050f33dd823d3f1730bd35215dcbecad6dc20.X/" {
		t.Errorf("the keys begin with %s", got)
	}
	onBench(t, "later version", func(b bench) {
		b.set(replica.Key{Type: state.FeedGroupsType, Bucket: "groups", Key: "t"}, []byte(`{"version":2}`))
		b.isRefused(shop, "later release")
		b.gets(GroupID{Type: "u", Name: "g"}, 0)
		b.lists(`t  (unknown) the list of the groups of bucket type "t" was overwritten, or is from a later release`, "u g")
	})
}
