package store

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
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
type runner struct {
	*Store
	id group.ID
	// last is the state that the next round begins with, and group is its content. It is a guess, until the round is stored.
	last   stored
	group  *group.Group // nil if there is no guess
	memory loan
}

func (s *Store) runFor(id group.ID) {
	r := runner{Store: s, id: id, memory: loanFrom(s.runnersMemory)}
	defer r.memory.Release()
	for arrivals := s.incoming.take(id); len(arrivals) > 0; arrivals = s.incoming.take(id) {
		r.memory.forBatches = 0
		for _, a := range arrivals {
			r.memory.forBatches += a.bytes
		}
		err := r.run(arrivals)
		if err != nil {
			r.group = nil
		}
		for _, a := range arrivals {
			a.done(a.answer, cmp.Or(err, a.refusal))
		}
	}
}

// run executes the batches, and repeats that until no other runner has come in between.
func (r *runner) run(arrivals []*arrival) error {
	deadline := clock.Now().Add(group.WriteWithin) // before a round judges the age of the batches
	if r.group == nil {
		if err := r.guess(deadline); err != nil {
			return err
		}
	}
	for isConfirmed := false; clock.Now().Before(deadline); isConfirmed = true {
		world, err := r.world()
		if err != nil {
			return err
		}
		round := group.NewRound(r.id, r.group, world)
		for _, a := range arrivals {
			a.answer, a.refusal = round.Execute(&a.batch)
		}
		if round.HasChanged() {
			if err := r.write(round, deadline); replica.KindOf(err) != replica.KindPrecondition || mayBeApplied(err) {
				return err
			}
		} else if isConfirmed {
			return nil
		}
		found, err := r.member.Read(replica.Get{Key: keyOf(r.id), Options: until(deadline)})
		latest := storedIn(found.Object)
		if err != nil || !round.HasChanged() && latest.version() == r.last.version() {
			return err
		}
		if err := r.adopt(latest); err != nil {
			return err
		}
	}
	return errBusy
}

// guess takes the state of this member's own vnode. That is nearly always the latest one, and costs no message.
func (r *runner) guess(deadline time.Time) error {
	if err := r.prepare(deadline); err != nil {
		return err
	}
	own, err := r.member.Peek(keyOf(r.id), deadline)
	if err != nil {
		return err
	}
	if !own.LiveAt(r.member.TimeOfDay().Earliest.UnixMilli()) {
		own = causal.Object{}
	}
	return r.adopt(storedIn(own))
}

func (r *runner) adopt(s stored) (err error) {
	const copies = 3 // as it was read, decoded, and as it is written
	r.memory.Release()
	if err := r.memory.raise(copies * len(s.value)); err != nil {
		return err
	}
	r.last = s
	r.group, err = s.decode(r.id)
	return err
}

// write stores the group, unless its key has changed.
func (r *runner) write(round *group.Round, deadline time.Time) error {
	w := replica.Write{
		Key: keyOf(r.id), Value: r.group.Encode(), Expiry: r.group.ExpiresAt(), Request: newRequestID(),
		Context: r.last.context, IfMatch: !r.last.context.Empty(), IfAbsent: r.last.context.Empty(),
	}
	if round.OnlyRemoves() {
		w.ContentType = replica.RemainderType
	}
	if !r.group.IsSettled() {
		w.Meta = replica.UnsettledGroup
	}
	r.counters.Writes.Add(1)
	written, err := r.member.Lead(w, deadline)
	r.last = stored{context: written.Context}
	return err
}
