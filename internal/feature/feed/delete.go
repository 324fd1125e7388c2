package feed

import (
	"context"
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
)

// Delete removes a consumer group, so that its next reader creates it afresh. It reports whether
// the group existed or was blocked from reading. It fails if the group has a live reader, and waits
// up to leaseTTL to find that out. If it fails halfway, the group can't read until Delete is called
// again.
func (g GroupManager) Delete(ctx context.Context, id GroupID, by User) (found bool, err error) {
	r, err := g.loadRegistry(ctx, id.Type)
	if err != nil {
		return false, err
	}
	if err := r.find(id).checkOwner(by); err != nil {
		return false, err
	}
	sets, err := g.setsOf(ctx, id)
	if err != nil {
		return false, err
	}
	// Legacy keys are named after a weak hash of the bucket (see hashedTag), so they may belong to
	// another bucket's group. Only an administrator of the bucket type deletes them, who could delete
	// that other group too.
	toDelete := maps.Clone(sets)
	if !by.AdministersType {
		maps.DeleteFunc(toDelete, func(set groupKeySet, _ []string) bool { return set.isHashed() })
	}
	if err := g.checkNoReaders(ctx, toDelete); err != nil {
		return false, err
	}
	if err := g.changeRegistry(ctx, id.Type, func(r *groupRegistry) (err error) {
		e := r.find(id)
		if err := e.checkOwner(by); err != nil {
			return err
		}
		if e != nil {
			found = found || e.exists()
		} else if found = len(sets) > 0 || r.RefusesNew; !found {
			return errUnchanged
		} else if e, err = r.add(id, by, sets); err != nil {
			return err
		}
		if !e.exists() {
			e.User = by.Name // the former owner has no rights to what is left of a deleted group
		}
		e.Stage = stageDeleting
		return nil
	}); err != nil {
		return false, err
	}
	if err := g.deleteKeys(ctx, toDelete); err != nil {
		return false, err
	}
	return found, g.changeRegistry(ctx, id.Type, func(r *groupRegistry) error {
		e := r.find(id)
		if e == nil || e.Stage != stageDeleting {
			return errUnchanged
		}
		e.Stage = stageDeleted
		e.IgnoresHashed = len(toDelete) < len(sets)
		r.dropDeleted()
		return nil
	})
}

// DeleteUnknown removes the consumer groups with the given name whose bucket is unknown (see
// GroupStatus.IsBucketUnknown), and reports whether there were any.
func (g GroupManager) DeleteUnknown(ctx context.Context, bucketType, group string) (found bool, err error) {
	sets, err := g.findSets(ctx, bucketType, group)
	if err != nil {
		return false, err
	}
	r, err := g.loadRegistry(ctx, bucketType)
	if err != nil {
		return false, err
	}
	maps.DeleteFunc(sets, func(set groupKeySet, _ []string) bool {
		return !set.isHashed() || r.knows(set) || set.isOf("")
	})
	if err := g.checkNoReaders(ctx, sets); err != nil {
		return false, err
	}
	return len(sets) > 0, g.deleteKeys(ctx, sets)
}

func (g GroupManager) checkNoReaders(ctx context.Context, sets map[groupKeySet][]string) error {
	return forEachConcurrently(slices.Collect(maps.Keys(sets)), func(set groupKeySet) error {
		haveLeft, err := groupStore{g.Backend, set}.awaitNoReaders(ctx, g.Cluster.TimeOfDay())
		if err == nil && !haveLeft {
			return replica.Errorf(replica.KindPrecondition,
				"group %q has readers: stop them first. A polling reader stays in the group until it leaves or its ttl expires",
				set.group)
		}
		return err
	})
}

// deleteKeys deletes the named keys of each set.
func (g GroupManager) deleteKeys(ctx context.Context, sets map[groupKeySet][]string) error {
	for set, names := range sets {
		remove := func(name string) error {
			return groupStore{g.Backend, set}.key(name).write(ctx, replica.Write{Delete: true})
		}
		// Delete the roster (the list of readers) first. While it exists, readers assume that every
		// partition has a stored position.
		if err := remove(rosterName); err != nil {
			return err
		}
		err := forEachConcurrently(slices.DeleteFunc(names, func(name string) bool { return name == rosterName }),
			remove)
		if err != nil {
			return err
		}
	}
	return nil
}
