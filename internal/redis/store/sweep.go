package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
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
	ask := pageOf(db, pageRecordsMax)
	for ask.Heads = true; ctx.Err() == nil; {
		began := clock.Now()
		pages, err := s.member.ReadRanges(ctx, []ring.PartitionID{p}, ask, replica.Options{})
		if err != nil {
			return err
		}
		clock.Sleep(ctx, sweepRest*time.Since(began))
		for _, record := range pages[0].Parts {
			if record.Object.Live() && slices.Equal(record.Object.State().Meta, unsettled) {
				last = cmp.Or(s.sweepGroup(group.ID{DB: db, Name: record.Name}), last)
			}
		}
		if ask.Keys.From = pages[0].Through + "\x00"; pages[0].Done {
			break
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
