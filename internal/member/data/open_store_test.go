package data

import (
	"testing"

	"github.com/ringd/ringd/ring"
)

func TestMemtableSizesAreStaggered(t *testing.T) {
	const budget = 64 << 20
	least, most := uint64(budget), uint64(0)
	for i := range byte(20) {
		size := staggered(budget, ring.MemberID{i})
		least, most = min(least, size), max(most, size)
	}
	if least < budget/8*7 || most > budget || most-least < budget/16 {
		t.Errorf("memtables have %d to %d bytes", least, most)
	}
}
