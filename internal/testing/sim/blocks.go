package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// blocksEvery says which seeds end with corrupt blocks.
const blocksEvery = 3

// loseBlocks ends a run. Several members lose blocks of their stores at once, each in other keys, and older records appear in
// their place. Each key keeps an intact copy, so every owner has to get back exactly the values that it had.
func (w *world) loseBlocks() {
	if w.config.Seed%blocksEvery != 0 || w.config.Workloads == ManyMembers || w.loses() || w.recovered {
		return
	}
	before := w.storedValues()
	lost := make(map[*member][]storage.Range)
	needsOperator := false
	for p := range ring.PartitionID(w.config.Partitions) {
		needsOperator = w.drawBlocks(p, lost) || needsOperator
	}
	w.settled = false
	members := w.serving()
	for _, m := range members {
		m.loseRanges(lost[m])
	}
	for _, m := range members {
		m.start()
	}
	w.drainUntil(w.now.Add(2 * time.Second))
	if needsOperator {
		w.await(100*time.Millisecond, w.mending)
		// "ringctl repair incomplete" compares in a second round before it accepts a loss.
		for _, m := range members {
			for _, p := range m.upkeep.Status(w.now).Lost {
				m.compareWithOwners(p)
			}
		}
		w.acceptLosses()
	}
	w.await(100*time.Millisecond, w.unsettled)
	w.settled = true
	w.drain()
	w.reach("blocks lost at several members")
	after := w.storedValues()
	for _, v := range slices.Sorted(maps.Keys(before)) {
		if !after[v] {
			w.check.violate("corrupt blocks have cost %s", v)
		}
	}
	for _, v := range slices.Sorted(maps.Keys(after)) {
		if !before[v] {
			w.check.violate("corrupt blocks have brought back %s", v)
		}
	}
}

// mending names a member that can still get data back without an operator, or returns "".
func (w *world) mending() string {
	for _, m := range w.serving() {
		if s := m.upkeep.Status(w.now); len(s.Mending) > 0 {
			return fmt.Sprintf("%s has work left: %+v", m.name, s)
		}
	}
	return ""
}

func (m *member) compareWithOwners(p ring.PartitionID) {
	for _, id := range m.state.Ring.Owners(p) {
		isDone, isRunning := id == m.id, false
		m.w.await(20*time.Millisecond, func() string {
			if isDone {
				return ""
			}
			if !isRunning {
				isRunning = true
				m.decide(upkeep.Compare{Pair: handoff.Pair{Partition: p, Peer: id}, Then: func(_ handoff.Progress, _ bool, err error) {
					isDone, isRunning = err == nil, false
				}})
			}
			return m.name + " is not compared with the other owners"
		})
	}
}

// drawBlocks adds ranges of p to those that its owners lose. It reports whether several owners lose records.
func (w *world) drawBlocks(p ring.PartitionID, lost map[*member][]storage.Range) bool {
	s := w.agreed.state
	lackRecords := make(map[*member]bool)
	for _, name := range slices.Sorted(maps.Keys(s.BucketTypes)) {
		owners := slices.Clone(s.Ring.FirstOwners(p, s.BucketTypes[name].N))
		w.rng.Shuffle(len(owners), func(i, j int) { owners[i], owners[j] = owners[j], owners[i] })
		ranges := storage.TypeRanges(uint32(p), []byte(name))
		objects, values := ranges[0], ranges[len(ranges)-1]
		for _, id := range owners[1:] {
			m := w.byID[id]
			// With odd seeds, only the first owner loses records, so the cluster has to heal by itself.
			mayLoseRecords := w.config.Seed%2 == 0 || id == s.Ring.Owners(p)[0]
			if mayLoseRecords && w.rng.IntN(2) == 0 {
				lost[m] = append(lost[m], objects)
				lackRecords[m] = true
			}
			if w.rng.IntN(2) == 0 {
				lost[m] = append(lost[m], values)
			}
		}
	}
	return len(lackRecords) > 1
}

// loseRanges stops m, and puts the ranges back to what they were at the end of its previous process.
func (m *member) loseRanges(lost []storage.Range) {
	older := m.former.disk
	m.stop()
	b := new(storage.Batch)
	for _, r := range lost {
		b.DeleteRange(r.Lower, r.Upper)
		if older == nil {
			continue
		}
		if err := older.Crash(0).Scan(r.Lower, r.Upper, func(key, value []byte) bool {
			b.Set(key, value)
			return true
		}); err != nil {
			panic(err)
		}
	}
	m.apply(b)
	b = new(storage.Batch)
	for p := range ring.PartitionID(m.w.config.Partitions) {
		if err := vnode.LoseRanges(b, m.disk, p, m.id, m.installed(), lost); err != nil {
			panic(err)
		}
	}
	m.apply(b)
	m.w.faults.readsFail[m] = true
	m.w.log("%s has lost the ranges %q", m.name, lost)
}

// storedValues describes each readable value at each owner, except for values that expire.
func (w *world) storedValues() map[string]bool {
	values := make(map[string]bool)
	for p := range ring.PartitionID(w.config.Partitions) {
		for _, id := range w.agreed.state.Ring.Owners(p) {
			for k, o := range w.byID[id].objects(p) {
				for _, s := range o.Siblings {
					if !s.Tombstone && s.Expiry == 0 {
						values[fmt.Sprintf("the value %q of %q at %s", s.Value, k, w.byID[id].name)] = true
					}
				}
			}
		}
	}
	return values
}
