package vnode

import (
	"errors"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// The checks in check.go begin with a task, which reads their page from the disk. What the executor then reads again is in
// the engine's block cache.

// checkRecords checks the checksums of a page of records, and of their large values. It reports corrupt and missing ones.
func (p *partition) checkRecords(m replica.CheckTree) (answer replica.CheckAnswer, _ error) {
	page, err := await(p, func() *objectPage {
		page := &objectPage{id: p.id, entriesMax: m.Limit, bytesMax: p.x.config.AnswerBytes}
		page.lower, page.upper = p.batch.After(m.Started, m.After)
		return page
	})
	if err != nil {
		return answer, err
	}
	answer = replica.CheckAnswer{Checked: len(page.items), Done: page.isLast}
	if page.err != nil {
		return answer, page.err
	}
	for _, item := range page.items {
		answer.Last = item.Key
		answer.Bytes += len(item.Key.Key) + len(item.Object)
		if item.Object != nil {
			continue
		}
		// The key may have been written while the task ran, so only the executor can tell whether it is corrupt.
		p.x.cache.Forget(records.DataKey(p.id, item.Key))
		if _, err := p.loadWhole(item.Key); records.IsCorrupt(err) {
			answer.Corrupt++
		} else if err != nil {
			return answer, err
		}
	}
	return answer, nil
}

// lookupBytes is about what the engine reads to look up one record: a block.
const lookupBytes = 4 << 10

// leafPage is the task that finds the leaves for one CheckSums, and reads the records of their entries.
type leafPage struct {
	id      ring.PartitionID
	request replica.CheckSums

	to    uint32 // the first leaf that the page lacks
	bytes int
	err   error
}

func (page *leafPage) run(engine storage.Reader) []storage.Table {
	m := page.request
	page.to = m.Range.To
	entries, lastLeaf := 0, m.Range.From
	lower, upper := storage.TreeRange(uint32(page.id), uint8(m.Class), m.Range.From, m.Range.To)
	err := engine.Scan(lower, upper, func(key, _ []byte) bool {
		k, _, leaf, err := storage.ParseTreeKey(key)
		if err != nil {
			return true // the executor removes the entry
		}
		if entries >= m.Limit && leaf > lastLeaf {
			page.to = leaf
			return false
		}
		entries++
		lastLeaf = leaf
		if _, err := engine.Get(records.DataKey(page.id, records.KeyOf(k))); !errors.Is(err, storage.ErrNotFound) {
			page.err = err
		}
		return page.err == nil
	})
	page.bytes = entries * lookupBytes
	page.err = errors.Join(page.err, err)
	return nil
}
