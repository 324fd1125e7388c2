package tree

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// RepairEntry corrects the stored tree entry of k, whose object is o. It returns the right Entry, and whether the stored one
// was wrong. A deletion may lack an entry if seen, the vector of merged writes, covers it.
func (t *Trees) RepairEntry(class int, k replica.Key, o causal.Object, seen causal.Vector) (e Entry, wasWrong bool, err error) {
	leaf, _ := t.leafOf(k)
	if o.Live() && !t.isIndexed(t.leafID(class, leaf)) {
		return Live(o.Digest()), false, nil
	}
	version, hasEntry, err := t.entry(class, k)
	if records.IsCorrupt(err) {
		// A corrupt entry is replaced like a missing one. RepairSums corrects the sums afterwards.
		version, hasEntry, err = 0, false, nil
	}
	if err != nil {
		return Entry{}, false, err
	}
	before := Entry{hasEntry, version, o.Live()}
	e = Entry{!t.view.IsForgettable(k, o, seen) || hasEntry, o.Digest(), o.Live()}
	switch {
	case before == e || !e.Counts:
		return e, false, nil
	case e.IsLive && t.sparse != nil:
		t.setEntry(class, leaf, k, e) // the sums stay: a sparse tree computes them from the objects, not from the entries
	default:
		t.Change(class, k, before, e)
	}
	return e, true, nil
}

// RemoveWrongEntries removes the entries in the range of m that can't be parsed, have no object, or are in the wrong class or
// leaf. It adds their keys to the answer. Call RepairSums afterwards.
//
// The result lost lists the keys that had an entry in the right place, but no object. The disk must have lost these objects,
// because a regular removal deletes the entry too.
func (t *Trees) RemoveWrongEntries(m replica.CheckSums, answer *replica.CheckAnswer) (lost []replica.Key, _ error) {
	if err := t.checkRange("range", m.Range); err != nil {
		return nil, err
	}
	if t.sparse == nil {
		// Compute the leaf sums before removing entries, so that RepairSums notices which sums the wrong entries had affected.
		if _, err := t.leafSums(); err != nil {
			return nil, err
		}
	}
	var entries [][]byte
	lower, upper := storage.TreeRange(uint32(t.batch.ID), uint8(m.Class), m.Range.From, m.Range.To)
	if err := t.batch.Scan(lower, upper, func(key, _ []byte) bool {
		entries = append(entries, bytes.Clone(key))
		return true
	}); err != nil {
		return nil, err
	}
	for _, entry := range entries {
		answer.Checked++
		parsed, class, leaf, err := storage.ParseTreeKey(entry)
		k := records.KeyOf(parsed)
		if err == nil {
			rightLeaf, _ := t.leafOf(k)
			isInPlace := rightLeaf == leaf && t.view.Types[k.Type].Class == int(class)
			_, hasObject, err := t.batch.Lookup(records.DataKey(t.batch.ID, k))
			if err != nil {
				return nil, err
			}
			// Keep the entry of an unknown bucket type, so that exchanges still notice its object (see entryOfUnknown).
			if hasObject && (isInPlace || rightLeaf == leaf && t.view.CheckType(k.Type) != nil) {
				continue
			}
			if isInPlace {
				lost = append(lost, k)
			}
		}
		t.batch.Delete(entry)
		answer.Keys = append(answer.Keys, k)
	}
	return lost, nil
}

// RepairSums computes the sums of dense trees anew from their entries, in the range of m. It counts the wrong sums in the
// answer. The sums of sparse trees come from the objects, so ScanAlong checks those.
func (t *Trees) RepairSums(m replica.CheckSums, answer *replica.CheckAnswer) error {
	if t.sparse != nil {
		return nil
	}
	right := make([]uint64, m.Range.To-m.Range.From)
	if err := t.hashEntries(m.Class, m.Range, func(leaf uint32, hash uint64) { right[leaf-m.Range.From] ^= hash }); err != nil {
		return err
	}
	sums := t.sums.ofClass(m.Class)[m.Range.From:m.Range.To]
	for i := range sums {
		if sums[i] != right[i] {
			answer.Sums++
			t.outdateSavedSums()
			sums[i] = right[i]
		}
	}
	return nil
}

// ScanAlong verifies sparse trees by a scan that keeps pace with a paged check of the objects (replica.CheckTree). The first
// request begins the scan, and each advances it to answer.Last. Answer.Done stays false until the scan ends. If the scan
// contradicts the stored root hashes, the last answer reports one wrong sum. The answer is valid even if the error is a Loss.
func (t *Trees) ScanAlong(m replica.CheckTree, answer *replica.CheckAnswer) (err error) {
	sp := t.sparse
	if sp == nil {
		return nil
	}
	if !m.Started {
		// A scan under way is replaced, because it may have passed a record that was lost since. The new scan indexes
		// the same leaves.
		var leaves leafSet
		if sp.scan != nil {
			leaves = sp.scan.leaves
		}
		sp.check = t.beginScan(leaves)
	}
	s := sp.check
	if s == nil {
		return nil
	}
	// The scan is far behind if another check has restarted it. It then catches up over several requests.
	pages := answer.Checked/t.batch.Limit(records.ShortPage) + t.batch.BytesMax/scanBytes + 2
	for ; pages > 0 && sp.scan == s && (answer.Done || !s.hasPassed(t.batch.ID, answer.Last)); pages-- {
		err = t.scanPage() // an error ends the scan, and so the loop
	}
	if answer.Checked == 0 && sp.scan == s {
		answer.Last = m.After
	}
	if answer.Done = answer.Done && sp.scan != s; answer.Done && s.isRefuted {
		answer.Sums++
	}
	return err
}

const (
	// scanTrustedFor is how long a scan counts as proof that no record is lost.
	scanTrustedFor = 10 * time.Minute
	// scanPagesAtOnce is how many pages CheckNoneLost scans in one call. With only one, the request would be retried for each
	// page, and would redo all its other work each time.
	scanPagesAtOnce = 16
)

// CheckNoneLost returns nil if a key without a record can be taken as deleted, not lost. For sparse trees, a recent scan must
// have matched the stored root hashes. If none has, CheckNoneLost advances a scan, and its error may ask for a retry.
func (t *Trees) CheckNoneLost() error {
	sp := t.sparse
	isProven := func() bool { return sp == nil || t.view.Now.Sub(sp.confirmedAt) < scanTrustedFor }
	err := t.scanUntil(isProven, nil)
	for pages := 1; pages < scanPagesAtOnce && err != nil && sp.scan != nil; pages++ {
		err = t.scanUntil(isProven, nil)
	}
	return t.abortOnLoss(err)
}

// Check returns an error if sparse trees contradict the records in the storage engine. All batches must have been applied.
// Check returns nil if a record can't be read. It is meant for tests.
func (t *Trees) Check(engine storage.Reader) error {
	if t.sparse == nil {
		return nil
	}
	objects, entries, ok := t.readForCheck(engine)
	if !ok {
		return nil
	}
	return t.checkInvariants(objects, entries)
}

// readForCheck returns the partition's objects and the digests in its tree entries. It reports whether all could be read.
func (t *Trees) readForCheck(engine storage.Reader) (map[replica.Key]causal.Object, map[replica.Key]uint64, bool) {
	objects, entries, ok := make(map[replica.Key]causal.Object), make(map[replica.Key]uint64), true
	lower, upper := storage.DataRange(uint32(t.batch.ID))
	err := engine.Scan(lower, upper, func(key, record []byte) bool {
		k, keyErr := records.ParseDataKey(key)
		o, err := causal.DecodeObject(record)
		objects[k], ok = o.Header(), keyErr == nil && err == nil && t.view.CheckType(k.Type) == nil
		return ok
	})
	for class := 1; class <= t.view.ClassesStored() && err == nil && ok; class++ {
		lower, upper = storage.TreeRange(uint32(t.batch.ID), uint8(class), 0, t.leaves())
		err = engine.Scan(lower, upper, func(key, record []byte) bool {
			k, _, _, keyErr := storage.ParseTreeKey(key)
			version, err := decodeVersion(record)
			entries[records.KeyOf(k)], ok = version, keyErr == nil && err == nil
			return ok
		})
	}
	return objects, entries, ok && err == nil
}

func (t *Trees) checkInvariants(objects map[replica.Key]causal.Object, entries map[replica.Key]uint64) error {
	for k := range entries {
		if _, ok := objects[k]; !ok {
			return fmt.Errorf("has an entry for %v, which has no record", k)
		}
	}
	var right roots
	leaves := make(map[leafID]uint64)
	for k, o := range objects {
		class := t.view.Types[k.Type].Class
		leaf, hash := t.leafOf(k)
		at := t.leafID(class, leaf)
		version, hasEntry := entries[k]
		if isRelied := o.Live() && t.isIndexed(at) || !o.Live() && hasEntry; isRelied && version != o.Digest() {
			return fmt.Errorf("lacks the version of %v", k)
		}
		share := Entry{Counts: o.Live() || hasEntry, Version: o.Digest()}.share(hash)
		right.of(class).add(share)
		leaves[at] ^= share.sum
	}
	have := &t.sparse.roots
	counted, keys := have.total().count, right.total().count
	if isExact := !have.isDoubted && !have.isUncounted; counted > keys || isExact && counted < keys {
		return fmt.Errorf("counts %d keys instead of %d", counted, keys)
	}
	if !have.isDoubted && !slices.Equal(have.sums(), right.sums()) {
		return errors.New("has wrong roots")
	}
	if t.sums == nil {
		return nil
	}
	for class, sums := range t.sums.byClass {
		for leaf, sum := range sums {
			if sum != 0 {
				leaves[t.leafID(class, uint32(leaf))] ^= sum
			}
		}
	}
	if maps.DeleteFunc(leaves, func(_ leafID, sum uint64) bool { return sum == 0 }); len(leaves) > 0 {
		return fmt.Errorf("has wrong sums in %d leaves", len(leaves))
	}
	return nil
}
