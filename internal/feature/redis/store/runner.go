package store

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// An incomingBatch is a batch of operations that is queued for execution on this member.
type incomingBatch struct {
	batch keyset.Batch
	// bytes is the memory that the batch holds under Store.runnersMemory.
	bytes int64
	// done is called exactly once, with the batch's result. It must not block.
	done func(keyset.BatchResult, error)

	// These fields hold the result of the batch's latest execution.
	answer  keyset.BatchResult
	refusal error
}

// Receive executes a batch that another member has forwarded. It calls reply once, and does not block.
func (s *Store) Receive(m replica.RedisBatch, reply func(replica.RedisAnswer, error)) {
	if !s.calls.Enter() {
		reply(replica.RedisAnswer{}, errStopping)
		return
	}
	defer s.calls.Leave()
	if keyset.IsNotice(m.Body) {
		s.receiveNotice(m.Body, reply)
		return
	}
	memory := newReservation(s.runnersMemory)
	const copies = 2 // encoded and decoded
	a := &incomingBatch{bytes: copies * int64(len(m.Body)), done: func(answer keyset.BatchResult, err error) {
		memory.Release()
		reply(replica.RedisAnswer{Body: answer.Encode()}, err)
	}}
	err := memory.grow(int(a.bytes))
	if err == nil {
		a.batch, err = keyset.DecodeBatch(m.Body)
	}
	if err != nil {
		a.done(keyset.BatchResult{}, err)
		return
	}
	s.run(a)
}

// A keysetRunner executes the batches queued for one Redis keyset, until the queue is empty.
// Other owners may be executing batches for the same keyset concurrently.
//
// A keysetRunner works in runs. A run takes all queued batches, executes them (a round), and then
// stores the result with a conditional write or, if nothing changed, confirms it with a read. If
// the keyset turns out to be stale, the run starts another round. The methods below are in that
// order. Each ends by calling or scheduling the next, so only one goroutine uses the keysetRunner at
// a time.
type keysetRunner struct {
	queueConsumer[*incomingBatch]
	// last is the stored keyset on which batches will be executed next. It may be stale, which the
	// conditional write or the confirming read detects.
	last     storedValue
	hasGuess bool
	// keyset is the decoded form of r.last, or nil if it is not decoded yet. keysetBytes is its encoded
	// size.
	keyset      *keyset.Keyset
	keysetBytes int
	// hasPages is set if the keyset has data in separate pages, so executing commands may block to load
	// them.
	hasPages  bool
	pages     keysetPages
	memory    memoryReservation
	peekTimer loopTimer

	// The following fields belong to the batches currently being executed.
	batches  []*incomingBatch
	deadline time.Time
	// isConfirmed is set if r.last comes from a quorum read that started after the current batches were
	// dequeued.
	isConfirmed bool
	// diskFull is the error from writing the current batches if the disks were full, and nil otherwise.
	diskFull error
	// before is the keyset's version before the latest execution of batches.
	before causal.Ballot
	// lostWrites counts the writes of the current batches whose condition has failed.
	lostWrites int
}

func startRunner(l queueConsumer[*incomingBatch]) {
	r := &keysetRunner{
		queueConsumer: l,
		memory:        newReservation(l.runnersMemory),
		pages:         keysetPages{store: l.Store, id: l.id},
		peekTimer:     loopTimer{loop: l.loop},
	}
	r.next()
}

// next starts executing all queued batches, or stops the worker if there are none.
func (r *keysetRunner) next() {
	r.batches = r.takeWaiting()
	if len(r.batches) == 0 {
		r.memory.Release()
		r.leave()
		return
	}
	r.memory.forBatches = 0
	for _, a := range r.batches {
		r.memory.forBatches += a.bytes
	}
	// Set the deadline before Round.Execute checks the batches' age. That way no batch is written later
	// than BatchLife + WriteWithin after it was first sent.
	r.deadline = clock.Now().Add(keyset.WriteWithin)
	r.isConfirmed = false
	r.diskFull = nil
	r.lostWrites = 0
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

// guess reads the keyset from the local vnode, and executes the batches on that copy. The local copy
// is nearly always current, and reading it needs no network round trip.
func (r *keysetRunner) guess() {
	isLate := false
	r.peekTimer.set(clock.Now(), r.deadline, func() {
		isLate = true
		r.end(replica.Errorf(replica.KindUnavailable, "reading Redis keys: timed out waiting for the disk of member %s",
			r.member.State().NameOf(r.member.ID())))
	})
	r.member.BeginPeek(r.id.Key(), r.deadline, func(own causal.Object, err error) {
		r.loop.do(func() {
			if isLate {
				return
			}
			r.peekTimer.stop()
			r.adopt(r.storedIfLive(own), err)
		})
	})
}

// heldCopies is how often a keyset is in memory while commands change it: as read, decoded, and encoded again.
const heldCopies = 3

// adopt executes the batches on s, a freshly read copy of the keyset. If the read failed with err,
// it fails the batches instead.
func (r *keysetRunner) adopt(s storedValue, err error) {
	r.memory.Release()
	if err == nil {
		err = r.memory.grow(heldCopies * len(s.value))
	}
	if err != nil {
		r.end(err)
		return
	}
	r.last = s
	r.hasGuess = true
	r.keyset = nil
	r.keysetBytes = len(s.value)
	r.hasPages = keyset.HasPages(s.value)
	r.beginRound()
}

func (r *keysetRunner) beginRound() {
	effort := 0
	for _, a := range r.batches {
		for i := range a.batch.Steps {
			effort += effortOf(&a.batch.Steps[i], r.keysetBytes)
		}
	}
	if effort > loopEffortMax || r.hasPages {
		r.spawn(r.makeRound)
	} else {
		r.makeRound()
	}
}

// makeRound executes the batches. It then writes the keyset or, if nothing changed, confirms that
// its copy was current. It may run outside the event loop.
func (r *keysetRunner) makeRound() {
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

// failRound fails the current batches with err, unless executing them again may succeed. After a
// missing page, it retries on the latest copy of the keyset. After a full disk, it retries without
// the steps that add data.
func (r *keysetRunner) failRound(err error) {
	switch {
	case err == error(errPageMissing) && !r.isConfirmed:
		r.readLatest(false)
	case replica.ReasonOf(err) == replica.ReasonDiskFull && !txn.MayBeApplied(err) &&
		r.diskFull == nil && r.speaksForMajority():
		r.diskFull = err
		r.readLatest(false)
	default:
		r.end(err)
	}
}

// speaksForMajority reports whether a disk-full error at this member is final. Senders try the
// owners in preference order. The error is final if the owners after this member, which may still
// have space, are too few to form a majority.
func (r *keysetRunner) speaksForMajority() bool {
	owners := ownersOf(r.member.State(), r.id)
	return slices.Index(owners, r.member.ID()) >= (len(owners)-1)/2
}

// settle writes the large values that round produced to new pages, and then writes the keyset
// itself.
func (r *keysetRunner) settle(round *keyset.Round) {
	r.pages.until = r.deadline
	r.pages.last = paged.PageID{Writer: rand.Uint64()}
	r.pages.contentType = contentTypeFor(round.OnlyRemoves())
	if err := round.Settle(r.pages.await); err != nil && !mayStayUnsettled(err, round.OnlyRemoves()) {
		r.failRound(err)
		return
	}
	r.renewDeadline()
	r.member.BeginLead(r.writeOf(round), r.deadline, r.afterWrite)
}

// renewDeadline restarts the write timeout after slow page writes, unless a batch was sent more
// than batchTimeMax ago. That is safe, because a younger batch would also be accepted, and get a
// full timeout, if it arrived only now.
func (r *keysetRunner) renewDeadline() {
	renewed := clock.Now().Add(keyset.WriteWithin)
	now := r.member.TimeOfDay()
	isOld := func(a *incomingBatch) bool { return now.Latest.Sub(time.UnixMilli(a.batch.SentAt)) > batchTimeMax }
	if now.Known() && !slices.ContainsFunc(r.batches, isOld) {
		r.deadline = renewed
	}
}

// mayStayUnsettled reports whether changes may be stored inline in the keyset after writing them to
// pages failed with err. This lets deletions proceed on a full disk.
func mayStayUnsettled(err error, onlyRemoves bool) bool {
	return onlyRemoves && replica.ReasonOf(err) == replica.ReasonDiskFull
}

// loadFor is how long the execution of batches may wait for pages to load. A command that needs
// longer is retried as a transaction, so that it doesn't block the keyset's other keys.
const loadFor = time.Second

func (r *keysetRunner) execute() (_ *keyset.Round, err error) {
	defer paged.Catch(&err)
	if !clock.Now().Before(r.deadline) {
		return nil, txn.ErrBusy
	}
	if r.keyset == nil {
		r.keyset, err = r.last.decode(r.id, &r.pages)
		if err != nil {
			return nil, err
		}
	}
	world, err := r.world()
	if err != nil {
		return nil, err
	}
	round := keyset.NewRound(r.id, r.keyset, world)
	round.NoRoom = r.diskFull
	round.OverQuota = r.member.CheckQuota(r.id.DB)
	r.before = r.last.version()
	r.pages.until = r.deadline
	if r.hasPages {
		memory := newReservation(r.callsMemory)
		round.BeforeStep = memory.beginStep
		r.pages.until = clock.Now().Add(loadFor)
		r.pages.memory = &memory
		r.pages.counted = nil
		defer func() {
			r.pages.memory = nil
			memory.Release()
		}()
	}
	for _, a := range r.batches {
		a.answer, a.refusal = round.Execute(&a.batch)
	}
	return round, nil
}

func (r *keysetRunner) afterWrite(written quorum.Result, err error) {
	r.last = storedValue{context: written.Context}
	switch {
	case err == nil:
		r.end(nil)
	case replica.KindOf(err) == replica.KindPrecondition && !txn.MayBeApplied(err):
		// Another owner has written the keyset since it was read.
		r.lostWrites++
		if r.lostWrites%lostWritesMax == 0 {
			r.askToYield()
		}
		r.readLatest(false)
	default:
		r.failRound(err)
	}
}

// readLatest reads the keyset from a majority, and executes the batches again on that copy. If the
// previous execution changed nothing (isUnchanged), and the read confirms that it ran on the latest
// version, its results are returned without executing again.
func (r *keysetRunner) readLatest(isUnchanged bool) {
	r.loop.readSoon(ReadRequest{Key: r.id.Key(), Deadline: r.deadline, Done: func(found quorum.Result, err error) {
		latest := storedIn(found.Object)
		if err == nil && isUnchanged && latest.version() == r.last.version() {
			r.end(nil)
			return
		}
		r.isConfirmed = true
		r.loop.do(func() { r.adopt(latest, err) })
	}})
}

// end answers the batches, and continues with any newly queued ones. It may be called from any goroutine.
func (r *keysetRunner) end(err error) {
	r.afterWaking(err, func() {
		if err != nil {
			r.hasGuess = false
		}
		for _, a := range r.batches {
			a.done(a.answer, cmp.Or(err, a.refusal))
		}
		r.next()
	})
}

// contentTypeFor returns the content type for writing a keyset or a page. The content type marks
// writes that may use the disk space reserved for deletions.
func contentTypeFor(mayUseReserve bool) string {
	if mayUseReserve {
		return replica.RemainderType
	}
	return ""
}

// writeOf returns the write that stores the keyset as modified by round. The write is conditional on
// the version that the round started from.
func (r *keysetRunner) writeOf(round *keyset.Round) replica.Write {
	w := writeOfKeyset(r.id.Key(), r.keyset)
	w.ContentType = contentTypeFor(round.OnlyRemoves())
	w.Request = newRequestID()
	w.Context = r.last.context
	w.IfMatch = !r.last.context.Empty()
	w.IfAbsent = r.last.context.Empty()
	r.counters.Writes.Add(1)
	hadPages := r.hasPages
	r.keysetBytes = len(w.Value)
	r.hasPages = keyset.HasPages(w.Value)
	if round.IsEdited() && (hadPages || r.hasPages) {
		r.collector.add(r.id, clock.Now())
	}
	return w
}
