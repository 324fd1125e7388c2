package feed

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/feed/wake"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Backend is the member that carries out a reader's requests. Its errors are *replica.Error.
type Backend interface {
	// FeedType returns the named bucket type. If the member's copy of the type has no change feed, the
	// member first checks with the cluster.
	FeedType(ctx context.Context, name string) (replica.BucketType, error)
	// Changes reads a page of the feed of a partition.
	Changes(ctx context.Context, p ring.PartitionID, request replica.Changes) (quorum.Changes, error)
	// Get and Write access the keys in which consumer groups are stored.
	Get(ctx context.Context, g replica.Get) (quorum.Result, error)
	Write(ctx context.Context, w replica.Write) (quorum.Result, error)
}

// Source describes the change feed, or the part of it, that a reader follows.
type Source struct {
	// Type is the bucket type. If Bucket is not empty, only that bucket's keys are read.
	Type, Bucket string
	Feed         replica.Feed
	Partitions   int
	// FromNow is true if partitions without a position are read from now on, and not from the start.
	FromNow bool
	// Collection, if not empty, limits the reader to one collection (the keys that share a prefix up to
	// the type's separator). Partition is the partition that holds those keys.
	Collection string
	Partition  ring.PartitionID
	// Only, if not nil, restricts Follow to the listed partitions.
	Only []ring.PartitionID
	// PassesMax, if not 0, limits how many partitions may be in the middle of a pass (a read of
	// several pages). The other partitions wait.
	PassesMax int
	// Tenant is the application that pays for the memory of the reader's positions.
	Tenant memory.Tenant
}

func (s Source) all() []ring.PartitionID {
	if s.Only != nil {
		return s.Only
	}
	if s.Collection != "" {
		return []ring.PartitionID{s.Partition}
	}
	partitions := make([]ring.PartitionID, s.Partitions)
	for i := range partitions {
		partitions[i] = ring.PartitionID(i)
	}
	return partitions
}

func (s Source) request(from replica.Position) replica.Changes {
	return replica.Changes{Type: s.Type, Bucket: s.Bucket, Collection: s.Collection, Feed: s.Feed.ID, From: from}
}

// presentPosition returns the current end of the feed of partition p. It asks the given owner
// first, unless that is zero.
func (s Source) presentPosition(
	ctx context.Context, b Backend, p ring.PartitionID, owner ring.MemberID,
) (replica.Position, error) {
	request := s.request(replica.Position{Owner: owner})
	request.Now = true
	page, err := b.Changes(ctx, p, request)
	return page.Next, err
}

// Batch is a group of changes that is sent to a reader in one message.
type Batch struct {
	Changes []replica.Change
	// Positions holds the new position of each partition that has advanced.
	Positions map[ring.PartitionID]replica.Position
	// CaughtUp is true once the reader has been sent the whole backlog: all changes that the owners
	// held when it began to read their partitions.
	CaughtUp bool
}

// Sink receives the batches of one reader.
type Sink interface {
	// Send passes a batch to the reader. It blocks while the reader is slow, and nothing more is
	// read meanwhile. If it waits for an answer of the reader, it returns when the context ends.
	Send(context.Context, Batch) error
	// Check is called before each round and each batch. It returns an error if the reader may not continue.
	Check() error
}

const (
	// batchChanges bounds the changes in a batch.
	batchChanges = 256
	// failingMax is how long a partition may fail before the stream ends. The reader then tries another member.
	failingMax = 10 * time.Second
	// loadWithin bounds the first attempt to load a position, so that it does not hold up the other partitions.
	loadWithin = time.Second
)

// Follow sends the changes of s to sink, beginning at the given positions. It returns when ctx
// ends, or with an error.
func Follow(ctx context.Context, b Backend, s Source, from map[ring.PartitionID]replica.Position, sink Sink) error {
	all := s.all()
	r := newReader(b, s, sink, func() (int, bool) { return len(all), true })
	defer r.close()
	if len(all) > 1 {
		r.renewEvery = renewAllEvery
	}
	present, err := r.presentPositions(ctx, from)
	if err != nil {
		return endOfStream(err, "reading the feed's current position")
	}
	for _, p := range all {
		at, ok := from[p]
		if !ok {
			at = present[p]
		}
		if err := r.positions.Set(p, at); err != nil {
			return err
		}
		r.add(p, at)
	}
	if len(present) > 0 {
		if err := sink.Send(ctx, Batch{Positions: present}); err != nil {
			return err
		}
	}
	for {
		if err := r.round(ctx); err != nil {
			return err
		}
	}
}

// reader reads some partitions of a feed for one stream.
type reader struct {
	backend Backend
	source  Source
	sink    Sink
	cursors map[ring.PartitionID]*partitionCursor
	// positions has the position of each cursor that is loaded.
	positions *PositionTable
	// passesLeft maps each partition in which the reader has not caught up to the number of passes
	// (complete reads of its pending changes) that are still needed.
	passesLeft map[ring.PartitionID]int
	// share returns how many of its consumer group's partitions the reader should have, and whether
	// that number is settled. The reader counts as caught up only while the number is settled and it
	// has at least that many. A reader with too many ends its round of reads early, to hand over the
	// surplus.
	share func() (partitions int, isSure bool)

	// inPass is the set of partitions in the middle of a multi-page read. The slice deferred lists, in
	// order, the partitions that wait because of Source.PassesMax.
	inPass   map[ring.PartitionID]bool
	deferred []ring.PartitionID
	// shuffles is true if a round reads its partitions in random order, because it may not get to all of them.
	shuffles bool
	// load returns the position of a partition that was added with addStored.
	load func(context.Context, ring.PartitionID) (replica.Position, error)
	// takePage is called with each page that was read. isNews is true if the page has changes, ends a
	// multi-page read, or is due to refresh the client's position. The default is addToBatch.
	takePage func(_ context.Context, _ pageResult, isNews bool) error

	batch      Batch // the changes that have not been sent yet
	batchBytes int
	// positionBytes is the size of the batch's positions. They are not packed, so they are bounded like its changes.
	positionBytes int
	// changesMax bounds the changes in the next batch.
	changesMax int
	// pageKeysMax, if not 0, bounds the changes in a page.
	pageKeysMax int
	// saidCaughtUp is the value of CaughtUp in the last batch.
	saidCaughtUp bool

	waits *ChangeWaiter
	// follower may be used only within waits.atHub. It signals r.woken when a partition needs to be read.
	follower *wake.Follower
	woken    wakeSignal
	limits   roundLimits
	// checkEvery limits how long the reader waits for changes before it runs an empty round.
	checkEvery time.Duration
	// retries lists the partitions whose last read failed. They are read again at retryAt.
	retries []ring.PartitionID
	retryAt time.Time
	// renewedAt is when the reader last scheduled a read of all its partitions to refresh their
	// positions. It does so at intervals of renewEvery.
	renewedAt  time.Time
	renewEvery time.Duration
}

// partitionCursor is a reader's progress in one partition.
type partitionCursor struct {
	// isUnloaded is true if the stored position has not been loaded yet. That happens
	// just before the partition's first page is read.
	isUnloaded bool
	// sentAt is the timestamp (Position.At) of the last position that was sent to the client.
	sentAt int64
	// isDeferred is true if the partition is in reader.deferred.
	isDeferred bool
	// failingSince is when the requests for the partition began to fail. It is zero if the last one succeeded.
	failingSince time.Time
}

// newReader returns a reader without partitions. The caller has to close it.
func newReader(b Backend, s Source, sink Sink, share func() (int, bool)) *reader {
	w := waitsOf(b)
	r := &reader{
		backend:    limitedBackend{b, w.pages},
		source:     s,
		sink:       sink,
		share:      share,
		changesMax: batchChanges,
		cursors:    make(map[ring.PartitionID]*partitionCursor),
		positions:  w.newPositionTable(s),
		passesLeft: make(map[ring.PartitionID]int),
		inPass:     make(map[ring.PartitionID]bool),
		waits:      w,
		woken:      make(wakeSignal, 1),
		renewedAt:  clock.Now(),
		renewEvery: renewEvery,
		checkEvery: checkEvery,
	}
	r.takePage = r.addToBatch
	w.atHub(func() {
		r.follower = w.hub.machine.Follow(wake.SubjectOf(s.Type, s.Bucket, s.Collection), r.woken.notify)
	})
	return r
}

func (r *reader) close() {
	r.positions.Clear()
	if r.follower != nil { // nil if reader.park has kept it for the next poll
		r.waits.atHub(r.follower.Leave)
	}
}

// add starts reading partition p from the given position, which the caller puts into r.positions.
func (r *reader) add(p ring.PartitionID, at replica.Position) {
	r.cursors[p] = &partitionCursor{sentAt: at.At}
	r.passesLeft[p] = 1
	if at.Pass.IsUnderWay() {
		r.passesLeft[p]++ // the resumed read omits changes made since it began, so read once more
		r.inPass[p] = true
	}
	r.waits.atHub(func() { r.follower.Add(p, at) })
}

// addStored starts reading partition p from its stored position, which r.load fetches later.
func (r *reader) addStored(p ring.PartitionID) {
	r.add(p, replica.Position{})
	r.cursors[p] = unloadedCursor()
}

func unloadedCursor() *partitionCursor {
	return &partitionCursor{isUnloaded: true, sentAt: math.MaxInt64}
}

// remove makes the reader stop reading a partition.
func (r *reader) remove(p ring.PartitionID) {
	delete(r.cursors, p)
	r.positions.delete(p)
	delete(r.passesLeft, p)
	delete(r.inPass, p)
	r.waits.atHub(func() { r.follower.Remove(p) })
}

// presentPositions returns the current end of the feed for each partition that has no position in
// the given map. The result is empty unless Source.FromNow is set.
func (r *reader) presentPositions(
	ctx context.Context, known map[ring.PartitionID]replica.Position,
) (map[ring.PartitionID]replica.Position, error) {
	var mu sync.Mutex
	present := make(map[ring.PartitionID]replica.Position)
	err := forEachConcurrently(r.source.all(), func(p ring.PartitionID) error {
		if _, ok := known[p]; ok || !r.source.FromNow {
			return nil
		}
		at, err := r.source.presentPosition(ctx, r.backend, p, ring.MemberID{})
		mu.Lock()
		defer mu.Unlock()
		present[p] = at
		return err
	})
	return present, err
}

// endOfStream returns the error with which a stream ends after a request has failed. Unless the
// request was refused permanently, the error makes the reader try another member.
func endOfStream(err error, what string) error {
	if kind := replica.KindOf(err); kind == replica.KindPrecondition || kind == replica.KindDenied {
		return err
	}
	return replica.Errorf(replica.KindUnavailable, "%s: %v", what, err)
}

// pageResult is the result of reading one page of a partition's changes.
type pageResult struct {
	partition ring.PartitionID
	from      replica.Position
	// isFromStored is true if from is the group's stored position.
	isFromStored bool
	quorum.Changes
	err error
}

// readPage reads the next page of changes of partition p, whose cursor is c. It starts at the given
// position, unless c is unloaded. Any goroutine may call it.
func (r *reader) readPage(
	ctx context.Context, p ring.PartitionID, c partitionCursor, from replica.Position, bytesMax int,
) pageResult {
	next := pageResult{partition: p, from: from, isFromStored: c.isUnloaded}
	if c.isUnloaded {
		within := loadWithin
		if !c.failingSince.IsZero() {
			within += clock.Now().Sub(c.failingSince)
		}
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		next.from, next.err = r.load(ctx, p)
		if next.err != nil {
			return next
		}
	}
	request := r.source.request(next.from)
	request.BytesMax = bytesMax
	request.KeysMax = r.pageKeysMax
	next.Changes, next.err = r.backend.Changes(ctx, p, request)
	return next
}

// round waits a limited time for partitions to change, and then reads and sends one page of each
// changed partition.
func (r *reader) round(ctx context.Context) error {
	due := r.inOrder(r.awaitDue(ctx))
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := r.sink.Check(); err != nil {
		return err
	}
	if len(due) == 0 {
		return r.send(ctx)
	}
	limits, end := r.waits.beginRound()
	defer end()
	r.limits = limits
	ctx, cancel := context.WithCancel(ctx)
	pages := make(chan pageResult, min(limits.pages, len(due)))
	asked := 0
	defer func() {
		cancel()
		for ; asked > 0; asked-- {
			<-pages
		}
	}()
	for waiting := due; asked+len(waiting) > 0; {
		for ; asked < limits.pages && len(waiting) > 0; waiting = waiting[1:] {
			p, c := waiting[0], *r.cursors[waiting[0]]
			if r.defers(p) {
				continue
			}
			asked++
			from := r.positions.Get(p)
			go func() { pages <- r.readPage(ctx, p, c, from, limits.bytes) }()
		}
		if asked == 0 {
			break
		}
		next := <-pages
		asked--
		if err := r.take(ctx, next); err != nil {
			return err
		}
		if share, _ := r.share(); len(r.cursors) > share {
			r.makeDue(waiting)
			waiting = nil
		}
	}
	return r.send(ctx)
}

// take advances the partition's cursor past the page p, and passes the page to r.takePage.
func (r *reader) take(ctx context.Context, p pageResult) error {
	c := r.cursors[p.partition]
	if p.err != nil {
		return r.failed(c, p)
	}
	if c.isUnloaded {
		c.isUnloaded = false
		c.sentAt = min(c.sentAt, p.from.At)
		if p.from.Pass.IsUnderWay() {
			// The stored position is in the middle of a multi-page read, which omits changes made since it
			// began. r.follower is unaware of that, so schedule a second read here.
			r.passesLeft[p.partition] = 2
			r.makeDue([]ring.PartitionID{p.partition})
		}
	}
	endsLongPass := p.from.Pass.IsUnderWay() && !p.Next.Pass.IsUnderWay()
	if err := r.positions.Set(p.partition, p.Next); err != nil {
		return err
	}
	c.failingSince = time.Time{}
	r.waits.atHub(func() { r.follower.Read(p.partition, p.Next) })
	if p.Next.Pass.IsUnderWay() {
		r.inPass[p.partition] = true
	} else {
		delete(r.inPass, p.partition)
		r.passesLeft[p.partition]--
		if r.passesLeft[p.partition] <= 0 {
			delete(r.passesLeft, p.partition)
		}
	}
	isNews := len(p.Changes.Changes) > 0 || endsLongPass || p.Next.At-c.sentAt >= r.renewAfter().Milliseconds()
	if isNews {
		c.sentAt = p.Next.At
	}
	return r.takePage(ctx, p, isNews)
}

// addToBatch adds a page to the batch, and sends the batch if it is full.
func (r *reader) addToBatch(ctx context.Context, p pageResult, isNews bool) error {
	if !isNews {
		return nil
	}
	for _, change := range p.Changes.Changes {
		size := sizeOf(change)
		n := len(r.batch.Changes)
		exceedsBytes := n > 0 && r.batchBytes+size > r.limits.bytes
		if n >= r.changesMax || exceedsBytes {
			if err := r.flush(ctx, false); err != nil {
				return err
			}
		}
		r.batch.Changes = append(r.batch.Changes, change)
		r.batchBytes += size
	}
	if r.batch.Positions == nil {
		r.batch.Positions = make(map[ring.PartitionID]replica.Position)
	}
	r.batch.Positions[p.partition] = p.Next // advance only after all of the page's changes were added
	r.positionBytes += vectorBytes(p.Next)
	if r.positionBytes > r.limits.bytes {
		return r.flush(ctx, false)
	}
	return nil
}

func sizeOf(c replica.Change) int {
	return len(c.Key.Bucket) + len(c.Key.Key) + causal.SizeBound(c.Object)
}

// failed handles a failed page read. It schedules a retry, or returns an error if the stream has to
// end.
func (r *reader) failed(c *partitionCursor, p pageResult) error {
	delete(r.inPass, p.partition) // a failing partition must not count towards PassesMax
	now := clock.Now()
	if c.failingSince.IsZero() {
		c.failingSince = now
	}
	if replica.KindOf(p.err) != replica.KindPrecondition && now.Sub(c.failingSince) <= failingMax {
		r.retryLater(now, p.partition)
		return nil
	}
	return endOfStream(p.err, fmt.Sprintf("the changes of partition %d can't be read", p.partition))
}

// send ends a round by sending the pending batch, if it has new positions or the reader has just
// caught up.
func (r *reader) send(ctx context.Context) error {
	caughtUp := r.isCaughtUp()
	if len(r.batch.Positions) == 0 && (r.saidCaughtUp || !caughtUp) {
		return nil
	}
	return r.flush(ctx, caughtUp)
}

func (r *reader) isCaughtUp() bool {
	share, isSure := r.share()
	return isSure && len(r.cursors) >= share && len(r.passesLeft) == 0
}

func (r *reader) flush(ctx context.Context, caughtUp bool) error {
	if err := r.sink.Check(); err != nil { // check before each batch, since a slow reader's round may take hours
		return err
	}
	batch := r.batch
	batch.CaughtUp, r.saidCaughtUp = caughtUp, caughtUp
	r.batch = Batch{}
	r.batchBytes = 0
	r.positionBytes = 0
	return r.sink.Send(ctx, batch)
}
