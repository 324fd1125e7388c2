package state

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestVersionFloorNeedsUpgradedMembers(t *testing.T) {
	old, upgraded := Member{Name: "old"}, Member{Name: "new", Capabilities: capabilitiesOf(6)}
	s := &State{Ring: new(ring.Ring), Settings: DefaultSettings(), Members: map[ring.MemberID]Member{{1}: old, {2}: upgraded}}
	raised := DefaultSettings()
	raised.VersionFloor = 1
	if err := refusalOf(s, Command{UpdateSettings: &raised}); replica.KindOf(err) != replica.KindPrecondition {
		t.Errorf("with an old member: %v", err)
	}
	delete(s.Members, ring.MemberID{1})
	s = mustApply(t, s, Command{UpdateSettings: &raised})
	if s.CheckFitsRelease(old) == nil || s.CheckFitsRelease(upgraded) != nil {
		t.Error("only an upgraded member may join")
	}
}
