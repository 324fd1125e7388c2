package state

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/account"
)

var removedAt = time.Date(2030, 1, 31, 0, 0, 0, 0, time.UTC)

// stateOfWire returns a state of four members that have the given wire version.
func stateOfWire(t *testing.T, wire uint32) *State {
	return withWire(currentState(t, 4), wire)
}

func isRevoked(s *State, name string, age time.Duration, names ...string) bool {
	return s.CheckNotRevoked(Certificate{Names: names, Issued: removedAt.Add(-age)}, name) != nil
}

func TestWhichRemovalsRevoke(t *testing.T) {
	name := someMember(4).Name
	for _, row := range []struct {
		wire               uint32
		change             Change
		revokes, dismisses bool
	}{
		{12, Change{Remove: true}, true, false},
		{12, Change{Leave: true}, false, true},
		{12, Change{Leave: true, Own: true}, false, false},
		{11, Change{Remove: true}, false, false},
	} {
		s := mustApply(t, stateOfWire(t, row.wire), change(4, row.change))
		s = mustApply(t, s, s.Revoking(commit(t, s), removedAt))
		if isRevoked(s, "", 0, name) != row.revokes || s.Members[memberID(4)].Dismissed != row.dismisses {
			t.Errorf("%+v: got %+v and %+v", row, s.Revoked, s.Members[memberID(4)])
		}
		if isRevoked(s, name, 0, name, "other") != row.revokes {
			t.Errorf("%+v: a certificate of two names is judged differently", row)
		}
		if isRevoked(s, "", -time.Millisecond, name) || isRevoked(s, "", 0, name, "other") || isRevoked(s, name, 0, name, "*") {
			t.Errorf("%+v: a later or a shared certificate is revoked", row)
		}
		older := someMember(8)
		older.Capabilities, older.WireVersion = capabilitiesOf(11), 11
		if err := s.CheckFitsRelease(older); (err != nil) != (row.revokes || row.dismisses) {
			t.Errorf("%+v: a member of release 0.8 gets %v", row, err)
		}
	}
}

func TestASuccessorRevokesOnlyEarlierCertificates(t *testing.T) {
	successor := successorOf(4)
	successor.WireVersion = 12
	name := successor.Name
	s := mustApply(t, stateOfWire(t, 12), change(4, Change{Remove: true}))
	command, err := s.PlanGiveUp(memberID(4), successor, allUp)
	if err != nil {
		t.Fatal(err)
	}
	s = mustApply(t, s, s.Revoking(command, removedAt))
	s = mustApply(t, s, s.Admitting(*successor, Certificate{Names: []string{name}, Issued: removedAt.Add(-time.Hour)}))
	s = mustApply(t, s, s.Revoking(commit(t, s), removedAt))
	if isRevoked(s, name, time.Hour, name) || !isRevoked(s, name, 2*time.Hour, name) {
		t.Errorf("got %+v", s.Revoked)
	}
}

func TestRevocationsAreBoundedAndTravel(t *testing.T) {
	create := func(name string) account.Change { return account.Change{CreateUser: &account.CreateUser{Name: name}} }
	s := mustApply(t, stateOfWire(t, 12), Command{ChangeAccounts: new(create("stays"))})
	for i := range 600 {
		name := fmt.Sprint("u", i)
		s = mustApply(t, s, Command{ChangeAccounts: new(create(name))})
		s = mustApply(t, s, s.Revoking(Command{ChangeAccounts: &account.Change{RemoveUser: &name}}, removedAt.Add(time.Duration(i)*time.Second)))
	}
	s = mustApply(t, s, Command{ChangeAccounts: new(create("u0"))}, Command{ChangeAccounts: new(create("u599"))})
	document, _ := s.AccountSet().Export()
	from, err := account.ReadExport(document)
	if err != nil {
		t.Fatal(err)
	}
	restored := mustApply(t, stateOfWire(t, 12), Command{ChangeAccounts: &account.Change{Import: &account.Import{From: from}}})
	for _, accounts := range []account.Set{s.AccountSet(), restored.AccountSet()} {
		if n := len(accounts.Revoked.Until); n != 501 {
			t.Errorf("%d names are kept", n)
		}
		for name, want := range map[string]bool{"stays": false, "u0": true, "u1": true, "u599": true} {
			if _, got := accounts.Revoked.Revokes(name, removedAt, accounts.HasUser); got != want {
				t.Errorf("the first certificate of %s is revoked: %v", name, got)
			}
		}
	}
}

func TestGrantsThatAnEarlierReleaseHasLeft(t *testing.T) {
	grant := &account.Grants{Role: "r", Grants: []account.Grant{{Action: account.Read, Range: account.Range{Type: "t"}}}}
	s := mustApply(t, stateOfWire(t, 11), Command{CreateBucketType: bucketType("t", 3)},
		Command{ChangeAccounts: &account.Change{CreateRole: new("r")}}, Command{ChangeAccounts: &account.Change{Grant: grant}},
		Command{DeleteBucketType: &DeleteBucketType{Name: "t"}})
	if len(s.Accounts.Roles["r"].Grants) != 1 {
		t.Fatal("the state differs from that of release 0.8")
	}
	if s.AccountsToExport().HasGrantsOn("t") {
		t.Error("a backup takes the grant to a cluster that does not know of the deletion")
	}
	for id, m := range s.Members {
		s = mustApply(t, s, Command{TypeCleared: &TypeCleared{Name: "t", Number: s.DeletedTypes["t"].Number, By: id}})
		m.WireVersion = 12
		s.Members[id] = m
	}
	s = mustApply(t, s, mustPrepare(t, s, Command{CreateBucketType: bucketType("t", 3)}))
	if len(s.Accounts.Roles["r"].Grants) != 0 {
		t.Error("the grant opens the new type")
	}
	if s = mustApply(t, s, Command{ChangeAccounts: &account.Change{Grant: grant}}); !s.AccountsToExport().HasGrantsOn("t") {
		t.Error("a backup lacks the grant on the new type")
	}
}

// Release 0.8 can't apply the log, so it must not run such a cluster.
func TestEndedGrantsKeepEarlierReleasesOut(t *testing.T) {
	grant := &account.Grants{Role: "r", Grants: []account.Grant{{Action: account.Read, Range: account.Range{Type: "t"}}}}
	s := mustApply(t, stateOfWire(t, 12),
		Command{CreateBucketType: bucketType("t", 3)}, Command{CreateBucketType: bucketType("other", 3)},
		Command{ChangeAccounts: &account.Change{CreateRole: new("r")}}, Command{ChangeAccounts: &account.Change{Grant: grant}})
	older := someMember(8)
	older.Capabilities, older.WireVersion = capabilitiesOf(11), 11
	for _, name := range []string{"other", "t"} {
		s = mustApply(t, s, mustPrepare(t, s, Command{DeleteBucketType: &DeleteBucketType{Name: name}}))
		isGranted := name == "t"
		if err := s.CheckFitsRelease(older); (err != nil) != isGranted {
			t.Errorf("after the deletion of %q, a member of release 0.8 gets %v", name, err)
		}
		if isKept := len(s.Accounts.Roles["r"].Grants) == 1; isKept == isGranted {
			t.Errorf("after the deletion of %q, the grants are %v", name, s.Accounts.Roles["r"].Grants)
		}
	}
}
