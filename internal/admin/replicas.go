package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// addRaiseToStatus adds the progress of a replication factor increase to the status response.
func addRaiseToStatus(clusterState *state.State, out *ringdv1.StatusResponse) {
	out.StagedReplicas = uint32(clusterState.StagedReplicas)
	out.ShortPartitions = uint32(clusterState.Ring.Short())
	if out.ShortPartitions > 0 && len(clusterState.Moves) == 0 {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("%d partitions have fewer than %d replicas, and their moves were cancelled: \"ringctl commit\" adds the rest",
				out.ShortPartitions, out.Replicas))
	}
}

// addRaiseToPlan adds to the plan response the effects of a replication factor increase on replica
// slots and bucket types.
func addRaiseToPlan(clusterState, planned *state.State, placement ring.Placement, out *ringdv1.PlanResponse) {
	for _, m := range placement.Moves {
		if m.From.IsZero() && clusterState.Ring.HasOwners() {
			out.NewSlots++
		}
	}
	out.StagedReplicas = uint32(clusterState.StagedReplicas)
	if out.StagedReplicas == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(clusterState.BucketTypes)) {
		before := clusterState.BucketTypes[name]
		after := planned.BucketTypes[name]
		if before.N == after.N {
			out.Notes = append(out.Notes, fmt.Sprintf("bucket type %s keeps n=%d", name, before.N))
			continue
		}
		out.WidenedTypes = append(out.WidenedTypes, name)
		if changes := changedCounts(before, after); changes != "" {
			out.Notes = append(out.Notes,
				fmt.Sprintf("bucket type %s gets %s, so that its reads still see its writes", name, changes))
		}
	}
	out.Warnings = append(out.Warnings, "the number of replicas can't be lowered again",
		fmt.Sprintf("requests that give r and w as numbers may miss writes unless the two add up to more than %d: use quorum", out.StagedReplicas))
	if out.StagedReplicas%2 == 0 {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("a majority of %d replicas outlasts no more failures than one of %d",
				out.StagedReplicas, out.StagedReplicas-1))
	}
}

// changedCounts describes the default quorums (r, w and so on) that differ between two versions of a bucket type.
func changedCounts(before, after replica.BucketType) string {
	counts := func(t replica.BucketType) [5]replica.Count { return [...]replica.Count{t.R, t.W, t.PR, t.PW, t.DW} }
	var changes []string
	for i, name := range [...]string{"r", "w", "pr", "pw", "dw"} {
		if was, is := counts(before)[i], counts(after)[i]; was != is {
			changes = append(changes, fmt.Sprintf("%s=%v instead of %v", name, is, was))
		}
	}
	return strings.Join(changes, ", ")
}
