package tree

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// RepairEntry corrects the stored tree entry of k, whose object is o. It returns the right Entry,
// and whether the stored one was wrong. The last argument is the vnode's version vector. A deletion
// must have an entry unless this vector covers it.
func (t *Trees) RepairEntry(
	class int, k replica.Key, o causal.Object, seen causal.Vector,
) (e Entry, wasWrong bool, err error) {
	leaf, _ := t.leafOf(k)
	if o.Live() && !t.isIndexed(t.leafID(class, leaf)) {
		return Live(o.Digest()), false, nil
	}
	version, hasEntry, err := t.entry(class, k)
	if records.IsCorrupt(err) {
		// A corrupt entry is replaced like a missing one. RepairHashes corrects the leaf hashes afterwards.
		version = 0
		hasEntry = false
		err = nil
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
		t.setEntry(class, leaf, k, e) // only the entry was wrong: the leaf hashes were computed from the objects
	default:
		t.Change(class, k, before, e)
	}
	return e, true, nil
}

// PrefetchRepair prefetches what RepairEntry reads.
func (t *Trees) PrefetchRepair(class int, k replica.Key, o causal.Object) {
	if !o.Live() || t.isIndexed(t.leafID(class, t.Leaf(k))) {
		t.PrefetchEntry(class, k)
	}
}

// RemoveWrongEntries removes the Merkle tree entries in m.Range that can't be parsed, have no
// object, or are in the wrong tree or leaf. It adds their keys to the answer. Call RepairHashes
// afterwards.
//
// The first result lists the keys that had a correctly placed tree entry, but no object. The disk
// must have lost these objects, because a regular removal deletes the entry too.
func (t *Trees) RemoveWrongEntries(m replica.CheckHashes, answer *replica.CheckAnswer) (lost []replica.Key, _ error) {
	if err := t.checkRange("range", m.Range); err != nil {
		return nil, err
	}
	if t.sparse == nil {
		// Compute the leaf hashes while the wrong entries still exist. Otherwise RepairHashes could
		// not report these hashes as wrong.
		if _, err := t.ensureHashes(); err != nil {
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
		if parsed, _, _, err := storage.ParseTreeKey(entry); err == nil {
			t.batch.PrefetchRecord(records.KeyOf(parsed))
		}
	}
	if err := t.batch.Reads.EndReads(); err != nil {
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
			// Also keep the entry if its bucket type is unknown, so that anti-entropy sessions
			// still notice the object (see entryOfUnknown).
			mayBeInPlace := isInPlace || (rightLeaf == leaf && t.view.CheckType(k.Type) != nil)
			if hasObject && mayBeInPlace {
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

// RepairHashes recomputes the leaf hashes in m.Range from the tree entries, and counts the wrong
// hashes in answer.Hashes. It does nothing if the trees leave entries out (are sparse). ScanAlong
// checks the hashes of such trees.
func (t *Trees) RepairHashes(m replica.CheckHashes, answer *replica.CheckAnswer) error {
	if t.sparse != nil {
		return nil
	}
	right := make([]uint64, m.Range.To-m.Range.From)
	err := t.hashEntries(m.Class, m.Range, func(leaf uint32, hash uint64) { right[leaf-m.Range.From] ^= hash })
	if err != nil {
		return err
	}
	hashes := t.hashes.ofClass(m.Class)[m.Range.From:m.Range.To]
	for i := range hashes {
		if hashes[i] != right[i] {
			answer.Hashes++
			t.outdateSavedHashes()
			hashes[i] = right[i]
		}
	}
	return nil
}

// ScanAlong verifies the root hashes of sparse trees, which have no entry for most keys, by
// scanning the objects in step with a replica.CheckTree. Call it for each page of that check:
//   - The first call begins the scan, and each call advances it up to the key answer.Last.
//   - Until the scan has ended, answer.Done is set to false.
//   - At the end, a mismatch adds 1 to answer.Hashes, the count of wrong hashes.
//
// The answer is valid even if the error is a *DataLossError.
func (t *Trees) ScanAlong(m replica.CheckTree, answer *replica.CheckAnswer) (err error) {
	sp := t.sparse
	if sp == nil {
		return nil
	}
	if !m.Started {
		// Restart any running scan, because a record that it has already read may have been lost
		// since. If the old scan was writing tree entries for some leaves, the new one takes that
		// over.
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
	if sp.scan == s && (answer.Done || !s.hasPassed(t.batch.ID, answer.Last)) {
		err = t.scanPage(t.limitAlong(answer))
	}
	if answer.Checked == 0 && sp.scan == s {
		answer.Last = m.After
	}
	answer.Done = answer.Done && sp.scan != s
	if answer.Done && s.isRefuted {
		answer.Hashes++
	}
	return err
}

// limitAlong returns how much one call of ScanAlong may read: up to the key answer.Last, but only a
// bounded number of records. So a scan that a concurrent check has restarted needs several calls to
// catch up.
func (t *Trees) limitAlong(answer *replica.CheckAnswer) pageLimit {
	limit := t.pages(answer.Checked/t.batch.Limit(records.ShortPage) + t.batch.BytesMax/scanBytes + 2)
	if !answer.Done {
		limit.before, _ = t.batch.After(true, answer.Last)
	}
	return limit
}

// PrefetchAlong prefetches what ScanAlong reads.
func (t *Trees) PrefetchAlong(m replica.CheckTree, answer *replica.CheckAnswer) {
	switch sp := t.sparse; {
	case sp == nil || !t.batch.Reads.MayFetch():
	case !m.Started:
		first, _ := storage.DataRange(uint32(t.batch.ID))
		_, _, _ = t.readPage(first, t.limitAlong(answer))
	case sp.scan != nil && sp.scan == sp.check:
		_, _, _ = t.readPage(sp.scan.next, t.limitAlong(answer))
	}
}

const (
	// scanTrustedFor is how long a scan counts as proof that no record is lost.
	scanTrustedFor = 10 * time.Minute
	// scanPagesAtOnce is how many pages CheckNoneLost scans in one call. With only one, the request
	// would be retried for each page, and would redo all its other work each time.
	scanPagesAtOnce = 16
)

// CheckNoneLost returns nil if the caller may assume that a missing key was deleted, not lost. For
// trees without per-key entries, that requires a recent scan that found no loss. If there was none,
// CheckNoneLost scans a few pages, and returns a retryable error if more remain.
func (t *Trees) CheckNoneLost() error {
	sp := t.sparse
	isProven := func() bool { return sp == nil || t.view.Now.Sub(sp.confirmedAt) < scanTrustedFor }
	return t.abortOnLoss(t.scanUntil(isProven, nil, t.pages(scanPagesAtOnce)))
}

// IsVerified reports whether a scan has compared the records with the roots since the vnode
// started. Dense trees store no roots, and always count as verified.
func (t *Trees) IsVerified() bool { return t.sparse == nil || !t.sparse.confirmedAt.IsZero() }

// Verify scans a few pages unless IsVerified is true, and returns a retryable error if more remain.
func (t *Trees) Verify() error {
	return t.retryOnLoss(t.scanUntil(t.IsVerified, nil, t.pages(scanPagesAtOnce)))
}

// CheckAbsent returns a DataLossError if a sparse tree has an entry for k, which has no record.
func (t *Trees) CheckAbsent(class int, k replica.Key) error {
	_, hasEntry, err := t.entry(class, k)
	if err != nil || !hasEntry || t.sparse == nil {
		return err
	}
	return &DataLossError{Detail: MissingRecords(1), MayLackVotes: true}
}

// Check is for tests. It returns an error if the trees' hashes or entries contradict the stored
// objects. It checks nothing if the trees store every entry (are dense), or if a record can't be
// read. All batches must have been applied.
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

// readForCheck returns the partition's objects and the digests in its tree entries. It reports
// whether all could be read.
func (t *Trees) readForCheck(engine storage.Reader) (map[replica.Key]causal.Object, map[replica.Key]uint64, bool) {
	objects := make(map[replica.Key]causal.Object)
	entries := make(map[replica.Key]uint64)
	ok := true
	lower, upper := storage.DataRange(uint32(t.batch.ID))
	err := engine.Scan(lower, upper, func(key, record []byte) bool {
		k, keyErr := records.ParseDataKey(key)
		o, err := causal.DecodeObject(record)
		objects[k] = o.Header()
		ok = keyErr == nil && err == nil && t.view.CheckType(k.Type) == nil
		return ok
	})
	for class := 1; class <= t.view.ClassesStored() && err == nil && ok; class++ {
		lower, upper = storage.TreeRange(uint32(t.batch.ID), uint8(class), 0, t.leaves())
		err = engine.Scan(lower, upper, func(key, record []byte) bool {
			k, _, _, keyErr := storage.ParseTreeKey(key)
			version, err := decodeVersion(record)
			entries[records.KeyOf(k)] = version
			ok = keyErr == nil && err == nil
			return ok
		})
	}
	return objects, entries, ok && err == nil
}

func (t *Trees) checkInvariants(objects map[replica.Key]causal.Object, entries map[replica.Key]uint64) error {
	for k := range entries {
		if _, ok := objects[k]; !ok {
			return fmt.Errorf("the tree has an entry for %v, which has no record", k)
		}
	}
	var right roots
	leaves := make(map[leafID]uint64)
	for k, o := range objects {
		class := t.view.Types[k.Type].Class
		leaf, hash := t.leafOf(k)
		at := t.leafID(class, leaf)
		version, hasEntry := entries[k]
		mustMatch := hasEntry
		if o.Live() {
			mustMatch = t.isIndexed(at)
		}
		if mustMatch && version != o.Digest() {
			return fmt.Errorf("the tree entry of %v is missing or outdated", k)
		}
		share := Entry{Counts: o.Live() || hasEntry, Version: o.Digest()}.share(hash)
		right.of(class).add(share)
		leaves[at] ^= share.sum
	}
	have := &t.sparse.roots
	counted, keys := have.total().count, right.total().count
	isExact := !have.isDoubted && !have.isUncounted
	if counted > keys || (isExact && counted < keys) {
		return fmt.Errorf("the tree counts %d keys instead of %d", counted, keys)
	}
	if !have.isDoubted && !slices.Equal(have.hashes(), right.hashes()) {
		return errors.New("the root hashes don't match the records")
	}
	if t.hashes == nil {
		return nil
	}
	for class, hashes := range t.hashes.byClass {
		for leaf, sum := range hashes {
			if sum != 0 {
				leaves[t.leafID(class, uint32(leaf))] ^= sum
			}
		}
	}
	maps.DeleteFunc(leaves, func(_ leafID, sum uint64) bool { return sum == 0 })
	if len(leaves) > 0 {
		return fmt.Errorf("the Merkle tree has wrong hashes in %d leaves", len(leaves))
	}
	return nil
}
