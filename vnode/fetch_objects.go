package vnode

import (
	"errors"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// fetch answers with objects and their values. A background task reads them, so that rebuilding
// another member neither delays this member's clients nor evicts their records from the cache.
func (p *partition) fetch(from ring.MemberID, m replica.Fetch) error {
	p.extendSession(from)
	list, err := await(p, func() *fetchObjectsTask {
		return &fetchObjectsTask{id: p.id, keys: m.Keys, bytesMax: p.x.config.AnswerBytes}
	})
	if err != nil {
		return err
	}
	if list.err != nil {
		return list.err
	}
	for i, encoded := range list.objects {
		if encoded == nil {
			p.batch.PrefetchWhole(m.Keys[i])
		}
	}
	if err := p.batch.Reads.Check(); err != nil {
		return err
	}
	var answer replica.FetchAnswer
	size := 0
	for i, encoded := range list.objects {
		if encoded == nil {
			if encoded, err = p.loadEncoded(m.Keys[i]); err != nil {
				return err
			}
		}
		size += len(encoded)
		if size > p.x.config.AnswerBytes && len(answer.Objects) > 0 {
			break
		}
		answer.Objects = append(answer.Objects, encoded)
	}
	p.answerAfterAll(answer)
	return nil
}

// loadEncoded returns the encoding of a whole object, or nil if there is none.
func (p *partition) loadEncoded(k replica.Key) ([]byte, error) {
	s, err := p.batch.Load(k)
	if err != nil {
		return nil, err
	}
	_, encoded, err := p.batch.Whole(s)
	return encoded, err
}

// fetchObjectsTask is the task that reads the objects for one Fetch.
type fetchObjectsTask struct {
	id       ring.PartitionID
	keys     []replica.Key
	bytesMax int

	// objects holds the encoded object of each key, or nil if it seems missing or corrupt. The executor
	// must check such a key again, because the task may have raced with a write.
	objects [][]byte
	err     error
}

func (list *fetchObjectsTask) run(engine storage.Reader) []storage.Table {
	size := 0
	for _, k := range list.keys {
		encoded, err := list.read(engine, k)
		if err != nil && !errors.Is(err, storage.ErrNotFound) && !records.IsCorrupt(err) {
			list.err = err
			break
		}
		list.objects = append(list.objects, encoded)
		size += len(encoded)
		if size >= list.bytesMax {
			break
		}
	}
	return nil
}

func (list *fetchObjectsTask) read(engine storage.Reader, k replica.Key) ([]byte, error) {
	record, err := engine.Get(records.DataKey(list.id, k))
	if err != nil {
		return nil, err
	}
	o, err := causal.DecodeObject(record)
	if err != nil {
		return nil, err
	}
	if !records.HasApart(o) {
		return record, nil
	}
	if o, err = records.ReadValues(engine, list.id, k, o); err != nil {
		return nil, err
	}
	return causal.AppendObject(nil, o), nil
}
