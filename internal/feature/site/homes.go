package site

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/replica"
)

// reconcileHome updates this site's record of which site is the bucket type's home, using the other
// site's validated hello message. It returns the updated e, and an error if the roles of the two
// sites forbid the connection.
func (s *Service) reconcileHome(
	ctx context.Context, e linkEnd, hello *ringdv1.LineHello, isBelieved bool,
) (linkEnd, error) {
	theirs, _ := definitionOf(hello.GetType())
	other := home.Site{
		Name:       e.link.Site,
		ClusterID:  e.link.ClusterID,
		Sharing:    theirs.Sharing,
		KeepsTerms: hello.GetKeepsTerms(),
	}
	hear := func(t replica.BucketType) replica.Sharing { return home.Hear(e.clusterState.ClusterID, t, other) }
	if isBelieved && e.keepsTerms() && hear(e.bucketType) != e.bucketType.Sharing {
		if err := s.changeHome(ctx, e.bucketType, hear); err != nil {
			return e, err
		}
		after := e.in(s.config.Cluster.State())
		if after.subject() != e.subject() || after.direction != e.direction {
			return e, errReopen
		}
		e = after
	}
	return e, home.CheckLine(e.bucketType, other, e.direction)
}

// changeHome sets the Sharing of t to next(t), with t reread from the newest cluster state.
func (s *Service) changeHome(
	ctx context.Context, t replica.BucketType, next func(replica.BucketType) replica.Sharing,
) error {
	return s.change(ctx, func(clusterState *state.State) (state.Command, error) {
		newest := clusterState.BucketTypes[t.Name]
		if newest.Sharing.ID != t.Sharing.ID {
			return state.Command{}, errReopen
		}
		return home.Command(clusterState, newest, next(newest)), nil
	})
}

// homeRole is a site's role for a bucket type: home site, demoted home site, or empty for neither.
type homeRole string

const (
	roleHome    homeRole = "home"
	roleDemoted homeRole = "demoted"
)

// roleOf returns the role of the site that sent hello, which must already be validated.
func roleOf(hello *ringdv1.LineHello) homeRole {
	switch t, _ := definitionOf(hello.GetType()); {
	case isHome(t):
		return roleHome
	case t.Sharing.DemotedAt != 0:
		return roleDemoted
	}
	return ""
}
