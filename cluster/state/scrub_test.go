package state

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/ring"
)

// A member of an earlier release never meets scrub_every in the log.
func TestScrubEveryNeedsAllMembers(t *testing.T) {
	for _, wire := range []uint32{8, 9} {
		for every, isDefault := range map[time.Duration]bool{0: false, time.Hour: false, 7 * 24 * time.Hour: true} {
			s, m := firstState(t), Member{Name: "m", Capabilities: capabilitiesOf(wire)}
			s.Members = map[ring.MemberID]Member{memberID(1): m}
			s.Settings.ScrubEvery = every
			for _, err := range []error{refusalOf(s, Command{UpdateSettings: &s.Settings}), s.CheckFitsRelease(m)} {
				if (err == nil) != (isDefault || wire == 9) {
					t.Errorf("%v with version %d: %v", every, wire, err)
				}
			}
			if encoded, err := json.Marshal(s.Settings); err != nil || strings.Contains(string(encoded), "scrub") == isDefault {
				t.Errorf("%s: %v", encoded, err)
			}
		}
	}
}

func TestPurgeEveryNeedsAllMembers(t *testing.T) {
	for _, wire := range []uint32{11, 12} {
		for every, isDefault := range map[time.Duration]bool{0: false, time.Hour: false, 7 * 24 * time.Hour: true} {
			s, m := firstState(t), Member{Name: "m", Capabilities: ReleaseCapabilities, WireVersion: wire}
			s.Members = map[ring.MemberID]Member{memberID(1): m}
			s.Settings.PurgeEvery = every
			c, refusal := s.ChangeSettings(s.Settings, time.Time{})
			for _, err := range []error{refusal, refusalOf(s, c), s.CheckFitsRelease(m)} {
				if (err == nil) != (isDefault || wire == 12) {
					t.Errorf("%v with version %d: %v", every, wire, err)
				}
			}
			if encoded, err := json.Marshal(s.Settings); err != nil || strings.Contains(string(encoded), "purge") == isDefault {
				t.Errorf("%s: %v", encoded, err)
			}
		}
	}
}

// The log still has the setting, and release 0.8 would exit there.
func TestPurgeEveryRulesOutADowngradeAfterItsReset(t *testing.T) {
	s := firstState(t)
	changed := DefaultSettings()
	changed.PurgeEvery = time.Hour
	s = mustApply(t, s, startAs(s, 12), Command{UpdateSettings: &changed}, Command{UpdateSettings: new(DefaultSettings())})
	mustRefuse(t, s, startAs(s, 11), "purge_every")
}
