package ring_test

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/ring"
)

// Members and clients of all releases have to choose the same coordinator.
func TestTheCoordinatorDependsOnlyOnTheSetOfOwners(t *testing.T) {
	var got []byte
	for last := byte(3); last < 11; last++ {
		owners, _ := ring.JointOwnersOf([]ring.MemberID{{1}, {2}, {last}})
		turned, _ := ring.JointOwnersOf([]ring.MemberID{{last}, {2}, {1}})
		acceptors := owners.Acceptors()
		all, _ := ring.JointOwnersOf(append(acceptors[:], owners.Coordinator()))
		if turned != owners || all != owners {
			t.Errorf("%v is %v in another order, and %v by its roles", owners, turned, all)
		}
		got = append(got, owners.Coordinator()[0])
	}
	if want := []byte{2, 4, 5, 2, 7, 2, 2, 2}; !slices.Equal(got, want) {
		t.Errorf("the coordinators are %v, want %v", got, want)
	}
}
