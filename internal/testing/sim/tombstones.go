package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// awaitNoTombstones lets the members work by themselves again, and checks that they remove every
// tombstone. The checks that follow find a value that has come back without its tombstone.
func (w *world) awaitNoTombstones() {
	if w.tombstoneLeft() != "" {
		w.settled = false
		for _, m := range w.serving() {
			m.keepLooking()
		}
		w.await(time.Second, w.tombstoneLeft)
		w.stopWork()
	}
	takesDisk := func(f Fault) bool { return f != FaultDamaged && slices.Contains(losesOneDisk, f) }
	if slices.ContainsFunc(w.faults.kinds, takesDisk) && w.reached["deletion forgotten"] > 0 {
		w.reach("no tombstone left after a lost disk and deletions")
	}
}

// isGarbage reports whether o is a tombstone, or an increment that belongs into its counter's sum. Strict
// keys have their own check (strictLeftovers), and the removal of a counter is a part of its value.
func isGarbage(k replica.Key, o causal.Object) bool {
	if k.Type != counterType {
		return !o.Live() && !o.IsRegister()
	}
	_, part, _ := crdt.CutObject(k.Key)
	isIncrement := strings.HasPrefix(part, string(crdt.RecordPrefix)) && part != string(crdt.Folded().Append(nil))
	return isIncrement || (!o.Live() && !crdt.HasRemoval(o))
}

// isRetained reports whether a feed still needs the tombstone o. That is so if the members have deleted an
// expired value only after outliveRetention.
func (w *world) isRetained(k replica.Key, o causal.Object) bool {
	isRecent := func(s causal.Sibling) bool { return s.Tombstone && w.now.Sub(s.Time.Time()) < w.feeds.retention }
	return w.raft.state.BucketTypes[k.Type].Feed.IsOn() && slices.ContainsFunc(o.Siblings, isRecent)
}

// tombstoneLeft describes garbage that a member still stores, or returns "".
func (w *world) tombstoneLeft() string {
	for _, m := range w.serving() {
		for p := range w.config.Partitions {
			for k, o := range m.objects(ring.PartitionID(p)) {
				if isGarbage(k, o) && !w.isRetained(k, o) {
					return fmt.Sprintf("%s has not forgotten %q of partition %d, with the context %v", m.name, k, p, o.Context)
				}
			}
		}
	}
	return ""
}

// hurriesOrphans reports whether the owners try to give up orphans after a second, and hinted handoff
// fails until the faults end. That is so in one run of four. In the others, a fault is over and its
// hints are delivered before the owners try.
func (w *world) hurriesOrphans() bool {
	return w.config.Seed%4 == 2 && w.federation == nil && w.config.Workloads != ManyMembers && !w.config.Workloads.HasOnlyStrict()
}

// strayPause is the longest time between two pairs of writes of runStrays.
const strayPause = 4 * time.Second

// runStrays has a fallback that reaches nobody write two new keys of a partition, of which it keeps
// hints. The client then deletes the second key at the owners. Its tombstone names an orphan, whose
// actor has an earlier write that no owner has.
func (w *world) runStrays() {
	w.after(w.upTo(strayPause), func() {
		if w.healed {
			return
		}
		w.runStrays()
		keys := slices.DeleteFunc(slices.Compact(w.pickBundle()), w.check.wasWritten)
		members := w.serving()
		if len(keys) < 2 || keys[0] == keys[1] || len(members) == 0 {
			return
		}
		m := members[w.rng.IntN(len(members))]
		if _, isOwner := m.state.Ring.SlotOf(m.state.Partition(key(keys[0])), m.id); isOwner {
			return
		}
		w.putAlone(m, keys[0], func(quorum.Result) {
			w.putAlone(m, keys[1], func(r quorum.Result) { w.unload(keys[1], r) })
		})
	})
}

// wasWritten reports whether a client has tried to write the key.
func (c *checker) wasWritten(key string) bool {
	return slices.Contains(slices.Collect(maps.Values(c.written)), key)
}

// putAlone has m coordinate a write with w=1 as a fallback, and send it to nobody. The callback only runs after a success.
func (w *world) putAlone(m *member, k string, then func(quorum.Result)) {
	options, id := replica.Options{W: 1}, w.newRequestID()
	op := &operation{key: k, value: fmt.Sprintf("%s%x", k, id[8:14]), quorums: w.quorumsOf(options), began: w.now}
	op.write = replica.Write{Key: key(k), Value: []byte(op.value), Request: id, Options: options}
	w.check.issued(op)
	w.log("%s alone puts %q", m.name, op.value)
	p := m.state.Partition(key(k))
	var written causal.Object
	m.askVnode(p, true, replica.Coordinate{Write: op.write, Slots: len(m.state.Ring.Owners(p))}, func(a replica.Message) {
		switch a := a.(type) {
		case replica.Prepared:
			written, _ = causal.DecodeObject(a.Object)
		case replica.Committed:
			r := quorum.Result{Object: written, Context: causal.Context{Seen: written.Context}}
			w.check.acknowledged(op)
			w.check.gaveContext(k, r.Context)
			then(r)
		}
	})
}
