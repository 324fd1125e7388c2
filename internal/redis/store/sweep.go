package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/ordered"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A command removes the intents in its way. The sweep is for those that no command meets, and for the notes of commits. They only
// take room, but a group that has them never expires.
const (
	firstSweepAfter = 5 * time.Minute
	sweepEvery      = 6 * time.Hour
	// sweepRest is how many times as long as a page has taken the sweep rests.
	sweepRest = 20
)

// KeepSweeping sweeps from time to time, until ctx ends. What a sweep has failed to remove is left to the next one.
func (s *Store) KeepSweeping(ctx context.Context) {
	for pause := firstSweepAfter; clock.Sleep(ctx, pause); pause = sweepEvery {
		_ = s.sweep(ctx)
	}
}

// sweep settles what transactions have left in the partitions whose first owner this member is.
func (s *Store) sweep(ctx context.Context) (last error) {
	for p := range ring.PartitionID(s.member.State().Ring.Partitions()) {
		for db := 0; db < command.Databases && s.isPrepared() && s.member.State().Ring.FirstOwners(p, 1)[0] == s.member.ID(); db++ {
			last = cmp.Or(s.sweepPartition(ctx, db, p), last)
		}
	}
	return last
}

func (s *Store) sweepPartition(ctx context.Context, db int, p ring.PartitionID) (last error) {
	first := pageOf(db, pageRecordsMax)
	first.Heads = true
	readAndRest := func(ask replica.Range) (page quorum.Parts, err error) {
		if err = ctx.Err(); err != nil {
			return page, err
		}
		began := clock.Now()
		if page, err = s.readPage(ctx, p, ask, replica.Options{}); err == nil {
			clock.Sleep(ctx, sweepRest*time.Since(began))
		}
		return page, err
	}
	for page, err := range ordered.RangePages(first, readAndRest) {
		if err != nil {
			return err
		}
		for _, record := range page.Parts {
			if record.Object.Live() && slices.Equal(record.Object.State().Meta, unsettled) {
				last = cmp.Or(s.sweepGroup(group.ID{DB: db, Name: record.Name}), last)
			}
		}
	}
	return last
}

func (s *Store) sweepGroup(id group.ID) error {
	if !s.calls.Enter() {
		return errStopping
	}
	defer s.calls.Leave()
	deadline := clock.Now().Add(callWithin + timeFor(groupsMax))
	g, err := s.readGroup(id, deadline)
	if err != nil {
		return err
	}
	var errs []error
	for _, in := range g.Intents {
		if in.IsOverdue(s.member.TimeOfDay().Earliest) {
			errs = append(errs, s.settle(in.Transaction, []group.ID{id}, deadline))
		}
	}
	for _, c := range g.Commits {
		t := group.Transaction{ID: c.ID}
		if err = s.tell(c.Others, group.StepFinish, t, deadline); err == nil {
			err = s.tell([]group.ID{id}, group.StepForget, t, deadline)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
