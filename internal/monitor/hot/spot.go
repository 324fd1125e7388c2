package hot

import (
	"time"

	"github.com/ringd/ringd/ring"
)

// spotWithin is the period that Sampler.Spot covers, which yields about 500 samples.
const spotWithin = 5 * time.Second

// Spot says how much of a member's load goes to its busiest key and partition. The rates are requests per second.
type Spot struct {
	Total float64
	// Key is the rate of the busiest key.
	Key float64
	// Partition is the rate of the busiest partition, whose number is PartitionID.
	Partition   float64
	PartitionID ring.PartitionID
}

// Spot returns the busiest key and partition of the last few seconds.
func (s *Sampler) Spot(now time.Time) Spot {
	samples, seconds := s.recent(now, spotWithin)
	var spot Spot
	keys, partitions := make(map[uint64]float64, len(samples)), make(map[ring.PartitionID]float64)
	for i := range samples {
		x := &samples[i]
		if x.Key == "" {
			continue
		}
		rate := x.weight / seconds
		spot.Total += rate
		keys[x.keyID] += rate
		spot.Key = max(spot.Key, keys[x.keyID])
		partitions[x.Partition] += rate
		if partitions[x.Partition] > spot.Partition {
			spot.Partition = partitions[x.Partition]
			spot.PartitionID = x.Partition
		}
	}
	return spot
}
