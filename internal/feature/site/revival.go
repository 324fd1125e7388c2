package site

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A link that begins to send a bucket type may revive keys that the receiver has deleted. The
// dialling site decides whether it can, from the dry run of its offer. DESIGN.md has the reasons.

const (
	// lookWithin is how long a site looks for keys in all the types of a link. Both sites do so
	// within one answerWithin.
	lookWithin = answerWithin / 4
	// listingsAtOnce is how many partitions it lists concurrently.
	listingsAtOnce = 16
)

// revivalCause returns why a link between two sites' copies of a bucket type may revive deleted
// keys, or "" if their version vectors rule that out. A mirror only takes the keys of its source.
func revivalCause(t replica.BucketType, areBothShared bool) string {
	switch {
	case t.Linearizable:
		return ""
	case !areBothShared:
		return "has keys that did not come over a link, such as those of a backup, and the other site may have deleted them"
	case t.LastWriteWins:
		return "has last_write_wins, and an older write wins against a deletion that a site has forgotten while it was not receiving the other's writes"
	}
	return ""
}

// describeBefore returns this site's part of the facts for checkRevivesNothing at the site that
// has sent r.
func (s *Service) describeBefore(
	ctx context.Context, clusterState *state.State, r *ringdv1.OfferLinkRequest,
) map[string]*ringdv1.TypeBeforeLink {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	clusterID := r.From.GetClusterId()
	old, _ := clusterState.LinkWith(clusterID)
	all := make(map[string]*ringdv1.TypeBeforeLink)
	for _, offer := range r.Types {
		ours, isHere := clusterState.BucketType(offer.Name)
		theirs, _ := definitionOf(offer) // commandFor has already validated offer
		if !isHere || theirs.Name == "" || revivalCause(ours, ours.IsShared() && theirs.IsShared()) == "" {
			continue
		}
		all[offer.Name] = &ringdv1.TypeBeforeLink{
			Direction: directionTo(old.Types[offer.Name].Direction.Reversed()),
			Shared:    ours.IsShared(),
			Empty:     s.isEmpty(ctx, clusterState, offer.Name, clusterID),
		}
	}
	return all
}

// checkRevivesNothing returns an error if the link may revive deleted keys. The parameter answer
// is the given site's answer to the dry run of the offer.
func (s *Service) checkRevivesNothing(
	ctx context.Context, clusterState *state.State, site string, answer *ringdv1.OfferLinkResponse,
) error {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	clusterID := answer.From.GetClusterId()
	old, _ := clusterState.LinkWith(clusterID)
	var causes []string
	for _, offer := range answer.Types {
		t, isHere := clusterState.BucketType(offer.Name)
		if !isHere || slices.Contains(answer.Created, t.Name) {
			continue
		}
		here := &ringdv1.TypeBeforeLink{Direction: directionTo(old.Types[t.Name].Direction), Shared: t.IsShared()}
		there := answer.Before[t.Name]
		if there == nil { // both sites share the type, or the other one runs an older release
			there = &ringdv1.TypeBeforeLink{Direction: here.Direction, Shared: true}
		}
		cause := revivalCause(t, here.Shared && there.Shared)
		begun := begunFlows(directionFrom(offer.Direction), here, there)
		if cause == "" || begun == (state.Direction{}) {
			continue
		}
		here.Empty = s.isEmpty(ctx, clusterState, t.Name, clusterID)
		if (begun.Sends && mayRevive(here, there)) || (begun.Receives && mayRevive(there, here)) {
			causes = append(causes, fmt.Sprintf("bucket type %q %s", t.Name, cause))
		}
	}
	if len(causes) == 0 {
		return nil
	}
	return replica.ReasonMayRevive.Errorf(
		"the link with site %q may bring deleted keys back: %s. Confirm the link, or replace one of the sites with an empty cluster",
		site, strings.Join(causes, "; "))
}

// begunFlows returns the parts of the wanted direction that one of the sites has not recorded. A
// site can unlink a type without the other's knowledge. But if this site has never shared the
// type, only the other's record counts: it is from an attempt that was checked, and then failed here.
func begunFlows(wanted state.Direction, here, there *ringdv1.TypeBeforeLink) state.Direction {
	ours, theirs := directionFrom(here.Direction), directionFrom(there.Direction)
	if !here.Shared {
		ours = theirs
	}
	return state.Direction{
		Sends:    wanted.Sends && (!ours.Sends || !theirs.Sends),
		Receives: wanted.Receives && (!ours.Receives || !theirs.Receives),
	}
}

// mayRevive reports whether the sender may have a key that the receiver has deleted. A receiver
// that has shared the type may be empty because it has deleted all of its keys.
func mayRevive(sender, receiver *ringdv1.TypeBeforeLink) bool {
	return !sender.Empty && (receiver.Shared || !receiver.Empty)
}

var errNotEmpty = errors.New("the bucket type may have keys")

// isEmpty reports whether this site has no keys of bucketType, and gets none from a site other
// than the given cluster. It reports false if it can't tell, as when it finds tombstones.
func (s *Service) isEmpty(ctx context.Context, clusterState *state.State, bucketType, clusterID string) bool {
	for _, l := range clusterState.Links {
		if l.ClusterID != clusterID && l.Types[bucketType].Direction.Receives {
			return false
		}
	}
	listings, ctx := errgroup.WithContext(ctx)
	listings.SetLimit(listingsAtOnce)
	for p := range clusterState.Ring.Partitions() {
		listings.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			ask := replica.List{Type: bucketType, Buckets: true, Limit: 1}
			buckets, err := s.config.Member.List(ctx, ring.PartitionID(p), ask, replica.Options{})
			if err == nil && (len(buckets.Names) > 0 || !buckets.Done) {
				return errNotEmpty
			}
			return err
		})
	}
	return listings.Wait() == nil
}
