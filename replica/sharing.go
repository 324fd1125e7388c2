package replica

import (
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// Sharing describes a bucket type that is replicated between sites. The zero value means that the
// type was never linked to another site. A type stays shared after its last link is removed,
// because its objects still contain write ids (dots) from other sites.
type Sharing struct {
	// ID is a random number that is the same at all sites that share the type. It distinguishes the
	// type from unrelated types with the same name.
	ID uint64 `json:"id"`
	// Seed takes the place of the ring's seed in the hash of the type's keys. It is the same at all sites.
	Seed uint64 `json:"seed"`
	// ReadOnly says that this site refuses its clients' writes, and accepts only writes replicated from other sites.
	ReadOnly bool `json:"read_only,omitempty"`
	// HomeElsewhere says that another site is the type's home, or primary site (see BucketType.NeedsHome).
	HomeElsewhere bool `json:"home_elsewhere,omitempty"`
	// HomeMovedIn is the ring epoch in which this site last gained or lost the role of home (primary
	// site). It is zero if neither has happened.
	HomeMovedIn ring.Epoch `json:"home_moved_in,omitzero"`
	// DemotedAt is when this site gave up the role of home (primary site), in Unix milliseconds. It is
	// 0 if the site is the home, never was, or has learned of a newer home.
	DemotedAt int64 `json:"demoted_at,omitempty"`
	// Term is the latest HomeTerm known to this site. At the home (primary site), that is the site's
	// own term.
	Term     HomeTerm `json:"term,omitzero"`
	Handover Handover `json:"handover,omitzero"`
}

// IsShared reports whether the type has or had a link to another site.
func (t BucketType) IsShared() bool { return t.Sharing.ID != 0 }

// NeedsHome reports whether some writes to the type must all go to one site, its home, if the type
// is replicated between sites. That applies to all writes of strict keys, and to exactly-once
// increments of counters.
func (t BucketType) NeedsHome() bool { return t.Linearizable || t.Data.Kind == crdt.Counter }

// IsMirror reports whether the type is the read-only copy of a strict type at another site.
func (t BucketType) IsMirror() bool { return t.Linearizable && t.Sharing.HomeElsewhere }

// CheckNoMirror returns the error for a client's write if the type is a read-only mirror of another
// site's strict type. The error is not of KindPrecondition, because clients would treat that as a
// conflict and retry.
func (t BucketType) CheckNoMirror() error {
	if !t.IsMirror() {
		return nil
	}
	return ReasonMirror.Errorf("bucket type %q is read-only at this site: write at its home site, or promote this site to be the home", t.Name)
}

// CheckWritable returns an error if clients may not write to the type at this site, because it
// mirrors another site's strict type or was made read-only.
func (t BucketType) CheckWritable() error {
	if !t.Sharing.ReadOnly {
		return t.CheckNoMirror()
	}
	return ReasonMirror.Errorf("bucket type %q is read-only at this site, which is a standby: write at the main site, or open the type here", t.Name)
}

// Hash returns the hash of the given key, in [0, ring.PartitionsMax). The key's partition is this
// hash modulo the number of partitions. The key must be the client-visible one (see
// BucketType.Object).
func (t BucketType) Hash(r *ring.Ring, bucket, key string) int {
	seed := r.Seed()
	if t.IsShared() {
		seed = t.Sharing.Seed
	}
	return int(ring.HashKey(seed, t.Name, bucket, ring.Collection(key, t.Separator), ring.PartitionsMax))
}

// Partition returns the partition of the given client-visible key (see BucketType.Object).
func (t BucketType) Partition(r *ring.Ring, bucket, key string) ring.PartitionID {
	return ring.PartitionID(t.Hash(r, bucket, key) % r.Partitions())
}

func (t BucketType) validateSharing() error {
	switch {
	case !t.IsShared() && t.Sharing != Sharing{}:
		return Invalid("sharing", "the bucket type has settings for replication between sites, but no sharing id")
	case t.IsShared() && t.Everywhere:
		return Invalid("n",
			"bucket type %q has n=all, which sites can't share: move its keys into a type whose n is a number", t.Name)
	}
	return nil
}
