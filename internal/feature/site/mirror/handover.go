package mirror

import (
	"context"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// SomeDemotion can be passed to HasTakenOver as demotedAt to match any demotion. It is for a source
// that has not reported when it was demoted.
const SomeDemotion = -1

// HasTakenOver reports whether a mirror has every write that the other site of a link acknowledged
// before its demotion at demotedAt.
//
// Catching up with the change feed does not prove that the mirror is complete, because the feed is
// read from a single owner, which may have missed a write. So the copiers compare all keys once
// more after their source is demoted.
func HasTakenOver(ctx context.Context, m Member, t replica.BucketType, link state.Link, demotedAt int64) (bool, error) {
	if hasStopped, err := HasStopped(ctx, m, t); err != nil || hasStopped {
		return false, err
	}
	job := Job{Member: m, Type: t, Link: link}
	isFinal := make([]bool, job.sectionCount())
	err := each(ctx, job.runtime(), keysAtOnce, isFinal, func(ctx context.Context, i int, _ bool) error {
		stored, err := job.readCheckpoint(ctx, sectionID(i))
		isFinal[i] = stored.Origin == job.origin(stored.Origin.Feed) && stored.IsFinal &&
			(demotedAt == stored.DemotedAt || demotedAt == SomeDemotion)
		return err
	})
	return !slices.Contains(isFinal, false), err
}
