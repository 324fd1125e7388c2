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

const (
	// gatheredBytesMax bounds the items that an executor has gathered. It is enough for eight tables.
	// Above it, a message is merged at once, with the earlier ones of its run.
	gatheredBytesMax = 32 << 20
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
	bytes int
	move  uint64 // replica.Transfer.Move of the run's messages
	until time.Time
}

// transferBuffer holds the runs of an executor's partitions.
type transferBuffer struct {
	runs  map[runID]*gatheredRun
	bytes int // the sum over the runs
}

// receive handles a request that has just arrived.
func (x *Executor) receive(r Request) {
	m, isTransfer := r.Envelope.Message.(replica.Transfer)
	if !isTransfer || m.Run == 0 {
		x.request(r)
		return
	}
	id := runID{partition: r.Envelope.Partition, from: r.Envelope.From, number: m.Run}
	x.gatherer.add(id, m, x.view.Now)
	if !m.More || x.gatherer.bytes > gatheredBytesMax || x.stopped || x.hasFailed() {
		r.Envelope.Message = x.gatherer.take(id)
		x.request(r)
		return
	}
	if p := x.partitions[id.partition]; p != nil {
		p.extendSession(id.from)
	}
	x.batch.Answer(x.answerTo(&r, replica.TransferAnswer{}))
}

func (g *transferBuffer) add(id runID, m replica.Transfer, now time.Time) {
	run := g.runs[id]
	if run == nil {
		run = new(gatheredRun)
		g.runs[id] = run
	}
	bytes := sizeOfItems(m.Items)
	run.items = append(run.items, m.Items...)
	run.bytes += bytes
	run.move = cmp.Or(m.Move, run.move)
	run.until = now.Add(gatheredFor)
	g.bytes += bytes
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
	g.bytes -= g.runs[id].bytes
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
