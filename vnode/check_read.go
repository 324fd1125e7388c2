package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// checkRecords checks the checksums of a page of records, and of their large values. It reports
// corrupt and missing ones. It also reports whether the page has a key of a type with indexes.
func (p *partition) checkRecords(m replica.CheckTree) (answer replica.CheckAnswer, isIndexed bool, _ error) {
	page, err := await(p, func() *objectPageTask {
		page := &objectPageTask{id: p.id, entriesMax: m.Limit, bytesMax: p.x.config.AnswerBytes}
		page.lower, page.upper = p.batch.After(m.Started, m.After)
		return page
	})
	if err != nil {
		return answer, false, err
	}
	answer = replica.CheckAnswer{Checked: len(page.items), Done: page.isLast}
	if page.err != nil {
		return answer, false, page.err
	}
	if err := p.awaitUnread(page); err != nil {
		return answer, false, err
	}
	for _, item := range page.items {
		answer.Last = item.Key
		isIndexed = isIndexed || p.indexes.Covers(item.Key.Type)
		answer.Bytes += len(item.Key.Key) + len(item.Object)
		if item.Object != nil {
			continue
		}
		// The background read may have raced with a write of the key, so read the key again before counting
		// it as corrupt.
		if _, err := p.batch.LoadWhole(item.Key); records.IsCorrupt(err) {
			answer.Corrupt++
		} else if err != nil {
			return answer, false, err
		}
	}
	return answer, isIndexed, nil
}

// lookupBytes estimates the bytes that the engine reads to look up one record: one block.
const lookupBytes = 4 << 10

// limitLeaves returns the leaf at which a check must end in order to cover about m.Limit entries,
// and the number of entries covered.
func (p *partition) limitLeaves(m replica.CheckHashes) (to uint32, entries int, err error) {
	to = m.Range.To
	lastLeaf := m.Range.From
	lower, upper := storage.TreeRange(uint32(p.id), uint8(m.Class), m.Range.From, m.Range.To)
	err = p.batch.Scan(lower, upper, func(key, _ []byte) bool {
		_, _, leaf, err := storage.ParseTreeKey(key)
		if err != nil {
			return true // skip the malformed entry, which checkHashes will remove
		}
		if entries >= m.Limit && leaf > lastLeaf {
			to = leaf
			return false
		}
		entries++
		lastLeaf = leaf
		return true
	})
	return to, entries, err
}
