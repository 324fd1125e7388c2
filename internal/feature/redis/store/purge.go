package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// purgeTriesMax bounds how often a purge reads a keyset for one of its stages. Concurrent writes and
	// locks make it miss pages, and purgePause lets them end.
	purgeTriesMax = 30
	purgePause    = 100 * time.Millisecond
	// compactedBytes is about the most that a StepCompact writes for one sequence.
	compactedBytes = 2 << 20
)

var errKeepsChanging = errors.New("it is locked, or changes too fast")

// Purge overwrites or deletes the records of this member's partitions that hold old Redis data: expired
// keys, the stored results of commands, and pages with removed elements. It calls pace with the bytes
// that it reads and writes.
func (s *Store) Purge(ctx context.Context, pace func(bytes int)) error {
	if !s.isPrepared() {
		return nil
	}
	if !s.calls.Enter() {
		return errStopping
	}
	defer s.calls.Leave()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.closing, cancel)()
	p := &purgePass{Store: s, pace: pace, paged: pagedKeysetSearch{seen: make(map[keyset.ID]bool)}}
	r := s.member.State().Ring
	for partition := range ring.PartitionID(r.Partitions()) {
		if slices.Contains(r.Owners(partition), s.member.ID()) {
			if err := p.purgePartition(ctx, partition); err != nil {
				return err
			}
		}
	}
	return p.purgePaged(ctx)
}

type purgePass struct {
	*Store
	pace func(bytes int)
	// paged collects the keysets with pages. A page may belong to a keyset of any partition.
	paged pagedKeysetSearch
}

func (p *purgePass) purgePartition(ctx context.Context, partition ring.PartitionID) error {
	read := func(ask replica.Range) (quorum.Parts, error) {
		return p.readPage(ctx, partition, ask, replica.Options{})
	}
	for db := range redisdb.Count {
		for page, err := range ordered.RangePages(pageOf(db, pageRecordsMax), read) {
			if err == nil {
				err = p.dropLeftovers(ctx, db, page)
			}
			if err != nil {
				return err
			}
		}
		if _, err := p.listPages(ctx, db, []ring.PartitionID{partition}, replica.KeyRange{}, p.paged.addKeysetOf); err != nil {
			return err
		}
	}
	if len(p.paged.found) < spanKeysetsMax {
		return nil
	}
	return p.purgePaged(ctx)
}

// dropLeftovers writes those of the listed keysets that have leftovers, and notes those with pages.
func (p *purgePass) dropLeftovers(ctx context.Context, db int, page quorum.Parts) error {
	for records := range slices.Chunk(page.Parts, loadedMax) {
		keysets, err := databaseWalk{store: p.Store, ctx: ctx, db: db}.load(records)
		if err != nil {
			return err
		}
		var ids []keyset.ID
		bytes, now := 0, p.member.TimeOfDay().Earliest
		for _, listed := range keysets {
			bytes += len(listed.id.Name) + len(listed.found.value)
			if keyset.HasPages(listed.found.value) {
				p.paged.addKeysetOf(listedPage{keyset: listed.id})
			} else if g, err := listed.found.decode(listed.id, nil); err == nil && g.HasLeftovers(now) {
				ids = append(ids, listed.id)
			}
		}
		p.pace(bytes)
		err = p.each(len(ids), func(i int) error {
			if err := p.repeat(ctx, ids[i], p.expiryStage(ctx, ids[i], now)); err != nil {
				return keysetError(ids[i], err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *purgePass) takeStep(id keyset.ID, step keyset.Step) error {
	_, err := p.take(id, step, clock.Now().Add(p.callTime()))
	return err
}

// purgePaged compacts the keysets with pages that were found so far, and deletes their garbage.
func (p *purgePass) purgePaged(ctx context.Context) error {
	ids := p.paged.found
	p.paged.found = nil
	if len(ids) > 0 && !p.member.State().Has(state.CapabilityPurges) {
		return errors.New("some members run a release that can't purge large Redis keys: upgrade them")
	}
	for len(ids) > 0 && ctx.Err() == nil {
		for _, id := range ids {
			if err := p.compact(ctx, id); err != nil {
				return keysetError(id, err)
			}
		}
		collection := gcPass{Store: p.Store, failures: make(map[keyset.ID]int), report: func(keyset.ID, error) {}}
		collection.run(ctx, ids)
		for id, err := range collection.failed {
			return keysetError(id, err)
		}
		ids = slices.Collect(maps.Keys(collection.postponed))
	}
	return ctx.Err()
}

func keysetError(id keyset.ID, err error) error {
	return fmt.Errorf("the Redis keyset %q of database %d: %w", id.Name, id.DB, err)
}

// compact makes a keyset stop using the pages with old data. Each stage leaves stale pages for the next.
func (p *purgePass) compact(ctx context.Context, id keyset.ID) error {
	if err := p.repeat(ctx, id, p.expiryStage(ctx, id, p.member.TimeOfDay().Earliest)); err != nil {
		return err
	}
	if err := p.repeat(ctx, id, p.compactionStage(id, (*keyset.Keyset).StaleValues)); err != nil {
		return err
	}
	return p.repeat(ctx, id, p.compactionStage(id, (*keyset.Keyset).StaleShelf))
}

// A purgeStage takes the steps that the latest state of a keyset needs. It reports whether none was needed.
type purgeStage func(*keyset.Keyset) (isDone bool, _ error)

// repeat runs a stage until it is done. It waits while a backup keeps the keyset's pages.
func (p *purgePass) repeat(ctx context.Context, id keyset.ID, stage purgeStage) error {
	failure := errKeepsChanging
	for try := range purgeTriesMax {
		if !clock.Sleep(ctx, time.Duration(try)*purgePause) {
			return ctx.Err()
		}
		found, err := p.read(id.Key(), clock.Now().Add(p.callTime()))
		if err != nil {
			return err
		}
		g, err := found.decode(id, &keysetPages{store: p.Store, id: id, isSweeping: true})
		if err != nil {
			return err
		}
		if kept := time.UnixMilli(g.KeptUntil).Sub(p.member.TimeOfDay().Earliest); kept > 0 {
			clock.Sleep(ctx, kept)
			continue
		}
		isDone, err := stage(g)
		if isDone && err == nil {
			return nil
		}
		failure = cmp.Or(err, failure)
	}
	return failure
}

// expiryStage removes the keys that have expired by now, and the other leftovers.
func (p *purgePass) expiryStage(ctx context.Context, id keyset.ID, now time.Time) purgeStage {
	return func(g *keyset.Keyset) (bool, error) {
		usage, err := g.PageUsage(now.UnixMilli(), nil)
		switch {
		case err != nil:
			return false, err
		case len(usage.Expired) > 0:
			return false, p.removeExpired(ctx, id, &usage)
		case g.HasLeftovers(now):
			return false, p.takeStep(id, keyset.Step{Kind: keyset.StepKeep})
		}
		return true, nil
	}
}

// compactionStage replaces the pages that are stale in its first run. Those that become stale later
// have lost only what was removed during the purge.
func (p *purgePass) compactionStage(id keyset.ID, findStale func(*keyset.Keyset) ([]keyset.StaleSeq, error)) purgeStage {
	var wanted map[paged.PageID]bool
	return func(g *keyset.Keyset) (isDone bool, _ error) {
		stale, err := findStale(g)
		if err != nil {
			return false, err
		}
		if wanted == nil {
			wanted = make(map[paged.PageID]bool)
			for _, seq := range stale {
				for _, page := range seq.Pages {
					wanted[page.ID] = true
				}
			}
		}
		isDone = true
		for _, seq := range stale {
			pages := slices.DeleteFunc(seq.Pages, func(page paged.StalePage) bool { return !wanted[page.ID] })
			// A step also replaces the pages that lead to the stale ones.
			for chunk := range slices.Chunk(pages, paged.CompactedPagesMax/2) {
				isDone = false
				p.pace(compactedBytes * len(chunk) / paged.CompactedPagesMax)
				if err := p.takeStep(id, keyset.Step{Kind: keyset.StepCompact, Names: seq.Names, From: chunk[0].Position}); err != nil {
					return false, err
				}
			}
		}
		return isDone, nil
	}
}
