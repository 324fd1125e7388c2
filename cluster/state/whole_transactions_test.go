package state

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ringd/ringd/ring"
)

// A member of an earlier release never meets backup_whole_transactions in the log.
func TestWholeTransactionsSettingNeedsAllMembers(t *testing.T) {
	for _, wire := range []uint32{8, 9} {
		for _, isOn := range []bool{true, false} {
			s, m := firstState(t), Member{Name: "m", Capabilities: capabilitiesOf(wire)}
			s.Members = map[ring.MemberID]Member{memberID(1): m}
			s.Settings.BackupWholeTransactions = isOn
			for _, err := range []error{refusalOf(s, Command{UpdateSettings: &s.Settings}), s.CheckFitsRelease(m)} {
				if (err == nil) != (isOn || wire == 9) {
					t.Errorf("%v with version %d: %v", isOn, wire, err)
				}
			}
			if encoded, err := json.Marshal(s.Settings); err != nil || strings.Contains(string(encoded), "whole") == isOn {
				t.Errorf("%s: %v", encoded, err)
			}
		}
	}
}
