package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// scanByPartition merges the pages of a rangesRead into one.
type scanByPartition struct {
	ranges    Op
	order     scanpage.Order
	expiredBy int64
	isStrict  bool
}

// NewScanByPartition is like [NewScan], but reads a page of each partition. That costs much more,
// and NewScan resorts to it only beside members of releases before 0.6.
func NewScanByPartition(v View, ask replica.MemberScan) Op {
	views := make([]View, len(ask.Partitions))
	for i, id := range ask.Partitions {
		var err error
		views[i], err = v.ofPartition(id, ask.Range.Type)
		if err != nil {
			return refusedOp{replica.AsError(err)}
		}
	}
	each := scanpage.Share(ask.Range, 1, len(views))
	each.Heads = each.Heads || len(views) > 1 // most records of several partitions lie beyond the page
	t, _ := v.clusterState.BucketType(each.Type)
	return &scanByPartition{
		ranges:    NewRangesRead(v.clusterState.Ring, t, views, each),
		order:     scanpage.Order{Reverse: each.Reverse},
		expiredBy: ask.ExpiredBy,
		isStrict:  t.Linearizable,
	}
}

// ofPartition returns the view of the same read for another partition, without fallbacks.
func (v *View) ofPartition(id ring.PartitionID, typeName string) (View, error) {
	t, _ := v.clusterState.BucketType(typeName)
	return v.rebuilt(v.clusterState, t, id, nil)
}

// Step implements Op.
func (s *scanByPartition) Step(now time.Time, e replica.Event) Effects {
	fx := s.ranges.Step(now, e)
	if fx.Result != nil && fx.Result.Err == nil {
		fx.Result = &Result{Parts: s.merge(fx.Result.Ranges)}
	}
	return fx
}

func (s *scanByPartition) merge(pages []Parts) (out Parts) {
	for i := range pages {
		out.Parts = append(out.Parts, pages[i].Parts...)
		if !pages[i].Done {
			out.Through = s.order.Nearer(out.Through, pages[i].Through)
		}
	}
	out.Done = out.Through == ""
	out.Parts = slices.DeleteFunc(out.Parts, func(p Part) bool {
		hasExpired := !s.isStrict && !p.Unconfirmed && !p.Object.LiveAt(s.expiredBy)
		return hasExpired || !s.order.Covers(out.Through, p.Name)
	})
	slices.SortFunc(out.Parts, func(a, b Part) int { return s.order.Compare(a.Name, b.Name) })
	return out
}
