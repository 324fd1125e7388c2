package vnode

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// scanObjects answers with a page of objects and their values, in key order, for a handoff. It
// skips corrupt objects. The anti-entropy session at the end of the handoff finds those, as well as
// any writes made while the page was read.
func (p *partition) scanObjects(m replica.ScanObjects) error {
	page, err := await(p, func() *objectPageTask {
		page := &objectPageTask{id: p.id, entriesMax: p.batch.Limit(0), bytesMax: p.x.config.AnswerBytes}
		page.lower, page.upper = p.batch.After(m.Started, m.After)
		return page
	})
	if err != nil {
		return err
	}
	if page.err != nil {
		return page.err
	}
	if err := p.awaitUnread(page); err != nil {
		return err
	}
	answer := replica.ScanObjectsAnswer{Items: make([]replica.Item, 0, len(page.items)), Done: page.isLast}
	answer.Keys = int(p.trees.Keys())
	surplus := p.ownership.surplusTypes()
	for _, item := range page.items {
		answer.Last = item.Key
		if slices.Contains(surplus, item.Key.Type) {
			continue
		}
		if item.Object == nil {
			item.Object, err = p.readAgain(item.Key)
			if err != nil {
				return err
			}
		}
		if item.Object != nil {
			answer.Items = append(answer.Items, item)
		}
	}
	p.answerAfterAll(answer)
	return nil
}

// readAgain returns the encoding of a whole object, or nil if there is none. If the object is
// corrupt, readAgain reports that and returns nil too.
func (p *partition) readAgain(k replica.Key) (encoded []byte, err error) {
	encoded, err = p.loadEncoded(k)
	if records.IsCorrupt(err) {
		return nil, nil
	}
	return encoded, err
}

// objectPageTask reads a page of objects outside the executor's goroutine. It scans the records
// first, and then the separately stored large values. A record without such values is returned
// unchanged.
type objectPageTask struct {
	id                   ring.PartitionID
	lower, upper         []byte
	entriesMax, bytesMax int

	// items holds the objects read. Item.Object is nil if the record or one of its values seems corrupt
	// or missing. The executor must check such a key again, because it may have been written between
	// the scan of the records and that of the values.
	items  []replica.Item
	isLast bool
	err    error
}

// largeValueRef is a large value, stored in its own record, that an objectPageTask has to read.
type largeValueRef struct {
	key     []byte // storage key
	item    int    // index in objectPageTask.items
	object  causal.Object
	sibling *causal.Sibling // points into object
}

func (page *objectPageTask) run(engine storage.Reader) []storage.Table {
	apart, err := page.readRecords(engine)
	if err == nil && len(apart) > 0 {
		err = page.readValues(engine, apart)
	}
	page.err = err
	return nil
}

// readRecords reads records until the page is full. It returns references to their separately
// stored large values, in key order.
func (page *objectPageTask) readRecords(engine storage.Reader) (apart []largeValueRef, err error) {
	size := 0
	page.isLast = true
	scanErr := engine.Scan(page.lower, page.upper, func(key, record []byte) bool {
		if len(page.items) == page.entriesMax || size > page.bytesMax {
			page.isLast = false
			return false
		}
		var item replica.Item
		item.Key, err = records.ParseDataKey(key)
		if err != nil {
			return false
		}
		size += len(record)
		record = bytes.Clone(record)
		o, corruption := causal.DecodeObject(record)
		if corruption == nil && !records.HasApart(o) {
			item.Object = record
		}
		for i := range o.Siblings {
			if s := &o.Siblings[i]; s.Apart {
				apart = append(apart, largeValueRef{records.ValueKey(page.id, item.Key, s.Dot), len(page.items), o, s})
				size += s.ValueSize
			}
		}
		page.items = append(page.items, item)
		return true
	})
	if scanErr != nil {
		return nil, scanErr
	}
	return apart, err
}

// readValues reads the large values, and sets an item's Object once all of its values have been
// read.
func (page *objectPageTask) readValues(engine storage.Reader, apart []largeValueRef) error {
	return engine.Scan(apart[0].key, storage.Successor(apart[len(apart)-1].key), func(key, record []byte) bool {
		for bytes.Compare(apart[0].key, key) < 0 {
			apart = apart[1:] // skip a missing value
		}
		v := apart[0]
		if !bytes.Equal(v.key, key) {
			return true
		}
		apart = apart[1:]
		if value, corruption := records.Unseal(record); corruption == nil && len(value) == v.sibling.ValueSize {
			v.sibling.Apart = false
			v.sibling.Value = value
			if records.HasApart(v.object) {
				v.sibling.Value = bytes.Clone(value) // the scan reuses its buffer
			} else {
				page.items[v.item].Object = causal.AppendObject(nil, v.object)
			}
		}
		return len(apart) > 0
	})
}
