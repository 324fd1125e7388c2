package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

// Runs whose seed is a multiple of blocksEvery end with corrupt blocks.
const blocksEvery = 3

func (w *world) endsWithLostBlocks() bool { return w.config.Seed%blocksEvery == 0 }

// lostBlocks has the ranges of its store that each member loses.
type lostBlocks map[*member][]storage.Range

// mayLoseBlocks reports whether the run may have FaultBlocks. It uses no random numbers, so the
// other seeds keep their histories.
func (w *world) mayLoseBlocks() bool {
	isChosen := slices.Contains([]uint64{9, 10, 11, 12}, w.config.Seed%19)
	return isChosen && !slices.Contains([]Workloads{WithoutStrict, WithSites, ManyMembers}, w.config.Workloads)
}

// injectBlockLoss injects FaultBlocks. Each partition loses blocks at one member, whatever its
// role, so the cluster has to heal by itself. The members restart some seconds before, and the lost
// blocks uncover the records of that time.
func (w *world) injectBlockLoss(up []*member) {
	w.rng.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	victims := up[:min(3, len(up))]
	for _, m := range victims {
		m.bounce(w.upTo(time.Second))
	}
	w.after(time.Second+w.upTo(perWindow), func() {
		if w.healed {
			return
		}
		lost := make(lostBlocks)
		for p := range ring.PartitionID(w.config.Partitions) {
			m := victims[w.rng.IntN(len(victims))]
			lost[m] = append(lost[m], m.pickBlock(p)...)
		}
		for _, m := range victims {
			if m.up {
				older := m.older
				m.crash()
				m.loseRanges(lost[m], older)
				w.restart(m)
				w.reach("blocks lost while clients write")
			}
		}
	})
}

// pickBlock returns the ranges of p that m loses with one block.
func (m *member) pickBlock(p ring.PartitionID) []storage.Range {
	lower, upper := storage.DataRange(uint32(p))
	switch m.w.rng.IntN(4) {
	case 0: // the largest loss that a block other than a data block can cause
		m.w.reach("range of a whole table lost")
		return storage.PartitionRanges(uint32(p))
	case 1:
		return []storage.Range{m.pickPart(storage.ValuesRange(uint32(p)))}
	case 2:
		return []storage.Range{m.pickPart(storage.Range{Lower: lower, Upper: upper})}
	}
	return []storage.Range{{Lower: lower, Upper: upper}}
}

// pickPart returns a part of r that begins and ends at stored keys, or where r does.
func (m *member) pickPart(r storage.Range) storage.Range {
	bounds := [][]byte{r.Lower}
	_ = m.disk.Scan(r.Lower, r.Upper, func(key, _ []byte) bool { // a disk that fails has fewer bounds
		bounds = append(bounds, slices.Clone(key))
		return true
	})
	bounds = append(bounds, r.Upper)
	first := m.w.rng.IntN(len(bounds) - 1)
	last := first + 1 + m.w.rng.IntN(len(bounds)-1-first)
	return storage.Range{Lower: bounds[first], Upper: bounds[last]}
}

// loseBlocks ends a run. Several members lose blocks at once, and older records appear in their
// place. Each key keeps an intact copy, so every owner has to get back exactly the values that it
// had.
func (w *world) loseBlocks() {
	if !w.endsWithLostBlocks() || w.config.Workloads == ManyMembers {
		return
	}
	older := make(map[*member]*simstore.Store)
	for _, m := range w.members {
		older[m] = m.older
	}
	draw := w.pickAtOneOwner
	switch w.config.Seed / blocksEvery % 5 {
	case 0, 2, 4:
		draw = w.pickAtSeveralOwners
	case 3:
		w.loseAndHeal(w.pickAllSeen, nil)
		w.reach("blocks lost after all owners lost their seen")
	}
	w.loseAndHeal(draw, older)
}

// loseAndHeal destroys the ranges that draw selects for each partition, and checks that the cluster
// repairs them. An operator steps in only if draw returns true.
func (w *world) loseAndHeal(
	draw func(ring.PartitionID, lostBlocks) (needsOperator bool), older map[*member]*simstore.Store,
) {
	before := w.storedValues()
	lost := make(lostBlocks)
	needsOperator := false
	for p := range ring.PartitionID(w.config.Partitions) {
		needsOperator = draw(p, lost) || needsOperator
	}
	w.recovered = false // or await would accept losses
	w.settled = false
	members := w.serving()
	for _, m := range members {
		m.stop()
		m.loseRanges(lost[m], older[m])
	}
	for _, m := range members {
		m.start()
	}
	w.drainUntil(w.now.Add(2 * time.Second))
	if needsOperator {
		w.await(100*time.Millisecond, w.pendingRepair)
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
	w.checkSameValues("corrupt blocks have", before, w.storedValues())
}

// checkSameValues compares two results of storedValues. The cause begins each violation.
func (w *world) checkSameValues(cause string, before, after map[string]bool) {
	for _, v := range slices.Sorted(maps.Keys(before)) {
		if !after[v] {
			w.check.violate("%s cost %s", cause, v)
		}
	}
	for _, v := range slices.Sorted(maps.Keys(after)) {
		if !before[v] {
			w.check.violate("%s brought back %s", cause, v)
		}
	}
}

// pendingRepair names a member that can still get data back without an operator, or returns "".
func (w *world) pendingRepair() string {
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
				m.decide(upkeep.Compare{
					Pair: handoff.Pair{Partition: p, Peer: id},
					Then: func(_ handoff.Progress, _ bool, err error) {
						isDone, isRunning = err == nil, false
					},
				})
			}
			return m.name + " is not compared with the other owners"
		})
	}
}

// pickAllSeen makes all members lose their vnodes' metadata, including the seen vectors. After
// that, no member can prove that a resurfaced value was deleted.
func (w *world) pickAllSeen(p ring.PartitionID, lost lostBlocks) bool {
	for _, m := range w.serving() {
		lost[m] = append(lost[m], storage.DerivedRanges(uint32(p))...)
	}
	return true
}

// pickAtOneOwner makes one owner and all non-owners lose a block. It spares the first owner, which
// has the only copy of keys with n=1.
func (w *world) pickAtOneOwner(p ring.PartitionID, lost lostBlocks) bool {
	owners := w.raft.state.Ring.Owners(p)
	victim := owners[1+w.rng.IntN(len(owners)-1)]
	for _, m := range w.serving() {
		if m.id == victim || !slices.Contains(owners, m.id) {
			lost[m] = append(lost[m], m.pickBlock(p)...)
		}
	}
	return false
}

// pickAtSeveralOwners leaves each bucket type intact at one of its owners. It reports whether
// several owners lose records.
func (w *world) pickAtSeveralOwners(p ring.PartitionID, lost lostBlocks) bool {
	s := w.raft.state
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

func (m *member) observeVerdicts(sent replica.Message) {
	suspects, _ := sent.(replica.Suspects)
	for i, v := range suspects.Verdicts {
		if v != replica.VerdictKeep {
			what := [...]string{
				replica.VerdictOutdated: "outdated",
				replica.VerdictLost:     "given up",
				replica.VerdictUnknown:  "left to an operator",
			}[v]
			m.w.reach("suspect " + what)
			m.w.log("%s: the suspect %q is %s", m.name, suspects.Keys[i], what)
		}
	}
}

// replaceRanges puts ranges of a member that is down back to what they were on an older disk, which
// may be nil.
func (m *member) replaceRanges(lost []storage.Range, older *simstore.Store) {
	b := new(storage.Batch)
	for _, r := range lost {
		revertRange(b, r, older)
	}
	m.apply(b)
	m.older = nil
	m.w.faults.readsFail[m] = true
}

// revertRange adds changes to b that give r the contents of an older disk, which may be nil.
func revertRange(b *storage.Batch, r storage.Range, older *simstore.Store) {
	b.DeleteRange(r.Lower, r.Upper)
	if older == nil {
		return
	}
	if err := older.Crash(0).Scan(r.Lower, r.Upper, func(key, value []byte) bool {
		b.Set(key, value)
		return true
	}); err != nil {
		panic(err)
	}
}

// loseRanges is like replaceRanges, but records the loss as the member's next start would.
func (m *member) loseRanges(lost []storage.Range, older *simstore.Store) {
	m.replaceRanges(lost, older)
	m.recoverJournals()
	b := new(storage.Batch)
	for p := range ring.PartitionID(m.w.config.Partitions) {
		if err := vnode.LoseRanges(b, m.disk, p, m.id, m.installed(), lost); err != nil {
			panic(err)
		}
	}
	m.apply(b)
	m.w.log("%s has lost the ranges %q", m.name, lost)
}

// storedValues describes each readable value at each owner, except for values that expire.
func (w *world) storedValues() map[string]bool {
	values := make(map[string]bool)
	for p := range ring.PartitionID(w.config.Partitions) {
		for _, id := range w.raft.state.Ring.Owners(p) {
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
