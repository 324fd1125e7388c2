package monitor

import (
	"cmp"
	"maps"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/internal/monitor/reading"
)

// recentRefusals returns the counts of refusals that have grown within the last hot.Window.
func recentRefusals(now *reading.Reading) (out []*ringdv1.RefusalCount) {
	for r, n := range now.Refusals {
		if now.Time.Sub(n.Last) <= hot.Window {
			out = append(out, &ringdv1.RefusalCount{
				Limit: string(r.Limit), BucketType: r.BucketType, User: r.User, Total: n.Total,
			})
		}
	}
	return out
}

// mergeRefusals adds up the members' counts, and returns the largest. It reuses and modifies their rows.
func mergeRefusals(answers []*ringdv1.TopResponse, limit int) []*ringdv1.RefusalCount {
	sums := make(map[[3]string]*ringdv1.RefusalCount)
	for _, a := range answers {
		for _, r := range a.Refusals {
			names := [3]string{r.Limit, r.BucketType, r.User}
			r.Total += sums[names].GetTotal()
			sums[names] = r
		}
	}
	all := slices.SortedFunc(maps.Values(sums), func(a, b *ringdv1.RefusalCount) int {
		return cmp.Or(cmp.Compare(b.Total, a.Total),
			cmp.Compare(a.Limit, b.Limit), cmp.Compare(a.BucketType, b.BucketType), cmp.Compare(a.User, b.User))
	})
	return all[:min(len(all), limit)]
}
