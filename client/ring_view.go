package client

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/ring"
)

// ringView is the client's routing table: an immutable snapshot of the ring.
type ringView struct {
	seed uint64
	// typeSeeds holds the hash seeds of the bucket types that were shared by other sites (linked
	// clusters).
	typeSeeds map[string]uint64
	// owners lists the owners of each partition by replica slot. It is empty until the cluster has
	// first assigned owners.
	owners [][]*endpoint
	// jointRoutes has an entry for each partition.
	jointRoutes []jointRoute
	// members lists the members of the ring, followed by any other addresses given to Dial.
	members []*endpoint
	// byID has the members of the ring by id.
	byID map[string]*endpoint
	// services has the bucket type of each service.
	services map[string]string
	// separators maps each bucket type to its key separator, if it has one. Only the part of a key
	// before the separator is hashed. A newly created type is missing until the next refresh, so its
	// requests may go to non-owners, which forward them.
	separators map[string]string
}

// ownersOf returns the owners of a key, or none if the ring has no owners yet.
func (v *ringView) ownersOf(key objectKey) []*endpoint {
	switch {
	case len(v.owners) == 0:
		return nil
	case key.partition != nil:
		return v.owners[uint(*key.partition)%uint(len(v.owners))] // the member will reject an out-of-range partition
	}
	return v.owners[v.partitionOf(key)]
}

// partitionOf returns the partition of a key, or 0 if the ring has no owners yet.
func (v *ringView) partitionOf(key objectKey) int {
	if len(v.owners) == 0 {
		return 0
	}
	seed, ok := v.typeSeeds[key.bucketType]
	if !ok {
		seed = v.seed
	}
	return int(ring.HashKey(seed, key.bucketType, key.bucket,
		ring.Collection(key.key, v.separators[key.bucketType]), len(v.owners)))
}

// pick returns the member for the next attempt, or nil if all members have been tried. The order of
// preference is: owners of the key, other members, suspected owners, other suspected members.
func (v *ringView) pick(key objectKey, now time.Duration, tried []*endpoint) *endpoint {
	owners := v.ownersOf(key)
	for _, e := range owners {
		if !slices.Contains(tried, e) && e.health.usable(now) {
			return e
		}
	}
	// Start at a random member, to spread the requests that no owner can take.
	first := 0
	if len(v.members) > 0 {
		first = rand.IntN(len(v.members))
	}
	others := func(yield func(*endpoint) bool) {
		for i := range v.members {
			if e := v.members[(first+i)%len(v.members)]; !slices.Contains(tried, e) && !yield(e) {
				return
			}
		}
	}
	for e := range others {
		if e.health.usable(now) {
			return e
		}
	}
	for _, e := range owners {
		if !slices.Contains(tried, e) {
			return e
		}
	}
	for e := range others {
		return e
	}
	return nil
}

// objectKey names an object: bucket type, bucket and key.
type objectKey struct {
	bucketType, bucket, key string
	// partition, if not nil, routes the request to this partition instead of by the key's hash.
	partition *int
}

// defaultBucketType is the bucket type that is used when none is given.
const defaultBucketType = "default"
