package indexes

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Change updates the indexes, given the old and the new object of k. Call it before deleting any
// large values that are stored in separate records, because it reads them. If such a value is
// corrupt, Change resets all indexes instead.
func (ix *Indexes) Change(k replica.Key, before, after causal.Object) error {
	ix.use(k.Type)
	list := ix.byType[k.Type]
	if len(list) == 0 {
		return nil
	}
	err := ix.diff(list, k, before, after, ix.set)
	if records.IsCorrupt(err) {
		ix.Reset()
		return nil
	}
	return err
}

// ChangeExpiry is like Change for a key without terms that has a value before and after the change.
// The arguments are the records.LastExpiry of the two objects.
func (ix *Indexes) ChangeExpiry(k replica.Key, before, after int64) {
	if before == after {
		return
	}
	if s := ix.keysOf(k.Type); s != nil {
		ix.set(s, ix.entryKey(s, k.Bucket, k.Key), memberindex.LiveValue(after))
	}
}

// Remove is like Change for the removal of an object without terms.
func (ix *Indexes) Remove(k replica.Key, o causal.Object) {
	if s := ix.keysOf(k.Type); s != nil {
		ix.diffKey(s, k, o, causal.Object{}, ix.set)
	}
}

func (ix *Indexes) keysOf(bucketType string) *index {
	return ix.find(indexID{bucketType: bucketType, name: memberindex.Keys})
}

// entryFunc receives the storage key and the value of an entry of s.
type entryFunc func(s *index, key, value []byte)

// diff compares the entries that two objects of k have in the listed indexes. It deletes those that
// only the old object has, and passes the new and the changed ones to add.
func (ix *Indexes) diff(list []*index, k replica.Key, before, after causal.Object, add entryFunc) error {
	var old, next term.Values
	if slices.ContainsFunc(list, (*index).hasTerms) {
		was, err := ix.batch.WithValues(k, before)
		if err != nil {
			return err
		}
		is, err := ix.batch.WithValues(k, after.WithValuesOf(was))
		if err != nil {
			return err
		}
		old = term.ValuesOf(was.Siblings)
		next = term.ValuesOf(is.Siblings)
	}
	for _, s := range list {
		if s.hasTerms() {
			ix.diffTerms(s, k, old, next, add)
		} else {
			ix.diffKey(s, k, before, after, add)
		}
	}
	return nil
}

func (ix *Indexes) diffKey(s *index, k replica.Key, before, after causal.Object, add entryFunc) {
	old, wasListed := memberindex.KeyValue(before)
	value, isListed := memberindex.KeyValue(after)
	switch {
	case wasListed == isListed && bytes.Equal(old, value):
	case isListed:
		add(s, ix.entryKey(s, k.Bucket, k.Key), value)
	default:
		ix.batch.Delete(ix.entryKey(s, k.Bucket, k.Key))
	}
}

func (ix *Indexes) diffTerms(s *index, k replica.Key, before, after term.Values, add entryFunc) {
	had, has := before.Codes(s.name), after.Codes(s.name)
	for _, code := range had {
		if _, stays := slices.BinarySearch(has, code); !stays {
			ix.batch.Delete(ix.entryKey(s, k.Bucket, code.Entry(k.Key)))
		}
	}
	for _, code := range has {
		if _, isListed := slices.BinarySearch(had, code); !isListed {
			add(s, ix.entryKey(s, k.Bucket, code.Entry(k.Key)), nil)
		}
	}
}

// set writes an entry.
func (ix *Indexes) set(s *index, key, value []byte) {
	ix.batch.Set(key, value)
	if !s.isLocal && !s.needsSweep {
		s.needsSweep = true
		ix.save()
	}
}

// entryKey returns the storage key of an entry. The caller should not keep it for longer than the
// open batch.
func (ix *Indexes) entryKey(s *index, bucket, name string) []byte {
	var space [192]byte // no allocation for most keys
	if s.isLocal {
		return ix.batch.Copy(storage.AppendTermKey(space[:0], uint32(ix.batch.ID), []byte(s.bucketType),
			[]byte(s.name), []byte(bucket), []byte(name)))
	}
	return ix.batch.Copy(ix.share(s).AppendKey(space[:0], bucket, name))
}
