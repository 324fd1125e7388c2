package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/scan"
)

// readRange answers with a page of this partition's records.
func (p *partition) readRange(m replica.Range) error {
	if err := p.absence.verifyIf(m.Verified, replica.Key{Type: m.Type, Bucket: m.Bucket}); err != nil {
		return err
	}
	answer, err := scan.Vnode{Batch: p.batch, Indexes: p.indexes}.Range(m)
	answer.Seen = p.history.Seen()
	answer.Imported = p.history.Imported().Of(m.Type).Writes
	return p.respond(answer, err)
}

// list answers with a page of keys, buckets, or CRDT objects.
func (p *partition) list(m replica.List) error {
	m.Limit = p.batch.Limit(m.Limit)
	if m.InTransactions {
		return p.respond(p.unsettled.Find(m.Type))
	}
	t, err := awaitAs(p.x, Fetch{IsScan: true}, func() *listTask {
		clock := p.x.expiryClock()
		return &listTask{request: m, lister: scan.Lister{
			Partition:      uint32(p.id),
			BucketType:     p.view.Types[m.Type],
			ExpiredBy:      clock.reached,
			MayHaveExpired: clock.mayHaveExpired,
		}}
	})
	if err != nil {
		return err
	}
	return p.respond(t.answer, t.err)
}

// listTask reads the page for one List request, outside the executor's goroutine. Each seek depends
// on the previous result, so prefetching would need a separate round of disk reads for each bucket.
type listTask struct {
	request replica.List
	lister  scan.Lister

	answer replica.ListAnswer
	err    error
}

func (t *listTask) run(engine storage.Reader) []storage.Table {
	t.answer, t.err = t.lister.List(engine, t.request)
	return nil
}
