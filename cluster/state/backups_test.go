package state

import (
	"strings"
	"testing"
	"time"
)

// withBackups returns the state of three members that all run release 0.4.
func withBackups(t *testing.T) *State {
	s := ownedState(t, 3).clone()
	for id, m := range s.Members {
		m.Capabilities = capabilitiesOf(8)
		s.Members[id] = m
	}
	return s
}

func claimBy(n byte, s *State) Command {
	at := time.Unix(int64(s.Version), 0).UTC()
	return Command{ClaimBackup: &ClaimBackup{ID: memberID(n), At: at, Run: s.Backups.Run, Reports: s.Backups.Reports}}
}

func reportBy(n byte, run uint64, r ReportBackup) Command {
	r.ID, r.Run = memberID(n), run
	return Command{ReportBackup: &r}
}

func mustRefuse(t *testing.T, s *State, c Command, words string) {
	t.Helper()
	_, err := s.Apply(c)
	mustSay(t, err, words)
}

func TestBackupClaims(t *testing.T) {
	idle := withBackups(t)
	mustRefuse(t, idle, claimBy(9, idle), "not in this cluster")
	claimed := mustApply(t, idle, claimBy(1, idle))
	mustRefuse(t, claimed, claimBy(2, idle), "meanwhile")
	mustRefuse(t, claimed, reportBy(2, 1, ReportBackup{}), "no claim")
	mustRefuse(t, claimed, reportBy(1, 1, ReportBackup{Error: strings.Repeat("x", BackupErrorBytesMax+1)}), "at most")
	mustRefuse(t, claimed, Command{AskBackup: &AskBackup{Run: 1}}, "meanwhile")
	mustRefuse(t, mustApply(t, claimed, reportBy(1, 1, ReportBackup{})), claimBy(2, claimed), "meanwhile")

	s := mustApply(t, claimed, claimBy(2, claimed))
	mustRefuse(t, s, reportBy(1, 1, ReportBackup{Made: Backup{Run: 1}}), "no claim")
	if b := s.Backups; b.Failures != 1 || !strings.Contains(b.Error, "m1 stopped answering") || !b.Begun.Equal(claimed.Backups.Begun) {
		t.Errorf("after a takeover: %+v", b)
	}
	s = mustApply(t, s, reportBy(2, 2, ReportBackup{HasEnded: true, Error: "full"}), Command{AskBackup: &AskBackup{Run: 3}})
	s = mustApply(t, s, claimBy(3, s))
	if b := s.Backups; b.Failures != 2 || b.Error != "full" || !b.Begun.After(b.FirstClaimed) {
		t.Errorf("in a run that was asked for: %+v", b)
	}
	made := Backup{Run: 3, Number: 7, Kind: "full"}
	s = mustApply(t, s, reportBy(3, 3, ReportBackup{Made: made}), reportBy(3, 3, ReportBackup{Made: made, HasEnded: true, Error: "locked"}))
	if b := s.Backups; b.Last != made || b.Failures != 0 || b.Error != "" || b.PruneError != "locked" || !b.Runner.IsZero() {
		t.Errorf("after a backup whose pruning has failed: %+v", b)
	}
	if decoded, err := Decode(encoded(t, s)); err != nil || decoded.Backups != s.Backups {
		t.Errorf("the backups are not stored: %v", err)
	}
}

func TestBackupSettingLimits(t *testing.T) {
	for name, value := range map[string]int64{"backup_every": int64(time.Second) - 1, "backup_full_every": -1, "backup_keep": -1} {
		wantField(t, name, withSetting(t, name, value).Validate(), name)
		wantField(t, name, withSetting(t, name, 0).Validate(), "")
	}
}

func TestBackupsAndOlderMembers(t *testing.T) {
	old, upgraded := ownedState(t, 3), withBackups(t)
	if text := string(encoded(t, old)); strings.Contains(text, "backup") {
		t.Errorf("older members can't read %s", text)
	}
	keepAll := DefaultSettings()
	keepAll.BackupKeep = 0
	for _, c := range []Command{claimBy(1, old), {AskBackup: &AskBackup{Run: 1}}, {UpdateSettings: &keepAll}} {
		mustRefuse(t, old, c, "first upgrade")
		s := mustApply(t, upgraded, c)
		mustRefuse(t, s, add(5), "upgrade it")
		if decoded, err := Decode(encoded(t, s)); err != nil || decoded.Settings != s.Settings {
			t.Errorf("the settings are not stored: %v", err)
		}
	}
}

func TestBackupTokensAndProblems(t *testing.T) {
	s := withBackups(t)
	claim := func(token string) Command {
		c := claimBy(1, s)
		c.ClaimBackup.Token = token
		return c
	}
	older := s.Members[memberID(1)]
	mustRefuse(t, s, claim("a"), "first upgrade")
	mustRefuse(t, s, Command{AskBackup: &AskBackup{Run: 1, Accept: true}}, "first upgrade")
	for id, m := range s.Members {
		m.Capabilities = capabilitiesOf(9)
		s.Members[id] = m
	}
	for _, step := range []struct {
		drawn, found      string
		accepts, succeeds bool
		token, problem    string
	}{
		{drawn: "a", found: "gone", token: "a", problem: "gone"},
		{drawn: "b", accepts: true, token: "a", problem: "gone"},
		{drawn: "c", succeeds: true, token: "a", problem: "gone"},
		{drawn: "d", accepts: true, succeeds: true, token: "d"},
	} {
		run := s.Backups.Run + 1
		s = mustApply(t, s, Command{AskBackup: &AskBackup{Run: run, Accept: step.accepts}}, claim(step.drawn))
		token := s.Backups.Token
		report := ReportBackup{Problem: step.found, HasEnded: true}
		if step.succeeds {
			report.Made = Backup{Run: run, Name: "n"}
		}
		s = mustApply(t, s, reportBy(1, run, report))
		if token != step.token || s.Backups.Problem != step.problem {
			t.Errorf("%+v: the token was %q, and the problem is %q", step, token, s.Backups.Problem)
		}
		mustSay(t, s.CheckFitsRelease(older), "upgrade it")
	}
}
