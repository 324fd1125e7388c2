package vnode

import (
	"bytes"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// scanVersions returns the versions of a page of keys, in order.
func (p *partition) scanVersions(m replica.ScanVersions) error {
	page, err := await(p, func() *versionPageTask { return p.newVersionPageTask(m) })
	if err != nil {
		return err
	}
	if page.err != nil {
		return page.err
	}
	answer := replica.ScanVersionsAnswer{UpTo: m.UpTo, Bytes: page.bytes}
	if page.hasMore {
		answer.UpTo = page.entries[len(page.entries)-1].Key
		if t, isKnown := p.view.Types[answer.UpTo.Type]; isKnown && t.Class != m.Class {
			answer.UpTo = records.AfterType(answer.UpTo.Type)
		}
		if !answer.UpTo.IsBetween(m.After, m.UpTo) {
			answer.UpTo = m.UpTo
		}
	}
	answer.Entries = make([]replica.Entry, 0, len(page.entries))
	for i, e := range page.entries {
		class, err := p.trees.ClassOf(e.Key)
		if err != nil && !records.IsFetching(err) {
			return err
		}
		if class == m.Class {
			e.Leaf = p.trees.Leaf(e.Key)
			answer.Entries = append(answer.Entries, e)
			if page.withObjects {
				answer.Objects = append(answer.Objects, page.objects[i])
			}
		}
	}
	if err := p.batch.Reads.Check(); err != nil {
		return err
	}
	if answer.UpTo == (replica.Key{}) && len(page.entries) > 0 {
		p.notice(NoticeScanned, "")
	}
	if m.WithObjects {
		p.notice(NoticeRebuildSource, "")
	}
	switch {
	case !m.SavesCursor:
	case answer.UpTo == replica.Key{}:
		p.trees.SaveCursor(replica.ScanCursor{})
	default:
		p.trees.SaveCursor(replica.ScanCursor{Class: m.Class, After: m.After})
	}
	p.answerAfterAll(answer)
	return nil
}

// versionPageTask is the task that reads the records for one ScanVersions.
type versionPageTask struct {
	lower, upper         []byte
	entriesMax, bytesMax int
	// withObjects is true if the objects are wanted, and all records so far are whole objects.
	withObjects bool

	entries []replica.Entry // Entry.Leaf is not set
	objects [][]byte        // the record of each entry, if withObjects is true
	decoded causal.Object   // memory for checking the records
	bytes   int
	hasMore bool
	err     error
}

func (p *partition) newVersionPageTask(m replica.ScanVersions) *versionPageTask {
	page := &versionPageTask{entriesMax: p.batch.Limit(0), bytesMax: p.x.config.AnswerBytes, withObjects: m.WithObjects}
	page.lower, page.upper = p.batch.After(m.After != replica.Key{}, m.After)
	if m.UpTo != (replica.Key{}) {
		page.upper = storage.Successor(records.DataKey(p.id, m.UpTo))
	}
	return page
}

func (page *versionPageTask) run(engine storage.Reader) []storage.Table {
	if bytes.Compare(page.lower, page.upper) >= 0 {
		return nil
	}
	page.err = engine.Scan(page.lower, page.upper, func(key, record []byte) bool {
		if len(page.entries) == page.entriesMax || page.bytes > page.bytesMax {
			page.hasMore = true
			return false
		}
		k, err := records.ParseDataKey(key)
		if err != nil {
			return true // no request can ask for a malformed key
		}
		page.bytes += len(k.Key) + len(record)
		page.entries = append(page.entries, replica.Entry{Key: k, Version: digestOf(record)})
		if page.withObjects {
			page.addObject(record)
		}
		return true
	})
	return nil
}

// addObject adds a record to the page. If it is corrupt or has large values, the page gets no objects
// at all. They are then fetched, which reports the corruption, and keeps them in key order.
func (page *versionPageTask) addObject(record []byte) {
	var err error
	page.decoded, err = causal.DecodeObjectOver(record, page.decoded)
	page.withObjects = err == nil && !records.HasApart(page.decoded)
	page.objects = append(page.objects, bytes.Clone(record))
}

// digestOf returns the causal.Object.Digest of a record, or 0 if the record is corrupt.
func digestOf(record []byte) uint64 {
	if summary, ok := causal.Peek(record); ok {
		return summary.Digest
	}
	o, err := causal.DecodeObject(record)
	if err != nil {
		return 0
	}
	return o.Digest()
}
