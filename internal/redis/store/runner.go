package store

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/txn"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// An arrival is a batch that waits at a runner.
type arrival struct {
	batch group.Batch
	// bytes is what the batch holds of the runners' memory.
	bytes int64
	// done is called once, and does not block.
	done func(group.Answer, error)

	// These are the outcome in the present round.
	answer  group.Answer
	refusal error
}

// Receive executes a batch that another member has forwarded. It calls reply once, and does not block.
func (s *Store) Receive(m replica.RedisBatch, reply func(replica.RedisAnswer, error)) {
	if !s.calls.Enter() {
		reply(replica.RedisAnswer{}, errStopping)
		return
	}
	defer s.calls.Leave()
	memory := loanFrom(s.runnersMemory)
	const copies = 2 // as it has come, and decoded
	a := &arrival{bytes: copies * int64(len(m.Body)), done: func(answer group.Answer, err error) {
		memory.Release()
		reply(replica.RedisAnswer{Body: answer.Encode()}, err)
	}}
	err := memory.raise(int(a.bytes))
	if err == nil {
		a.batch, err = group.DecodeBatch(m.Body)
	}
	if err != nil {
		a.done(group.Answer{}, err)
		return
	}
	s.incoming.add(a.batch.Group, a)
}

// A runner executes the batches of one group, for as long as some wait. Other members may do the same.
//
// A *run* takes all batches that wait. It makes rounds until one is stored, or confirmed by a read. The methods below follow a run
// from its beginning. Each ends by passing the runner on, so one goroutine at a time has it.
type runner struct {
	lane[*arrival]
	// last is the state that the next round begins with. It is a guess, until the round is stored or confirmed.
	last     stored
	hasGuess bool
	// group is the content of last, or nil if that is not decoded yet. It is encoded in groupBytes.
	group      *group.Group
	groupBytes int
	memory     loan
	peeking    alarm

	// These describe the present run.
	arrivals []*arrival
	deadline time.Time
	// isConfirmed says that a majority has returned last during the run.
	isConfirmed bool
}

func startRunner(l lane[*arrival]) {
	(&runner{lane: l, memory: loanFrom(l.runnersMemory), peeking: alarm{loop: l.loop}}).next()
}

// next begins a run.
func (r *runner) next() {
	if r.arrivals = r.takeWaiting(); len(r.arrivals) == 0 {
		r.memory.Release()
		r.leave()
		return
	}
	r.memory.forBatches = 0
	for _, a := range r.arrivals {
		r.memory.forBatches += a.bytes
	}
	r.deadline, r.isConfirmed = clock.Now().Add(group.WriteWithin), false // before a round judges the age of the batches
	switch {
	case r.hasGuess:
		r.beginRound()
	case r.isPrepared():
		r.guess()
	default:
		r.spawn(func() {
			if err := r.prepare(r.deadline); err != nil {
				r.end(err)
				return
			}
			r.loop.do(r.guess)
		})
	}
}

// guess takes the state of this member's own vnode. That is nearly always the latest one, and costs no message.
func (r *runner) guess() {
	isLate := false
	r.peeking.set(clock.Now(), r.deadline, func() {
		isLate = true
		r.end(replica.Errorf(replica.KindUnavailable, "the disk of member %s does not answer", r.member.State().NameOf(r.member.ID())))
	})
	r.member.BeginPeek(r.id.Key(), r.deadline, func(own causal.Object, err error) {
		r.loop.do(func() {
			if isLate {
				return
			}
			if r.peeking.stop(); !own.LiveAt(r.member.TimeOfDay().Earliest.UnixMilli()) {
				own = causal.Object{}
			}
			r.adopt(storedIn(own), err)
		})
	})
}

// adopt begins a round with the state that was read, unless the read has failed.
func (r *runner) adopt(s stored, err error) {
	const copies = 3 // as it was read, decoded, and as it is written
	if r.memory.Release(); err == nil {
		err = r.memory.raise(copies * len(s.value))
	}
	if err != nil {
		r.end(err)
		return
	}
	r.last, r.hasGuess, r.group, r.groupBytes = s, true, nil, len(s.value)
	r.beginRound()
}

func (r *runner) beginRound() {
	effort := 0
	for _, a := range r.arrivals {
		for i := range a.batch.Steps {
			effort += effortOf(&a.batch.Steps[i], r.groupBytes)
		}
	}
	if effort > loopEffortMax {
		r.spawn(r.makeRound)
	} else {
		r.makeRound()
	}
}

// makeRound executes the batches, and has the result stored or confirmed. It may run outside the loop.
func (r *runner) makeRound() {
	round, err := r.execute()
	switch {
	case err != nil:
		r.end(err)
	case round.HasChanged():
		r.member.BeginLead(r.writeOf(round), r.deadline, r.afterWrite)
	case r.isConfirmed:
		r.end(nil)
	default:
		r.readLatest(true)
	}
}

func (r *runner) execute() (_ *group.Round, err error) {
	if !clock.Now().Before(r.deadline) {
		return nil, errBusy
	}
	if r.group == nil {
		if r.group, err = r.last.decode(r.id); err != nil {
			return nil, err
		}
	}
	world, err := r.world()
	if err != nil {
		return nil, err
	}
	round := group.NewRound(r.id, r.group, world)
	for _, a := range r.arrivals {
		a.answer, a.refusal = round.Execute(&a.batch)
	}
	return round, nil
}

func (r *runner) afterWrite(written quorum.Result, err error) {
	r.last = stored{context: written.Context}
	if replica.KindOf(err) == replica.KindPrecondition && !txn.MayBeApplied(err) { // another runner has come in between
		r.readLatest(false)
		return
	}
	r.end(err)
}

// readLatest reads the group from a majority, and makes another round. If the last round has changed nothing and has begun with
// the same state, it ends the run instead.
func (r *runner) readLatest(isUnchanged bool) {
	r.loop.readSoon(Read{r.id.Key(), r.deadline, func(found quorum.Result, err error) {
		latest := storedIn(found.Object)
		if err == nil && isUnchanged && latest.version() == r.last.version() {
			r.end(nil)
			return
		}
		r.isConfirmed = true
		r.loop.do(func() { r.adopt(latest, err) })
	}})
}

// end answers the batches, and goes on with the next run. It may be called from any goroutine.
func (r *runner) end(err error) {
	r.loop.do(func() {
		if err != nil {
			r.hasGuess = false
		}
		for _, a := range r.arrivals {
			a.done(a.answer, cmp.Or(err, a.refusal))
		}
		r.next()
	})
}

// writeOf returns the write that stores the group after a round, unless its key has changed.
func (r *runner) writeOf(round *group.Round) replica.Write {
	w := replica.Write{
		Key: r.id.Key(), Value: r.group.Encode(), Expiry: r.group.ExpiresAt(), Request: newRequestID(),
		Context: r.last.context, IfMatch: !r.last.context.Empty(), IfAbsent: r.last.context.Empty(),
	}
	if round.OnlyRemoves() {
		w.ContentType = replica.RemainderType
	}
	if !r.group.IsSettled() {
		w.Meta = replica.UnsettledGroup
	}
	r.counters.Writes.Add(1)
	r.groupBytes = len(w.Value)
	return w
}
