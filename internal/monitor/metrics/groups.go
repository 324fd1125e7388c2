package metrics

import "github.com/ringd/ringd/internal/feature/feed"

// groupFamilies returns the metrics for the consumer groups of change feeds.
func groupFamilies() []*Family {
	sum := func(a, b float64) float64 { return a + b }
	most := func(a, b float64) float64 { return max(a, b) }
	least := func(a, b float64) float64 { return min(a, b) }
	return section("Consumer groups", whileServing,
		byGroup("lag_seconds",
			"How long ago the group had last handled all changes. One member at a time reports the groups, as it has last read them. If groups of several buckets have the same name, the worst one counts.",
			most, func(g feed.GroupStatus) float64 { return g.Lag.Seconds() }),
		byGroup("expires_in_seconds", "How long the group may go without progress until it is refused.",
			least, func(g feed.GroupStatus) float64 { return g.ExpiresIn.Seconds() }),
		byGroup("readers", "Readers that the group has.",
			sum, func(g feed.GroupStatus) float64 { return float64(g.Readers) }),
		byGroup("refused", "1 if the group may have missed changes, and is refused until it is deleted.",
			most, func(g feed.GroupStatus) float64 { return oneIf(g.Refused != "") }),
	)
}

// byGroup returns a metric family labelled by bucket type and consumer group. The merge function
// combines the values of groups that differ only in their bucket.
func byGroup(name, help string, merge func(a, b float64) float64, value func(feed.GroupStatus) float64) *Family {
	return labelled("feed_group_"+name, "bucket_type,group", help, func(s *scrape, emit emitFunc) {
		series := make(map[[2]string]float64)
		for _, g := range s.Groups {
			labels, v := [2]string{g.Type, g.Name}, value(g)
			if other, ok := series[labels]; ok {
				v = merge(other, v)
			}
			series[labels] = v
		}
		for labels, v := range series {
			emit(v, labels[:]...)
		}
	})
}
