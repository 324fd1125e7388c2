package store

import (
	"cmp"
	"context"
	"iter"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
)

// Abandoned transactions are normally cleaned up by Store.Tidy, for the keysets in which vnodes have
// found locks or commit records. Vnodes don't track keysets written by release 0.3, so the sweep in
// this file scans for those.
const (
	sweepAfter      = 2 * time.Second
	sweepAgainAfter = time.Minute
	// sweepSleepFactor is the ratio of the sweep's sleep time to its read time.
	sweepSleepFactor = 20
)

// Sweep resolves the transactions that an earlier release left unfinished. It returns after one
// successful pass, or when ctx ends.
func (s *Store) Sweep(ctx context.Context) {
	for pause := sweepAfter; clock.Sleep(ctx, pause) && s.sweep(ctx) != nil; {
		pause = sweepAgainAfter
	}
}

// sweep resolves unfinished transactions in the partitions for which this member is the first
// owner.
func (s *Store) sweep(ctx context.Context) (last error) {
	var w txn.Waiter
	var held []replica.Key
	tidy := func(keys []replica.Key) {
		isTidy, err := s.Tidy(&w, keys, clock.Now().Add(s.callTime()+timeFor(keysetsMax)))
		last = cmp.Or(err, last)
		if !isTidy && err == nil {
			held = append(held, keys...)
		}
	}
	for p, db := range s.ownRanges() {
		if db < command.FirstWithOneTag {
			err := s.findUnsettled(ctx, db, p, tidy)
			last = cmp.Or(err, last)
		}
	}
	if len(held) > 0 && clock.Sleep(ctx, sweepAgainAfter) {
		// Retry the locked keys after a pause that is longer than any transaction's lease.
		tidy(held)
	}
	return last
}

// ownRanges yields every (partition, database) pair for which this member is the partition's first
// owner.
func (s *Store) ownRanges() iter.Seq2[ring.PartitionID, int] {
	return func(yield func(ring.PartitionID, int) bool) {
		for p := range ring.PartitionID(s.member.State().Ring.Partitions()) {
			for db := 0; db < redisdb.Count && s.isPrepared() &&
				s.member.State().Ring.FirstOwners(p, 1)[0] == s.member.ID(); db++ {
				if !yield(p, db) {
					return
				}
			}
		}
	}
}

// findUnsettled lists database db in partition p. For each page of results, it invokes the callback
// with the keys that hold transaction locks or commit records.
func (s *Store) findUnsettled(ctx context.Context, db int, p ring.PartitionID, found func([]replica.Key)) error {
	first := pageOf(db, pageRecordsMax)
	first.Heads = true
	readAndRest := func(ask replica.Range) (page quorum.Parts, err error) {
		if err = ctx.Err(); err != nil {
			return page, err
		}
		began := clock.Now()
		if page, err = s.readPage(ctx, p, ask, replica.Options{}); err == nil {
			clock.Sleep(ctx, sweepSleepFactor*time.Since(began))
		}
		return page, err
	}
	for page, err := range ordered.RangePages(first, readAndRest) {
		if err != nil {
			return err
		}
		var keys []replica.Key
		for _, record := range page.Parts {
			if k := (keyset.ID{DB: db, Name: record.Name}).Key(); replica.IsUnsettled(k, record.Object) {
				keys = append(keys, k)
			}
		}
		found(keys)
	}
	return nil
}
