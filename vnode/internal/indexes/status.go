package indexes

import (
	"bytes"
	"maps"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/sortkey"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// statusRecord names the record that lists a vnode's indexes, and how far each is built. Every
// write updates all listed indexes. So a listed index never needs a rebuild, even if it was removed
// from the cluster state and added again before the vnode noticed.

const statusRecord = "indexes"

// indexID names an index.
type indexID struct{ bucketType, name string }

// buildStatus says how far an index is built.
type buildStatus struct {
	indexID
	// next is the storage key of the first object that the build has not indexed yet. It is empty
	// once the index is completely built.
	next []byte
}

func (s buildStatus) isBuilding() bool { return len(s.next) > 0 }

// Catalog lists the indexes that the cluster state defines. The vnodes of one executor share it.
type Catalog struct {
	view   *view.View
	wanted []indexID
	// changes counts how often the list of indexes (wanted) has changed.
	changes int
}

// NewCatalog returns a Catalog whose list of indexes is empty until Update is called.
func NewCatalog(v *view.View) *Catalog { return &Catalog{view: v} }

// Update reads from the view's bucket types which indexes should exist. Call it whenever the bucket types have changed.
func (g *Catalog) Update() {
	var wanted []indexID
	for _, bucketType := range slices.Sorted(maps.Keys(g.view.Types)) {
		for _, name := range g.view.Types[bucketType].Indexes {
			wanted = append(wanted, indexID{bucketType, name})
		}
	}
	if !slices.Equal(wanted, g.wanted) {
		g.wanted = wanted
		g.changes++
	}
}

// Indexes are the secondary indexes of one vnode.
type Indexes struct {
	group    *Catalog
	view     *view.View
	batch    *records.Batch
	statuses []buildStatus
	// followed is the value that Catalog.changes had when Follow last brought ix.statuses up to date.
	followed int
}

// New returns the indexes of the vnode that b belongs to. Call Load before anything else.
func (g *Catalog) New(b *records.Batch) *Indexes {
	return &Indexes{group: g, view: g.view, batch: b, followed: -1}
}

// Load reads the stored build progress of the indexes, and calls Follow. If the progress is
// corrupt, all indexes are rebuilt.
func (ix *Indexes) Load() error {
	record, found, err := ix.batch.Lookup(records.PartitionKey(ix.batch.ID, statusRecord))
	if err != nil {
		return err
	}
	if found {
		ix.statuses, err = decodeStatuses(record)
		if err != nil {
			ix.batch.ReportUnreadable("secondary indexes: " + err.Error())
			ix.batch.Clear(storage.TermsRange(uint32(ix.batch.ID)))
			ix.save()
		}
	}
	return ix.Follow()
}

// Any reports whether the vnode keeps any index.
func (ix *Indexes) Any() bool { return len(ix.statuses) > 0 }

// IsCurrent reports whether the vnode's set of indexes matches the cluster state, so that
// Indexes.Follow need not be called.
func (ix *Indexes) IsCurrent() bool { return ix.followed == ix.group.changes }

// Follow deletes the indexes that the cluster state no longer lists, and sets up newly listed ones
// for Build to fill. Its only error is readset.ErrFetching.
func (ix *Indexes) Follow() error {
	if ix.IsCurrent() {
		return nil
	}
	for _, id := range ix.group.wanted {
		ix.batch.PrefetchFirst(storage.TermsRange(uint32(ix.batch.ID), id.bucketType, id.name))
		ix.batch.PrefetchFirst(storage.TypeRange(uint32(ix.batch.ID), []byte(id.bucketType)))
	}
	if err := ix.batch.Reads.Check(); err != nil {
		return err
	}
	ix.followed = ix.group.changes
	kept := make(map[indexID][]byte)
	before := encodeStatuses(ix.statuses)
	for _, s := range ix.statuses {
		if slices.Contains(ix.view.Types[s.bucketType].Indexes, s.name) {
			kept[s.indexID] = s.next
		} else {
			ix.batch.Clear(storage.TermsRange(uint32(ix.batch.ID), s.bucketType, s.name))
		}
	}
	ix.statuses = nil
	for _, id := range ix.group.wanted {
		next, isKept := kept[id]
		if !isKept {
			next = ix.begin(id)
		}
		ix.statuses = append(ix.statuses, buildStatus{id, next})
	}
	if !bytes.Equal(before, encodeStatuses(ix.statuses)) {
		ix.save()
	}
	return nil
}

// begin empties an index, and returns the storage key at which building it must start. It returns
// nil if the bucket type has no objects, because the empty index is then complete.
func (ix *Indexes) begin(id indexID) []byte {
	ix.batch.Clear(storage.TermsRange(uint32(ix.batch.ID), id.bucketType, id.name))
	lower, upper := storage.TypeRange(uint32(ix.batch.ID), []byte(id.bucketType))
	if ix.batch.IsKnownEmpty(lower, upper) {
		return nil
	}
	ix.batch.Report(records.Event{Kind: records.Unindexed})
	return lower
}

// Reset empties all indexes, so that Build fills them anew.
func (ix *Indexes) Reset() {
	for i := range ix.statuses {
		ix.statuses[i].next = ix.begin(ix.statuses[i].indexID)
	}
	if ix.Any() {
		ix.save()
	}
}

// Build adds a page of objects to the indexes that are being built. The answer says whether all indexes are complete.
func (ix *Indexes) Build() (replica.WorkAnswer, error) {
	var answer replica.WorkAnswer
	if i := slices.IndexFunc(ix.statuses, buildStatus.isBuilding); i >= 0 {
		err := ix.buildPage(ix.statuses[i], &answer)
		if records.IsFetching(err) {
			return answer, err
		}
		if err != nil {
			// Move this index to the end of the list, so that the next call builds another one
			// instead of failing here again.
			ix.statuses = slices.Concat(ix.statuses[i+1:], ix.statuses[:i+1])
			return replica.WorkAnswer{}, err
		}
	}
	answer.Done = !slices.ContainsFunc(ix.statuses, buildStatus.isBuilding)
	return answer, nil
}

// buildBytes bounds the total size of the values that one step of an index build reads. It is small
// because a JSON array may yield an index term for every few bytes.
const buildBytes = 128 << 10

// buildPage indexes the next page of objects for the given build, and for all other builds at the
// same position. A corrupt object stops the build until it is restored, because skipping it could
// make queries miss it.
func (ix *Indexes) buildPage(at buildStatus, answer *replica.WorkAnswer) error {
	if err := ix.view.CheckSpace(false); err != nil {
		return err
	}
	_, upper := storage.TypeRange(uint32(ix.batch.ID), []byte(at.bucketType))
	page, isAll, err := ix.batch.Collect(at.next, upper, ix.batch.Limit(records.ShortPage), true)
	if err != nil {
		return err
	}
	var names []string
	for _, s := range ix.statuses {
		if bytes.Equal(s.next, at.next) {
			names = append(names, s.name)
		}
	}
	size := 0
	for i, f := range page {
		if size > buildBytes {
			page, isAll = page[:i], false
			break
		}
		valueBytes := replica.SizeOf(f.Object).Bytes
		size += valueBytes
		answer.Bytes += max(len(f.Encoded), valueBytes)
		ix.batch.PrefetchValues(f.Key, f.Object)
	}
	if err := ix.batch.Reads.EndReads(); err != nil {
		return err
	}
	for _, f := range page {
		if f.Err == nil {
			f.Object, f.Err = ix.batch.WithValues(f.Key, f.Object)
		}
		if f.Err == nil {
			f.Err = ix.Change(f.Key, names, causal.Object{}, f.Object)
		}
		if f.Err != nil {
			return f.Err
		}
	}
	var next []byte
	if !isAll {
		next = storage.Successor(records.DataKey(ix.batch.ID, page[len(page)-1].Key))
	}
	for i := range ix.statuses {
		if bytes.Equal(ix.statuses[i].next, at.next) {
			ix.statuses[i].next = next
		}
	}
	ix.save()
	return nil
}

// checkBuilt returns an error unless the index lists all objects.
func (ix *Indexes) checkBuilt(id indexID) error {
	i := slices.IndexFunc(ix.statuses, func(s buildStatus) bool { return s.indexID == id })
	if i < 0 {
		return view.ErrOutdated
	}
	if ix.statuses[i].isBuilding() {
		return ix.errBuilding(id)
	}
	return nil
}

func (ix *Indexes) errBuilding(id indexID) error {
	if err := ix.view.CheckSpace(false); err != nil {
		return replica.Errorf(replica.KindUnavailable, "the index %q can't be built: %v", id.name, err)
	}
	return replica.Errorf(replica.KindUnavailable, "member %v is still building the index %q in partition %d",
		ix.view.Self, id.name, ix.batch.ID)
}

func (ix *Indexes) save() {
	if key := records.PartitionKey(ix.batch.ID, statusRecord); ix.Any() {
		ix.batch.Set(key, encodeStatuses(ix.statuses))
	} else {
		ix.batch.Delete(key)
	}
}

// encodeStatuses returns a record with a checksum. For each index it has the fields bucketType,
// name and next, in sortkey encoding.
func encodeStatuses(statuses []buildStatus) []byte {
	b := []byte{records.Version}
	for _, s := range statuses {
		b = sortkey.Append(sortkey.Append(sortkey.Append(b, []byte(s.bucketType)), []byte(s.name)), s.next)
	}
	return records.Seal(b)
}

func decodeStatuses(record []byte) (statuses []buildStatus, _ error) {
	body, err := records.Unseal(record)
	for err == nil && len(body) > 0 {
		var parts [3][]byte
		for i := range parts {
			parts[i], body, err = sortkey.Cut(body)
			if err != nil {
				return nil, err
			}
		}
		statuses = append(statuses, buildStatus{indexID{string(parts[0]), string(parts[1])}, bytes.Clone(parts[2])})
	}
	return statuses, err
}
