package feed

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// LeaseMin and LeaseMax bound Poll.Lease.
	LeaseMin, LeaseMax = seatLease, time.Hour
	// settleWithin is how long a poll waits at least for a reader that has not caught up. Partitions pass to a new reader
	// within that time, and a reader that waits for some does not ask again at once.
	settleWithin = 3 * beatEvery
	// pollersMax bounds the seats of a roster that a poll may add to. A program that draws a new name for each poll gets there.
	pollersMax = 256
)

// Poll is the request of a reader that keeps no stream. Between two polls, all that is known of the reader is in its seat, and
// in the receipt that it holds. So each poll may reach another member.
type Poll struct {
	Join
	Reader string
	// Receipt is that of the reader's last batch. It is empty if the reader has handled none.
	Receipt []byte
	// Wait is how long to wait for a change. Lease is how long the reader keeps its seat without another poll.
	Wait, Lease time.Duration
}

// Polled is the answer to a Poll.
type Polled struct {
	Changes  []replica.Change
	Receipt  []byte
	CaughtUp bool
	// HasLapsed says that the reader had lost its seat, so Poll.Receipt has not counted.
	HasLapsed bool
}

var (
	errBatchFull    = errors.New("the batch is full")
	errPollSeatLost = replica.Errorf(replica.KindUnavailable,
		"the reader has lost its place in the group: another request has the same name for its reader, or this member could not renew the place")
)

// Poll stores the positions in a reader's receipt, and returns the reader's next batch. Check is as in Sink.
func (g Groups) Poll(ctx context.Context, p Poll, check func() error) (Polled, error) {
	handled, err := decodeReceipt(p.id(), p.Reader, p.Receipt)
	if err != nil {
		return Polled{}, err
	}
	p.Resumes = handled != nil
	e, keys, err := g.open(ctx, p.Join)
	if err != nil {
		return Polled{}, endOfStream(err, "the positions of the group can't be read")
	}
	seats, hasSeat, err := keys.confirm(ctx, e, p.Reader, handled)
	switch {
	case err != nil:
		return Polled{}, endOfStream(err, "the receipt can't be stored")
	case !hasSeat && len(seats.withoutLapsed(g.Cluster.TimeOfDay()).Readers) >= pollersMax:
		return Polled{}, &replica.Error{
			Kind: replica.KindOverloaded, RetryAfter: seatLease,
			Message: "the group has too many readers: let each reader keep its name, and leave when it ends",
		}
	}
	r := &poller{groupReader: g.newGroupReader(keys, pollerID(p.Reader)), check: check, reached: make(map[ring.PartitionID]replica.Position)}
	r.reader = newReader(g.Backend, p.Source, r, r.share)
	defer r.reader.close()
	r.claim = claim{rand.Text(), p.Lease}
	r.reader.takePage, r.reader.shuffles, r.reader.checkEvery = r.take, true, adjustEvery
	switch err := r.read(ctx, p.Wait); {
	case err == error(errSeatLost):
		return Polled{}, errPollSeatLost
	case replica.KindOf(err) == replica.KindPrecondition:
		r.leave(ctx) // or else the refused group could not be deleted until the lease is over
		return Polled{}, err
	case err != nil:
		return Polled{}, err
	}
	r.store(ctx)
	next := receipt{entry: e.ID, request: r.claim.request, positions: r.reached}
	return Polled{
		Changes: r.changes, Receipt: next.encode(p.id(), p.Reader),
		CaughtUp: r.isCaughtUp, HasLapsed: handled != nil && !hasSeat,
	}, nil
}

// Leave stores the positions in the receipt of a reader that polls, and removes its seat. It reports whether there was one.
func (g Groups) Leave(ctx context.Context, id GroupID, reader string, lastReceipt []byte) (found bool, err error) {
	handled, err := decodeReceipt(id, reader, lastReceipt)
	if err != nil {
		return false, err
	}
	r, err := g.loadRegistry(ctx, id.Type)
	if err != nil {
		return false, err
	}
	e := r.find(id)
	if e == nil || e.Stage != reading {
		return false, nil
	}
	keys := groupKeys{g.Backend, e.ownKeys(id.Type)}
	if _, found, err = keys.confirm(ctx, e, reader, handled); err != nil {
		return false, err
	}
	return found, keys.removeSeat(ctx, pollerID(reader))
}

// pollerID returns the ID of a reader's seat. The IDs of streams have no colon.
func pollerID(reader string) string { return "poll:" + reader }

// confirm stores the positions in a receipt, which may be nil. It does so only if the receipt is from the last poll that has
// taken the reader's seat. Any other receipt was stored before, or its changes have been sent again.
func (g groupKeys) confirm(ctx context.Context, e *entry, reader string, handled *receipt) (_ roster, hasSeat bool, _ error) {
	if handled != nil && handled.entry != e.ID {
		return roster{}, false, refuse(g.group, whyUnknown)
	}
	encoded, _, err := g.key(rosterName).get(ctx)
	r := decodeRoster(encoded)
	i := r.indexOf(pollerID(reader))
	if i < 0 || handled == nil || r.Readers[i].Request != handled.request {
		return r, i >= 0, err
	}
	held := slices.DeleteFunc(slices.Collect(maps.Keys(handled.positions)), func(p ring.PartitionID) bool {
		return !slices.Contains(r.Readers[i].Partitions, p)
	})
	return r, true, each(held, func(p ring.PartitionID) error { return g.storePosition(ctx, p, handled.positions[p]) })
}

// poller is a reader of a group for the time of one poll. Its batch has whole pages, because there is no position within one.
type poller struct {
	*groupReader
	check func() error

	changes []replica.Change
	bytes   int
	// reached has the positions after the changes.
	reached    map[ring.PartitionID]replica.Position
	isCaughtUp bool
}

// read takes the reader's seat, and reads until it has changes or has waited long enough.
func (p *poller) read(ctx context.Context, wait time.Duration) error {
	began := clock.Now()
	ctx, cancel := context.WithCancelCause(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel(nil)
	p.join(ctx, cancel, &background)
	for {
		err := p.adjust(ctx)
		if err == nil {
			err = p.reader.round(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == errBatchFull:
			return nil
		case err != nil:
			return err
		}
		p.isCaughtUp = p.reader.isCaughtUp()
		if waited := clock.Now().Sub(began); len(p.changes) > 0 || waited >= wait && (p.isCaughtUp || waited >= settleWithin) {
			return nil
		}
	}
}

// take is reader.takePage. The position after a page without changes needs no receipt: the poll ends with the first round that
// has changes, and a round has one page of each partition.
func (p *poller) take(_ context.Context, next page, isNews bool) error {
	changes := next.Changes.Changes
	if len(changes) == 0 {
		if isNews || next.Next.Pass.IsUnderWay() { // a pass may take longer than a poll
			p.handled[next.partition] = next.Next
		}
		return nil
	}
	p.changes, p.reached[next.partition] = append(p.changes, changes...), next.Next
	for _, c := range changes {
		p.bytes += sizeOf(c)
	}
	if len(p.changes) >= batchChanges || p.bytes >= p.reader.limits.bytes {
		return errBatchFull
	}
	return nil
}

// Send implements Sink. The batches are empty, because take has got the pages.
func (*poller) Send(context.Context, Batch) error { return nil }

// Check implements Sink.
func (p *poller) Check() error { return p.check() }
