package state

import (
	"os"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/account"
)

var (
	enforcing   = Capabilities("").With(CapabilityTLSOnly).With(capabilityAccounts)
	createAdmin = Command{ChangeAccounts: &account.Change{CreateUser: &account.CreateUser{Name: "root", Roles: []string{account.Admin}}}}
)

func switchAccounts(on bool) Command { return Command{ChangeAccounts: &account.Change{Enable: &on}} }

func restartWith(s *State, n byte, c Capabilities) Command {
	command := saying(s, n, 5)
	command.StartMember.Capabilities = c
	return command
}

func TestAccountsNeedEveryMember(t *testing.T) {
	s := ownedState(t, 3)
	refused := func(c Command, words string) {
		t.Helper()
		_, err := s.Apply(c)
		mustSay(t, err, words)
	}
	third := s.NameOf(memberID(3))
	// An earlier release would accept the start of the exposed member, so this one must accept it too.
	s = mustApply(t, s, restartWith(s, 1, enforcing.With(CapabilityExposed)), restartWith(s, 2, enforcing), restartWith(s, 3, ""))
	refused(createAdmin, "upgrade "+third)
	s = mustApply(t, s, restartWith(s, 3, "accounts"), createAdmin)
	refused(restartWith(s, 3, ""), "upgrade it")
	refused(add(4), "upgrade it")
	refused(restartWith(s, 3, enforcing.With(CapabilityExposed)), "accounts are off")
	refused(switchAccounts(true), "restart "+third+" with --tls-dir")
	s = mustApply(t, s, restartWith(s, 3, enforcing), switchAccounts(true))
	refused(restartWith(s, 3, "accounts"), "without TLS")
	refused(switchAccounts(false), "--insecure")
	if after := mustRecover(t, s, 1).AccountSet(); !after.Enabled || len(after.Users) != 1 {
		t.Errorf("a recovery leaves the accounts %+v", after)
	}
}

// The file pins the bytes of each command about accounts. Its last line is what they leave in the state.
func TestAccountsGolden(t *testing.T) {
	golden, err := os.ReadFile("testdata/accounts.v3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Fields(string(golden))
	s := firstState(t)
	s = mustApply(t, s, restartWith(s, 1, enforcing))
	for _, line := range lines[:len(lines)-1] {
		c, err := DecodeCommand([]byte(line))
		if again, _ := c.Encode(); err != nil || string(again) != line {
			t.Fatalf("%s is written as %s: %v", line, again, err)
		}
		if s, err = Decode(encoded(t, mustApply(t, s, c))); err != nil {
			t.Fatal(err)
		}
	}
	if got := string(encoded(t, s)); !strings.Contains(got, `"accounts":`+lines[len(lines)-1]) {
		t.Errorf("the state is %s", got)
	}
}

func TestUserLimitsNeedEveryMember(t *testing.T) {
	s := firstState(t)
	s = mustApply(t, s, restartWith(s, 1, enforcing), createAdmin)
	const golden = `{"user":"root","work_rate":5}`
	limit := Command{ChangeAccounts: &account.Change{LimitUser: &account.LimitUser{User: "root", WorkRate: 5}}}
	if encoded, err := limit.Encode(); err != nil || !strings.Contains(string(encoded), `"limit_user":`+golden) {
		t.Errorf("the command is written as %s: %v", encoded, err)
	}
	backup := account.Set{Users: map[string]account.User{"u": {WorkRate: 5}}}
	restore := Command{ChangeAccounts: &account.Change{Import: &account.Import{From: backup}}}
	upgrade := saying(s, 1, 10)
	upgrade.StartMember.Capabilities = enforcing
	for _, c := range []Command{limit, restore} {
		_, err := s.Apply(c)
		mustSay(t, err, "first upgrade m1")
		limited := mustApply(t, s, upgrade, c)
		_, err = limited.Apply(restartWith(limited, 1, enforcing))
		mustSay(t, err, "upgrade it")
	}
}
