package site

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// defaultRetention is the retention of the change feed that linking turns on for a bucket type. A
// site that is down for longer catches up by comparing all keys.
const defaultRetention = 24 * time.Hour

// firstSharing returns the id and the hash seed that the named bucket type gets if this site is the
// first to replicate it to another site. They are deterministic because linking may fail after only
// the other site has stored them. On a retry, this site must recognise the id as its own.
func firstSharing(clusterState *state.State, name string) replica.Sharing {
	origin := fmt.Sprintln(clusterState.ClusterID, name, clusterState.DeletedTypes[name].Number)
	return replica.Sharing{ID: xxhash.Sum64String(origin) | 1, Seed: clusterState.Ring.Seed()}
}

// offerOf returns the description of the named bucket type that is sent to the other site. The type
// need not exist at this site.
func offerOf(clusterState *state.State, name string, callers state.Direction) *ringdv1.OfferedType {
	offer := &ringdv1.OfferedType{
		Name:           name,
		Direction:      directionTo(callers),
		FirstSharingId: firstSharing(clusterState, name).ID,
	}
	if t, ok := clusterState.BucketType(name); ok {
		t.Quotas = ""                         // each site has its own
		offer.Definition, _ = json.Marshal(t) // the same encoding as in the cluster state
		offer.KeepsN = t.N < clusterState.Ring.Replicas()
		if !t.Linearizable { // Origins reveals a restored site that may reuse dots; strict keys have no dots to reuse
			offer.Origins = clusterState.Histories[name].Origins
		}
	}
	return offer
}

// definitionOf decodes the bucket type in offer. Its Name is empty if the type does not exist at
// the other site.
func definitionOf(offer *ringdv1.OfferedType) (t replica.BucketType, _ error) {
	if len(offer.GetDefinition()) > 0 && (json.Unmarshal(offer.Definition, &t) != nil || t.Name != offer.Name) {
		return t, replica.Invalid("definition", "the other site's bucket type %.80q can't be read: upgrade this site",
			offer.Name)
	}
	return t, nil
}

// modelOf chooses the definition of the offered bucket type that both sites will use. It prefers a
// definition that is already shared, then this site's, then the other site's.
func modelOf(
	clusterState *state.State, from *ringdv1.SiteIdentity, offer *ringdv1.OfferedType,
) (replica.BucketType, error) {
	ours, isHere := clusterState.BucketType(offer.Name)
	theirs, err := definitionOf(offer)
	switch {
	case err != nil || ours.IsShared():
		return ours, err
	case theirs.IsShared():
		return theirs, nil
	case isHere:
		ours.Sharing = firstSharing(clusterState, ours.Name)
		return ours, nil
	case theirs.Name != "":
		theirs.Sharing = replica.Sharing{ID: offer.FirstSharingId, Seed: from.GetSeed()}
		return theirs, nil
	}
	return ours, replica.Errorf(replica.KindNotFound, "neither site has a bucket type %.80q: create it at one of them",
		offer.Name)
}

// adaptToSite adapts a bucket type's definition to this site, for state.ShareType.
//
// The type's n becomes this site's replication factor. A lower n is kept only if keepsN is set,
// which means that the type does not use all replicas at the other site either. Older releases
// never set keepsN. That errs on the safe side: n can't be changed later, and too many replicas do
// less harm than too few.
func adaptToSite(clusterState *state.State, t replica.BucketType, keepsN bool) replica.BucketType {
	switch replicas := clusterState.Ring.Replicas(); {
	case t.N > replicas || t.Everywhere:
		t.N = replicas
	case t.N < replicas && !keepsN:
		t = t.Widened(replicas)
	}
	for _, count := range []*replica.Count{&t.R, &t.W, &t.PR, &t.PW, &t.DW} {
		*count = min(*count, replica.Count(t.N))
	}
	t.Feed = replica.Feed{ID: rand.Uint64() | 1, Retention: cmp.Or(t.Feed.Retention, defaultRetention)}
	// If the type needs a home (primary site), that is the site that first shared it, but only if it
	// still has the type. Otherwise the site was rolled back to before the type existed, and has none
	// of its keys.
	_, isHere := clusterState.BucketType(t.Name)
	isOrigin := isHere && t.Sharing.ID == firstSharing(clusterState, t.Name).ID
	t.Sharing = replica.Sharing{ID: t.Sharing.ID, Seed: t.Sharing.Seed, HomeElsewhere: t.NeedsHome() && !isOrigin}
	return t
}

func isHome(t replica.BucketType) bool { return t.NeedsHome() && !t.Sharing.HomeElsewhere }

// strictDirection returns the single direction in which a strict type is replicated, as seen from
// this site. The first two parameters are the type's definitions here and at the other site; Name
// is empty where the type does not exist yet. The last two parameters are the requested direction
// and the current one, if any.
func strictDirection(ours, theirs replica.BucketType, asked, was state.Direction) (state.Direction, error) {
	natural := cmp.Or(was, outward)
	switch {
	case theirs.Name == "" || isHome(ours):
		natural = outward
	case ours.Name == "" || isHome(theirs):
		natural = inward
	}
	switch {
	case asked == bothWays:
		return natural, nil
	case asked != natural && (ours.Name == "" || theirs.Name == ""):
		return asked, refusal("the strict keys of bucket type %q would be replicated from the site that lacks them, and be deleted at the other: link the type in the other direction",
			cmp.Or(ours.Name, theirs.Name))
	}
	return asked, nil
}
