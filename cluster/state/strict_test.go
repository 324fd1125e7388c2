package state

import (
	"testing"

	"github.com/ringd/ringd/replica"
)

// A strict bucket type and a member of a release without strict keys are never in one cluster.
func TestStrictTypeExcludesOlderMembers(t *testing.T) {
	create := Command{CreateBucketType: new(replica.NewStrictBucketType("locks", 1))}
	s := mustApply(t, firstState(t), add(2))
	s = mustApply(t, s, saying(s, 1, 6), saying(s, 2, 5))
	_, err := s.Apply(create)
	mustSay(t, err, "first upgrade "+someMember(2).Name)

	s = mustApply(t, s, saying(s, 2, 6), create)
	_, err = s.Apply(saying(s, 2, 5))
	mustSay(t, err, "upgrade it")
	joiner := someMember(3)
	for wire, isRefused := range map[uint32]bool{5: true, 6: false} {
		joiner.Capabilities = capabilitiesOf(wire)
		if _, err := s.Apply(Command{AddMember: &AddMember{Member: joiner}}); (err != nil) != isRefused {
			t.Errorf("a member that speaks version %d joins: %v", wire, err)
		}
	}
}
