package client

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/ring"
)

// view is one ring as the client uses it. It is not changed once made.
type view struct {
	seed uint64
	// owners lists the owners of each partition by slot. It is empty until the cluster's first plan is committed.
	owners [][]*endpoint
	// members lists the members of the ring, followed by any other addresses given to Dial.
	members []*endpoint
	// byID has the members of the ring by id.
	byID map[string]*endpoint
}

// pick returns the member for the next attempt, or nil if all members are in tried. The order of preference is:
// owners of the key, other members, suspected owners, other suspected members.
func (v *view) pick(key objectKey, now time.Duration, tried []*endpoint) *endpoint {
	var owners []*endpoint
	if len(v.owners) > 0 {
		owners = v.owners[ring.HashKey(v.seed, key.bucketType, key.bucket, key.key, len(v.owners))]
	}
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
type objectKey struct{ bucketType, bucket, key string }

// defaultBucketType is the type of buckets that name none.
const defaultBucketType = "default"
