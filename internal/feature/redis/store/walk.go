package store

import (
	"context"
	"iter"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A scanCursor is a position in a database: the partition in the high bits, and a keyset's hash in
// the low 32 bits. It fits into a JavaScript number.
type scanCursor uint64

func cursorAt(p ring.PartitionID, hash uint32) scanCursor {
	return scanCursor(p)<<32 | scanCursor(hash)
}

const (
	pageRecordsMax = 1000
	pageBytesMax   = 256 << 10
	// windowMax is the maximum number of partitions that a databaseWalk reads in one request. It widens
	// its reads up to this limit while partitions are nearly empty.
	windowMax = 64
	// loadedMax is how many keysets a databaseWalk decodes or rereads at a time.
	loadedMax = 8
)

func pageOf(db, records int) replica.Range {
	return replica.Range{
		Type:     state.RedisType,
		Bucket:   redisdb.Bucket(db),
		Limit:    min(records, pageRecordsMax),
		BytesMax: pageBytesMax,
	}
}

// readPage reads one page of results of a range query on partition p.
func (s *Store) readPage(
	ctx context.Context, p ring.PartitionID, ask replica.Range, o replica.Options,
) (quorum.Parts, error) {
	pages, err := s.member.ReadRanges(ctx, []ring.PartitionID{p}, ask, o)
	if err != nil {
		return quorum.Parts{}, err
	}
	return pages[0], nil
}

// databaseWalk visits the keysets of a database in the order of their cursors. It finds every key
// that exists during the whole walk.
type databaseWalk struct {
	store *Store
	ctx   context.Context
	db    int
	// within, if not nil, is the enclosing transaction. Its uncommitted writes are visible to the walk.
	within *transaction
	// hidden has the keys that the transaction presents as nonexistent until it has locked them. If the
	// walk found them, a script that deletes keys until none is left would never end.
	hidden map[command.Key]bool
}

// A keysetVisitor is called for each keyset, and reports whether the walk should continue. It is also
// called with empty keysets that only mark the walk's progress.
type keysetVisitor func(at scanCursor, g *listedKeyset) bool

// from calls visit for each keyset from cursor start to the end of the database. The records
// parameter is the size limit of the first range read.
func (w databaseWalk) from(start scanCursor, records int, visit keysetVisitor) error {
	ask := pageOf(w.db, records)
	partitions := uint64(w.store.member.State().Ring.Partitions())
	ask.Keys.From = keyset.NamesFrom(uint32(start))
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
		ask.Keys.From = ""
		width = min(4*width, windowMax)
		for i, page := range pages {
			if continues, err := w.visitPage(window[i], page, visit); !continues {
				return err
			}
			if !page.Done {
				ask = ordered.RangeAfter(ask, page)
				ask.Limit = min(2*ask.Limit, pageRecordsMax)
				width = 1
				break
			}
			next++
		}
	}
	return nil
}

func (w databaseWalk) read(window []ring.PartitionID, ask replica.Range) ([]quorum.Parts, error) {
	began := clock.Now()
	for deadline := began.Add(w.store.callTime()); w.store.ctx.Err() == nil; {
		pages, err := w.store.member.ReadRanges(w.ctx, window, ask, until(deadline))
		if err == nil || w.ctx.Err() != nil || !w.store.pause(retryBackoff, began.Add(refusedFor)) {
			return pages, err
		}
	}
	return nil, errStopping
}

func (w databaseWalk) visitPage(p ring.PartitionID, page quorum.Parts, visit keysetVisitor) (continues bool, _ error) {
	for records := range slices.Chunk(page.Parts, loadedMax) {
		keysets, err := w.load(records)
		if err != nil {
			return false, err
		}
		for i := range records {
			hash, ok := keyset.HashIn(records[i].Name)
			if ok && (!visit(cursorAt(p, hash), &keysets[i]) || keysets[i].err != nil) {
				return false, keysets[i].err
			}
		}
	}
	if page.Done {
		return visit(cursorAt(p+1, 0), new(listedKeyset)), nil
	}
	hash, ok := keyset.HashIn(page.Through) // report progress even if the page held only tombstones
	return !ok || visit(cursorAt(p, hash), new(listedKeyset)), nil
}

// load returns the keyset of each record.
func (w databaseWalk) load(records []quorum.Part) ([]listedKeyset, error) {
	keysets := make([]listedKeyset, len(records))
	var unread []*listedKeyset
	for i, record := range records {
		keysets[i] = listedKeyset{walk: w, id: keyset.ID{DB: w.db, Name: record.Name}, found: storedIn(record.Object)}
		if _, ok := keyset.HashIn(record.Name); ok && (record.Unconfirmed || record.Object.State().Apart) {
			unread = append(unread, &keysets[i])
		}
	}
	return keysets, w.store.each(len(unread), func(i int) error { return unread[i].readAgain() })
}

// A listedKeyset is a Redis keyset found by a databaseWalk. The zero value has no keys.
type listedKeyset struct {
	walk  databaseWalk
	id    keyset.ID
	found storedValue
	// keyset is the decoded form of g.found, or nil if it is not decoded yet.
	keyset *keyset.Keyset
	// err says why keys could not be listed. It ends the walk.
	err error
}

func (g *listedKeyset) readAgain() (err error) {
	g.keyset = nil
	g.found, err = g.walk.store.read(g.id.Key(), clock.Now().Add(g.walk.store.callTime()))
	return err
}

// from yields the keyset's keys with their hashes, starting at the given hash. If a page was garbage
// collected in the meantime, it rereads the keyset and resumes.
func (g *listedKeyset) from(hash uint32) iter.Seq2[uint32, keyset.Entry] {
	const triesMax = 3 // consecutive attempts that yield no key
	return func(yield func(uint32, keyset.Entry) bool) {
		start := keyset.Place{Hash: hash}
		last := keyset.Place{}
		tries := 0
		for hasBegun := false; len(g.found.value) > 0 && g.err == nil; {
			err := g.each(start, func(at keyset.Place, e keyset.Entry) bool {
				last = at
				hasBegun = true
				tries = 0
				return yield(at.Hash, e)
			})
			tries++
			if err != error(errPageMissing) || tries == triesMax {
				g.err = err
				return
			}
			g.err = g.readAgain()
			if hasBegun {
				start = last.Next()
			}
		}
	}
}

func (g *listedKeyset) each(start keyset.Place, yield func(keyset.Place, keyset.Entry) bool) (err error) {
	defer paged.Catch(&err)
	world, err := g.walk.store.world()
	if err == nil && g.keyset == nil {
		g.keyset, err = g.decode()
	}
	if err != nil {
		return err
	}
	g.keyset.From(start, world.Earliest)(func(at keyset.Place, e keyset.Entry) bool {
		if g.keyset.HasShelf() && g.walk.ctx.Err() != nil {
			err = errSilent
		}
		isHidden := g.walk.hidden[command.Key{DB: g.id.DB, Name: e.Name}]
		return err == nil && (isHidden || yield(at, e))
	})
	return err
}

func (g *listedKeyset) decode() (*keyset.Keyset, error) {
	decoded, err := g.walk.store.decode(g.id, g.found, nil)
	if err == nil {
		decoded, err = g.walk.store.withCommitted(g.id, decoded)
	}
	if t := g.walk.within; err == nil && t != nil && t.copies[g.id] != nil {
		decoded.Adopt(t.lockedIn[g.id], t.copies[g.id])
	}
	return decoded, err
}

func (g *listedKeyset) hasKeys() bool {
	for range g.from(0) {
		return true
	}
	return false
}
