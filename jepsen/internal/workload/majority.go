package workload

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

const (
	// kindOwners has a value for each list of owners that a key had during the run: their names, with spaces between.
	kindOwners = "owners"
	// ringEvery is how often a ringWatch reads the ring.
	ringEvery = 500 * time.Millisecond
)

// ringWatch collects the rings of a run.
type ringWatch struct{ rings []*ringdv1.RingResponse }

// run reads the rings of random members until ctx ends.
func (w *ringWatch) run(ctx context.Context, s *Session) {
	for ; ctx.Err() == nil; wait(ctx, ringEvery) {
		soon, cancel := context.WithTimeout(ctx, hastyAnswerWithin)
		r, err := s.any().Admin.Ring(soon, new(ringdv1.RingRequest))
		cancel()
		if err == nil && len(r.Rows) > 0 {
			w.rings = append(w.rings, r)
		}
	}
}

// recordOwners records a kindOwners for a key. The method run must have returned.
func (w *ringWatch) recordOwners(ctx context.Context, s *Session, key *ringdv1.Key) error {
	return until(ctx, func() history.Op {
		m := s.any()
		op := history.Op{Kind: kindOwners, Key: string(key.Key), Final: true}
		return s.Do(ctx, m, op, func(ctx context.Context, op *history.Op) error {
			last, err := m.Admin.Ring(ctx, &ringdv1.RingRequest{Key: key})
			if err != nil {
				return err
			}
			partition := last.Rows[0]
			lists := []string{namesOfOwners(last, partition)}
			for _, r := range w.rings {
				lists = append(lists, namesOfOwners(r, r.Rows[partition.Id]))
			}
			slices.Sort(lists)
			op.Values = slices.Compact(lists)
			return nil
		})
	})
}

func namesOfOwners(r *ringdv1.RingResponse, partition *ringdv1.RingResponse_Partition) string {
	var names []string
	for _, i := range partition.Owners {
		names = append(names, r.Members[i].Name)
	}
	return strings.Join(names, " ")
}

// ownerLists returns the lists of owners in the operations of one key.
func ownerLists(ops []history.Op) (lists [][]string) {
	for _, op := range ops {
		if op.Kind != kindOwners {
			continue
		}
		for _, value := range op.Values {
			lists = append(lists, strings.Fields(value))
		}
	}
	return lists
}

// mayLackMajority reports whether the faults during a request may have left a member without a majority
// of the given owners. Only stopped members and broken links count. Slow or lossy links, slow disks,
// wrong clocks, joins and leaves take no owner away.
func mayLackMajority(faults []history.Fault, r liveness.Request, owners []string) bool {
	faults = slices.DeleteFunc(slices.Clone(faults), func(f history.Fault) bool {
		outage := liveness.Outages{{Begin: f.Begin, End: cmp.Or(f.End, liveness.Forever)}}
		return !outage.Excuse(r)
	})
	members := slices.Clone(owners)
	for _, f := range faults {
		members = append(members, f.Members...)
	}
	return slices.ContainsFunc(members, func(member string) bool {
		return reachedOwners(faults, member, owners) <= len(owners)/2
	})
}

// reachedOwners returns how many owners a member reaches at least, if all faults happen at once.
func reachedOwners(faults []history.Fault, member string, owners []string) int {
	reached := owners
	var restarted []string
	for _, f := range faults {
		reached = except(reached, stoppedBy(f))
		// A member that is cut off from all owners can't run the entity.
		if cutOff := cutOffFrom(f, member); len(except(owners, cutOff)) > 0 {
			reached = except(reached, cutOff)
		}
		if f.Name == "restart-rolling" {
			restarted = append(restarted, f.Members...)
		}
	}
	return max(len(except(reached, restarted)), len(reached)-1) // members restart one at a time
}

// stoppedBy returns the members that a fault keeps from serving, all at once.
func stoppedBy(f history.Fault) []string {
	switch f.Name {
	case "kill-one", "kill", "kill-all", "pause", "restore-older-copy", "wipe-store",
		"disk-lose-unsynced", "disk-error", "disk-full", "fsync-lies":
		return f.Members
	}
	isRestart := f.Name == "planned" && f.Detail == "restarts"
	if isRestart || f.Name == "wipe-rejoin" || strings.HasPrefix(f.Detail, history.RemovedRunning) {
		return f.Members[:1] // a second member is its replacement
	}
	return nil
}

// cutOffFrom returns the members whose link with the given one a fault has broken, in either direction.
func cutOffFrom(f history.Fault, member string) (others []string) {
	for _, link := range f.Cut {
		switch member {
		case link[0]:
			others = append(others, link[1])
		case link[1]:
			others = append(others, link[0])
		}
	}
	return others
}

// except returns the names that are not among others.
func except(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}
