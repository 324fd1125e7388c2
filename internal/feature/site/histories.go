package site

import (
	"context"
	"errors"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/replica"
)

// FollowSource implements ringdv1.SiteHistoriesServer.
func (s *Service) FollowSource(
	ctx context.Context, r *ringdv1.FollowSourceRequest,
) (*ringdv1.FollowSourceResponse, error) {
	out, err := s.followSource(ctx, r)
	return out, s.config.StatusOf(err)
}

func (s *Service) followSource(
	ctx context.Context, r *ringdv1.FollowSourceRequest,
) (*ringdv1.FollowSourceResponse, error) {
	clusterState, err := s.newest(ctx)
	if err != nil {
		return nil, err
	}
	e, err := s.stoppedEnd(ctx, clusterState, r.BucketType)
	if err != nil {
		return nil, err
	}
	command := state.Command{NoteLoss: &state.NoteLoss{Types: []string{r.BucketType}}}
	if _, err := clusterState.Apply(command); err != nil {
		return nil, err
	}
	out := &ringdv1.FollowSourceResponse{Consequences: []string{
		fmt.Sprintf("Writes of any age that only this mirror has are lost: its keys are replaced by those of site %q, and deleted where that site has none.", e.link.Site),
	}}
	if len(clusterState.SitesOf(r.BucketType)) > 1 {
		out.Consequences = append(out.Consequences,
			"The mirrors that copy from this site stop, and keep their keys until you choose there too.")
	}
	if r.DryRun {
		return out, nil
	}
	if err := s.change(ctx, func(*state.State) (state.Command, error) { return command, nil }); err != nil {
		return nil, err
	}
	return out, mirror.Resume(ctx, mirror.Job{Member: s.config.Member, Type: e.bucketType, Link: e.link})
}

// stoppedEnd returns the link end over which this site mirrors bucketType. It returns an error
// unless the mirror has stopped because its source lost data.
func (s *Service) stoppedEnd(ctx context.Context, clusterState *state.State, bucketType string) (linkEnd, error) {
	t, exists := clusterState.BucketType(bucketType)
	sites := clusterState.SitesOf(bucketType)
	source := slices.IndexFunc(sites, func(site string) bool {
		return clusterState.Links[site].Types[bucketType].Direction.Receives
	})
	switch {
	case !exists:
		return linkEnd{}, replica.NoBucketType(bucketType)
	case !t.IsMirror() || source < 0:
		return linkEnd{}, refusal("this site does not mirror bucket type %q from another one: run the command at the mirror", bucketType)
	}
	e := endOf(clusterState, clusterState.Links[sites[source]], bucketType)
	hasStopped, err := mirror.HasStopped(ctx, s.config.Member, t)
	if err == nil && !hasStopped {
		err = refusal("the mirror of bucket type %q has not stopped, so it already follows its source", bucketType)
	}
	return e, err
}

// diverged returns the error that a site has lost data, and that a person has to choose between the sites.
func diverged(format string, args ...any) error {
	return replica.ReasonDiverged.Errorf("the histories of the sites have diverged: %s", fmt.Sprintf(format, args...))
}

func isDiverged(err error) bool { return replica.ReasonOf(err) == replica.ReasonDiverged }

// withChoices adds recovery instructions to err if it wraps mirror.ErrStopped.
func withChoices(err error, bucketType string) error {
	if errors.Is(err, mirror.ErrStopped) {
		return diverged(`%v. To keep the mirror's keys, run "ringctl site demote %[2]s" at the home and "ringctl site promote %[2]s" at the mirror. To replace them with the source's, run "ringctl site follow %[2]s" at the mirror`,
			err, bucketType)
	}
	return err
}

// checkOrigins returns an error if this site and the sender of offer may have assigned the same dot
// (write id) to different writes.
func checkOrigins(clusterState *state.State, offer *ringdv1.OfferedType) error {
	deleted := clusterState.DeletedTypes[offer.GetName()]
	if len(deleted.SharedAs) > 0 && !clusterState.BucketTypes[offer.Name].IsShared() {
		return nil // the cluster state rejects this deleted type anyway, with a more helpful error
	}
	if id := clusterState.CheckOrigins(offer.GetName(), offer.GetOrigins()); id != "" {
		return diverged(`cluster %.64s was put back from a copy of its disks from before its first link. Both sites keep their keys of bucket type %q. To join them, run "ringctl export" at that cluster, link an empty cluster in its place, and import the keys that you need. To keep them apart, run "ringctl site unlink"`,
			id, offer.Name)
	}
	return nil
}

// learnOrigins records the origin numbers from the other site's hello message, before its writes
// arrive. These numbers reveal a site that was restored to a time before it was linked (see
// state.History.Origins). If recording fails, for example without a raft leader, replication
// proceeds anyway, and the next connection retries.
func (s *Service) learnOrigins(ctx context.Context, e linkEnd, theirs *ringdv1.LineHello) {
	command := e.clusterState.NewOrigins(e.bucketType.Name, theirs.GetType().GetOrigins())
	if e.direction.Receives && command != (state.Command{}) {
		ctx, cancel := context.WithTimeout(ctx, answerWithin/2)
		defer cancel()
		_ = s.change(ctx, func(*state.State) (state.Command, error) { return command, nil })
	}
}

// relayedOrigins counts the third sites whose writes this site forwards over the link. When the
// count changes, the connection is reopened, so that its hello message announces the new site.
func (e linkEnd) relayedOrigins() (n int) {
	for id := range e.clusterState.Histories[e.bucketType.Name].Origins {
		if e.direction.Sends && id != e.clusterState.ClusterID && id != e.link.ClusterID {
			n++
		}
	}
	return n
}
