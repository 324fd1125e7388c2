package datadir

import (
	"fmt"
	"os"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// TestSalvageDir checks that only the directory of a stopped, removed member of the same cluster is salvaged.
func TestSalvageDir(t *testing.T) {
	own := must(Open(t.TempDir(), "m"))
	id := own.ID()
	member := state.Member{ID: id, Name: "m", GRPC: "m:1", Weight: 1, Role: state.RoleStorage}
	s := must(firstState().Apply(state.Command{AddMember: &state.AddMember{Member: member}}))
	check(t, own.SetCluster(s.ClusterID, false))
	refused := func(path string, kind replica.Kind, words string) {
		t.Helper()
		_, err := OpenSalvage(path)
		wantKind(t, err, kind)
		mustSay(t, err, words)
	}
	refused("relative", replica.KindInvalid, "absolute")
	refused(t.TempDir(), replica.KindInvalid, IdentityFile)
	refused(own.Root(), replica.KindPrecondition, fmt.Sprint("process ", os.Getpid()))
	check(t, own.Close())

	d := must(OpenSalvage(own.Root()))
	wantEqual(t, "identity", []any{d.ID(), d.Name(), d.Path("x")}, []any{id, "m", own.Path("x")})
	_, err := Open(own.Root(), "m")
	mustSay(t, err, "in use")
	refused(own.Root(), replica.KindPrecondition, "in use")
	wantKind(t, d.Check(s), replica.KindPrecondition)
	check(t, d.Check(must(s.Apply(state.Command{RemoveMember: &state.RemoveMember{ID: id}}))))
	check(t, d.Check(firstState())) // as after a recovery that did not know the member
	s.Members[id] = state.Member{Leaving: true}
	wantKind(t, d.Check(s), replica.KindPrecondition)
	s.Members[id] = state.Member{Gone: true}
	check(t, d.Check(s))
	s.ClusterID = "other"
	wantKind(t, d.Check(s), replica.KindPrecondition)
	check(t, d.Close())
	check(t, must(Open(own.Root(), "")).Close())

	check(t, os.Remove(d.Path(LockFile)))
	check(t, must(OpenSalvage(own.Root())).Close())
	for _, bad := range []string{"{", `{"format":4}`} {
		check(t, os.WriteFile(d.Path(IdentityFile), []byte(bad), 0o600))
		refused(own.Root(), replica.KindPrecondition, IdentityFile)
	}
}
