package metrics

import "slices"

func usageFamilies() []*Family {
	const heading = "Stored bytes and quotas"
	return slices.Concat(
		section(heading, withStorage,
			labelled("bucket_type_stored_bytes", "bucket_type",
				"Estimated size of a bucket type in the member's store. It is 0 until the first estimate, half a minute after the start.",
				func(s *scrape, emit emitFunc) {
					for name := range s.State.BucketTypes {
						emit(float64(s.TypeSizes[name]), name)
					}
				})),
		section(heading, whileServing,
			labelled("quota_used_ratio", "bucket_type",
				"Usage of a bucket type's fullest quota in the whole cluster, or 0 if it has none. From 1 on, writes are refused.",
				func(s *scrape, emit emitFunc) {
					fullest := make(map[string]float64)
					for _, q := range s.Quotas {
						fullest[q.Buckets.Type] = max(fullest[q.Buckets.Type], q.UsedRatio())
					}
					for name := range s.State.BucketTypes {
						emit(fullest[name], name)
					}
				})),
	)
}
