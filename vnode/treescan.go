package vnode

import (
	"bytes"
	"cmp"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// treeScan reads all records of a vnode with sparse trees. It adds up the sums, and gives entries to the live objects of
// some leaves. The request that needs the result reads one page, and is told to ask again. Other requests are served
// in between.
//
// Every scan is held against the roots. If a scan left out a lost record unnoticed, an exchange would find that the
// vnode has seen the object and does not hold it, and would delete it at the other owner.
type treeScan struct {
	next []byte // the key of storage at which the scan goes on
	// Invariant: sums and roots are those of the keys before next as they are now, because writes update them.
	sums  *trees
	roots roots
	// leaves are the leaves that the scan indexes, unless it indexes all.
	leaves     leafSet
	indexesAll bool
	// isRefuted is set at the end, if the result contradicts the roots.
	isRefuted bool
}

// scanBytes bounds the size of the records in a page of a scan.
const scanBytes = 256 << 10

func (s *treeScan) indexes(at leafID) bool { return s.indexesAll || s.leaves.has(at) }

func (s *treeScan) add(class int, leaf uint32, change root) {
	s.sums.ofClass(class)[leaf] ^= change.sum
	s.roots.of(class).add(change)
}

// hasPassed reports whether the scan has read the place of k.
func (s *treeScan) hasPassed(p *partition, k replica.Key) bool {
	var space [128]byte // no allocation for most keys
	return bytes.Compare(records.AppendDataKey(space[:0], p.id, k), s.next) < 0
}

// beginScan begins a scan that indexes the given leaves, or all if the trees are to become dense. It takes the place of a
// scan under way.
func (p *partition) beginScan(leaves leafSet) *treeScan {
	s := &treeScan{sums: p.x.newTrees(), leaves: leaves, indexesAll: !p.view.SparseTrees}
	s.next, _ = storage.DataRange(uint32(p.id))
	p.sparse.scan = s
	return s
}

// scanUntil reads one page for a request that can't be answered before isReady. If no scan is under way, it begins one
// that indexes the given leaves. Unless the request can be answered then, the error tells its sender to ask again.
func (p *partition) scanUntil(isReady func() bool, leaves leafSet) error {
	if isReady() {
		return nil
	}
	if p.sparse.scan == nil {
		p.beginScan(leaves)
	}
	if err := p.scanPage(); err != nil || isReady() {
		return err
	}
	e := replica.Errorf(replica.KindOverloaded, "member %v is still reading partition %d for its hash trees", p.view.Self, p.id)
	e.RetryAfter = replica.AskAgain
	return e
}

// scanned is a record that a scan has read.
type scanned struct {
	key replica.Key
	// Digest is that of a plain object of a known bucket type. Of any other record, encoded has the bytes.
	digest  uint64
	encoded []byte
}

// scanPage continues the scan under way by one page. An error comes from the disk, and ends the scan.
func (p *partition) scanPage() error {
	s := p.sparse.scan
	page, next, err := p.readPage(s.next)
	for i := 0; err == nil && i < len(page); i++ {
		err = p.countRecord(s, &page[i])
	}
	switch {
	case err != nil:
		p.sparse.scan = nil
	case next == nil:
		p.endScan(s)
	default:
		s.next = next
	}
	return err
}

// readPage reads records, beginning at a key of storage. Next is the key of the first record that it left unread, or nil.
func (p *partition) readPage(from []byte) (page []scanned, next []byte, err error) {
	_, upper := storage.DataRange(uint32(p.id))
	size := 0
	err = p.batch.Scan(from, upper, func(key, record []byte) bool {
		if len(page) == p.batch.Limit(records.ShortPage) || size > min(scanBytes, p.x.config.AnswerBytes) {
			next = bytes.Clone(key)
			return false
		}
		size += len(record)
		k, err := records.ParseDataKey(key)
		if err != nil {
			return true // no request can name it
		}
		if summary, ok := causal.Peek(record); ok && summary.IsPlain && p.view.CheckType(k.Type) == nil {
			page = append(page, scanned{key: k, digest: summary.Digest})
		} else {
			page = append(page, scanned{key: k, encoded: append([]byte{}, record...)})
		}
		return true
	})
	return page, next, err
}

// countRecord adds a record to the sums of a scan, and writes its entry if the scan indexes its leaf.
func (p *partition) countRecord(s *treeScan, r *scanned) error {
	class, e, err := p.stateOf(r)
	if err != nil || !e.exists {
		return err
	}
	leaf, hash := p.x.leafOf(r.key)
	s.add(class, leaf, e.share(hash))
	if e.isLive && s.indexes(p.x.leafID(class, leaf)) {
		p.setEntry(class, leaf, r.key, e)
	}
	return nil
}

// stateOf returns in which tree and how a record counts. It restores the entry of a deletion that has to count.
func (p *partition) stateOf(r *scanned) (class int, e entryState, err error) {
	t, isKnown := p.view.Types[r.key.Type]
	switch {
	case !isKnown:
		return p.stateOfUnknown(r)
	case r.encoded == nil:
		return t.Class, liveEntry(r.digest), nil
	}
	s, err := p.batch.Decode(r.key, r.encoded)
	if err != nil {
		return t.Class, damagedEntry(r.encoded), nil //nolint:nilerr // decode has reported the damage
	}
	if s.Object.Live() {
		return t.Class, liveEntry(s.Object.Digest()), nil
	}
	e, _, err = p.checkEntry(t.Class, r.key, s.Object, p.history.Known(r.key))
	return t.Class, e, err
}

// stateOfUnknown is stateOf for a bucket type that a recovery has dropped from the agreed state. The record has to stay in
// its tree: an exchange that overlooked it would pass on a seen that covers it, and it would be deleted when the type
// is created again. A value's dot tells the class, and so does a deletion's entry. A corrupt record counts as lost.
func (p *partition) stateOfUnknown(r *scanned) (class int, e entryState, err error) {
	o, damage := causal.DecodeObject(r.encoded)
	if damage != nil {
		return 0, entryState{}, nil
	}
	if o.Live() {
		// The dot of another site has that site's class.
		class = cmp.Or(p.history.Imported().Of(r.key.Type).Class, replica.ClassOf(o.Siblings[0].Dot.Actor))
		return class, liveEntry(o.Digest()), nil
	}
	for class := 1; class <= p.view.ClassesStored(); class++ {
		if e.version, e.exists, err = p.entry(class, r.key); e.exists && err == nil || err != nil && !records.IsCorrupt(err) {
			return class, e, err
		}
	}
	return 0, entryState{}, nil
}

// damagedEntry is how a corrupt record counts: with a version that no other owner has. So every exchange comes upon the
// key, and none ends in agreement before the record is restored.
func damagedEntry(record []byte) entryState { return liveEntry(xxhash.Sum64(record)) }

// endScan holds the result of a scan against the roots, and takes it over if they agree.
func (p *partition) endScan(s *treeScan) {
	t := p.sparse
	t.scan = nil
	want, found := t.roots.total(), s.roots.total()
	if found.count > 0 {
		p.notice(NoticeScanned, "")
	}
	switch missing := want.count - found.count; {
	case missing > 0:
		s.isRefuted = true
		p.distrustTrees(true, missingRecords(missing))
	case !t.roots.isDoubted && want.sum != found.sum:
		s.isRefuted = true
		p.distrustTrees(t.roots.isUncounted, "the records are not those that the hash tree sums up")
	default:
		isChanged := !bytes.Equal(t.roots.append(nil), s.roots.append(nil))
		t.roots, p.trees, t.confirmedAt = s.roots, s.sums, p.view.Now
		t.indexed.addAll(s.leaves)
		t.isAllIndexed = t.isAllIndexed || s.indexesAll
		if isChanged {
			p.rootsChanged()
			p.x.saveRoots() // now, so that the answer waits for them
		}
	}
}

// currentRoots returns the sums of the classes that have keys.
func (p *partition) currentRoots() ([]replica.Root, error) {
	t := p.sparse
	if t == nil {
		tr, err := p.loadedTrees()
		if err != nil {
			return nil, err
		}
		return tr.roots(), nil
	}
	if err := p.scanUntil(func() bool { return !t.roots.isDoubted }, nil); err != nil {
		return nil, err
	}
	return t.roots.sums(), nil
}

// scanForExchange is scanUntil for a request of an exchange that has begun. If the trees are doubted, the exchange must
// end: the other owner has noted a seen of this vnode that may cover lost records.
func (p *partition) scanForExchange(isReady func() bool, leaves leafSet) (err error) {
	if !p.sparse.roots.isDoubted {
		err = p.scanUntil(isReady, leaves)
	}
	if p.sparse.roots.isDoubted {
		return p.errDoubted()
	}
	return err
}

func (p *partition) errDoubted() error {
	return replica.Errorf(replica.KindAborted, "member %v has to build its hash trees of partition %d again", p.view.Self, p.id)
}

// checkAlong advances the scan of a replica.CheckTree as far as the page in the answer goes. The first page of a check
// begins the scan. The check is not done before the scan is, and its last page counts a contradiction as a wrong sum.
func (p *partition) checkAlong(m replica.CheckTree, answer *replica.CheckAnswer) error {
	t := p.sparse
	if !m.Started {
		// A scan under way may have passed a record that was lost since. The new one does its work too.
		var leaves leafSet
		if t.scan != nil {
			leaves = t.scan.leaves
		}
		t.check = p.beginScan(leaves)
	}
	s := t.check
	if s == nil {
		return nil
	}
	// The scan is far behind if another check has begun it anew. It then catches up over several requests.
	pages := answer.Checked/p.batch.Limit(records.ShortPage) + p.x.config.AnswerBytes/scanBytes + 2
	for ; pages > 0 && t.scan == s && (answer.Done || !s.hasPassed(p, answer.Last)); pages-- {
		if err := p.scanPage(); err != nil {
			return err
		}
	}
	if answer.Checked == 0 && t.scan == s {
		answer.Last = m.After
	}
	if answer.Done = answer.Done && t.scan != s; answer.Done && s.isRefuted {
		answer.Sums++
	}
	return nil
}
