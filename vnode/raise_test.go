package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A fallback has coordinated one write before a fourth slot was added, and one after. The new owner gets only the second, so
// its seen must not cover the first.
func TestHintsAcrossARaise(t *testing.T) {
	b := newOutsider(t)
	write := func(key string, slots int) {
		m := put("", key, "v", nil).Envelope.Message.(replica.Coordinate)
		m.Slots = slots
		b.send(hinted{m})
	}
	write("before", 3)
	raised, err := b.config.Ring.WithReplicas(ring.Epoch{Generation: 1, Number: 8}, 4)
	if err == nil {
		added := ring.Arrived{Slot: ring.Slot{Partition: partition, Index: 3}, Owner: ring.MemberID{9}, Number: 1}
		b.config.Ring, err = raised.WithArrivals(ring.Epoch{Generation: 1, Number: 9}, []ring.Arrived{added})
	}
	if err != nil {
		t.Fatal(err)
	}
	b.config.BucketTypes["default"] = replica.BucketType{N: 4}
	b.install()
	write("after", 4)
	for slot, want := range map[int][]int{0: {2, 1}, 3: {1, 0}} {
		a := b.send(hinted{replica.Hints{Slot: slot, Incarnation: 1, Limit: 10}}).(replica.HintsAnswer)
		b.equal("hints, and actors that the owner may add to its seen", []int{len(a.Hints), len(a.Own)}, want)
	}
	b.crash()
	b.equal("hints by slot", b.send(hinted{replica.HintCount{}}).(replica.HintCountAnswer).Count, []int64{2, 2, 2, 1})
}
