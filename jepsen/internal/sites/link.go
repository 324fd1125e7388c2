package sites

import (
	"context"
	"fmt"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func (s *site) links() ringdv1.SitesClient { return ringdv1.NewSitesClient(s.Client.Conn()) }

// link returns the step in which s dials the other site, and shares the type both ways.
func (s *site) link(other *site) scenarioStep {
	return func(ctx context.Context) error {
		err := await(ctx, s.Name+" to link "+other.Name, equalWithin, func(ctx context.Context) error {
			_, err := s.links().LinkSite(ctx, &ringdv1.LinkSiteRequest{
				Site: other.Name, OwnName: s.Name, Addresses: other.Addresses(), BucketTypes: []string{sharedType},
			})
			return err
		})
		if err != nil {
			return err
		}
		return s.awaitType(ctx)
	}
}

// awaitCaughtUp waits until the site's links report that their first copies have ended.
func (s *site) awaitCaughtUp(ctx context.Context) error {
	return await(ctx, "the first copy at "+s.Name, waitWithin, func(ctx context.Context) error {
		list, err := s.links().ListSites(ctx, new(ringdv1.ListSitesRequest))
		for _, link := range list.GetLinks() {
			if t := link.Types[0]; min(t.Incoming.GetCellsCopied(), t.Outgoing.GetCellsCopied()) < t.Cells {
				return fmt.Errorf("the link to %s says: %v", link.Site, t)
			}
		}
		return err
	})
}

// verify returns the step in which s has the link compare all keys with the other site, which has to be equal.
func (s *site) verify(other *site) scenarioStep {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, waitWithin)
		defer cancel()
		stream, err := s.links().VerifySite(ctx, &ringdv1.VerifySiteRequest{Site: other.Name, BucketType: sharedType})
		if err != nil {
			return err
		}
		for {
			switch found, err := stream.Recv(); {
			case found.GetDiffering() > 0:
				return fmt.Errorf("%d keys differ", found.Differing)
			case err != nil || found.CellsLeft == 0:
				return err
			}
		}
	}
}
