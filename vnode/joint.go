package vnode

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// The keys of a joint write (see package joint) may belong to several executors. So it visits their
// partitions one after the other, as a request, and is passed from executor to executor:
//
//  1. The first pass holds the keys (joint_hold.go). All joint writes visit the partitions in the same
//     order, so their holds can't deadlock.
//  2. The last partition decides. The coordinator writes the pending record there, and an acceptor
//     accepts. The coordinator's own decision comes later, as a replica.EndJoint.
//  3. The second pass stores the states and releases the keys, in the opposite order. If it does not end
//     in the step of the decision, that step's batch gets the decided record, with the remaining states.
//  4. The last store deletes the record.
//
// A joint write is passed on only after the batch of its step is applied. So the store's log has the
// record, the states and the deletion in this order, and a crash keeps all states or none.

// jointWrite is a member's work on one joint write. It belongs to one executor at a time.
type jointWrite struct {
	id    uint64
	epoch ring.Epoch
	// request is the message that began the present pass. Its Reply is nil once it is answered.
	request Request
	// keys is in the order of the first pass. The second pass removes keys from its end.
	keys []replica.JointState
	// held is how many keys the first pass has held.
	held int
	// isEnding is true in the second pass.
	isEnding bool
	// mayVote is true if the member votes for the states that it stores.
	mayVote   bool
	hasRecord bool
	// begun is the work of the coordinator's first pass, and nil otherwise.
	begun *jointDraft
}

// jointWrites has the joint writes that an executor has to attend to.
type jointWrites struct {
	lastID uint64
	// decided has those whose decision is in the open batch, and leaving those that it passes on.
	decided []decidedJoint
	leaving []Pass
	// restored has the decided ones from before the member's start, until the event ResumeJoints.
	restored []*jointWrite
	// stalled has those whose stores have failed. They are tried again from retryAt on.
	stalled []*jointWrite
	retryAt time.Time
}

// decidedJoint is a joint write that is decided, with the answer that says so.
type decidedJoint struct {
	joint  *jointWrite
	answer Answer
}

// Pass is a joint write on its way to the next executor.
type Pass struct {
	// To is the index of that executor.
	To    int
	joint *jointWrite
}

// Abandon returns the answer that the caller has to deliver if the next executor has stopped. It reports
// false if there is none.
func (p Pass) Abandon() (Answer, bool) {
	r := &p.joint.request
	refusal := replica.Envelope{ID: r.Envelope.ID, From: r.Envelope.To, To: r.Envelope.From}
	refusal.Message = replica.Failure{Err: errStopping}
	return Answer{Reply: r.Reply, Envelope: refusal}, r.Reply != nil
}

// ExecutorOf returns the index of the executor that takes a request, among the given number of executors.
func ExecutorOf(env *replica.Envelope, executors int) int {
	var keys []replica.JointState
	switch m := env.Message.(type) {
	case replica.BeginJoint:
		keys = m.Keys
	case replica.JointOffer:
		keys = m.States
	case replica.EndJoint:
		return int(slices.MaxFunc(m.States, byVisit(executors)).Partition) % executors
	}
	if len(keys) == 0 {
		return int(env.Partition) % executors
	}
	return int(slices.MinFunc(keys, byVisit(executors)).Partition) % executors
}

// byVisit returns the order of the first pass.
func byVisit(executors int) func(a, b replica.JointState) int {
	return func(a, b replica.JointState) int {
		return cmp.Or(cmp.Compare(int(a.Partition)%executors, int(b.Partition)%executors),
			cmp.Compare(a.Partition, b.Partition))
	}
}

func (x *Executor) inVisitOrder(keys []replica.JointState) []replica.JointState {
	sorted := slices.Clone(keys)
	slices.SortStableFunc(sorted, byVisit(x.config.Of))
	return sorted
}

// receiveJoint handles r if it is a message of a joint write, and reports whether it is.
func (x *Executor) receiveJoint(r Request) bool {
	switch m := r.Envelope.Message.(type) {
	case replica.BeginJoint:
		j := x.newJoint(r, m.Keys)
		j.begun = newJointDraft(m)
		x.visit(j)
	case replica.JointOffer:
		x.visit(x.newJoint(r, m.States))
	case replica.PendingJoint:
		if x.takesDecision(&r) {
			x.batch.Set(storage.JointKey(m.ID), encodeJoint(m))
			x.batch.AnswerAfterAll(x.answerTo(&r, replica.Committed{}))
		}
	case replica.EndJoint:
		if x.takesDecision(&r) {
			j := &jointWrite{id: m.ID, epoch: r.Envelope.Epoch, request: r, keys: x.inVisitOrder(m.States)}
			j.mayVote = m.HasVote
			j.hasRecord = true
			x.decide(j, replica.Committed{})
		}
	default:
		return false
	}
	return true
}

// takesDecision refuses r unless the executor can still write. A restart then recovers the joint write.
func (x *Executor) takesDecision(r *Request) bool {
	if x.stopped || x.hasFailed() {
		x.fail(r, errStopping)
		return false
	}
	return true
}

func (x *Executor) newJoint(r Request, keys []replica.JointState) *jointWrite {
	if x.joints.lastID == 0 {
		x.joints.lastID = x.config.Random() // far from the ids of other executors, and of earlier starts
	}
	x.joints.lastID++
	return &jointWrite{id: x.joints.lastID, epoch: r.Envelope.Epoch, request: r, keys: x.inVisitOrder(keys)}
}

// next returns the keys that j visits next, which are those of one partition.
func (j *jointWrite) next() []replica.JointState {
	if j.isEnding {
		from := len(j.keys) - 1
		for from > 0 && j.keys[from-1].Partition == j.keys[from].Partition {
			from--
		}
		return j.keys[from:]
	}
	to := j.held + 1
	for to < len(j.keys) && j.keys[to].Partition == j.keys[j.held].Partition {
		to++
	}
	return j.keys[j.held:to]
}

// visit sends j to its next partition.
func (x *Executor) visit(j *jointWrite) {
	id := j.next()[0].Partition
	if to := int(id) % x.config.Of; to != x.config.Index {
		x.joints.leaving = append(x.joints.leaving, Pass{To: to, joint: j})
		return
	}
	r := j.request
	r.Envelope.Partition = id
	r.joint = j
	x.holds.resumed = append(x.holds.resumed, r)
}

// serveJoint handles the visit of j to one partition.
func (x *Executor) serveJoint(j *jointWrite) error {
	if j.isEnding {
		return x.storeJoint(j)
	}
	return x.holdJoint(j)
}

// decide begins the second pass, and has the request answered once the decision is durable.
func (x *Executor) decide(j *jointWrite, answer replica.Message) {
	x.joints.decided = append(x.joints.decided, decidedJoint{j, x.answerTo(&j.request, answer)})
	x.beginSecondPass(j)
}

func (x *Executor) beginSecondPass(j *jointWrite) {
	j.request = Request{} // without a deadline
	j.isEnding = true
	j.begun = nil
	if len(j.keys) > 0 {
		x.visit(j)
	}
}

// recordDecisions ends a step: it adds the decided records to the batch.
func (x *Executor) recordDecisions() {
	for _, d := range x.joints.decided {
		if j := d.joint; len(j.keys) > 0 {
			j.hasRecord = true
			remaining := replica.PendingJoint{ID: j.id, Epoch: j.epoch, Offers: [][]replica.JointState{j.keys}}
			x.batch.Set(storage.JointKey(j.id), encodeJoint(remaining))
		}
		if x.hasFailed() {
			d.answer.Envelope.Message = replica.Failure{Err: errStopping}
			x.batch.Answer(d.answer)
			continue
		}
		x.batch.AnswerAfterAll(d.answer)
	}
	clear(x.joints.decided)
	x.joints.decided = x.joints.decided[:0]
}

// giveUp ends the first pass with an answer, and releases the keys that it has held.
func (x *Executor) giveUp(j *jointWrite, answer replica.Message) {
	x.batch.Answer(x.answerTo(&j.request, answer))
	j.keys = j.keys[:j.held]
	for i := range j.keys {
		j.keys[i].Object = nil
	}
	x.beginSecondPass(j)
}

// interrupt handles a visit that has failed. The second pass can't give up, so it is tried again.
func (x *Executor) interrupt(j *jointWrite, err *replica.Error) {
	switch {
	case !j.isEnding:
		x.giveUp(j, replica.Failure{Err: err})
	case !x.stopped && !x.hasFailed():
		x.joints.stalled = append(x.joints.stalled, j)
		x.joints.retryAt = x.view.Now.Add(stalledRetryAfter)
	}
}

// stalledRetryAfter is how long a joint write waits after its store has met an error of the disk.
const stalledRetryAfter = time.Second

func (x *Executor) retryStalled() {
	if len(x.joints.stalled) == 0 || x.view.Now.Before(x.joints.retryAt) {
		return
	}
	for _, j := range x.joints.stalled {
		x.visit(j)
	}
	x.joints.stalled = nil
}

// storeJoint stores the states of one partition, and releases its keys.
func (x *Executor) storeJoint(j *jointWrite) error {
	keys := j.next()
	for i := range keys {
		if keys[i].Object == nil {
			continue
		}
		if err := x.storeJointState(j, &keys[i]); err != nil {
			return err
		}
		keys[i].Object = nil // the visit may be repeated after a fetch
	}
	x.holds.release(keys[0].Partition, j.id)
	j.keys = j.keys[:len(j.keys)-len(keys)]
	if len(j.keys) > 0 {
		x.visit(j)
	} else if j.hasRecord {
		x.batch.Delete(storage.JointKey(j.id))
	}
	return nil
}

func (x *Executor) storeJointState(j *jointWrite, state *replica.JointState) error {
	x.reads.BeginReads()
	p, err := x.partition(state.Partition)
	if err != nil {
		return err
	}
	isGone := x.checkExists(state.Key.Type, j.epoch) != nil || p.view.CheckType(state.Key.Type) != nil
	if isGone || !p.ownership.role().IsOwner {
		return nil
	}
	if err := p.tryDisk(); err != nil {
		return err
	}
	if err := p.yieldIfFull(); err != nil {
		return err
	}
	s, err := p.loadBriefly(state.Key, false)
	if records.IsCorrupt(err) {
		return nil // the member restores the key from all other owners before it serves it again
	}
	if err != nil {
		return err
	}
	decided, err := x.scratch.decodeSent(state.Object)
	if err != nil {
		return err
	}
	after := p.ownerOf(s).StoreJoint(decided, j.mayVote)
	if !after.Context.Equal(s.Object.Context) || after.HasVote() != s.Object.HasVote() {
		encoded := state.Object
		if !after.HasVote() || !after.Context.Equal(decided.Context) {
			encoded = nil
		}
		if err := p.objects.save(s, after, encoded); err != nil {
			return cmp.Or(p.actOnLoss(err), errInterrupted)
		}
	}
	p.unsettled.ReportJoint(state.Key)
	return nil
}
