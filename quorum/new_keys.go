package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// newKeysPut carries out many puts of one partition as a single [Put], so that they share its messages and its work.
//
//  1. If the puts have the condition IfAbsent, a majority of the owners is asked which keys are
//     new. A put goes on only if all of them find its key new. This takes the place of the read
//     before a conditional write.
//  2. The coordinator's vnode takes the puts whose keys are new to it. It gives each a dot of its own.
//  3. The objects go to each other owner in one message. The owners merge them, as they merge the
//     parts of a data type. Fallbacks, copies, and the counts of acknowledgements are those of any
//     Put.
//
// A put that the batch skips has had no effect. The caller must execute it separately.
//
// A table, a batch of at least TableWritesMin puts, succeeds with W acknowledgements too. But it reports
// that only when no acknowledgement is pending, or at the deadline. Otherwise a restore would run at the
// pace of the fastest owners, and the others would fall behind until they lose messages.
type newKeysPut struct {
	view   View
	writes []replica.Write

	fan fanout // asks the owners which keys are new
	// giveUpAt is when the FindNew phase of a sloppy write is abandoned, after waiting for each owner
	// in turn. The puts then run one by one, and can read from fallbacks. Zero means never.
	giveUpAt time.Time
	// open holds the indexes of the writes that are still part of the batch.
	open []int

	put      *Put // nil while the owners are asked which keys are new
	prepared replica.Prepared
	// withheld is the result of a table that has succeeded, and waits for further acknowledgements.
	withheld *Result
}

// TableWritesMin is the number of puts from which a batch of new keys is a table. It is above the size of
// all requests of earlier releases' restores.
const TableWritesMin = 257

// NewPutOfNewKeys returns the op that executes a batch of puts, but only the puts whose keys are
// new. Result.Written says which puts were executed. There is at least one put. All are plain
// values of one bucket type in v.Partition, with the options of v and the same IfAbsent. None has a
// context, another condition, Once or Return.
//
// The op skips all puts if View.Self is not an owner or the bucket type is strict. It also skips
// them if it fails before the deadline without having written anything. The caller can then retry
// each put separately, for example at another owner.
func NewPutOfNewKeys(v View, writes []replica.Write) Op {
	n := &newKeysPut{view: v, writes: writes}
	if v.Quorums.Linearizable || !v.isUp(v.Self) {
		return n
	}
	if n.isTable() {
		n.view.SloppyAfter = 0 // a table always takes long, so a late owner needs no fallback
	}
	n.open = make([]int, len(writes))
	for i := range n.open {
		n.open[i] = i
	}
	if writes[0].IfAbsent {
		n.fan = newFanout(v, max(v.Quorums.R, len(v.Owners)/2+1))
	}
	return n
}

func (n *newKeysPut) isTable() bool { return len(n.writes) >= TableWritesMin }

// Step implements Op.
func (n *newKeysPut) Step(now time.Time, e replica.Event) Effects {
	if n.put != nil {
		return n.stepPut(now, e)
	}
	if !n.view.Deadline.IsZero() && !now.Before(n.view.Deadline) {
		return ended(Result{Err: unknown(n.fan.need, n.fan.got(), false)})
	}
	if _, isFirst := e.(replica.Begin); isFirst && n.view.Quorums.Sloppy {
		n.giveUpAt = now.Add(n.view.ReadAfter * time.Duration(len(n.view.Owners)-n.fan.need+1))
	}
	n.handleFindNew(e)
	switch {
	case len(n.open) == 0:
		return ended(n.noneWritten())
	case n.fan.enough():
		n.beginPut()
		return n.stepPut(now, replica.Begin{})
	case n.fan.cannotSucceed(), !n.giveUpAt.IsZero() && !now.Before(n.giveUpAt):
		return ended(n.noneWritten())
	}
	return n.ask(now)
}

func (n *newKeysPut) noneWritten() Result {
	return Result{Written: make([]replica.WriteResult, len(n.writes))}
}

// ask sends FindNew to as many owners as are needed.
func (n *newKeysPut) ask(now time.Time) (fx Effects) {
	n.fan.expire(now)
	var question replica.FindNew
	for i := n.fan.next(); i >= 0; i = n.fan.next() {
		if question.Keys == nil {
			question.Keys = make([]replica.Key, len(n.writes))
			for j := range n.writes {
				question.Keys[j] = n.writes[j].Key
			}
		}
		a := &n.fan.order[i]
		a.state = outstanding
		a.since = now
		a.seq = uint32(i + 1)
		fx.Sends = append(fx.Sends, replica.Send{Seq: a.seq, To: a.id, Message: question})
	}
	fx.Tick = earliest(earliest(n.view.Deadline, n.giveUpAt), n.fan.expire(now))
	return fx
}

// handleFindNew handles e if it answers a FindNew request, or reports that such a request was lost.
func (n *newKeysPut) handleFindNew(e replica.Event) {
	seq, ok := seqOf(e)
	i := n.fan.bySeq(seq)
	if !ok || i < 0 {
		return
	}
	n.fan.order[i].state = failed
	answer, _ := e.(replica.Answer)
	if m, ok := answer.Message.(replica.FindNewAnswer); ok && len(m.IsNew) == len(n.writes) {
		n.fan.order[i].state = answered
		n.open = slices.DeleteFunc(n.open, func(j int) bool { return !m.IsNew[j] })
	}
}

// beginPut creates the Put for the writes that remain in the batch.
func (n *newKeysPut) beginPut() {
	writes := n.writes
	if len(n.open) < len(writes) {
		writes = make([]replica.Write, len(n.open))
		for i, j := range n.open {
			writes[i] = n.writes[j]
		}
	}
	// The Put needs no condition, and so no read of its own. If a key has been written at the vnode
	// since the FindNew phase, the vnode skips that key.
	n.put = NewPut(n.view, replica.Write{Key: writes[0].Key})
	n.put.coordinate.NewKeys = writes
}

// stepPut steps the Put, which ignores late answers to FindNew.
func (n *newKeysPut) stepPut(now time.Time, e replica.Event) Effects {
	if a, ok := e.(replica.Answer); ok {
		if m, ok := a.Message.(replica.Prepared); ok {
			n.prepared = m
			n.put.coordinate.Write.Key = n.writes[n.open[m.Taken[0]]].Key // the key of m.Object
		}
	}
	fx := n.put.Step(now, e)
	switch r := fx.Result; {
	case r == nil:
	case r.Err == nil:
		*r = n.result(now)
	case !r.Err.MaybeApplied && r.Err.Kind != replica.KindUnknown:
		*r = n.noneWritten()
	}
	if r := fx.Result; r != nil && r.Err == nil && n.isTable() {
		n.withheld = r
		fx.Result = nil
	}
	if fx.Finished && n.withheld != nil {
		fx.Result = n.withheld
	}
	return fx
}

// result describes the puts that were acknowledged.
func (n *newKeysPut) result(now time.Time) Result {
	written := make([]replica.WriteResult, len(n.writes))
	for i, taken := range n.prepared.Taken {
		encoded := n.prepared.Object
		if i > 0 {
			encoded = n.prepared.Also[i-1].Object
		}
		o, err := causal.DecodeObject(encoded)
		if err != nil {
			failure := replica.Errorf(replica.KindInternal, "decoding the coordinating vnode's object: %v", err)
			failure.MaybeApplied = true
			return Result{Err: failure}
		}
		written[n.open[taken]] = replica.WriteResult{
			Context:  causal.Context{Seen: o.Context},
			Siblings: siblingCount(&n.view, o, now),
		}
	}
	return Result{Written: written}
}
