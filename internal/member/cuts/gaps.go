package cuts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// gaps returns the partitions in which a transaction may have used a key since the last poll, without the
// knowledge of the watchers that have reported.
func (c *transactionWatchCursor) gaps(
	clusterState *state.State, skipped []string, reported watchAnswers,
) (gaps []*ringdv1.WatchGap) {
	present := layoutsOf(clusterState, skipped)
	known := make(map[string]bucketTypeLayout)
	maps.Copy(known, present)
	maps.Copy(known, c.Types)
	// Types with the same number of replicas have the same gap.
	byReplicas := make(map[int]*ringdv1.WatchGap)
	for _, name := range slices.Sorted(maps.Keys(known)) {
		layout, exists := present[name]
		if !exists || layout != known[name] {
			gap := &ringdv1.WatchGap{BucketType: name, Reason: fmt.Sprintf("bucket type %s was deleted or changed", name)}
			for p := range uint32(clusterState.Ring.Partitions()) {
				gap.Partitions = append(gap.Partitions, p)
			}
			gaps = append(gaps, gap)
			continue
		}
		if byReplicas[layout.N] == nil {
			byReplicas[layout.N] = c.unwatched(clusterState, layout.N, reported)
		}
		if gap := byReplicas[layout.N]; len(gap.Partitions) > 0 {
			gaps = append(gaps, &ringdv1.WatchGap{BucketType: name, Partitions: gap.Partitions, Reason: gap.Reason})
		}
	}
	return gaps
}

// unwatched returns the partitions whose watchers are no majority of the first n owners, at this poll or at
// the last.
func (c *transactionWatchCursor) unwatched(clusterState *state.State, n int, reported watchAnswers) *ringdv1.WatchGap {
	gap := new(ringdv1.WatchGap)
	for p := range ring.PartitionID(clusterState.Ring.Partitions()) {
		owners := clusterState.Ring.FirstOwners(p, n)
		missing := slices.DeleteFunc(slices.Clone(owners), func(id ring.MemberID) bool {
			return slices.Contains(reported.partitions[id], p)
		})
		formerOwners := min(n, len(c.formerSlots(clusterState.Ring, p)))
		if watchers := len(owners) - len(missing); 2*watchers > max(len(owners), formerOwners) {
			continue
		}
		gap.Partitions = append(gap.Partitions, uint32(p))
		if gap.Reason != "" {
			continue
		}
		gap.Reason = fmt.Sprintf("too few owners of partition %d know which keys transactions have used", p)
		if len(missing) > 0 {
			gap.Reason += fmt.Sprintf(". Member %s does not: %s", clusterState.NameOf(missing[0]),
				cmp.Or(reported.failures[missing[0]], "it was down, or is a new owner"))
		}
	}
	return gap
}

// checkNoGaps returns the error for a caller that does not ask for gaps, and so takes a success to mean that
// it can keep all transactions whole.
func checkNoGaps(clusterState *state.State, skipped []string, gaps []*ringdv1.WatchGap) error {
	if len(gaps) > 0 {
		return refusal("%s", gaps[0].Reason)
	}
	for _, name := range slices.Sorted(maps.Keys(layoutsOf(clusterState, skipped))) {
		if clusterState.BucketTypes[name].IsMirror() {
			return refusal("bucket type %s is a mirror, to which transactions are not replicated atomically", name)
		}
	}
	return nil
}
