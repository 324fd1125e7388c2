package feed

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// oldKey returns the key under which an earlier release stores a part of the group shop. name is a partition's number,
// or "readers".
func oldKey(name any) replica.Key {
	return replica.Key{Type: state.FeedGroupsType, Bucket: "g", Key: fmt.Sprint("t/0000000000000001/bd709047ea6ee76f/", name)}
}

// leaveOldGroup stores the group shop as release 0.2 leaves it after handling all changes so far.
func (b bench) leaveOldGroup() { b.leaveOldGroupOf("shop") }

func (b bench) leaveOldGroupOf(bucket string) {
	set := func(name any, value []byte) {
		k := oldKey(name)
		k.Key = strings.Replace(k.Key, hashedTag("shop"), hashedTag(bucket), 1)
		b.set(k, value)
	}
	set("readers", []byte(`{"readers":[]}`))
	for p, n := range b.written {
		at := replica.Position{At: time.Now().UnixMilli(), Until: time.Now().Add(24 * time.Hour).UnixMilli(), Last: causal.Dot{Counter: n}}
		set(p, replica.AppendPosition(nil, at))
	}
}

// leaveRegisteredOldGroup stores the group shop as later releases leave it if they run beside release 0.2.
func (b bench) leaveRegisteredOldGroup() {
	b.leaveOldGroup()
	b.register("shop")
}

// register gives the group of a bucket an entry, but none of its own keys.
func (b bench) register(bucket string) {
	j := Join{Source: smallSource, Group: "g"}
	j.Bucket = bucket
	_, err := b.groups().enroll(b.Context(), j)
	b.must(err)
}

// leaveOldReader gives the old group shop a reader whose lease lasts for the given time.
func (b bench) leaveOldReader(lease time.Duration) {
	reader := readerLease{ID: "r", Beat: 1, Request: "poll", Until: time.Now().Add(lease).UnixMilli()}
	roster, err := json.Marshal(groupRoster{Readers: []readerLease{reader}})
	b.must(err)
	b.set(oldKey("readers"), roster)
}

func TestOldGroupKeepsItsPositions(t *testing.T) {
	onBench(t, "after the upgrade", func(b bench) {
		b.change(3)
		b.leaveOldGroup()
		b.change(2)
		b.gets(shop, 2, resuming)
		b.change(1)
		b.gets(shop, 1)
		b.beginsAnew(shop, admin)
		b.hasKeys(keysOfGroup)
	})
	onBench(t, "whatever the user of another bucket does", func(b bench) {
		b.leaveOldGroup()
		b.change(2)
		b.must(b.join(inBucket(likeShop), false, as("eve")).finish(b.T))
		b.delete(inBucket(likeShop), User{Name: "eve"}, true)
		b.gets(shop, 2)
	})
	onBench(t, "but not after its reader has deleted it", func(b bench) {
		b.change(3)
		b.leaveOldGroup()
		b.beginsAnew(shop, User{Name: "ann"})
		b.beginsAnew(shop, User{Name: "ann"})
		b.delete(shop, User{Name: "ann"}, true)
		b.lists()
		b.isRefused(shop, whyUnknown, resuming)
		b.delete(shop, admin, false)
		b.hasKeys(0)
	})
	onBench(t, "if it is registered", func(b bench) {
		b.change(3)
		b.leaveRegisteredOldGroup()
		b.change(2)
		b.gets(shop, 2, resuming)
		b.hasKeys(2 * keysOfGroup)
		if at, _ := replica.DecodePosition(b.values[oldKey(7)]); at.Last.Counter != 3 {
			b.Errorf("the hashed keys are still in use: %v", at)
		}
	})
	onBench(t, "once the lease of its last reader has ended", func(b bench) {
		b.change(3)
		b.leaveOldGroup()
		b.leaveOldReader(time.Minute)
		if _, _, err := b.groups().open(b.Context(), Join{Source: smallSource, Group: "g"}); err != error(errMoving) {
			b.Errorf("while the hashed keys have a reader: %v", err)
		}
		time.Sleep(2 * time.Minute)
		b.change(2)
		b.gets(shop, 2, resuming)
	})
}
