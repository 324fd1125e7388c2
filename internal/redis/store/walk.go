package store

import (
	"context"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/ordered"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A cursor is a place in a database: a partition, and below it 32 bits for the hash of a group. JavaScript's numbers can hold it.
type cursor uint64

func cursorAt(p ring.PartitionID, hash uint32) cursor { return cursor(p)<<32 | cursor(hash) }

const (
	pageRecordsMax = 1000
	pageBytesMax   = 256 << 10
	// windowMax is how many partitions a walk reads at once, while it finds them nearly empty.
	windowMax = 64
	// loadedMax is how many groups a walk decodes, or reads singly, at a time.
	loadedMax = 8
)

func pageOf(db, records int) replica.Range {
	return replica.Range{Type: state.RedisType, Bucket: Bucket(db), Limit: min(records, pageRecordsMax), BytesMax: pageBytesMax}
}

// readPage reads one page of one partition.
func (s *Store) readPage(ctx context.Context, p ring.PartitionID, ask replica.Range, o replica.Options) (quorum.Parts, error) {
	pages, err := s.member.ReadRanges(ctx, []ring.PartitionID{p}, ask, o)
	if err != nil {
		return quorum.Parts{}, err
	}
	return pages[0], nil
}

// A walk visits the groups of a database in the order of their cursors. It finds every key that exists during the whole walk.
type walk struct {
	store *Store
	ctx   context.Context
	db    int
	// within, if not nil, is a transaction whose writes the walk shows.
	within *transaction
}

// A visitor gets the keys of a group, and reports whether the walk goes on. It may also get no keys, to learn how far the walk is.
type visitor func(at cursor, keys []group.Entry) bool

// from walks from a cursor to the end, in pages of so many records.
func (w walk) from(start cursor, records int, visit visitor) error {
	ask, partitions := pageOf(w.db, records), uint64(w.store.member.State().Ring.Partitions())
	ask.Keys.From = group.NamesFrom(uint32(start))
	for next, width := uint64(start>>32), uint64(1); next < partitions; {
		window := make([]ring.PartitionID, min(width, partitions-next))
		for i := range window {
			window[i] = ring.PartitionID(next) + ring.PartitionID(i)
		}
		ask.BytesMax = pageBytesMax / len(window)
		pages, err := w.read(window, ask)
		if err != nil {
			return err
		}
		ask.Keys.From, width = "", min(4*width, windowMax)
		for i, page := range pages {
			if goesOn, err := w.visitPage(window[i], page, visit); !goesOn {
				return err
			}
			if !page.Done {
				ask = ordered.RangeAfter(ask, page)
				ask.Limit, width = min(2*ask.Limit, pageRecordsMax), 1
				break
			}
			next++
		}
	}
	return nil
}

func (w walk) read(window []ring.PartitionID, ask replica.Range) ([]quorum.Parts, error) {
	for deadline := clock.Now().Add(callWithin); w.store.ctx.Err() == nil; {
		pages, err := w.store.member.ReadRanges(w.ctx, window, ask, until(deadline))
		if err == nil || w.ctx.Err() != nil || !w.store.pause(retryPause, deadline.Add(refusedFor-callWithin)) {
			return pages, err
		}
	}
	return nil, errStopping
}

func (w walk) visitPage(p ring.PartitionID, page quorum.Parts, visit visitor) (goesOn bool, _ error) {
	for records := range slices.Chunk(page.Parts, loadedMax) {
		keys, err := w.load(records)
		if err != nil {
			return false, err
		}
		for i := range records {
			if hash, ok := group.HashIn(records[i].Name); ok && !visit(cursorAt(p, hash), keys[i]) {
				return false, nil
			}
		}
	}
	hash, ok := group.HashIn(page.Through) // a page may have nothing but deleted records
	return !ok || visit(cursorAt(p, hash), nil), nil
}

// load returns the keys of each record.
func (w walk) load(records []quorum.Part) (keys [loadedMax][]group.Entry, err error) {
	loadOne := func(i int) (err error) {
		keys[i], err = w.keysIn(records[i])
		return err
	}
	if slices.ContainsFunc(records, mustRead) {
		err = w.store.each(len(records), loadOne)
		return keys, err
	}
	for i := 0; i < len(records) && err == nil; i++ {
		err = loadOne(i)
	}
	return keys, err
}

func mustRead(record quorum.Part) bool { return record.Unconfirmed || record.Object.State().Apart }

func (w walk) keysIn(record quorum.Part) (_ []group.Entry, err error) {
	id, found := group.ID{DB: w.db, Name: record.Name}, storedIn(record.Object)
	if _, ok := group.HashIn(id.Name); !ok {
		return nil, nil
	}
	if mustRead(record) {
		if found, err = w.store.read(id.Key(), clock.Now().Add(callWithin)); err != nil {
			return nil, err
		}
	}
	g, err := found.decode(id)
	if err == nil {
		g, err = w.store.withCommitted(id, g)
	}
	if err != nil {
		return nil, err
	}
	world, err := w.store.world()
	if err != nil {
		return nil, err
	}
	keys := g.Live(world.Earliest)
	if t := w.within; t != nil && t.copies[id] != nil {
		isLocked := func(e group.Entry) bool { return t.isLocked[command.Key{DB: w.db, Name: e.Name}] }
		keys = append(slices.DeleteFunc(keys, isLocked), t.copies[id].Live(world.Earliest)...)
	}
	return keys, nil
}
