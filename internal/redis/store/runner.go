package store

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/redis/paged"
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
	if group.IsNotice(m.Body) {
		s.receiveNotice(m.Body, reply)
		return
	}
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
	// hasPages says that last has pages, so that a round may block.
	hasPages bool
	pages    pages
	memory   loan
	peeking  alarm

	// These describe the present run.
	arrivals []*arrival
	deadline time.Time
	// isConfirmed says that a majority has returned last during the run.
	isConfirmed bool
	// noRoom is the error with which full disks have refused a round, or nil.
	noRoom error
	// before is the version with which the last round began.
	before causal.Ballot
}

func startRunner(l lane[*arrival]) {
	(&runner{lane: l, memory: loanFrom(l.runnersMemory), pages: pages{store: l.Store, id: l.id}, peeking: alarm{loop: l.loop}}).next()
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
	r.deadline, r.isConfirmed, r.noRoom = clock.Now().Add(group.WriteWithin), false, nil // before a round judges the age of the batches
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
	r.last, r.hasGuess, r.group, r.groupBytes, r.hasPages = s, true, nil, len(s.value), group.HasPages(s.value)
	r.beginRound()
}

func (r *runner) beginRound() {
	effort := 0
	for _, a := range r.arrivals {
		for i := range a.batch.Steps {
			effort += effortOf(&a.batch.Steps[i], r.groupBytes)
		}
	}
	if effort > loopEffortMax || r.hasPages {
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
		r.failRound(err)
	case round.NeedsSettling():
		r.spawn(func() { r.settle(round) })
	case round.HasChanged():
		r.member.BeginLead(r.writeOf(round), r.deadline, r.afterWrite)
	case r.isConfirmed:
		r.end(nil)
	default:
		r.readLatest(true)
	}
}

// failRound ends the run, unless another round may succeed: with a later state, or without the steps that add data.
func (r *runner) failRound(err error) {
	switch {
	case err == error(errPageMissing) && !r.isConfirmed:
		r.readLatest(false)
	case replica.ReasonOf(err) == replica.ReasonDiskFull && !txn.MayBeApplied(err) && r.noRoom == nil && r.speaksForMajority():
		r.noRoom = err
		r.readLatest(false)
	default:
		r.end(err)
	}
}

// speaksForMajority reports whether the owners that senders ask after this one are no majority. Otherwise these may have room.
func (r *runner) speaksForMajority() bool {
	owners := ownersOf(r.member.State(), r.id)
	return slices.Index(owners, r.member.ID()) >= (len(owners)-1)/2
}

// settle stores the new pages of a round, and then the group.
func (r *runner) settle(round *group.Round) {
	r.pages.until, r.pages.last, r.pages.contentType = r.deadline, paged.PageID{Writer: rand.Uint64()}, contentTypeFor(round.OnlyRemoves())
	if err := round.Settle(r.pages.await); err != nil && !mayStayUnsettled(err, round.OnlyRemoves()) {
		r.failRound(err)
		return
	}
	r.renewDeadline()
	r.member.BeginLead(r.writeOf(round), r.deadline, r.afterWrite)
}

// renewDeadline gives the write of a round its whole time after slow pages. That is safe while all batches could still enter a new
// round, which would get the same deadline.
func (r *runner) renewDeadline() {
	renewed := clock.Now().Add(group.WriteWithin)
	now := r.member.TimeOfDay()
	isOld := func(a *arrival) bool { return now.Latest.Sub(time.UnixMilli(a.batch.SentAt)) > batchTimeMax }
	if now.Known() && !slices.ContainsFunc(r.arrivals, isOld) {
		r.deadline = renewed
	}
}

// mayStayUnsettled reports whether changes go on without the pages that have failed. On a full disk, that is the way to make room.
func mayStayUnsettled(err error, onlyRemoves bool) bool {
	return onlyRemoves && replica.ReasonOf(err) == replica.ReasonDiskFull
}

// loadFor is how long a round waits for pages. A command that needs more becomes a transaction, and so holds up no other key.
const loadFor = time.Second

func (r *runner) execute() (_ *group.Round, err error) {
	defer paged.Catch(&err)
	if !clock.Now().Before(r.deadline) {
		return nil, errBusy
	}
	if r.group == nil {
		if r.group, err = r.last.decode(r.id, &r.pages); err != nil {
			return nil, err
		}
	}
	world, err := r.world()
	if err != nil {
		return nil, err
	}
	round := group.NewRound(r.id, r.group, world)
	round.NoRoom, r.before = r.noRoom, r.last.version()
	if r.pages.until = r.deadline; r.hasPages {
		memory := loanFrom(r.callsMemory)
		round.BeforeStep = memory.beginStep
		r.pages.until, r.pages.memory, r.pages.counted = clock.Now().Add(loadFor), &memory, nil
		defer func() {
			r.pages.memory = nil
			memory.Release()
		}()
	}
	for _, a := range r.arrivals {
		a.answer, a.refusal = round.Execute(&a.batch)
	}
	return round, nil
}

func (r *runner) afterWrite(written quorum.Result, err error) {
	r.last = stored{context: written.Context}
	switch {
	case err == nil:
		r.end(nil)
	case replica.KindOf(err) == replica.KindPrecondition && !txn.MayBeApplied(err): // another runner has come in between
		r.readLatest(false)
	default:
		r.failRound(err)
	}
}

// readLatest reads the group from a majority, and makes another round. If the last round has changed nothing and has begun with
// the same state, it ends the run instead.
func (r *runner) readLatest(isUnchanged bool) {
	r.loop.readSoon(Read{Key: r.id.Key(), Deadline: r.deadline, Done: func(found quorum.Result, err error) {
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
	r.afterWaking(err, func() {
		if err != nil {
			r.hasGuess = false
		}
		for _, a := range r.arrivals {
			a.done(a.answer, cmp.Or(err, a.refusal))
		}
		r.next()
	})
}

// contentTypeFor returns the content type of a root or a page, which says whether it may use the disks' reserve for deletions.
func contentTypeFor(mayUseReserve bool) string {
	if mayUseReserve {
		return replica.RemainderType
	}
	return ""
}

// writeOf returns the write that stores the group after a round, unless its key has changed.
func (r *runner) writeOf(round *group.Round) replica.Write {
	w := replica.Write{
		Key: r.id.Key(), Value: r.group.Encode(), Expiry: r.group.ExpiresAt(), ContentType: contentTypeFor(round.OnlyRemoves()), Request: newRequestID(),
		Context: r.last.context, IfMatch: !r.last.context.Empty(), IfAbsent: r.last.context.Empty(),
	}
	if !r.group.IsSettled() {
		w.Meta = replica.UnsettledGroup
		if !r.group.Ledger.SpansKeys(w.Key) && r.member.State().Has(state.CapabilityWholeTransactions) {
			w.Meta = replica.LockedGroup
		}
	}
	r.counters.Writes.Add(1)
	hadPages := r.hasPages
	if r.groupBytes, r.hasPages = len(w.Value), group.HasPages(w.Value); round.IsEdited() && (hadPages || r.hasPages) {
		r.collector.note(r.id, clock.Now())
	}
	return w
}
