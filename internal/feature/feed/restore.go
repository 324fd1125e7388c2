package feed

import (
	"context"
	"slices"
)

// restoredFromMax limits the clusters that groupRegistry.RestoredFrom remembers as sources of
// restored backups.
const restoredFromMax = 16

// RestoreInfo describes the restore of a bucket type from the backup of another cluster.
type RestoreInfo struct {
	Type, ClusterID string
	// Groups lists the type's consumer groups in the cluster that was backed up, unless AreNamesUnknown
	// is set.
	Groups          []GroupID
	AreNamesUnknown bool
	// SparesExisting exempts the groups that already exist in this cluster from being refused.
	SparesExisting bool
}

// RefuseRestored blocks the consumer groups that may have been reading the cluster from which a
// backup was taken, since their positions are not valid here. It returns the number of newly
// blocked groups, and whether all unregistered groups are blocked too.
//
// The first restore from a cluster blocks such groups even if they already exist here, unless
// SparesExisting is set. Their readers may have switched to this cluster without noticing that they
// started over. Later restores from that cluster leave existing groups alone, because those were
// restarted deliberately.
func (g GroupManager) RefuseRestored(ctx context.Context, of RestoreInfo) (refused int, refusesNew bool, err error) {
	err = g.changeRegistry(ctx, of.Type, func(r *groupRegistry) error {
		if err := g.confirmType(ctx, of.Type, r); err != nil {
			return err
		}
		refused = 0
		isFirst := !slices.Contains(r.RestoredFrom, of.ClusterID)
		areNamesUnknown := of.AreNamesUnknown
		if isFirst && !of.SparesExisting {
			r.RestoredFrom = append(r.RestoredFrom[max(0, len(r.RestoredFrom)+1-restoredFromMax):], of.ClusterID)
			for i := range r.Groups {
				e := &r.Groups[i]
				isNamed := slices.Contains(of.Groups, GroupID{Type: of.Type, Bucket: string(e.Bucket), Name: e.Name})
				mayBeInBackup := areNamesUnknown && e.Stage != stageDeleted
				if e.Stage != stageRestored && (isNamed || mayBeInBackup) {
					e.Stage = stageRestored
					refused++
				}
			}
		}
		for _, id := range of.Groups {
			switch e := r.find(id); {
			case e != nil && e.Stage == stageTypeDeleted:
				e.Stage = stageRestored
				refused++
			case e != nil:
			case len(r.Groups) >= groupsMax:
				areNamesUnknown = true
			default:
				r.append(id, "").Stage = stageRestored
				refused++
			}
		}
		if isFirst && areNamesUnknown {
			r.RefusesNew = true
		}
		refusesNew = r.RefusesNew
		return nil
	})
	return refused, refusesNew, err
}

// AdmitNew makes a bucket type accept new groups again, after a restore has made it refuse them.
func (g GroupManager) AdmitNew(ctx context.Context, bucketType string) error {
	return g.changeRegistry(ctx, bucketType, func(r *groupRegistry) error {
		if !r.RefusesNew {
			return errUnchanged
		}
		r.RefusesNew = false
		r.dropDeleted()
		return nil
	})
}
