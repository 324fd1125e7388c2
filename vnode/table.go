package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Moves, rebuilds and restores send large messages whose objects are in key order. A vnode merges
// such a message like any other. Only the store treats it differently: it ingests the records as a
// table, atomically with the rest of the batch (see storage.Batch.Fill).

// isWorthATable reports whether the records of items are to be ingested. That takes at least keysMin
// items in key order, Config.TableBytes, and no secondary index.
func (p *partition) isWorthATable(items []replica.Item, keysMin int) bool {
	if p.x.config.TableBytes == 0 || len(items) < max(keysMin, 2) || p.x.hasIndexed(items) {
		return false
	}
	for i := 1; i < len(items); i++ {
		if items[i-1].Key.Compare(items[i].Key) >= 0 {
			return false
		}
	}
	return sizeOfItems(items) >= p.x.config.TableBytes && p.view.CheckSpace(false) == nil
}

// hasIndexed reports whether one of the items belongs to a bucket type with a secondary index. The entries
// of such an index can't be ingested, and nothing bounds how many of them a table would make in one step.
func (x *Executor) hasIndexed(items []replica.Item) bool {
	for i := range items {
		name := items[i].Key.Type
		isNextType := i == 0 || name != items[i-1].Key.Type
		if isNextType && len(x.view.Types[name].Indexes) > 0 {
			return true
		}
	}
	return false
}

func sizeOfItems(items []replica.Item) (bytes int) {
	for i := range items {
		bytes += len(items[i].Key.Key) + len(items[i].Object)
	}
	return bytes
}

// awaitTable ends the reads of a handler that merges items. If they are worth a table, it has a task
// write that table in advance, and marks the items' range in the open batch. It returns the items'
// objects if the task has decoded them, and otherwise nil. A handler that is rerun may leave out the
// first items, which it has merged.
func (p *partition) awaitTable(items []replica.Item, keysMin int) ([]causal.Object, error) {
	if !p.isWorthATable(items, keysMin) {
		return nil, p.batch.Reads.EndReads()
	}
	// The task must be the last thing to wait for: only the next batch can use its tables.
	if err := p.batch.Reads.Check(); err != nil {
		return nil, err
	}
	task, err := await(p, func() *tableTask {
		return &tableTask{id: p.id, inlineBytes: p.x.config.InlineBytes, items: items}
	})
	if err != nil {
		return nil, err
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return nil, err
	}
	if task.objects == nil {
		return nil, nil
	}
	p.writeAsTable(items)
	merged := len(task.items) - len(items)
	return task.objects[merged:], nil
}

// writeAsTable makes the store ingest the open batch's records and large values, from the first item's
// key to the last's.
func (p *partition) writeAsTable(items []replica.Item) {
	first, last := items[0].Key, items[len(items)-1].Key
	var objects, values storage.Range
	objects.Lower = records.DataKey(p.id, first)
	objects.Upper = storage.Successor(records.DataKey(p.id, last))
	values.Lower, _ = records.ValueRange(p.id, first)
	_, values.Upper = records.ValueRange(p.id, last)
	p.batch.Fill(objects, values)
}

// tableTask decodes the objects of a message, and has the store stage the tables that merging them
// into an empty vnode would give. If the merge gives other records, the store writes other tables.
type tableTask struct {
	id          ring.PartitionID
	inlineBytes int
	items       []replica.Item

	// objects has the object of each item. It is nil if one of them is malformed, or lacks a value.
	objects []causal.Object
}

func (t *tableTask) run(engine storage.Reader) []storage.Table {
	objects := make([]causal.Object, len(t.items))
	for i := range t.items {
		o, err := causal.DecodeObject(t.items[i].Object)
		if err != nil || records.HasApart(o) {
			return nil
		}
		objects[i] = o
	}
	t.objects = objects
	if stager, ok := engine.(storage.Stager); ok {
		return stager.Stage(t.expectedRecords())
	}
	return nil
}

// expectedRecords returns the records of the objects, and those of their large values.
func (t *tableTask) expectedRecords() (objects, values []storage.Op) {
	objects = make([]storage.Op, 0, len(t.items))
	setValue := func(key, value []byte) { values = append(values, storage.Op{Key: key, Value: value}) }
	for i, item := range t.items {
		after, outcome := causal.ReceiveWhole(causal.Object{}, nil, t.objects[i])
		if outcome == causal.Unchanged || needsNoRecord(after, nil) {
			continue
		}
		record := item.Object
		onDisk, isChanged := storeValuesApart(t.id, t.inlineBytes, records.StoredObject{Key: item.Key}, after, setValue)
		if isChanged || outcome != causal.Replaced {
			record = causal.AppendObject(nil, onDisk)
		}
		objects = append(objects, storage.Op{Key: records.DataKey(t.id, item.Key), Value: record})
	}
	return objects, values
}
