package state

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
)

// capabilitiesOf returns the names that members of earlier releases have announced, by their wire version.
func capabilitiesOf(wireVersion uint32) Capabilities {
	all := Capabilities("compared,copies,data-types,moves,rates")
	for name, since := range map[Capability]uint32{
		"accounts": 5, "gossip-keys": 5, "shed": 5, "feeds": 6, "groups": 6, "strict-keys": 6, "wire-7": 7, "wire-8": 8, "w9": 9,
	} {
		if wireVersion >= since {
			all = all.With(name)
		}
	}
	return all
}

// saying returns the start of member n with a release that speaks a version of the protocol between members.
func saying(s *State, n byte, wireVersion uint32) Command {
	c := start(n, s.Members[memberID(n)].Starts, "again")
	c.StartMember.WireVersion, c.StartMember.Capabilities = wireVersion, capabilitiesOf(wireVersion)
	return c
}

// TestCapabilitiesLeaveRoomForServices checks the 900 bytes that docs/services.md promises.
func TestCapabilitiesLeaveRoomForServices(t *testing.T) {
	all := ReleaseCapabilities.With(CapabilityTLSOnly).With(CapabilityExposed)
	if room := capabilitiesBytesMax - len(all); room < 900 {
		t.Errorf("%q leave %d bytes", all, room)
	}
}

// TestUpgrade: the members speak what all of them speak, and do what all of them can do.
func TestUpgrade(t *testing.T) {
	s := mustApply(t, firstState(t), add(2), add(3))
	expect := func(wireVersion uint32, hasAccounts bool) {
		t.Helper()
		if s.WireVersion() != wireVersion || s.Has(capabilityAccounts) != hasAccounts {
			t.Errorf("they speak %d, and have accounts: %v; want %d, %v", s.WireVersion(), s.Has(capabilityAccounts), wireVersion, hasAccounts)
		}
	}
	s = mustApply(t, s, saying(s, 1, 5), saying(s, 2, 4), saying(s, 3, 4))
	expect(4, false)
	s = mustApply(t, s, saying(s, 2, 9)) // of a later release
	expect(4, false)
	gone := s.Members[memberID(3)]
	for i := range 8 { // a member counts in every role and at every stage, as long as it may run
		m := gone
		m.Leaving, m.Placed = i&1 != 0, i&2 != 0
		if i&4 != 0 {
			m.Role = RoleGateway
		}
		s.Members[m.ID] = m
		expect(4, false)
	}
	gone.Gone = true
	s.Members[gone.ID] = gone
	expect(5, true)
	s = mustApply(t, s, saying(s, 1, 4)) // back to the release before
	expect(4, false)
}

func TestCapabilities(t *testing.T) {
	if got := Capabilities("").Names(); got != nil {
		t.Errorf("nothing has the names %q", got)
	}
	s := firstState(t)
	for c, good := range map[Capabilities]bool{
		"": true, "moves": true, "a,moves": true, "later,moves,z": true,
		",": false, "moves,": false, "moves,a": false, "a,a": false, Capabilities(strings.Repeat("x", capabilitiesBytesMax+1)): false,
	} {
		starts, joins := start(1, 0, "x"), add(2)
		starts.StartMember.Capabilities, joins.AddMember.Member.Capabilities = c, c
		for _, command := range []Command{starts, joins} {
			if _, err := s.Apply(command); (err == nil) != good || err != nil && replica.KindOf(err) != replica.KindInvalid {
				t.Errorf("%.20q: %v", c, err)
			}
		}
	}
}

// Members of other releases compare these names, so they must never change.
func TestReleaseCapabilities(t *testing.T) {
	if want := capabilitiesOf(11); ReleaseCapabilities != want {
		t.Errorf("a member announces %q, want %q", ReleaseCapabilities, want)
	}
}

func TestCapabilityFollowsFromWireVersion(t *testing.T) {
	s := mustApply(t, firstState(t), add(2))
	s = mustApply(t, s, saying(s, 1, 10), saying(s, 2, 9))
	if s.Has(release06) {
		t.Error("the cluster has the capability although a member speaks only version 9")
	}
	s = mustApply(t, s, saying(s, 2, 10))
	if !s.Has(release06) {
		t.Error("the cluster lacks the capability although all members speak version 10")
	}
}

func TestTypeOfAServiceIsDeletedOnlyWhileItIsClosed(t *testing.T) {
	s := mustApply(t, firstState(t), add(2))
	withService := saying(s, 1, 11)
	withService.StartMember.Capabilities = capabilitiesOf(11).With(ServiceCapability("s", "t"))
	s = mustApply(t, s, withService, saying(s, 2, 10))
	s = mustApply(t, s, Command{CreateBucketType: bucketType("t", 1)})
	closeType := Command{CloseBucketType: &CloseBucketType{Name: "t"}}
	reopen := Command{CloseBucketType: &CloseBucketType{Name: "t", Reopen: true}}
	mustSay(t, refusalOf(s, closeType), "first upgrade")
	s = mustApply(t, s, saying(s, 2, 11), closeType)
	mustSay(t, refusalOf(s, saying(s, 2, 10)), "upgrade it")
	mustSay(t, refusalOf(s, Command{DeleteBucketType: &DeleteBucketType{Name: "t"}}), `runs the service "s"`)
	empty := Command{DeleteBucketType: &DeleteBucketType{Name: "t", EmptySince: s.ClosedTypes["t"]}}
	mustSay(t, refusalOf(mustApply(t, s, reopen), empty), "may have been written")
	mustSay(t, refusalOf(mustApply(t, s, reopen, closeType), empty), "may have been written")
	if closed := mustApply(t, s, empty).ClosedTypes; len(closed) > 0 {
		t.Errorf("after the deletion, the closed types are %v", closed)
	}
}
