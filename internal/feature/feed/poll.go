package feed

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// LeaseMin and LeaseMax bound PollRequest.Lease.
	LeaseMin, LeaseMax = leaseTTL, time.Hour
	// settleWithin is how long a poll without changes waits, at least, while its reader has not
	// caught up. The wait gives the group's other readers time to hand over partitions, and keeps a
	// new reader from polling in a tight loop.
	settleWithin = 3 * heartbeatEvery
	// gatherFor is how long the next poll lets changes accumulate after a reader has caught up.
	// Otherwise a trickle of writes would cost one poll per write.
	gatherFor = 250 * time.Millisecond
	// pollersMax is the number of readers in a group at which new polling readers are refused. It
	// stops a program that generates a new reader name for each poll.
	pollersMax = 256
	// tokenBytesMax ends a batch whose positions have grown this large. The poll token has to fit into
	// the body of a request, which nginx limits to 1 MB by default.
	tokenBytesMax = 256 << 10
)

// PollRequest is a request from a group reader that polls instead of keeping a stream open. Between polls,
// the reader's state is only in its stored lease and in the poll token that
// it holds. So each poll may go to a different member.
type PollRequest struct {
	Join
	Reader string
	// Receipt is the token that came with the reader's last batch, and acknowledges that batch. It is
	// empty in the first poll.
	Receipt []byte
	// Wait is how long to wait for a change. Lease is how long the reader keeps its lease without another poll.
	Wait, Lease time.Duration
	// Prepare, if not nil, gets the batch before the poll returns it. The lease is renewed meanwhile, so
	// Prepare may wait, as for a rate limit. Its error fails the poll.
	Prepare func(context.Context, []replica.Change) error
}

// PollResult is the answer to a PollRequest.
type PollResult struct {
	Changes  []replica.Change
	Receipt  []byte
	CaughtUp bool
	// HasLapsed is true if PollRequest.Receipt was ignored: the reader had lost its lease, or
	// another reader has its name.
	HasLapsed bool
}

var (
	errBatchFull     = errors.New("the poll stops reading changes, because its batch is full")
	errPollLeaseLost = replica.Errorf(replica.KindUnavailable,
		"the reader has lost its place in the group: another request uses the same name for its reader, or this member could not renew the reader's lease")
)

// Poll commits the positions in p.Receipt, and returns the reader's next batch. The function check
// works like Sink.Check.
func (g GroupManager) Poll(ctx context.Context, p PollRequest, check func() error) (PollResult, error) {
	handled, err := g.decodePollToken(p.id(), p.Reader, p.Receipt)
	if err != nil {
		return PollResult{}, err
	}
	p.Resumes = handled != nil
	e, keys, err := g.open(ctx, p.Join)
	if err != nil {
		return PollResult{}, endOfStream(err, "the positions of the group can't be read")
	}
	readers, confirmed, err := keys.confirm(ctx, e, p.Reader, handled)
	switch {
	case err != nil:
		return PollResult{}, endOfStream(err, "committing the positions of the reader's last batch")
	case readers.indexOf(pollerID(p.Reader)) < 0 &&
		len(readers.withoutLapsed(g.Cluster.TimeOfDay()).Readers) >= pollersMax:
		return PollResult{}, &replica.Error{
			Kind: replica.KindOverloaded, RetryAfter: leaseTTL,
			Message: "the group has too many readers: each reader should reuse its name for all polls, and leave the group when it stops",
		}
	}
	r := &poller{
		groupReader: &groupReader{cluster: g.Cluster, keys: keys, id: pollerID(p.Reader)},
		check:       check,
		reached:     make(map[ring.PartitionID]replica.Position),
	}
	r.open(g.Backend, p.Source, r)
	defer r.close()
	r.stored = r.reader.waits.newPositionTable(p.Source)
	defer r.stored.Clear()
	r.claim = pollClaim{request: rand.Text(), confirmed: confirmed, lease: p.Lease}
	r.reader.takePage = r.take
	r.reader.shuffles = true
	if handled != nil {
		r.last = handled.batch
	}
	hasLapsed := handled != nil && confirmed == ""
	r.reader.changesMax = r.last.nextSize(g.Cluster.TimeOfDay().Latest, p.Lease, readers.leaseOf(r.id), hasLapsed)
	r.reader.pageKeysMax = r.reader.changesMax
	switch err := r.read(ctx, p); {
	case err == error(errLeaseLost):
		return PollResult{}, errPollLeaseLost
	case replica.KindOf(err) == replica.KindPrecondition:
		r.leave(ctx) // otherwise the lease would block deleting the group until it expires
		return PollResult{}, err
	case err != nil:
		return PollResult{}, err
	}
	r.store(ctx)
	next := pollToken{entry: e.ID, request: r.claim.request, positions: r.reached, isPartial: r.isPartial}
	next.batch = sentBatch{
		at:         g.Cluster.TimeOfDay().Latest,
		changes:    len(r.changes),
		limit:      r.reader.changesMax,
		isCaughtUp: r.isCaughtUp,
	}
	return PollResult{
		Changes: r.changes, Receipt: g.encodePollToken(p.id(), p.Reader, next),
		CaughtUp: r.isCaughtUp, HasLapsed: hasLapsed,
	}, nil
}

// Leave commits the positions in lastToken, and removes the polling reader from its group. It
// reports whether the reader had a lease.
func (g GroupManager) Leave(
	ctx context.Context, id GroupID, by User, reader string, lastToken []byte,
) (found bool, err error) {
	handled, e, err := g.findPoller(ctx, id, by, reader, lastToken)
	if e == nil {
		return false, err
	}
	keys := groupStore{g.Backend, e.ownKeys(id.Type)}
	readers, _, err := keys.confirm(ctx, e, reader, handled)
	if err != nil {
		return false, err
	}
	return readers.indexOf(pollerID(reader)) >= 0, keys.removeLease(ctx, &waitsOf(g.Backend).rosters, pollerID(reader))
}

// Renew extends the lease of a polling reader that is still handling the batch of lastToken. It
// reports false if the reader has lost its lease, or has polled again.
func (g GroupManager) Renew(
	ctx context.Context, id GroupID, by User, reader string, lastToken []byte, lease time.Duration,
) (isRenewed bool, err error) {
	handling, e, err := g.findPoller(ctx, id, by, reader, lastToken)
	if e == nil || handling == nil {
		return false, err
	}
	keys := groupStore{g.Backend, e.ownKeys(id.Type)}
	err = waitsOf(g.Backend).rosters.change(ctx, keys.key(rosterName), func(r groupRoster) (groupRoster, error) {
		i := r.indexOf(pollerID(reader))
		isRenewed = i >= 0 && r.Readers[i].Request == handling.request
		if !isRenewed {
			return r, errUnchanged
		}
		r.Readers = slices.Clone(r.Readers)
		r.Readers[i].Until = pollLeaseEnd(g.Cluster.TimeOfDay(), lease)
		return r, nil
	})
	return isRenewed && err == nil, err
}

// findPoller decodes a reader's poll token, and returns it with the registry entry of its group. The
// entry is nil after an error, or if the group can have no readers.
func (g GroupManager) findPoller(
	ctx context.Context, id GroupID, by User, reader string, lastToken []byte,
) (*pollToken, *registryEntry, error) {
	token, err := g.decodePollToken(id, reader, lastToken)
	if err != nil {
		return nil, nil, err
	}
	r, err := g.loadRegistry(ctx, id.Type)
	if err != nil {
		return nil, nil, err
	}
	e := r.find(id)
	if err := e.checkOwner(by); err != nil {
		return nil, nil, err
	}
	if e == nil || e.Stage != stageReading {
		return nil, nil, nil
	}
	return token, e, nil
}

// pollerID returns the lease ID of the named polling reader. It can't collide with the IDs of
// streaming readers, which contain no colon.
func pollerID(reader string) string { return "poll:" + reader }

// confirm commits the positions in the given poll token, which may be nil. It ignores a poll token that
// is not from the reader's most recent poll. It returns the poll token's request id if the positions
// are committed, now or by an earlier attempt of this poll.
func (g groupStore) confirm(
	ctx context.Context, e *registryEntry, reader string, handled *pollToken,
) (_ groupRoster, confirmed string, _ error) {
	if handled != nil && handled.entry != e.ID {
		return groupRoster{}, "", refuse(g.group, whyUnknown)
	}
	encoded, _, err := g.key(rosterName).get(ctx)
	r := decodeRoster(encoded)
	i := r.indexOf(pollerID(reader))
	switch {
	case i < 0 || handled == nil:
		return r, "", err
	case r.Readers[i].Confirmed == handled.request:
		return r, handled.request, nil
	case r.Readers[i].Request != handled.request:
		return r, "", nil
	}
	held := slices.DeleteFunc(slices.Collect(maps.Keys(handled.positions)), func(p ring.PartitionID) bool {
		return !slices.Contains(r.Readers[i].Partitions, p)
	})
	return r, handled.request, forEachConcurrently(held, func(p ring.PartitionID) error {
		at := handled.positions[p]
		if handled.isPartial {
			stored, err := g.loadPosition(ctx, p)
			if err != nil {
				return err
			}
			at.Told = at.Told.Join(stored.Told)
		}
		return g.storePosition(ctx, p, at)
	})
}

// poller is a group reader that exists for the duration of one poll. Its batch consists of whole
// pages, because a position can't point into the middle of a page.
type poller struct {
	*groupReader
	check func() error
	last  sentBatch

	changes []replica.Change
	bytes   int
	// stored has the group's stored positions that the poll token need not repeat.
	stored *PositionTable
	// reached holds, for each partition, the position after the changes in this batch, without what
	// p.stored covers. isPartial is true if that has left something out.
	reached      map[ring.PartitionID]replica.Position
	reachedBytes int
	isPartial    bool
	isCaughtUp   bool
}

// read reads and prepares the batch, while it keeps renewing the reader's lease.
func (p *poller) read(ctx context.Context, r PollRequest) error {
	began := clock.Now()
	ctx, cancel := context.WithCancelCause(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel(nil)
	p.join(ctx, cancel, &background)
	err := p.awaitChanges(ctx, began, r.Wait)
	if err != nil || r.Prepare == nil {
		return err
	}
	err = r.Prepare(ctx, p.changes)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// awaitChanges reads until it has changes, or the poll that began at the given time has waited long enough.
func (p *poller) awaitChanges(ctx context.Context, began time.Time, wait time.Duration) error {
	id := leaseID{p.keys.groupKeySet, p.id}
	if wait > 0 { // a poll that doesn't wait must read all partitions, since notifications may lag
		if p.last.isCaughtUp && p.last.changes > 0 {
			gathered := p.cluster.TimeOfDay().Latest.Sub(p.last.at)
			clock.Sleep(ctx, min(gatherFor-gathered, gatherFor, wait))
		}
		p.mu.Lock()
		held := slices.Clone(p.mu.held)
		p.mu.Unlock()
		p.reader.unpark(id, held)
	}
	for {
		p.adjust(ctx)
		switch err := p.reader.round(ctx); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == errBatchFull:
			p.isCaughtUp = false
			return nil
		case err != nil:
			return err
		}
		p.isCaughtUp = p.reader.isCaughtUp() && len(p.reader.inPass) == 0
		waited := clock.Now().Sub(began)
		hasWaitedEnough := waited >= wait && (p.isCaughtUp || waited >= settleWithin)
		if len(p.changes) > 0 || hasWaitedEnough {
			if wait > 0 && p.isCaughtUp {
				p.reader.park(id, slices.Collect(maps.Keys(p.reached)))
			}
			return nil
		}
	}
}

// take implements reader.takePage: it adds a page of changes to the poll's batch.
//
// The position after an empty page is stored without the client's acknowledgement. That is safe,
// because the batch can't hold earlier changes of the same partition: each round reads a partition
// once, and the poll ends with the first round that finds changes.
func (p *poller) take(_ context.Context, next pageResult, isNews bool) error {
	// A short vector is not worth the read that joins a partial poll token with the stored position.
	isLong := len(next.from.Told) > differencesMax
	if next.isFromStored && isLong {
		if err := p.stored.Set(next.partition, next.from); err != nil {
			return err
		}
	}
	changes := next.Changes.Changes
	if len(changes) == 0 {
		if isNews || next.Next.Pass.IsUnderWay() {
			// Save the progress of a multi-page read, which may outlast this poll.
			p.setHandled(next.partition, next.Next)
		}
		return nil
	}
	if len(p.changes) > 0 && len(p.changes)+len(changes) > p.reader.changesMax {
		// Chance decides which changes wait for a later poll. A full page arrives last, so its partition
		// would otherwise never be read while others keep changing.
		if len(changes) > len(p.changes) && mathrand.N(2) == 0 {
			p.changes = changes
			clear(p.reached)
			p.reach(next)
		}
		return errBatchFull
	}
	p.changes = append(p.changes, changes...)
	p.reach(next)
	for _, c := range changes {
		p.bytes += sizeOf(c)
	}
	if len(p.changes) >= p.reader.changesMax || p.bytes >= p.reader.limits.bytes || p.reachedBytes >= tokenBytesMax {
		return errBatchFull
	}
	return nil
}

// reach puts the position after a page into the poll token.
func (p *poller) reach(page pageResult) {
	at := page.Next
	if p.stored.has(page.partition) {
		told := p.stored.Get(page.partition).Told
		at.Told = entriesBeyond(at.Told, told)
		at.Pass.Goal = entriesBeyond(at.Pass.Goal, told)
		p.isPartial = true
	}
	p.reached[page.partition] = at
	p.reachedBytes += vectorBytes(at)
}

// Send implements Sink. It does nothing, because poller.take has already collected the changes.
func (*poller) Send(context.Context, Batch) error { return nil }

// Check implements Sink.
func (p *poller) Check() error { return p.check() }
