package restoring

import (
	"context"
	"errors"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// refuseGroups makes the target cluster reject the consumer groups that read this bucket type's
// change feed in the backed-up cluster. Their feed positions are not restored, so their readers
// would silently start over. Call it before enabling the feed, because a reader may be waiting.
func (r *restorer) refuseGroups(ctx context.Context, saved *ringdv1.BucketType) error {
	groups, hadGroups := r.backup.Groups[saved.Name]
	hadNoFeed := !hadGroups && !records.HasFeed(saved)
	knownToHaveNone := groups != nil && len(groups) == 0
	if !r.isOtherCluster() || hadNoFeed || knownToHaveNone {
		return nil
	}
	ask := &ringdv1.RefuseRestoredGroupsRequest{
		BucketType:    saved.Name,
		ClusterId:     r.backup.Cluster,
		NamesUnknown:  groups == nil,
		SpareExisting: len(r.Buckets) > 0,
	}
	for _, g := range groups {
		ask.Groups = append(ask.Groups, &ringdv1.RefuseRestoredGroupsRequest_Name{Bucket: g.Bucket, Name: g.Name})
	}
	done, err := ringdv1.NewGroupsClient(r.Cluster.Client.Conn()).RefuseRestoredGroups(ctx, ask)
	const anew = `drop what its readers have built, and run "ringctl changes BUCKET --group NAME --delete-group"`
	switch {
	case errors.Is(err, client.ErrDenied):
		r.notef("the groups that read bucket type %s in the cluster of the backup will NOT be told that they have missed changes, because that needs an administrator of the type. For each, %s", saved.Name, anew)
	case err != nil:
		return err
	case done.RefusingNew:
		r.notef(`the backup does not say which groups read bucket type %s, so each group is refused once. To restart one, %s. When all old ones have, run "ringctl groups admit-new %[1]s"`, saved.Name, anew)
	case done.Refused > 0:
		r.notef(`%d groups of bucket type %s have lost their positions, and are refused ("ringctl groups" lists them). To restart one, %s`,
			done.Refused, saved.Name, anew)
	}
	return nil
}
