package records

import "github.com/ringd/ringd/ring"

// Placement holds the parameters with which a cluster maps the keys of one bucket type to
// partitions.
type Placement struct {
	BucketType, Separator string
	Seed                  uint64
	Partitions            uint32
}

// Partition returns the partition of a key.
func (p Placement) Partition(bucket, key string) uint32 {
	collection := ring.Collection(key, p.Separator)
	return uint32(ring.HashKey(p.Seed, p.BucketType, bucket, collection, max(1, int(p.Partitions))))
}
