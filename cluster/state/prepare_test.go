package state

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/replica"
)

func mustPrepare(t *testing.T, s *State, c Command) Command {
	t.Helper()
	c, err := s.Prepare(c)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// withWire returns s with the given wire version at all members.
func withWire(s *State, wire uint32) *State {
	s = s.clone()
	for id, m := range s.Members {
		m.WireVersion = wire
		s.Members[id] = m
	}
	return s
}

func mustEncode(t *testing.T, c Command) []byte {
	t.Helper()
	b, err := c.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// A member that is downgraded applies the commands that it has missed. Here, the outcome among members of
// wire version 11 stands for that in release 0.8.
func TestRelease08StopsAtACommandOrReachesTheSameState(t *testing.T) {
	old := mustApply(t, stateOfWire(t, 11), Command{ChangeAccounts: &account.Change{CreateRole: new("r")}})
	for _, name := range []string{"granted", "deleted", FeedGroupsType} {
		grant := &account.Grants{Role: "r", Grants: []account.Grant{{Action: account.Read, Range: account.Range{Type: name}}}}
		old = mustApply(t, old, Command{CreateBucketType: bucketType(name, 3)}, Command{ChangeAccounts: &account.Change{Grant: grant}})
	}
	for _, name := range []string{"deleted", FeedGroupsType} {
		old = mustApply(t, old, Command{DeleteBucketType: &DeleteBucketType{Name: name}})
		for id := range old.Members {
			old = mustApply(t, old, Command{TypeCleared: &TypeCleared{Name: name, Number: old.DeletedTypes[name].Number, By: id}})
		}
	}
	old = mustApply(t, old, Command{CreateBucketType: bucketType("plain", 3)})
	upgraded := withWire(old, 12)

	compound, err := replica.NewIndexes("tenant,created")
	if err != nil {
		t.Fatal(err)
	}
	typeWith := func(name string, indexes replica.Indexes, feed replica.Feed) *replica.BucketType {
		made := bucketType(name, 3)
		made.Indexes, made.Feed = indexes, feed
		return made
	}
	share := func(name string, indexes replica.Indexes) Command {
		shared := *typeWith(name, indexes, someFeed)
		shared.Sharing = replica.Sharing{ID: 7, Seed: old.Ring.Seed()}
		return Command{ShareType: &ShareType{Type: shared}}
	}
	link := func(name string, indexes replica.Indexes) Command {
		c := linkCommand(func(l *Link) { l.Types = map[string]LinkedType{name: l.Types["t"]} })
		c.SetLink.Share[0] = share(name, indexes).ShareType.Type
		return c
	}
	for name, row := range map[string]struct {
		command Command
		stops   bool
	}{
		"delete a type":                {Command{DeleteBucketType: &DeleteBucketType{Name: "plain"}}, false},
		"delete a type with grants":    {Command{DeleteBucketType: &DeleteBucketType{Name: "granted"}}, true},
		"create a type":                {Command{CreateBucketType: typeWith("new", "city", replica.Feed{})}, false},
		"reuse a name with grants":     {Command{CreateBucketType: bucketType("deleted", 3)}, true},
		"reuse it for a shared type":   {share("deleted", ""), true},
		"reuse it for consumer groups": {Command{UpdateBucketType: typeWith("plain", "", someFeed)}, true},
		"create a compound index":      {Command{CreateBucketType: typeWith("new", compound, replica.Feed{})}, true},
		"add a compound index":         {Command{UpdateBucketType: typeWith("plain", compound, replica.Feed{})}, true},
		"share a compound index":       {share("new", compound), true},
		"reuse it for a linked type":   {link("deleted", ""), true},
		"link a compound index":        {link("new", compound), true},
	} {
		prepared := mustPrepare(t, upgraded, row.command)
		if prepared.HasCompoundIndex != strings.Contains(name, "compound") {
			t.Errorf("%s: HasCompoundIndex is %v", name, prepared.HasCompoundIndex)
		}
		got := mustApply(t, upgraded, prepared)
		if hasNewField := !bytes.Equal(mustEncode(t, prepared), mustEncode(t, row.command)); hasNewField != row.stops {
			t.Errorf("%s: the log gets %s", name, mustEncode(t, prepared))
		}
		if want, _ := old.Apply(row.command); bytes.Equal(encoded(t, withWire(got, 11)), encoded(t, want)) == row.stops {
			t.Errorf("%s: release 0.9 reaches %s", name, encoded(t, got))
		}
		if c, err := old.Prepare(prepared); err == nil && !bytes.Equal(mustEncode(t, c), mustEncode(t, row.command)) {
			t.Errorf("%s: a running member of release 0.8 gets %s", name, mustEncode(t, c))
		}
	}

	// Before the upgrade is over, a name with grants can't be used again until they are revoked.
	mustPrepare(t, old, Command{DeleteBucketType: &DeleteBucketType{Name: "granted"}})
	revoked := old
	for _, name := range []string{"deleted", FeedGroupsType} {
		grant := &account.Grants{Role: "r", Grants: []account.Grant{{Action: account.Read, Range: account.Range{Type: name}}}}
		revoked = mustApply(t, revoked, Command{ChangeAccounts: &account.Change{Revoke: grant}})
	}
	create := Command{CreateBucketType: bucketType("deleted", 3)}
	for _, c := range []Command{create, mustPrepare(t, upgraded, create), share("deleted", ""), link("deleted", "")} {
		if _, err := old.Prepare(c); replica.KindOf(err) != replica.KindPrecondition {
			t.Errorf("the old grants would open the type of %s: %v", mustEncode(t, c), err)
		}
		mustApply(t, revoked, mustPrepare(t, revoked, c))
	}

	// A member of release 0.8 may propose these before the log has its start.
	for _, c := range []Command{
		{DeleteBucketType: &DeleteBucketType{Name: "granted"}},
		{CreateBucketType: bucketType("deleted", 3)},
		{UpdateSettings: new(withWindow(old, 24*time.Hour))},
	} {
		got, _ := upgraded.Apply(c)
		if !bytes.Equal(encoded(t, withWire(got, 11)), encoded(t, mustApply(t, old, c))) {
			t.Errorf("the releases differ on %s", mustEncode(t, c))
		}
	}
}
