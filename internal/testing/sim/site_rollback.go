package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
)

// siteRollback puts all disks of a site back from a copy, and with them its cluster state. No
// member of that site can notice it.
type siteRollback struct {
	site *world
	// copiedAt and putBackAt are zero until these things have happened.
	copiedAt, putBackAt time.Time
}

// updateWithin is longer than a client takes for a read and the write that follows it.
const updateWithin = 2*opTimeout + 200*time.Millisecond

// mayHaveUndone reports whether the copy may lack a write that began at a site at the given time.
func (r *siteRollback) mayHaveUndone(w *world, began time.Time) bool {
	return w == r.site && began.After(r.copiedAt.Add(-updateWithin)) && !began.After(r.putBackAt)
}

func (f *federation) scheduleRollback() {
	r, w := &f.rollback, f.rollback.site
	f.after(f.upTo(faultsWithin/2), func() {
		isCold := f.rng.IntN(2) == 0
		if isCold {
			w.endAll((*member).stop)
		}
		clusterState := w.raft.state
		copies := make([]diskCopy, len(w.members))
		homeTerm := w.homeTerm
		for i, m := range w.members {
			copies[i] = diskCopy{m.dir, copyOf(m.disk), m.state}
		}
		r.copiedAt = f.now
		f.log("the disks of site %s are copied, cold: %v", w.site, isCold)
		f.after(2*time.Second+f.upTo(faultsWithin/4), func() {
			w.endAll((*member).crash)
			for i, m := range w.members {
				m.dir = copies[i].dir
				m.disk = copies[i].disk
				m.state = copies[i].state
			}
			w.raft.state, w.raft.outUntil = clusterState, f.now.Add(logDelay+1) // proposals in flight are lost
			clear(w.raft.rings)
			clear(w.check.dots)
			f.notePutBack()
			w.homeTerm = homeTerm
		})
	})
}

// endAll ends all processes of a site, and starts them again at about the same time.
func (w *world) endAll(end func(*member)) {
	for _, m := range w.members {
		if m.up {
			end(m)
		}
		w.after(logDelay+w.upTo(logDelay), m.start)
	}
}

// copyOf returns a copy of a disk that is in use.
func copyOf(disk *simstore.Store) *simstore.Store {
	disk.FailReads(nil, nil)
	b, m := new(storage.Batch), member{disk: simstore.New()}
	if err := disk.Scan([]byte{0}, []byte{0xff, 0xff}, func(key, value []byte) bool {
		b.Set(slices.Clone(key), slices.Clone(value))
		return true
	}); err != nil {
		panic(err)
	}
	m.apply(b)
	return m.disk
}

// notePutBack notifies the checkers of the rollback. Mostly the site then takes writes for a while
// before it meets the others.
func (f *federation) notePutBack() {
	w := f.rollback.site
	f.rollback.putBackAt = f.now
	f.log("site %s is put back from the copy of its disks", w.site)
	f.reach("sites: put back from a copy")
	for _, l := range f.checkers {
		l.notePutBack(w)
	}
	if w.chance(70) {
		f.isolate(w, f.upTo(siteCutMax/2))
	}
}

// isHeldBeside reports whether a site other than w holds a write that is sure to stay there. See holds.
func (f *federation) isHeldBeside(w *world, k replica.Key, has func(*member, ring.PartitionID) bool) bool {
	return slices.ContainsFunc(f.sites, func(other *world) bool {
		return other != w && (other != f.fragile() || !f.losesFragile) && other.holds(k, has)
	})
}

// holds reports whether a majority of k's owners have fully synced disks and satisfy has.
func (w *world) holds(k replica.Key, has func(*member, ring.PartitionID) bool) bool {
	p, count := w.raft.state.Partition(k), 0
	for _, id := range w.raft.state.Ring.Owners(p) {
		if m := w.byID[id]; !m.dead && m.disk.Unsynced() == 0 && has(m, p) {
			count++
		}
	}
	return count > w.config.Replicas/2
}

// storing returns a predicate for holds, which looks at the object of k.
func storing(k replica.Key, is func(causal.Object) bool) func(*member, ring.PartitionID) bool {
	return func(m *member, p ring.PartitionID) bool {
		for stored, o := range m.objects(p) {
			if stored == k {
				return is(o)
			}
		}
		return false
	}
}
