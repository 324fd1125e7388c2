package quorum

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// scanRead reads one page of a range from R owners of each partition. Each member gets one request
// for all its partitions. A partition's nearest owner sends objects, and the others only versions.
// If a member refuses a partition or is slow, that partition's next owner is asked.
//
// Invariant: at most R-1 owners of a partition are asked for only versions, so any R answers include
// the objects.
type scanRead struct {
	view View
	ask  replica.MemberScan

	partitions []scanQuorum // by id
	// open lists the partitions that wait for answers. Those in moved have failed because they are
	// changing owners, and wait for the next attempt.
	open, moved []ring.PartitionID
	owners      map[ring.MemberID]*scanOwner
	requests    []scanRequest // by sequence number, less one
	// pages holds the entries of the answers that count toward their partition's quorum.
	pages []replica.MemberPage
	err   *replica.Error
}

// scanQuorum counts the answers for one partition.
type scanQuorum struct {
	asked          [ring.ReplicasMax]bool // by replica slot
	need, answered int
	// outstanding counts the requests without an outcome, and late those of them older than ReadAfter.
	outstanding, late int
	lastErr           *replica.Error
	isMoving          bool
}

// scanOwner is a member, with the partitions that the current step is going to ask it for.
type scanOwner struct {
	Candidate
	objects, versions []ring.PartitionID
}

type scanRequest struct {
	partitions []ring.PartitionID // nil once the outcome is known
	due        time.Time          // zero once the request is late or has an outcome
}

// NewScan returns the op that reads one sorted page of a range from all of ask.Partitions, into
// Result.Parts. The view must come from NewView, for any of these partitions. The op asks no
// fallbacks, and fails if any partition misses its quorum.
func NewScan(v View, ask replica.MemberScan) Op {
	r := &scanRead{
		ask:        ask,
		partitions: make([]scanQuorum, v.clusterState.Ring.Partitions()),
		moved:      slices.Clone(ask.Partitions),
	}
	return follow(v, ask.Range.Type, r.newAttempt)
}

// newAttempt begins the partitions in r.moved anew, and keeps the answers for the others. Otherwise
// a scan might never finish during rebalancing.
func (r *scanRead) newAttempt(v View) Op {
	r.view = v
	r.open = r.moved
	r.moved = nil
	r.requests = nil
	r.owners = make(map[ring.MemberID]*scanOwner)
	t, _ := v.clusterState.BucketType(r.ask.Range.Type)
	for _, id := range r.open {
		r.partitions[id] = scanQuorum{need: v.Quorums.R}
		if owners := len(v.clusterState.Ring.FirstOwners(id, t.N)); owners != len(v.Owners) {
			q, err := resolveFor(owners, t, v.options)
			if err != nil {
				r.err = replica.AsError(err)
			}
			r.partitions[id].need = q.R
		}
	}
	for i := range r.pages {
		r.pages[i].Entries = slices.DeleteFunc(r.pages[i].Entries, func(e replica.ScanEntry) bool {
			return r.partitions[e.Partition].answered == 0
		})
	}
	if r.err != nil {
		return refusedOp{r.err}
	}
	return r
}

// Step implements Op.
func (r *scanRead) Step(now time.Time, e replica.Event) Effects {
	switch e := e.(type) {
	case replica.Answer:
		r.take(e.Seq, e.Message)
	case replica.Lost:
		r.take(e.Seq, nil)
	case replica.Tick:
		if len(r.open) > 0 && !r.view.Deadline.IsZero() && !now.Before(r.view.Deadline) {
			q := &r.partitions[r.open[0]]
			return ended(Result{Err: unknown(q.need, q.answered, false)})
		}
		r.markLate(now)
	}
	fx := Effects{Sends: r.askMore(now), Tick: r.view.Deadline}
	r.open = slices.DeleteFunc(r.open, r.settle)
	switch {
	case r.err != nil:
		return ended(Result{Err: r.err})
	case len(r.open) == 0 && len(r.moved) > 0:
		return r.failForMove(r.moved[0])
	case len(r.open) == 0:
		return ended(r.result())
	}
	for i := range r.requests {
		fx.Tick = earliest(fx.Tick, r.requests[i].due)
	}
	return fx
}

// take records the outcome of a request. A nil m means that the answer was lost.
func (r *scanRead) take(seq uint32, m replica.Message) {
	if seq == 0 || int(seq) > len(r.requests) {
		return
	}
	request := r.requests[seq-1]
	r.requests[seq-1] = scanRequest{}
	page, isPage := m.(replica.MemberPage)
	if !isPage {
		failure, _ := m.(replica.Failure)
		page = scanpage.RefuseAll(request.partitions, failure.Err)
	}
	refusals := make(map[ring.PartitionID]*replica.Error)
	for _, refusal := range page.Refused {
		refusals[refusal.Partition] = refusal.Err
	}
	counts := make([]bool, len(r.partitions))
	for _, id := range request.partitions {
		q := &r.partitions[id]
		q.outstanding--
		q.late -= boolToInt(request.due.IsZero())
		if err, isRefused := refusals[id]; isRefused {
			q.lastErr = cmp.Or(err, q.lastErr)
			q.isMoving = q.isMoving || isAboutOwners(err)
		} else if q.answered < q.need {
			q.answered++
			counts[id] = true
		}
	}
	if slices.Contains(counts, true) {
		page.Entries = slices.DeleteFunc(page.Entries, func(e replica.ScanEntry) bool {
			return int(e.Partition) >= len(counts) || !counts[e.Partition]
		})
		r.pages = append(r.pages, page)
	}
}

// markLate stops expecting answers to the requests that are older than ReadAfter. They still count if they come.
func (r *scanRead) markLate(now time.Time) {
	for i := range r.requests {
		request := &r.requests[i]
		if request.due.IsZero() || now.Before(request.due) {
			continue
		}
		request.due = time.Time{}
		for _, id := range request.partitions {
			r.partitions[id].late++
		}
	}
}

// askMore asks further owners of the partitions that expect too few answers.
func (r *scanRead) askMore(now time.Time) (sends []replica.Send) {
	t, _ := r.view.clusterState.BucketType(r.ask.Range.Type)
	var toAsk []*scanOwner
	for _, id := range r.open {
		q := &r.partitions[id]
		for q.answered+q.outstanding-q.late < q.need {
			owner, slot := r.nextOwner(now, q, r.view.clusterState.Ring.FirstOwners(id, t.N))
			if owner == nil {
				break
			}
			if len(owner.objects)+len(owner.versions) == 0 {
				toAsk = append(toAsk, owner)
			}
			if len(r.requests) == 0 && q.outstanding > 0 {
				owner.versions = append(owner.versions, id)
			} else {
				owner.objects = append(owner.objects, id)
			}
			q.asked[slot] = true
			q.outstanding++
		}
	}
	for _, owner := range toAsk {
		m := scanpage.Narrow(r.ask, owner.objects, owner.versions)
		owner.objects = nil
		owner.versions = nil
		r.requests = append(r.requests, scanRequest{partitions: m.Partitions, due: now.Add(r.view.ReadAfter)})
		sends = append(sends, replica.Send{Seq: uint32(len(r.requests)), To: owner.ID, Message: m})
	}
	return sends
}

// nextOwner returns the nearest of a partition's owners that has not been asked for it, or nil.
func (r *scanRead) nextOwner(now time.Time, q *scanQuorum, ids []ring.MemberID) (nearest *scanOwner, slot int) {
	for i, id := range ids {
		if q.asked[i] {
			continue
		}
		if owner := r.owner(now, id); nearest == nil || owner.isNearerThan(nearest) {
			nearest, slot = owner, i
		}
	}
	return nearest, slot
}

func (r *scanRead) owner(now time.Time, id ring.MemberID) *scanOwner {
	if owner, ok := r.owners[id]; ok {
		return owner
	}
	owner := &scanOwner{Candidate: Candidate{ID: id, Up: true, Latency: -1}} // this member comes first
	if id != r.view.Self {
		owner.Up = r.view.peers.Up(id)
		owner.Latency, _ = r.view.peers.Latency(now, id)
	}
	r.owners[id] = owner
	return owner
}

// isNearerThan orders the members in the same way for all partitions, so that few members are asked.
func (o *scanOwner) isNearerThan(other *scanOwner) bool {
	switch {
	case o.Up != other.Up:
		return o.Up
	case o.Latency != other.Latency:
		return o.Latency < other.Latency
	}
	return o.ID.Compare(other.ID) < 0
}

// settle reports whether a partition has its quorum or can't get it any more, and records a failure.
func (r *scanRead) settle(id ring.PartitionID) bool {
	q := &r.partitions[id]
	if q.answered+q.outstanding >= q.need {
		return q.answered == q.need
	}
	if err := q.failure(); q.isMoving && foundNoOwners(err) {
		r.moved = append(r.moved, id)
	} else if r.err == nil {
		r.err = err
	}
	return true
}

func (q *scanQuorum) failure() *replica.Error {
	return rangeFailure(q.need, q.answered, q.lastErr)
}

// failForMove ends the attempt, so that the ringFollower waits for the new owners of a partition.
func (r *scanRead) failForMove(id ring.PartitionID) Effects {
	fx := ended(Result{Err: r.partitions[id].failure()})
	if v, err := r.view.ofPartition(id, r.ask.Range.Type); err == nil {
		fx.failedView = &v
	}
	return fx
}

// ofPartition returns the view of the same read for another partition, without fallbacks.
func (v *View) ofPartition(id ring.PartitionID, typeName string) (View, error) {
	t, _ := v.clusterState.BucketType(typeName)
	return v.rebuilt(v.clusterState, t, id, nil)
}
