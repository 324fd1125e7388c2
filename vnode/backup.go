package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/tree"
)

// readObjects answers with a page of objects and their values, for a backup. It skips no key in the
// range.
func (p *partition) readObjects(m replica.ReadObjects) error {
	if m.From.Compare(m.Before) >= 0 {
		p.answerNow(replica.ScanObjectsAnswer{Done: true})
		return nil
	}
	page, err := await(p, func() *objectPageTask {
		page := &objectPageTask{id: p.id, entriesMax: p.batch.Limit(0), bytesMax: p.x.config.AnswerBytes}
		page.lower = records.DataKey(p.id, m.From)
		page.upper = records.DataKey(p.id, m.Before)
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
	answer := replica.ScanObjectsAnswer{Done: page.isLast}
	for _, item := range page.items {
		answer.Last = item.Key
		if item.Object == nil {
			item.Object, err = p.loadEncoded(item.Key)
			if err != nil {
				return err
			}
		}
		answer.Items = append(answer.Items, item) // item.Object is empty if the key has just been removed
	}
	p.answerAfterAll(answer)
	return nil
}

// readKeyLog answers with a page of the key log, in which the Merkle trees list recently changed
// keys.
func (p *partition) readKeyLog(m replica.ReadKeyLog) error {
	page, err := await(p, func() *keyLogPageTask { return &keyLogPageTask{read: p.trees.LogReader(m.Range)} })
	if err != nil {
		return err
	}
	return p.respond(page.answer, page.err)
}

// keyLogPageTask is the task that reads the entries for one ReadKeyLog.
type keyLogPageTask struct {
	read   tree.KeyLogReader
	answer replica.ReadKeyLogAnswer
	err    error
}

func (page *keyLogPageTask) run(engine storage.Reader) []storage.Table {
	page.answer, page.err = page.read(engine.Scan)
	return nil
}
