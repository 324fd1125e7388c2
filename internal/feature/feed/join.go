package feed

import (
	"context"
	"crypto/rand"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Join is a reader's request to join a group.
type Join struct {
	Source
	Group string
	User  User
	// Resumes is true if the reader has read in the group before. If the group no longer exists,
	// the request then fails instead of creating it.
	Resumes bool
}

func (j Join) id() GroupID { return GroupID{Type: j.Type, Bucket: j.Bucket, Name: j.Group} }

var errMoving = replica.Errorf(replica.KindUnavailable,
	"the group's positions are being migrated after a cluster upgrade: join again")

// open returns the registry entry of the group that j names, and the store for its positions. It
// creates and initializes the group if it is new.
func (g GroupManager) open(ctx context.Context, j Join) (*registryEntry, groupStore, error) {
	e, err := g.enroll(ctx, j)
	if err != nil {
		return nil, groupStore{}, err
	}
	if err := e.check(j); err != nil {
		return nil, groupStore{}, err
	}
	own, hashed := groupStore{g.Backend, e.ownKeys(j.Type)}, groupStore{g.Backend, e.hashedKeys(j.Type)}
	if e.Stage == stageReading {
		return e, own, nil
	}
	var inherited map[ring.PartitionID]replica.Position
	if e.mayHaveHashedKeys() {
		// If the roster (the list of readers) exists, all positions do too, because it is written last.
		roster, _, err := hashed.key(rosterName).get(ctx)
		if err != nil {
			return nil, groupStore{}, err
		}
		if inherited, err = hashed.lastPositions(ctx, j.Source, g.Cluster.TimeOfDay()); err != nil {
			return nil, groupStore{}, err
		}
		if roster != nil && len(inherited) < j.Partitions {
			return nil, groupStore{}, refuse(j.Group, whyCorrupt)
		}
	}
	if err := own.begin(ctx, j.Source, inherited); err != nil {
		return nil, groupStore{}, err
	}
	return e, own, g.changeRegistry(ctx, j.Type, func(r *groupRegistry) error {
		if err := r.check(j, e.ID); err != nil {
			return err
		}
		r.find(j.id()).Stage = stageReading
		return nil
	})
}

// check returns an error if the reader j may not read in the group. The entry may be nil.
func (e *registryEntry) check(j Join) error {
	if err := e.checkOwner(j.User); err != nil {
		return err
	}
	if why := e.whyRefused(j.Feed); why != "" {
		return refuse(j.Group, why)
	}
	return nil
}

// check returns an error if the reader j may no longer read in its group, or if the group was
// re-created and so no longer has the given entry ID.
func (r *groupRegistry) check(j Join, entryID string) error {
	e := r.find(j.id())
	if err := e.check(j); err != nil {
		return err
	}
	if e.ID != entryID {
		return refuse(j.Group, whyUnknown)
	}
	return nil
}

// enroll returns a consumer group's registry entry, and registers the group if it is new. It
// refuses a group that may have read the feed before but has no usable positions, because that
// group may have missed changes.
func (g GroupManager) enroll(ctx context.Context, j Join) (e *registryEntry, _ error) {
	isEnrolled := func(r *groupRegistry) bool {
		e = r.find(j.id())
		return e.exists()
	}
	switch r, err := g.loadRegistry(ctx, j.Type); {
	case err != nil:
		return nil, err
	case isEnrolled(r) && e.isFreeFor(j):
		return g.claim(ctx, j)
	case isEnrolled(r):
		return e, nil
	}
	sets, err := g.setsOf(ctx, j.id())
	if err != nil {
		return nil, err
	}
	err = g.changeRegistry(ctx, j.Type, func(r *groupRegistry) (err error) {
		switch {
		case isEnrolled(r):
			return errUnchanged
		case e != nil && j.Resumes:
			return refuse(j.Group, whyUnknown)
		case e == nil:
			if why := r.whyNoEntry(j, sets); why != "" {
				return refuse(j.Group, why)
			}
			if e, err = r.add(j.id(), j.User, sets); err != nil {
				return err
			}
		}
		e.Stage = stageBeginning
		e.ID = r.ID + "." + rand.Text()
		e.Feed = j.Feed.ID
		e.User = j.User.Name
		return nil
	})
	return e, err
}

// isFreeFor reports whether the reader j becomes the group's owner by joining it. The entry may be nil.
func (e *registryEntry) isFreeFor(j Join) bool {
	return e.whyRefused(j.Feed) == "" && e.User == "" && j.User.Name != ""
}

// claim gives a group that has no owner to the user of j. It returns the group's entry, which is nil
// if the group was deleted in the meantime.
func (g GroupManager) claim(ctx context.Context, j Join) (e *registryEntry, _ error) {
	err := g.changeRegistry(ctx, j.Type, func(r *groupRegistry) error {
		if e = r.find(j.id()); !e.isFreeFor(j) {
			return errUnchanged
		}
		e.User = j.User.Name
		return nil
	})
	return e, err
}

// whyNoEntry returns the reason why an unregistered group with the given existing keys must not be
// registered, or "" if it may be.
func (r *groupRegistry) whyNoEntry(j Join, sets map[groupKeySet][]string) (why string) {
	for set := range sets {
		switch {
		case r.hasDeleted(set):
		case !set.isHashed():
			return whyCorrupt // only a registered group writes such keys, so the registry was lost
		case set.feed != j.Feed.ID:
			why = whySwitchedOff
		}
	}
	switch hashed := (groupKeySet{group: j.Group, bucketType: j.Type, feed: j.Feed.ID, tag: hashedTag(j.Bucket)}); {
	case sets[hashed] != nil:
		return ""
	case why != "":
		return why
	case r.RefusesNew:
		return whyMayBeOld
	case j.Resumes:
		return whyUnknown
	}
	return ""
}

// lastPositions returns the group's final stored positions. It returns errMoving if readers are
// still using this store.
func (g groupStore) lastPositions(
	ctx context.Context, s Source, now clock.Span,
) (map[ring.PartitionID]replica.Position, error) {
	switch haveLeft, err := g.awaitNoReaders(ctx, now); {
	case err != nil:
		return nil, err
	case !haveLeft:
		return nil, errMoving
	}
	return g.loadPositions(ctx, s.all())
}

// begin gives the group a position in each partition in which it has none. So the group's first
// reader decides where the group begins, even in the partitions that other readers will read.
func (g groupStore) begin(ctx context.Context, s Source, inherited map[ring.PartitionID]replica.Position) error {
	return forEachConcurrently(s.all(), func(p ring.PartitionID) (err error) {
		at, ok := inherited[p]
		if !ok {
			if at, err = s.presentPosition(ctx, g.backend, p, ring.MemberID{}); err != nil {
				return err
			}
			if !s.FromNow {
				// Start at the beginning of the feed, but keep the position's expiry. A reader may handle a
				// key and die before it stores a newer position. If the group could resume here at any
				// time, it might miss that key's deletion, which the feed keeps only for a limited time.
				at = replica.Position{At: at.At, Until: at.Until}
			}
		}
		return g.createPosition(ctx, p, at)
	})
}
