package tree

import (
	"bytes"
	"cmp"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// objectScan is a pass over all objects of a vnode, to compute the leaf hashes and entries that are
// not stored (see sparse.go). Each request that needs the result reads one more page, and gets a
// retryable error until the last page is read. The vnode serves other requests in between.
//
// Every scan also detects lost records, by comparing its result with the stored root hashes. If a
// loss went unnoticed, an anti-entropy session would take the missing object for deleted, and would
// delete it at the other owner too.
type objectScan struct {
	next []byte // the engine's key at which the scan continues
	// Invariant: s.hashes and s.roots are up to date for the keys before s.next. A write to such a key
	// updates both.
	hashes *leafHashes
	roots  roots
	// leaves is the set of Merkle tree leaves whose per-key entries the scan writes.
	leaves leafSet
	// isRefuted is set at the end of the scan, if its result contradicts the stored root hashes or key counts.
	isRefuted bool
	// hasCorrupt says that the scan has met a corrupt record, which explains a wrong root hash.
	hasCorrupt bool
}

// scanBytes bounds the size of the records in a page of a scan.
const scanBytes = 256 << 10

func (s *objectScan) add(class int, leaf uint32, change root) {
	s.hashes.ofClass(class)[leaf] ^= change.sum
	s.roots.of(class).add(change)
}

// hasPassed reports whether k comes before the key at which the scan continues.
func (s *objectScan) hasPassed(id ring.PartitionID, k replica.Key) bool {
	var space [128]byte // no allocation for most keys
	return bytes.Compare(records.AppendDataKey(space[:0], id, k), s.next) < 0
}

// beginScan begins a scan, and cancels any running one. The scan writes the missing per-key entries
// of the given Merkle tree leaves.
func (t *Trees) beginScan(leaves leafSet) *objectScan {
	s := &objectScan{hashes: t.newHashes(), leaves: leaves}
	s.next, _ = storage.DataRange(uint32(t.batch.ID))
	t.sparse.scan = s
	return s
}

// scanUntil returns nil if isReady reports true. Otherwise it scans one more page, first calling
// beginScan(leaves) if no scan is running. If isReady is still false after that page, it returns an
// error that tells the requester to ask again.
func (t *Trees) scanUntil(isReady func() bool, leaves leafSet, limit pageLimit) error {
	if isReady() {
		return nil
	}
	if t.sparse.scan == nil {
		t.beginScan(leaves)
	}
	if err := t.scanPage(limit); err != nil || isReady() {
		return err
	}
	return t.errScanning()
}

// scanForSession is like scanUntil, but aborts the running anti-entropy session if the hashes are
// invalid or records turn out to be lost. The other owner already has this vnode's version vector,
// so it would take the lost objects for deleted.
func (t *Trees) scanForSession(isReady func() bool, leaves leafSet) error {
	if t.sparse.roots.isDoubted {
		return t.errDoubted()
	}
	return t.abortOnLoss(t.scanUntil(isReady, leaves, t.pages(1)))
}

func (t *Trees) errScanning() error {
	e := replica.Errorf(replica.KindOverloaded, "member %v is still reading partition %d to build its Merkle trees",
		t.view.Self, t.batch.ID)
	e.RetryAfter = replica.AskAgain
	return e
}

func (t *Trees) errDoubted() error {
	return replica.Errorf(replica.KindAborted,
		"request aborted: member %v must rebuild its Merkle trees of partition %d, which may not match its data",
		t.view.Self, t.batch.ID)
}

// scannedRecord is a record that a scan has read. For a plain object (see causal.Summary) of a
// known bucket type, it holds the object's digest, and encoded is nil. For any other record,
// encoded holds the record's bytes.
type scannedRecord struct {
	key     replica.Key
	digest  uint64
	encoded []byte
	// isCorrupt is set by entryOf.
	isCorrupt bool
}

// pageLimit says where a page of a scan ends.
type pageLimit struct {
	records, bytes int
	// before, if not nil, is the exclusive upper bound of the page's storage keys.
	before []byte
}

// pages returns the limit of a page that is n times as long as usual.
func (t *Trees) pages(n int) pageLimit {
	return pageLimit{records: n * t.batch.Limit(records.ShortPage), bytes: n * min(scanBytes, t.batch.BytesMax)}
}

// scanPage processes the next page of the running scan. On a disk error or a DataLossError, it ends
// the scan and returns the error.
func (t *Trees) scanPage(limit pageLimit) error {
	s := t.sparse.scan
	page, next, err := t.readPage(s.next, limit)
	if records.IsFetching(err) {
		return err
	}
	for i := 0; err == nil && i < len(page); i++ {
		err = t.countRecord(s, &page[i])
	}
	switch {
	case err != nil:
		t.sparse.scan = nil
	case next == nil:
		return t.endScan(s)
	default:
		s.next = next
	}
	return err
}

// readPage reads a page of object records, starting at the given storage key. It also returns the
// storage key at which the following page starts, or nil after the last page. It prefetches the
// data that countRecord will need.
func (t *Trees) readPage(from []byte, limit pageLimit) (page []scannedRecord, next []byte, err error) {
	_, upper := storage.DataRange(uint32(t.batch.ID))
	if limit.before != nil {
		upper = limit.before
		next = limit.before
	}
	size := 0
	t.batch.Expect(limit.records, limit.bytes)
	err = t.batch.Scan(from, upper, func(key, record []byte) bool {
		if len(page) == limit.records || size > limit.bytes {
			next = bytes.Clone(key)
			return false
		}
		size += len(record)
		k, err := records.ParseDataKey(key)
		if err != nil {
			return true // skip the record, because no request can ask for a malformed key
		}
		if summary, ok := causal.Peek(record); ok && summary.IsPlain && t.view.CheckType(k.Type) == nil {
			page = append(page, scannedRecord{key: k, digest: summary.Digest})
		} else {
			page = append(page, scannedRecord{key: k, encoded: append([]byte{}, record...)})
			t.prefetchEntryOf(k, record)
		}
		return true
	})
	return page, next, cmp.Or(err, t.batch.Reads.Check())
}

// countRecord adds a record to the hashes that s computes. It also writes the record's tree entry,
// if the record is live and s writes the entries of the record's leaf.
func (t *Trees) countRecord(s *objectScan, r *scannedRecord) error {
	class, e, err := t.entryOf(r)
	if err != nil || !e.Counts {
		return err
	}
	leaf, hash := t.leafOf(r.key)
	s.add(class, leaf, e.share(hash))
	s.hasCorrupt = s.hasCorrupt || r.isCorrupt
	if e.IsLive && s.leaves.has(t.leafID(class, leaf)) {
		t.setEntry(class, leaf, r.key, e)
	}
	return nil
}

// prefetchEntryOf prefetches the tree entry of k if its record is a deletion, because entryOf will
// read that entry.
func (t *Trees) prefetchEntryOf(k replica.Key, record []byte) {
	if o, err := causal.DecodeObject(record); err != nil || o.Live() {
		return
	}
	if bucketType, isKnown := t.view.Types[k.Type]; isKnown {
		t.PrefetchEntry(bucketType.Class, k)
		return
	}
	for class := 1; class <= t.view.ClassesStored(); class++ {
		t.PrefetchEntry(class, k)
	}
}

// entryOf returns a record's replication class, which selects its Merkle tree, and the record's
// Entry in that tree. If the record is a deletion that the tree must include, entryOf also repairs
// its stored entry.
func (t *Trees) entryOf(r *scannedRecord) (class int, e Entry, err error) {
	bucketType, isKnown := t.view.Types[r.key.Type]
	class = bucketType.Class
	switch {
	case !isKnown:
		return t.entryOfUnknown(r)
	case r.encoded == nil:
		return class, Live(r.digest), nil
	}
	s, err := t.batch.Decode(r.key, r.encoded)
	if err != nil {
		r.isCorrupt = true
		return class, corruptEntry(r.encoded), nil //nolint:nilerr // Decode has reported the corruption
	}
	if s.Object.Live() {
		return class, Live(s.Object.Digest()), nil
	}
	e, _, err = t.RepairEntry(class, r.key, s.Object, t.history.Known(r.key))
	return class, e, err
}

// entryOfUnknown is like entryOf, for a bucket type that a recovery has dropped from the cluster
// state. The record must stay in its Merkle tree. Otherwise an anti-entropy session would not send
// the record, but would send a version vector that covers it. If the type were then created again,
// the other owner would seem to have deleted the record, and this vnode would delete it too.
//
// The bucket type normally selects the tree. Without it, the tree is derived from the dot of a
// value, or for a deletion from its stored tree entry. A corrupt record is left out of the tree, so
// the scan treats it as lost.
func (t *Trees) entryOfUnknown(r *scannedRecord) (class int, e Entry, err error) {
	o, corruption := causal.DecodeObject(r.encoded)
	if corruption != nil {
		return 0, Entry{}, nil
	}
	if o.Live() {
		// A dot's actor encodes the replication class at the site that issued it, which may differ
		// from this site's. So prefer the class recorded when the writes were imported.
		class = cmp.Or(t.history.Imported().Of(r.key.Type).Class, replica.ClassOf(o.Siblings[0].Dot.Actor))
		return class, Live(o.Digest()), nil
	}
	for class := 1; class <= t.view.ClassesStored(); class++ {
		e.Version, e.Counts, err = t.entry(class, r.key)
		if records.IsCorrupt(err) {
			continue
		}
		if e.Counts || err != nil {
			return class, e, err
		}
	}
	return 0, Entry{}, nil
}

// ClassOf returns the replication class that selects a stored key's Merkle tree, even if the key's
// bucket type is unknown. It returns 0 for none.
func (t *Trees) ClassOf(k replica.Key) (int, error) {
	if bucketType, isKnown := t.view.Types[k.Type]; isKnown {
		return bucketType.Class, nil
	}
	encoded, _, err := t.batch.Lookup(records.DataKey(t.batch.ID, k))
	if err != nil {
		return 0, err
	}
	class, _, err := t.entryOfUnknown(&scannedRecord{key: k, encoded: encoded})
	return class, err
}

// corruptEntry returns the tree entry for a corrupt record. Its digest matches no other owner's, so
// every anti-entropy session finds a difference at that key until the record is restored.
func corruptEntry(record []byte) Entry { return Live(xxhash.Sum64(record)) }

// endScan compares the root hashes and key counts that s has computed with the stored ones. It
// returns a DataLossError if records are missing or differ. Otherwise the computed hashes and
// counts replace those of the trees.
func (t *Trees) endScan(s *objectScan) error {
	sp := t.sparse
	sp.scan = nil
	want, found := sp.roots.total(), s.roots.total()
	if found.count > 0 {
		t.batch.Report(records.Event{Kind: records.Scanned})
	}
	switch missing := want.count - found.count; {
	case missing > 0:
		s.isRefuted = true
		return &DataLossError{Detail: MissingRecords(missing), MayLackVotes: true}
	case !sp.roots.isDoubted && want.sum != found.sum:
		s.isRefuted = true
		return &DataLossError{
			Detail:       "the records don't match the Merkle tree",
			MayLackVotes: sp.roots.isUncounted || !s.hasCorrupt, // older records may have appeared
		}
	}
	isChanged := !bytes.Equal(sp.roots.append(nil), s.roots.append(nil))
	sp.roots = s.roots
	t.hashes = s.hashes
	sp.confirmedAt = t.view.Now
	t.checkpointIfDue()
	sp.indexed.addAll(s.leaves)
	if isChanged {
		t.TouchRoots()
		t.group.SaveRoots() // save now, so that the answer to the request waits until the new roots are durable
	}
	return nil
}
