package position_test

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/position"
	"github.com/ringd/ringd/ring"
)

// Package client has further tests of Format and Parse.

func TestMoreEntriesThanPartitionsAreNotDecoded(t *testing.T) {
	all := make([]*ringdv1.FeedPosition, ring.PartitionsMax+1)
	for i := range all {
		all[i] = &ringdv1.FeedPosition{Partition: uint32(i)}
	}
	if got, _ := position.Parse(position.Format(all[1:])); len(got) != ring.PartitionsMax {
		t.Errorf("the largest ring has %d positions", len(got))
	}
	text, accepted := position.Format(all), false
	if allocs := testing.AllocsPerRun(1, func() { _, accepted = position.Parse(text) }); accepted || allocs > 10 {
		t.Errorf("one more: accepted is %v, after %v allocations", accepted, allocs)
	}
}
