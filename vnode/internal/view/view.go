package view

import (
	"errors"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// View is what an executor knows of the cluster, the time and its disk.
type View struct {
	// Self is the executor's member.
	Self ring.MemberID
	// Ring is the newest ring that the executor was given.
	Ring *ring.Ring
	// Types has the bucket types by name. It includes former types whose keys may still be stored.
	Types map[string]BucketType
	// These fields are documented in vnode.Installed.
	BucketTypes map[string]replica.BucketType
	Moves       map[ring.PartitionID]replica.Move
	HeardUpTo   map[string]time.Time

	// Now is when the executor began its current work, by this process's clock. Compare it only
	// with times of that clock.
	Now time.Time
	// TimeOfDay is an upper bound on the true time, given the clock's uncertainty. Stored and sent
	// times are based on it.
	TimeOfDay time.Time
	// TimeReached is a lower bound on the true time. It decides what has expired, or is old enough to be dropped.
	TimeReached time.Time
	// Doubt is the difference between TimeOfDay and TimeReached.
	Doubt time.Duration
	// Started is the TimeOfDay of the executor's first step.
	Started time.Time

	// RefusesWrites is set if the disk is nearly full. RefusesDeletions is set too if it lacks even
	// the space for deletions.
	RefusesWrites, RefusesDeletions bool
}

// ErrOutdated says that a request was made with a newer cluster state than the view has. The
// request waits for that state.
var ErrOutdated = errors.New("the sender has a newer cluster state")

// CheckType returns ErrOutdated if the bucket type is not known.
func (v *View) CheckType(bucketType string) error {
	if _, ok := v.Types[bucketType]; !ok {
		return ErrOutdated
	}
	return nil
}

// CheckSpace returns an error if the disk is too full for a write.
func (v *View) CheckSpace(isDelete bool) error {
	if !v.RefusesWrites || (isDelete && !v.RefusesDeletions) {
		return nil
	}
	e := replica.ReasonDiskFull.Errorf("the disk of member %v is nearly full: it takes no writes until there is room (disk_reserve_bytes)", v.Self)
	if isDelete {
		e = replica.ReasonDiskFull.Errorf("the disk of member %v is nearly full: it takes no deletions either until there is room; free some space, or lower disk_reserve_bytes while you delete", v.Self)
	}
	e.RetryAfter = time.Second
	return e
}

// Classes returns the classes of the cluster. A class consists of the keys of all bucket types with the same n.
func (v *View) Classes() replica.Classes { return replica.ClassesOf(v.Ring) }

// OwnersOf returns the owners of partition id that store the given class of keys (those with the
// same replica count).
func (v *View) OwnersOf(id ring.PartitionID, class int) []ring.MemberID {
	return v.Ring.FirstOwners(id, v.Classes().Slots(class))
}

// SlotsStored returns how many slots (replica positions) a vnode's records may refer to. That can
// be more than the ring has, because a recovery may have restored a ring with fewer replicas.
func SlotsStored(r *ring.Ring) int {
	if r.Epoch().Generation > 1 {
		return ring.ReplicasMax
	}
	return r.Replicas()
}

// ClassesStored returns the highest class number that a vnode's records may contain. Classes group
// keys by replica count, and are numbered from 1: there is one for each n, and one for n=all.
func (v *View) ClassesStored() int { return SlotsStored(v.Ring) + 1 }

// Hash returns the hash that places a stored key on the ring (see replica.BucketType.Hash).
func (v *View) Hash(k replica.Key) int {
	t := v.BucketTypes[k.Type]
	return t.Hash(v.Ring, k.Bucket, t.Object(k))
}

// BucketType is what the vnodes need to know of a bucket type.
type BucketType struct {
	Class         int
	IsCounter     bool
	HasParts      bool // its objects are CRDTs, each stored as several records (parts)
	Separator     string
	IsStrict      bool
	IsOrdered     bool
	LastWriteWins bool
	IsShared      bool // the type is or was replicated between sites
	HomeElsewhere bool
	Feed          replica.Feed // zero if the type never had a change feed
	Indexes       []string     // the names of its secondary indexes
}

// CollectionOf returns the collection that key belongs to: the text before the first t.Separator
// (or the whole name if there is none), followed by t.Separator. It returns "" if the type has no
// separator.
func (t BucketType) CollectionOf(key string) string {
	if t.Separator == "" {
		return ""
	}
	if t.HasParts {
		key, _, _ = crdt.CutObject(key) // the key was checked when it was written
	}
	return ring.Collection(key, t.Separator) + t.Separator
}

// PrefixOf returns a prefix that all stored keys of a collection share. It omits the trailing
// separator, so that it also matches the key that consists of just the collection's name.
func (t BucketType) PrefixOf(collection string) []byte {
	name := []byte(strings.TrimSuffix(collection, t.Separator))
	if t.HasParts {
		return sortkey.AppendPrefix(nil, name)
	}
	return name
}

// HasShared reports whether any bucket type is or was replicated between sites.
func (v *View) HasShared() bool {
	for _, t := range v.Types {
		if t.IsShared {
			return true
		}
	}
	return false
}

// HasFeeds reports whether any bucket type has or had a change feed.
func (v *View) HasFeeds() bool {
	for _, t := range v.Types {
		if t.Feed != (replica.Feed{}) {
			return true
		}
	}
	return false
}

// IsIncrement reports whether k is the key of an exactly-once increment of a counter.
func (v *View) IsIncrement(k replica.Key) bool {
	return v.Types[k.Type].IsCounter && crdt.IsIncrement(k.Key)
}
