package vnode

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/sortkey"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// A vnode records which secondary indexes it keeps, and how far each is built. It adjusts that record to the agreed state
// before it changes any object. So an index that is removed and added again is built anew if, and only if, the vnode has
// stopped keeping it in between.

// indexID names a secondary index.
type indexID struct{ bucketType, name string }

// indexStatus says how far an index is built.
type indexStatus struct {
	indexID
	// next is the key of storage from which on objects may lack their entries. It is empty once the index is built.
	next []byte
}

func (s indexStatus) isBuilding() bool { return len(s.next) > 0 }

// followIndexes removes and begins indexes, if the agreed state has changed them.
func (p *partition) followIndexes() {
	if p.indexChanges == p.x.indexChanges {
		return
	}
	p.indexChanges = p.x.indexChanges
	kept, before := make(map[indexID][]byte), encodeIndexes(p.indexes)
	for _, s := range p.indexes {
		if slices.Contains(p.view.Types[s.bucketType].Indexes, s.name) {
			kept[s.indexID] = s.next
		} else {
			p.batch.Clear(storage.TermsRange(uint32(p.id), s.bucketType, s.name))
		}
	}
	p.indexes = nil
	for _, id := range p.x.indexes {
		next, isKept := kept[id]
		if !isKept {
			next = p.beginIndex(id)
		}
		p.indexes = append(p.indexes, indexStatus{id, next})
	}
	if !bytes.Equal(before, encodeIndexes(p.indexes)) {
		p.saveIndexes()
	}
}

// beginIndex empties an index, and returns its indexStatus.next.
func (p *partition) beginIndex(id indexID) []byte {
	p.batch.Clear(storage.TermsRange(uint32(p.id), id.bucketType, id.name))
	lower, upper := storage.TypeRange(uint32(p.id), []byte(id.bucketType))
	if found, err := p.batch.HasAny(lower, upper); !found && err == nil {
		return nil
	}
	p.notice(NoticeUnindexed, "")
	return lower
}

// resetIndexes has all secondary indexes built anew.
func (p *partition) resetIndexes() {
	for i := range p.indexes {
		p.indexes[i].next = p.beginIndex(p.indexes[i].indexID)
	}
	if len(p.indexes) > 0 {
		p.saveIndexes()
	}
}

// buildIndexes answers a replica.BuildIndexes. The answer waits for the disk, so a build goes no faster than that.
func (p *partition) buildIndexes() error {
	if i := slices.IndexFunc(p.indexes, indexStatus.isBuilding); i >= 0 {
		if err := p.buildPage(p.indexes[i]); err != nil {
			// A damaged record must not hold up the indexes of other bucket types.
			p.indexes = slices.Concat(p.indexes[i+1:], p.indexes[:i+1])
			return err
		}
	}
	p.answerAfterAll(replica.WorkAnswer{Done: !slices.ContainsFunc(p.indexes, indexStatus.isBuilding)})
	return nil
}

// buildBytes is the size of the values after which a page of a build ends. An array may have a term for every few bytes.
const buildBytes = 128 << 10

// buildPage indexes a page of objects, for all indexes that have come as far as at. A damaged record holds them up until it is
// restored, because it may match any query.
func (p *partition) buildPage(at indexStatus) error {
	if err := p.view.CheckRoom(false); err != nil {
		return err
	}
	_, upper := storage.TypeRange(uint32(p.id), []byte(at.bucketType))
	page, isAll, err := p.batch.Collect(at.next, upper, p.batch.Limit(records.ShortPage), true)
	if err != nil {
		return err
	}
	var names []string
	for _, s := range p.indexes {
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
		size += replica.SizeOf(f.Object).Bytes
		if f.Err == nil {
			f.Object, f.Err = p.batch.WithValues(f.Key, f.Object)
		}
		if f.Err == nil {
			f.Err = p.changeTerms(f.Key, names, causal.Object{}, f.Object)
		}
		if f.Err != nil {
			return f.Err
		}
	}
	var next []byte
	if !isAll {
		next = storage.Successor(records.DataKey(p.id, page[len(page)-1].Key))
	}
	for i := range p.indexes {
		if bytes.Equal(p.indexes[i].next, at.next) {
			p.indexes[i].next = next
		}
	}
	p.saveIndexes()
	return nil
}

// checkBuilt returns an error unless the index lists all objects.
func (p *partition) checkBuilt(id indexID) error {
	i := slices.IndexFunc(p.indexes, func(s indexStatus) bool { return s.indexID == id })
	if i < 0 {
		return view.ErrOutdated
	}
	if p.indexes[i].isBuilding() {
		return p.errBuilding(id)
	}
	return nil
}

func (p *partition) errBuilding(id indexID) error {
	if err := p.view.CheckRoom(false); err != nil {
		return replica.Errorf(replica.KindUnavailable, "the index %q can't be built: %v", id.name, err)
	}
	return replica.Errorf(replica.KindUnavailable, "member %v is still building the index %q in partition %d", p.view.Self, id.name, p.id)
}

func (p *partition) saveIndexes() {
	if key := records.PartitionKey(p.id, recordIndexes); len(p.indexes) == 0 {
		p.batch.Delete(key)
	} else {
		p.batch.Set(key, encodeIndexes(p.indexes))
	}
}

func (p *partition) loadIndexes() error {
	record, found, err := p.batch.Lookup(records.PartitionKey(p.id, recordIndexes))
	if err != nil {
		return err
	}
	if found {
		if p.indexes, err = decodeIndexes(record); err != nil {
			p.notice(NoticeReadFailed, "secondary indexes: "+err.Error())
			p.batch.Clear(storage.TermsRange(uint32(p.id)))
			p.saveIndexes()
		}
	}
	p.indexChanges = -1
	p.followIndexes()
	return nil
}

// encodeIndexes returns the version; bucket type, name and next of each index, as parts of a sortkey; and a CRC-32C.
func encodeIndexes(indexes []indexStatus) []byte {
	b := []byte{records.Version}
	for _, s := range indexes {
		b = sortkey.Append(sortkey.Append(sortkey.Append(b, []byte(s.bucketType)), []byte(s.name)), s.next)
	}
	return records.Seal(b)
}

func decodeIndexes(record []byte) (indexes []indexStatus, _ error) {
	body, err := records.Unseal(record)
	for err == nil && len(body) > 0 {
		var parts [3][]byte
		for i := range parts {
			if parts[i], body, err = sortkey.Cut(body); err != nil {
				return nil, err
			}
		}
		indexes = append(indexes, indexStatus{indexID{string(parts[0]), string(parts[1])}, bytes.Clone(parts[2])})
	}
	return indexes, err
}
