package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	staleRows = 24
	// staleScans is the number of readers that list each table at once.
	staleScans = 12
	// staleStep is the time for one step of the run. It outlasts a read and a write, and the
	// members' beliefs about who is up.
	staleStep = peerStatusMax + 2*opTimeout
)

// runStaleOwner carries out a run in which one member misses many acknowledged changes: puts,
// deletes, and the drop of a bucket. In half of the runs, another member then loses its store.
// Clients read all keys as soon as both are back, before anything is repaired.
//
// A majority then often has only one owner that knows of a change. Random faults rarely lead there,
// because repair is quick.
func runStaleOwner(config Config) (Report, error) {
	w := newWorld(newTimeline(config.Seed), config)
	w.check = newChecker(w)
	if err := w.build(); err != nil {
		return Report{}, err
	}
	changed, dropped := w.newStaleTable("changed"), w.newStaleTable("dropped")
	w.drainUntil(w.now.Add(staleStep))
	w.changeRows(changed.rows[:staleRows/2])
	w.changeRows(dropped.rows)

	order := w.rng.Perm(len(w.members))
	stale, emptied := w.members[order[0]], w.members[order[1]]
	stale.crash()
	w.drainUntil(w.now.Add(staleStep))
	w.changeRows(changed.rows)
	dropped.dropBucket()
	if w.chance(50) {
		emptied.crash()
		emptied.empty()
		emptied.start()
		w.reach("stale owner: beside an emptied one")
	}
	stale.start()
	w.await(time.Millisecond, func() string {
		if !stale.serving() || !emptied.serving() {
			return "a member does not serve"
		}
		return ""
	})

	for _, t := range w.tables {
		t.readAllRows()
		for range staleScans {
			t.scanRanges()
		}
	}
	w.drainUntil(w.now.Add(staleStep))
	w.heal()
	w.settle()
	w.converge()
	w.finalRows()
	return w.report(), nil
}

// newStaleTable creates a table that has no writer and no reader of its own.
func (w *world) newStaleTable(name string) *tableWorkload {
	t := &tableWorkload{w: w, of: replica.NewBucketType(name, w.config.Replicas)}
	t.of.Ordered = w.chance(50)
	for i := range staleRows {
		k := replica.Key{Type: name, Bucket: bucket, Key: fmt.Sprint("c", i%3, separator, "r", i)}
		t.rows = append(t.rows, &tableRow{key: k, since: w.now})
	}
	if err := w.raft.apply(state.Command{CreateBucketType: &t.of}); err != nil {
		w.check.violate("bucket type %s is refused: %v", name, err)
	}
	w.tables = append(w.tables, t)
	return t
}

// changeRows replaces or deletes all the rows at once, and waits for the outcomes.
func (w *world) changeRows(rows []*tableRow) {
	for _, r := range rows {
		w.get(r.key, func(found quorum.Result) {
			if found.Err == nil && !r.since.IsZero() {
				w.changeRow(r, replica.Write{Key: r.key, Context: found.Context, Options: majority})
			}
		})
	}
	w.drainUntil(w.now.Add(staleStep))
}

func (w *world) changeRow(r *tableRow, write replica.Write) {
	write.Delete = len(r.values) > 0 && w.chance(50)
	r.since, r.values = time.Time{}, nil
	if !write.Delete {
		write.Value = fmt.Append(nil, "v", w.now.Sub(begin).Microseconds())
		r.values = []string{string(write.Value)}
	}
	w.check.operations++
	w.sendWrite(write, func(result quorum.Result) {
		w.log("%q is set to %q: %v", r.key, r.values, result.Err)
		if result.Err != nil {
			w.check.unknown++
			return
		}
		r.since = w.now
	})
}

// dropBucket drops the table's bucket in all partitions, and waits until that has succeeded.
func (t *tableWorkload) dropBucket() {
	w := t.w
	members := w.serving()
	isRunning := make([]bool, w.config.Partitions)
	isDropped := make([]bool, w.config.Partitions)
	w.await(100*time.Millisecond, func() string {
		for p := range ring.PartitionID(w.config.Partitions) {
			if isDropped[p] || isRunning[p] {
				continue
			}
			isRunning[p] = true
			m := members[w.rng.IntN(len(members))]
			m.transfer(p, upkeep.NewDrop(m.upkeepConfig(), m.state, p, t.rows[0].key, m.Up), func(failure *replica.Error) {
				w.log("%s drops the bucket in partition %d: %v", m.name, p, failure)
				isRunning[p], isDropped[p] = false, failure == nil
			})
		}
		if slices.Contains(isDropped, false) {
			return "a drop has not ended"
		}
		return ""
	})
	for _, r := range t.rows {
		r.values = nil
	}
}

// readAllRows reads each row from a majority, at some time while the first scans run.
func (t *tableWorkload) readAllRows() {
	w := t.w
	for _, r := range t.rows {
		w.after(w.upTo(tablePause/4), func() {
			w.get(r.key, func(found quorum.Result) {
				if found.Err == nil && !r.since.IsZero() {
					w.reach("stale owner: row read")
					t.checkRead(r, valuesOf(found.Object))
				}
			})
		})
	}
}
