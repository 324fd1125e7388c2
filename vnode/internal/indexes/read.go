package indexes

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// Source says where a scan of many partitions finds the names of one vnode. A scan that runs outside
// the executor is complete only if the Source is the same before and after it.
type Source struct {
	// IsMemberWide selects the member-wide index. Otherwise the scan reads the partition's records, or
	// its local copy of a secondary index.
	IsMemberWide bool
	Generation   memberindex.Generation
}

// HasNoEntries reports whether s stands for an unused member-wide index. The scan then reads nothing of
// the vnode, so it stays complete if the vnode gets its first object meanwhile.
func (s Source) HasNoEntries() bool { return s == Source{IsMemberWide: true} }

// toRead is like find, but returns a built index of generation 0, which has no entries, for an unused one.
func (ix *Indexes) toRead(id indexID) *index {
	if ix.isUnused(id.bucketType) && ix.catalog.wants(id) {
		return &index{indexID: id}
	}
	return ix.find(id)
}

// Source returns the source for an index. It never fails for memberindex.Keys.
func (ix *Indexes) Source(bucketType, name string) (Source, error) {
	if s := ix.toRead(indexID{bucketType: bucketType, name: name}); s.isBuilt() {
		return Source{IsMemberWide: true, Generation: s.generation}, nil
	}
	if name == memberindex.Keys {
		return Source{}, nil
	}
	s := ix.preferLocal(bucketType, name)
	if err := ix.checkBuilt(s); err != nil {
		return Source{}, err
	}
	return Source{Generation: s.generation}, nil
}

// LocalSource is Source for a scan of this partition alone. It avoids the member-wide index if it
// can, because a single partition's names lie far apart there.
func (ix *Indexes) LocalSource(bucketType, name string) (Source, error) {
	if name == memberindex.Keys {
		return Source{}, nil
	}
	if s := ix.toRead(indexID{bucketType: bucketType, name: name, isLocal: true}); s.isBuilt() {
		return Source{Generation: s.generation}, nil
	}
	return ix.Source(bucketType, name)
}

// preferLocal returns the local copy of an index if there is one, or else the member-wide index, or nil.
func (ix *Indexes) preferLocal(bucketType, name string) *index {
	if s := ix.toRead(indexID{bucketType: bucketType, name: name, isLocal: true}); s != nil {
		return s
	}
	return ix.toRead(indexID{bucketType: bucketType, name: name})
}

// checkBuilt returns an error unless the index exists, and lists all objects.
func (ix *Indexes) checkBuilt(s *index) error {
	if s == nil {
		return view.ErrOutdated
	}
	if s.isBuilding() {
		return ix.errBuilding(s.name)
	}
	return nil
}

func (ix *Indexes) errBuilding(name string) error {
	index := "the index of keys"
	if name != memberindex.Keys {
		index = "the index " + strconv.Quote(name)
	}
	if err := ix.view.CheckSpace(false); err != nil {
		return replica.Errorf(replica.KindUnavailable, "%s can't be built: %v", index, err)
	}
	return replica.Errorf(replica.KindUnavailable, "member %v is still building %s in partition %d",
		ix.view.Self, index, ix.batch.ID)
}

// A query of a single partition may find no local copy that is built. The vnode then
// picks its entries out of the member-wide index, within these bounds.
const (
	pickedMax  = 8
	skippedMax = 1 << 17
)

// Admit prepares a request for a range of this partition alone. It refuses a probe of an index that is
// being built, and lowers m.Limit if entries are costly to find.
func (ix *Indexes) Admit(m *replica.Range) error {
	if m.IsProbe() {
		return ix.checkBuilt(ix.preferLocal(m.Type, m.Index))
	}
	if m.Index != memberindex.Keys && !ix.localCopy(m).isBuilt() {
		m.Limit = min(ix.batch.Limit(m.Limit), pickedMax)
	}
	return nil
}

func (ix *Indexes) localCopy(m *replica.Range) *index {
	return ix.toRead(indexID{bucketType: m.Type, name: m.Index, isLocal: true})
}

// names returns the names of the vnode's first entries in the range of m, up to one more than its limit.
func (ix *Indexes) names(m *replica.Range, scan records.ScanFunc) (names []string, _ error) {
	take := func(name []byte) bool {
		names = append(names, string(name))
		return len(names) <= ix.batch.Limit(m.Limit)
	}
	if !ix.localCopy(m).isBuilt() {
		err := ix.pick(m, scan, take)
		return names, err
	}
	head, upper := storage.TermsRange(uint32(ix.batch.ID), m.Type, m.Index, m.Bucket)
	if m.Keys.To != "" {
		upper = append(bytes.Clone(head), m.Keys.To...)
	}
	lower := append(bytes.Clone(head), m.Keys.From...)
	err := scan(lower, upper, func(key, _ []byte) bool { return take(key[len(head):]) })
	return names, err
}

// pick calls yield for the vnode's own entries in a range of a member-wide index.
func (ix *Indexes) pick(m *replica.Range, scan records.ScanFunc, yield func(name []byte) bool) error {
	s := ix.toRead(indexID{bucketType: m.Type, name: m.Index})
	if err := ix.checkBuilt(s); err != nil {
		return err
	}
	skipped := 0
	ix.batch.Expect(ix.batch.Limit(m.Limit)*ix.view.Ring.Partitions(), ix.batch.BytesMax)
	err := memberindex.Scan(scan, m, func(e memberindex.Entry) bool {
		if e.Partition == ix.batch.ID && e.Generation == s.generation {
			return yield(e.Name)
		}
		skipped++
		return skipped < skippedMax
	})
	if skipped == skippedMax {
		return ix.errBuilding(m.Index)
	}
	return err
}

// Scan calls yield for the index entries in the range of m, each with its object, until yield
// returns false. It fails while the index is being built. If an entry does not match its object,
// Scan starts a rebuild of all indexes, and fails too.
func (ix *Indexes) Scan(
	m *replica.Range, scan records.ScanFunc, yield func(name string, s records.StoredObject) bool,
) error {
	names, err := ix.names(m, scan)
	if err := cmp.Or(err, ix.checkNoneRefused(m, scan)); err != nil {
		return err
	}
	// Caches each key's encoded terms, unless the object has values in separate records.
	codes := make(map[string][]term.SortCode)
	for i, name := range names {
		code, key, malformed := term.CutEntry(name)
		k := replica.Key{Type: m.Type, Bucket: m.Bucket, Key: key}
		s, err := ix.batch.Load(k)
		if records.IsFetching(err) {
			ix.prefetchRecords(m, names[i+1:])
		}
		if err != nil {
			return err
		}
		if codes[key] == nil && !records.HasApart(s.Object) {
			codes[key] = term.ValuesOf(s.Object.Siblings).Codes(m.Index)
		}
		_, hasTerm := slices.BinarySearch(codes[key], code)
		isStale := !hasTerm && !records.HasApart(s.Object)
		if malformed != nil || isStale {
			ix.batch.ReportUnreadable("a secondary index lists a value that is not stored")
			ix.use(m.Type)
			ix.Reset()
			return ix.errBuilding(m.Index)
		}
		if !yield(name, s) {
			break
		}
	}
	return nil
}

// checkNoneRefused returns an error if the index of m can't list a value of its bucket.
func (ix *Indexes) checkNoneRefused(m *replica.Range, scan records.ScanFunc) error {
	if !replica.IsCompound(m.Index) {
		return nil
	}
	refused := *m
	refused.Keys = term.EntriesOfRefused(ix.view.TimeReached.UnixMilli())
	refused.Limit = 1
	names, err := ix.names(&refused, scan)
	if len(names) > 0 {
		return term.ErrRefused(m.Index, names[0])
	}
	return err
}

// prefetchRecords prefetches the records of the entries with the given names.
func (ix *Indexes) prefetchRecords(m *replica.Range, names []string) {
	for _, name := range names {
		_, key, _ := term.CutEntry(name)
		ix.batch.PrefetchRecord(replica.Key{Type: m.Type, Bucket: m.Bucket, Key: key})
	}
}
