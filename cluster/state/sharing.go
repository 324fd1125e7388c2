package state

import (
	"cmp"
	"slices"

	"github.com/ringd/ringd/replica"
)

// ShareType prepares a bucket type for links to other sites. Repeating it changes nothing.
type ShareType struct {
	// Type is the bucket type to share. It is created if the cluster has no type of that name.
	// Otherwise the existing type must be compatible, and only the fields Sharing and Feed are copied
	// to it, if it lacks them.
	Type replica.BucketType `json:"type"`
}

func (s *State) shareType(wanted replica.BucketType) error {
	if err := s.checkMayShare(wanted); err != nil {
		return err
	}
	// Keep only these three fields of Sharing. The others describe the remote site, not this one.
	wanted.Sharing = replica.Sharing{
		ID:            wanted.Sharing.ID,
		Seed:          wanted.Sharing.Seed,
		HomeElsewhere: wanted.Sharing.HomeElsewhere,
	}
	t, exists := s.BucketTypes[wanted.Name]
	if !t.IsShared() {
		s.beginHistory(wanted.Name)
	}
	if !exists {
		return s.addBucketType(wanted)
	}
	if err := s.checkSameType(t, wanted); err != nil {
		return err
	}
	if !t.Feed.IsOn() {
		t.Feed = wanted.Feed
	}
	t.Sharing = cmp.Or(t.Sharing, wanted.Sharing)
	if err := cmp.Or(t.Validate(s.Ring.Replicas()), s.prepareFeed(t)); err != nil || t == s.BucketTypes[t.Name] {
		return err
	}
	s.BucketTypes[t.Name] = t
	return s.raiseEpoch()
}

// raiseEpoch increments the ring's epoch. This forces each vnode to learn of the current change
// before it handles a message from a member that knows the change.
func (s *State) raiseEpoch() (err error) {
	if !s.Ring.HasOwners() {
		return nil
	}
	s.Ring, err = s.Ring.WithArrivals(s.nextEpoch(), nil)
	if err != nil {
		return replica.Errorf(replica.KindInternal, "%v", err)
	}
	return nil
}

func (s *State) checkMayShare(t replica.BucketType) error {
	switch {
	case !t.IsShared():
		return replica.Invalid("sharing", "has no id")
	case t.Name == FeedGroupsType || t.Name == TimersType:
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q is internal to this cluster, and can't be shared with another site", t.Name)
	case t.Name == RedisType && t.Linearizable, t.Name == RedisPagesType:
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q has the data of Redis' clients, which can't be mirrored: back it up, and restore it at the other site", t.Name)
	case slices.Contains(s.DeletedTypes[t.Name].SharedAs, t.Sharing.ID) && !t.Linearizable:
		// The vnodes still record this site's former writes to the type as seen, so other sites would
		// conclude that those writes were deleted.
		return replica.Errorf(replica.KindPrecondition,
			"this cluster has deleted its copy of bucket type %q, and a new link would delete its former writes at every site: link a new cluster instead, or export the keys and import them into a type of another name", t.Name)
	}
	return nil
}

// checkSameType returns an error if the local type t is incompatible with the remote site's type,
// other.
func (s *State) checkSameType(t, other replica.BucketType) error {
	var reason string
	switch {
	case t.Linearizable != other.Linearizable:
		reason = "is strict at only one of the sites"
	case t.Data != other.Data:
		reason = "has another data type at each site"
	case t.Separator != other.Separator:
		reason = "has another separator at each site"
	case t.LastWriteWins != other.LastWriteWins:
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q has last_write_wins at only one of the sites: update one of them", t.Name)
	case t.IsShared() && t.Sharing.ID != other.Sharing.ID:
		reason = "was shared with other sites before, separately at each end"
	case t.IsShared() && t.Sharing.Seed == other.Sharing.Seed:
		return nil
	case t.IsShared() || s.Ring.Seed() != other.Sharing.Seed:
		reason = "was created separately at each site, so its keys are in unrelated partitions"
	case t.NeedsHome() && other.Sharing.HomeElsewhere:
		reason = "can have only one home, and may have been written at both sites"
	default:
		return nil
	}
	if t.Name == replica.DefaultBucketType {
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q %s: recreate the joining cluster with --hash-seed %d, or share a type of another name",
			t.Name, reason, other.Sharing.Seed)
	}
	return replica.Errorf(replica.KindPrecondition,
		"bucket type %q %s: export its keys at one site, delete the type there, link the sites, and import the keys",
		t.Name, reason)
}

// keepSharing copies old.Sharing to the updated type t. It returns an error if t would resolve
// conflicts differently from the other sites.
func keepSharing(old replica.BucketType, t *replica.BucketType) error {
	t.Sharing = old.Sharing
	if old.IsShared() && (t.LastWriteWins != old.LastWriteWins || t.Data != old.Data) {
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q is shared with other sites, so its conflict resolution is fixed: it must be the same at all sites", t.Name)
	}
	return nil
}
