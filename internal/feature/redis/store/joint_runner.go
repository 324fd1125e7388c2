package store

import (
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/txn/queue"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/joint"
	"github.com/ringd/ringd/replica/txn"
)

// This file is the coordinator's part of a joint write. joint_call.go describes the whole path.

const (
	// jointKeysetsMax bounds the keysets of one joint write, including those that scripts have not declared.
	jointKeysetsMax = 2 * jointKeysMax
	// jointTries is how often batches are executed before their calls are returned. jointRetryAfter lets the
	// write that has got in their way reach the coordinator.
	jointTries      = 3
	jointRetryAfter = time.Millisecond
	// A runner that has lost lostWritesMax writes in a row asks the coordinator to leave its keyset alone
	// for yieldFor. A runner needs a read and a write to get in, so steady joint writes would starve it.
	lostWritesMax = 2
	yieldFor      = time.Second
)

// A jointPlace is a batch's place in the coordinator's queue.
type jointPlace = queue.Request[keyset.ID, *incomingBatch]

// run has a batch executed at this member. It does not block.
func (s *Store) run(a *incomingBatch) {
	id := a.batch.Keyset
	switch {
	case !a.batch.IsJoint:
		s.incoming.add(id, a)
	case len(a.batch.Steps) > 0:
		s.spawn(func() { s.coordinate(a) })
	default:
		s.yield(id)
		a.done(keyset.BatchResult{}, nil)
	}
}

// yield keeps a keyset out of joint writes for yieldFor.
func (s *Store) yield(id keyset.ID) {
	if _, isYielded := s.yielded.LoadOrStore(id, nil); !isYielded {
		time.AfterFunc(yieldFor, func() { s.yielded.Delete(id) })
	}
}

// askToYield asks the coordinator to keep the runner's keyset out of joint writes.
func (r *keysetRunner) askToYield() {
	if !r.member.State().HasJointWrites {
		return
	}
	if coordinator, ok := r.member.JointCoordinator([]replica.Key{r.id.Key()}); ok {
		r.sendBatch(coordinator, &keyset.Batch{Keyset: r.id, IsJoint: true}, func(keyset.BatchResult, error) {})
	}
}

// coordinate waits for the earlier batches on the same keysets, and answers a. The batches that have
// waited with it share its joint write.
func (s *Store) coordinate(a *incomingBatch) {
	own := &jointPlace{Keys: declaredKeysets(&a.batch), Shares: true, Item: a}
	waitsUntil := clock.Now().Add(keyset.WriteWithin)
	switch s.jointQueues.Await(own, func(queue.Status) time.Time { return waitsUntil }) {
	case queue.Left:
		a.done(keyset.BatchResult{}, txn.WithOutcome(txn.ErrBusy, own.HasLeftBatch()))
		return
	case queue.Leading:
		s.runJointly(own.Batch())
		s.jointQueues.End(own, nil, nil)
	}
	a.done(a.answer, a.refusal)
}

func declaredKeysets(b *keyset.Batch) []keyset.ID {
	ids := []keyset.ID{b.Keyset}
	for i := range b.Steps {
		c := Call{DB: b.Keyset.DB, Commands: b.Steps[i].Commands, Watches: b.Steps[i].Watches}
		c.makePlan()
		for _, key := range c.plan.keys {
			ids = append(ids, keyset.Of(key))
		}
	}
	return ids
}

// runJointly sets the answer or the refusal of each batch.
func (s *Store) runJointly(places []*jointPlace) {
	// As for a runner, the deadline is set before the batches' age is checked.
	deadline := clock.Now().Add(keyset.WriteWithin)
	var outcome jointOutcome
	for try := 1; ; try++ {
		r := &jointRun{Store: s, places: places, deadline: deadline, memory: newReservation(s.runnersMemory)}
		outcome = r.try()
		r.memory.Release()
		if outcome == jointAnswered {
			return
		}
		if outcome == jointUnsuited || try == jointTries || !s.pause(jointRetryAfter, deadline) {
			break
		}
	}
	for _, p := range places {
		p.Item.answer = p.Item.batch.Returned()
		p.Item.refusal = nil
		if outcome == jointOvertaken { // the next batches would waste their tries too
			for _, id := range p.Keys {
				s.yield(id)
			}
		}
	}
}

// A jointOutcome says how a jointRun has ended.
type jointOutcome uint8

const (
	jointAnswered  jointOutcome = iota // each batch has its answer or its refusal
	jointOvertaken                     // nothing was applied, probably because of another write
	jointUnsuited                      // nothing was applied, and the calls need locks
)

// A jointRun executes some batches on the coordinator's copies of their keysets, and commits the result.
// The copies may be stale, which the conditions of the joint write detect.
type jointRun struct {
	*Store
	places   []*jointPlace
	deadline time.Time
	memory   memoryReservation
	copies   map[keyset.ID]*keysetCopy
}

// A keysetCopy is a keyset as the member's own vnode has it.
type keysetCopy struct {
	id    keyset.ID
	found storedValue
	err   error
	// keyset is nil until commands use it.
	keyset *keyset.Keyset
}

func (r *jointRun) try() jointOutcome {
	r.copies = make(map[keyset.ID]*keysetCopy, len(r.places[0].Keys))
	var declared []keyset.ID
	for _, p := range r.places {
		declared = append(declared, p.Keys...)
		r.memory.forBatches += p.Item.bytes
		if r.member.CheckQuota(p.Item.batch.Keyset.DB) != nil { // only a runner can tell which writes need quota
			return jointUnsuited
		}
	}
	r.peek(declared)
	bytes := 0
	for _, c := range r.copies {
		bytes += len(c.found.value)
	}
	if bytes > joint.BytesMax {
		return jointUnsuited
	}
	world, err := r.world()
	if err != nil {
		return jointUnsuited
	}
	span := keyset.NewSpan(world, r.load)
	calls := 0
	for _, p := range r.places {
		a := p.Item
		a.answer, a.refusal = span.Execute(&a.batch)
		for _, result := range a.answer.Results {
			if isFinal(result) {
				calls++
			}
		}
	}
	if calls == 0 || span.NeedsPages() {
		return jointUnsuited
	}
	return r.commit(span, calls)
}

// peek adds the member's own copies of some keysets to r.copies.
func (r *jointRun) peek(ids []keyset.ID) {
	peeked := make(chan *keysetCopy, len(ids))
	silent := &keysetCopy{err: errSilent}
	awaited := 0
	for _, id := range ids {
		if r.copies[id] != nil {
			continue
		}
		r.copies[id] = silent
		awaited++
		r.member.BeginPeek(id.Key(), r.deadline, func(own causal.Object, err error) {
			peeked <- &keysetCopy{id: id, found: r.storedIfLive(own), err: err}
		})
	}
	late := time.NewTimer(time.Until(r.deadline))
	defer late.Stop()
	for range awaited {
		select {
		case c := <-peeked:
			r.copies[c.id] = c
		case <-late.C:
			return
		}
	}
}

// load returns a keyset for the commands, or nil if it can't take part in the joint write.
func (r *jointRun) load(id keyset.ID) *keyset.Keyset {
	if r.copies[id] == nil { // a script has not declared it
		first := r.places[0].Item.batch.Keyset
		_, hasSameOwners := r.member.JointCoordinator([]replica.Key{first.Key(), id.Key()})
		if !hasSameOwners || len(r.copies) >= jointKeysetsMax {
			return nil
		}
		r.peek([]keyset.ID{id})
	}
	c := r.copies[id]
	_, isYielded := r.yielded.Load(id)
	if isYielded || c.err != nil || keyset.HasPages(c.found.value) || r.memory.grow(heldCopies*len(c.found.value)) != nil {
		return nil
	}
	c.keyset, c.err = c.found.decode(id, nil)
	return c.keyset
}

// commit stores the changes of a span in which the given number of calls have got their results.
func (r *jointRun) commit(span *keyset.Span, calls int) jointOutcome {
	t := &replica.Transact{ID: newRequestID()}
	var written []*keysetCopy
	for id, hasChanged := range span.Keysets() {
		c, key := r.copies[id], id.Key()
		unchanged := replica.Condition{Kind: replica.IfVersion, Version: c.found.version()}
		if c.found.context.Empty() {
			unchanged.Kind = replica.IfAbsent
		}
		t.Conditions = append(t.Conditions, replica.KeyCondition{Key: key, Condition: unchanged})
		if hasChanged {
			t.Operations = append(t.Operations, replica.Operation{Write: writeOfKeyset(key, c.keyset)})
			written = append(written, c)
		}
	}
	r.counters.Writes.Add(int64(len(written)))
	answer, err := r.member.WriteJointly(t, r.deadline)
	if err != nil {
		for _, p := range r.places {
			p.Item.refusal = err
		}
		return jointAnswered
	}
	if answer == nil || len(answer.Failed) > 0 {
		return jointOvertaken
	}
	r.counters.Joint.Add(int64(calls))
	if calls > 1 {
		r.counters.SharedCommits.Add(int64(calls))
	}
	for i, c := range written {
		change := keysetChange{id: c.id, keyset: c.keyset, before: c.found.version(), after: answer.States[i].State.Version}
		r.recount(change, r.conditionsToCount(change))
	}
	return jointAnswered
}
