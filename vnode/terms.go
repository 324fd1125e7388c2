package vnode

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// A *secondary index* has an entry for each term of each stored value, even if a read would hide that value. The entries change
// in the batch of their object. They are never sent to another vnode, which derives its own.
//
// Invariant: each entry is a term of a stored value. An index that is built (see termstatus.go) has all such entries. A
// vnode that can't keep this up, because a record is damaged or lost, builds its indexes anew.

// changeTerms changes the entries of an object that changes from before to after. Values that are apart must be stored.
func (p *partition) changeTerms(k replica.Key, indexes []string, before, after causal.Object) error {
	if len(indexes) == 0 {
		return nil
	}
	before, err := p.batch.WithValues(k, before)
	if err == nil {
		after, err = p.batch.WithValues(k, after.WithValuesOf(before))
	}
	if records.IsCorrupt(err) {
		p.resetIndexes()
		return nil
	}
	if err != nil {
		return err
	}
	old, next := term.ValuesOf(before.Siblings), term.ValuesOf(after.Siblings)
	for _, index := range indexes {
		had, has := term.Codes(old.Terms(index)), term.Codes(next.Terms(index))
		for _, code := range had {
			if _, stays := slices.BinarySearch(has, code); !stays {
				p.batch.Delete(p.termKey(k, index, code))
			}
		}
		for _, code := range has {
			if _, isListed := slices.BinarySearch(had, code); !isListed {
				p.batch.Set(p.termKey(k, index, code), nil)
			}
		}
	}
	return nil
}

// termKey returns the key of an entry, which is valid until the open batch is durable.
func (p *partition) termKey(k replica.Key, index string, code term.Code) []byte {
	var space [192]byte // no allocation for most keys
	return p.batch.Copy(storage.AppendTermKey(space[:0], uint32(p.id), []byte(k.Type), []byte(index), []byte(k.Bucket), []byte(code.Entry(k.Key))))
}

// scanIndex calls yield for the entries in the range of m, each with its object, until yield returns false. If a record
// shows that an entry is wrong, the indexes are built anew.
func (p *partition) scanIndex(m *replica.Range, scan records.Scanner, yield func(name string, s records.Stored) bool) error {
	if err := p.checkBuilt(indexID{m.Type, m.Index}); err != nil {
		return err
	}
	head, upper := storage.TermsRange(uint32(p.id), m.Type, m.Index, m.Bucket)
	if m.Keys.To != "" {
		upper = append(bytes.Clone(head), m.Keys.To...)
	}
	var names []string
	if err := scan(append(bytes.Clone(head), m.Keys.From...), upper, func(key, _ []byte) bool {
		names = append(names, string(key[len(head):]))
		return len(names) <= p.batch.Limit(m.Limit)
	}); err != nil {
		return err
	}
	codes := make(map[string][]term.Code) // of the keys whose values are in their records
	for _, name := range names {
		code, key, malformed := term.CutEntry(name)
		s, err := p.load(replica.Key{Type: m.Type, Bucket: m.Bucket, Key: key})
		if err != nil {
			return err
		}
		if codes[key] == nil && !records.HasApart(s.Object) {
			codes[key] = term.Codes(term.ValuesOf(s.Object.Siblings).Terms(m.Index))
		}
		if _, isRight := slices.BinarySearch(codes[key], code); malformed != nil || !isRight && !records.HasApart(s.Object) {
			p.notice(NoticeReadFailed, "a secondary index lists a value that is not stored")
			p.resetIndexes()
			return p.errBuilding(indexID{m.Type, m.Index})
		}
		if !yield(name, s) {
			break
		}
	}
	return nil
}
