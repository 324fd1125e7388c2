package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

const (
	tables       = 3
	rowsPerTable = 12
	setName      = "s"
	separator    = "/"
	// tablePause is the longest pause between two writes to a table, and between two pages of its reader.
	tablePause = 800 * time.Millisecond
)

// tableWorkload is the workload of a bucket type that is created, and then changed, while the run
// goes on. The seed chooses the type's n, which may be "all", and whether the rows are keys or the
// elements of one set.
//
// A table has one writer, which reads a row before it replaces or deletes it. So a majority read
// has only one right answer. The writer changes the elements of a set in batches. A slow reader
// lists the rows (table_scan.go).
type tableWorkload struct {
	w      *world
	of     replica.BucketType
	rows   []*tableRow
	writes int
}

// tableRow is what the writer of a table knows of a key or an element.
type tableRow struct {
	key replica.Key
	// values has the value of the last write, or nothing if that was a deletion.
	values []string
	// since is when the last write was acknowledged. It is zero while a write is in flight. It
	// stays zero if the outcome of that write is unknown, and the row is not used again.
	since time.Time
}

// unchangedSince reports whether the row has had its present values since t.
func (r *tableRow) unchangedSince(t time.Time) bool { return !r.since.IsZero() && !r.since.After(t) }

// runTables creates the tables, and uses them until faults end.
func (w *world) runTables() {
	for i := range tables {
		t := &tableWorkload{w: w, of: w.pickType(fmt.Sprint("t", i))}
		for j := range rowsPerTable {
			k := replica.Key{Type: t.of.Name, Bucket: bucket, Key: fmt.Sprint("r", j)}
			if w.hasRanges() {
				k.Key = fmt.Sprint("c", j%3, separator, k.Key)
			}
			if t.isSet() {
				k.Key = crdt.Part{Member: &crdt.Member{Name: k.Key}}.Name(setName)
			}
			t.rows = append(t.rows, &tableRow{key: k, since: w.now})
		}
		w.tables = append(w.tables, t)
		w.after(w.upTo(faultsWithin/2), func() {
			t.administer()
			t.write()
			t.scan()
			if w.hasRanges() && !t.isSet() {
				t.scanRanges()
			}
		})
	}
}

// pickType chooses the bucket type of a table.
func (w *world) pickType(name string) replica.BucketType {
	n := 1 + w.rng.IntN(w.replicasMax()+1)
	t := replica.NewBucketType(name, n)
	if n > w.replicasMax() || (n == 1 && w.loses()) { // one replica does not survive a lost disk
		t = replica.NewBucketTypeEverywhere(name, w.replicasMax())
		t.Everywhere = w.config.Workloads != ManyMembers
	}
	if w.chance(33) {
		t.Data.Kind = crdt.Set
	}
	if w.hasRanges() && w.chance(50) {
		t.Separator = separator
	}
	t.Feed = w.feed()
	return t
}

func (t *tableWorkload) isSet() bool { return t.of.Data.Kind == crdt.Set }

// set returns the key of the set whose elements the rows are.
func (t *tableWorkload) set() replica.Key {
	return replica.Key{Type: t.of.Name, Bucket: bucket, Key: string(crdt.AppendObject(nil, setName))}
}

// administer creates the bucket type, and changes its options every few seconds. If a recovery has
// dropped the type, administer creates it again, as the members' logs tell an operator to.
func (t *tableWorkload) administer() {
	w := t.w
	if _, isPossible := w.withPresentN(t.of); !isPossible {
		w.after(w.upTo(time.Second), t.administer)
		return
	}
	t.of.SetSloppy(!w.chance(50))
	t.of.RepairBlocking, t.of.LastWriteWins = w.chance(30), w.chance(30) && !t.isSet()
	if w.hasIndexes() && !t.isSet() {
		t.of.Indexes = w.pickIndexes()
	}
	t.of.Ordered = w.pickOrdered()
	of, _ := w.withPresentN(t.of)
	c := state.Command{CreateBucketType: &of}
	if _, exists := w.raft.state.BucketTypes[t.of.Name]; exists {
		if w.healed {
			return
		}
		c = state.Command{UpdateBucketType: &of}
		w.reach("bucket type changed")
	}
	w.log("an operator sets the bucket type %+v", t.of)
	if err := w.raft.apply(c); err != nil {
		w.check.violate("bucket type %s is refused: %v", t.of.Name, err)
		return
	}
	w.after(w.upTo(2*perWindow), t.administer)
}

// write changes some rows after a pause, and goes on so until faults end.
func (t *tableWorkload) write() {
	w, size := t.w, 1
	if w.healed {
		return
	}
	if t.isSet() {
		size += w.rng.IntN(3)
	}
	var rows []*tableRow
	for _, i := range w.rng.Perm(len(t.rows)) {
		if len(rows) < size && !t.rows[i].since.IsZero() {
			rows = append(rows, t.rows[i])
		}
	}
	if len(rows) > 0 {
		w.after(w.upTo(tablePause), func() { t.prepare(rows, nil) })
	}
}

// prepare reads the rows one after the other. It adds a write for each to batch, and then sends the batch.
func (t *tableWorkload) prepare(rows []*tableRow, batch []replica.Write) {
	if len(batch) == len(rows) {
		t.send(rows, batch)
		return
	}
	r := rows[len(batch)]
	t.w.get(r.key, func(found quorum.Result) {
		if found.Err != nil {
			t.write()
			return
		}
		values := valuesOf(found.Object)
		t.checkRead(r, values)
		t.writes++
		write := replica.Write{Key: r.key, Context: found.Context, Delete: len(values) > 0 && t.w.chance(40)}
		if t.isSet() {
			write.Change = crdt.Assign
		} else if !write.Delete {
			write.Value = fmt.Appendf(nil, "%s-%s-%d", t.of.Name, r.key.Key, t.writes)
			if t.w.hasIndexes() {
				write.Value = t.w.withTerm(write.Value)
			}
		}
		t.prepare(rows, append(batch, write))
	})
}

// checkRead checks the values that a majority read has found in a row that did not change meanwhile.
func (t *tableWorkload) checkRead(r *tableRow, values []string) {
	if !t.w.recovered && !slices.Equal(values, r.values) {
		t.w.check.violate("%q: a majority read is stale: it has %q instead of %q", r.key, values, r.values)
	}
}

// send writes a batch, which has one write for each of the rows. It is exactly-once, or sent only once, or resent.
func (t *tableWorkload) send(rows []*tableRow, batch []replica.Write) {
	w, before := t.w, make([]tableRow, len(rows))
	for i, r := range rows {
		before[i] = *r
		r.since, r.values = time.Time{}, nil
		if !batch[i].Delete {
			r.values = []string{string(batch[i].Value)}
		}
		w.log("%q of partition %d is set to %q", r.key, w.raft.state.Partition(r.key), r.values)
	}
	write := batch[0]
	write.Also, write.Options = batch[1:], majority
	send, isPlain := w.writeOnce, w.chance(35)
	if isPlain {
		send = []func(replica.Write, func(quorum.Result)){w.sendWrite, w.resendWrite}[w.rng.IntN(2)]
	}
	send(write, func(result quorum.Result) {
		w.log("%q is written: %v", write.Key, result.Err)
		if isPlain && isRefusal(result.Err) {
			for i, r := range rows {
				*r = before[i]
			}
		}
		if result.Err == nil {
			for _, r := range rows {
				r.since = w.now
			}
			w.reach("write with n=" + t.of.Holders())
			if len(batch) > 1 {
				w.reach("batch of elements written")
			}
		}
		t.write()
	})
}

// finalRows checks that every row has the value that was acknowledged last. After a recovery it may
// have older values as well, because its writer may not have been shown them.
func (w *world) finalRows() {
	for _, t := range w.tables {
		for _, r := range t.rows {
			w.get(r.key, func(found quorum.Result) {
				values := valuesOf(found.Object)
				if w.recovered {
					values = slices.DeleteFunc(values, func(v string) bool { return !slices.Contains(r.values, v) })
				}
				if found.Err != nil || (!r.since.IsZero() && !slices.Equal(values, r.values)) {
					w.check.violate("%q: lost its last write: it has %q instead of %q (error: %v)",
						r.key, values, r.values, found.Err)
				}
			})
		}
	}
	w.finalDropWorkloads()
	w.finalSingles()
	w.drain()
}
