package vnode

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A move or a rebuild sends small messages, as slowly as its throttle or its link demands. The store
// needs large ones for its tables (see table.go). So the executor *gathers* the messages of a run (see
// replica.Transfer.Run) before it looks at them. The vnode then checks and handles one large message,
// as if the sender had sent that in place of the last.

// MemoryLimit counts bytes that are kept in memory. It is safe for concurrent use.
type MemoryLimit interface {
	// Take counts the bytes until Release, unless the limit is full. It reports whether it has counted them.
	Take(bytes int64) bool
	Release(bytes int64)
}

const (
	// itemBytes is the memory of a gathered item, apart from its key and its object.
	itemBytes = 128
	// gatheredFor is how long the items of a run are kept after its last message. It is longer than the
	// pause between two messages at the lowest transfer_rate.
	gatheredFor = 10 * time.Minute
)

type runID struct {
	partition ring.PartitionID
	from      ring.MemberID
	number    uint64
}

// gatheredRun has the items of a run that are not merged yet.
type gatheredRun struct {
	items []replica.Item
	bytes int64  // what the items count in Config.Gathered
	move  uint64 // replica.Transfer.Move of the run's messages
	until time.Time
}

// transferBuffer holds the runs of an executor's partitions.
type transferBuffer struct {
	runs   map[runID]*gatheredRun
	memory MemoryLimit
}

// receive handles a request that has just arrived.
func (x *Executor) receive(r Request) {
	r.lastHold = x.holds.last
	if x.receiveJoint(r) {
		return
	}
	m, isTransfer := r.Envelope.Message.(replica.Transfer)
	if !isTransfer || m.Run == 0 {
		x.request(r)
		return
	}
	id := runID{partition: r.Envelope.Partition, from: r.Envelope.From, number: m.Run}
	run := x.gatherer.add(id, m, x.view.Now)
	if !x.mayGather(m) || !x.gatherer.reserve(run, m.Items) {
		r.Envelope.Message = x.gatherer.take(id)
		x.request(r)
		return
	}
	if p := x.partitions[id.partition]; p != nil {
		p.extendSession(id.from)
	}
	x.batch.Answer(x.answerTo(&r, replica.TransferAnswer{}))
}

// mayGather reports whether m may wait for a table. Otherwise it is handled at once, with the earlier
// messages of its run, so that the sender learns of a refusal before it sends more.
func (x *Executor) mayGather(m replica.Transfer) bool {
	canStore := !x.stopped && !x.hasFailed() && x.view.CheckSpace(false) == nil
	return m.More && canStore && !x.hasIndexed(m.Items)
}

// reserve counts the memory of items, which have been added to run. It reports false if there is none.
func (g *transferBuffer) reserve(run *gatheredRun, items []replica.Item) bool {
	if g.memory == nil {
		return true
	}
	bytes := int64(sizeOfItems(items) + len(items)*itemBytes)
	if !g.memory.Take(bytes) {
		return false
	}
	run.bytes += bytes
	return true
}

func (g *transferBuffer) add(id runID, m replica.Transfer, now time.Time) *gatheredRun {
	run := g.runs[id]
	if run == nil {
		run = new(gatheredRun)
		g.runs[id] = run
	}
	run.items = append(run.items, m.Items...)
	run.move = cmp.Or(m.Move, run.move)
	run.until = now.Add(gatheredFor)
	return run
}

// take removes a run, and returns its items as one message, in key order.
func (g *transferBuffer) take(id runID) replica.Transfer {
	run := g.runs[id]
	g.remove(id)
	byKey := func(a, b replica.Item) int { return a.Key.Compare(b.Key) }
	if !slices.IsSortedFunc(run.items, byKey) {
		slices.SortStableFunc(run.items, byKey)
	}
	return replica.Transfer{Items: run.items, Move: run.move}
}

func (g *transferBuffer) remove(id runID) {
	if bytes := g.runs[id].bytes; bytes > 0 {
		g.memory.Release(bytes)
	}
	delete(g.runs, id)
}

// expire removes the runs whose senders have given up.
func (g *transferBuffer) expire(now time.Time) {
	for id, run := range g.runs {
		if now.After(run.until) {
			g.remove(id)
		}
	}
}
