package feed

import (
	"context"
	"slices"

	"github.com/ringd/ringd/cluster/state"
)

// This file ends the groups of deleted bucket types, and removes their keys and those of deleted
// groups. DESIGN.md says why that harms no new type of the same name.

// isTypeDeleted reports whether a bucket type was deleted, and has not been created again.
func isTypeDeleted(clusterState *state.State, name string) bool {
	_, exists := clusterState.BucketTypes[name]
	_, wasDeleted := clusterState.DeletedTypes[name]
	return wasDeleted && !exists
}

// endEarlierType ends the groups of r if they belong to a bucket type that was deleted, given the number
// of the name's latest deletion. That number may be outdated. The registry keeps its ID, so the groups'
// keys count as those of deleted groups.
func (r *groupRegistry) endEarlierType(deletion uint64) {
	if r.AfterDeletion == nil || *r.AfterDeletion >= deletion {
		return
	}
	groups := slices.DeleteFunc(r.Groups, func(e registryEntry) bool { return !e.exists() })
	*r = groupRegistry{Version: r.Version, ID: r.ID, Groups: groups, AfterDeletion: &deletion, isOutdated: true}
	for i := range r.Groups {
		r.Groups[i].endWithType()
	}
}

// endWithType moves the group to stageTypeDeleted, and releases its keys.
func (e *registryEntry) endWithType() {
	*e = registryEntry{Name: e.Name, Bucket: e.Bucket, User: e.User, Stage: stageTypeDeleted}
}

// hasRead reports whether the group has begun to read a feed. A restore, in contrast, registers groups
// before their bucket type exists.
func (e registryEntry) hasRead() bool { return e.Stage == stageBeginning || e.Stage == stageReading }

// needsConfirming reports whether GroupManager.confirmType may change r.
func (r *groupRegistry) needsConfirming(clusterState *state.State, bucketType string) bool {
	hasDeadGroups := isTypeDeleted(clusterState, bucketType) && slices.ContainsFunc(r.Groups, registryEntry.hasRead)
	return r.AfterDeletion == nil || hasDeadGroups
}

// confirmType asks the leader whether the bucket type of a registry exists, and ends the groups if
// it does not. It also sets r.AfterDeletion, if that is unknown.
func (g GroupManager) confirmType(ctx context.Context, bucketType string, r *groupRegistry) error {
	if !r.needsConfirming(g.Cluster.State(), bucketType) {
		return nil
	}
	confirmed, err := g.confirmedState(ctx)
	if err != nil {
		return err
	}
	deletion := confirmed.DeletedTypes[bucketType].Number
	r.endEarlierType(deletion)
	r.AfterDeletion = &deletion
	for i := range r.Groups {
		if e := &r.Groups[i]; e.hasRead() && isTypeDeleted(confirmed, bucketType) {
			e.endWithType()
		}
	}
	return nil
}

// confirmedState returns a cluster state that has every change made before the call.
func (g GroupManager) confirmedState(ctx context.Context) (confirmed *state.State, err error) {
	err = g.Cluster.Change(ctx, func(clusterState *state.State) (state.Command, error) {
		confirmed = clusterState
		return state.Command{}, nil
	})
	return confirmed, err
}

// removeLeftovers removes what a survey has found to be of no use. It checks each finding again,
// because the survey may have read a registry before the keys, or relied on an outdated cluster state.
func (g GroupManager) removeLeftovers(ctx context.Context, survey GroupReport) error {
	for _, bucketType := range survey.outdated {
		err := g.changeRegistry(ctx, bucketType, func(r *groupRegistry) error { return g.confirmType(ctx, bucketType, r) })
		if err != nil {
			return err
		}
	}
	for set, names := range survey.unused {
		isUnused, err := g.isUnused(ctx, set)
		if err == nil && isUnused {
			err = g.deleteKeys(ctx, map[groupKeySet][]string{set: names})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isUnused reports whether keys that were read before the call belong to a deleted group or bucket
// type. A group is registered before its keys are written, and a type exists before its groups. So the
// keys of new ones can't be mistaken for leftovers.
func (g GroupManager) isUnused(ctx context.Context, set groupKeySet) (bool, error) {
	if r, err := g.loadRegistry(ctx, set.bucketType); err == nil && r.hasDeleted(set) {
		return true, nil
	}
	confirmed, err := g.confirmedState(ctx)
	if err != nil {
		return false, err
	}
	return isTypeDeleted(confirmed, set.bucketType), nil
}
