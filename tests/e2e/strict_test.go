package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// The commands of ringctl that move data never replace the value of a strict key unless they are told to.
func TestStrictKeysWithRingctl(t *testing.T) {
	t.Parallel()
	s, dir := newSite(t, 3, 8), t.TempDir()
	s.agree("bucket-type create locks --strict")
	locks, b := s.with("--bucket-type", "locks"), s.bucket("locks", "b")
	state := func() any { return [][]string{s.values(b, "x"), s.values(b, "y")} }
	var put, got struct{ Version uint64 }
	s.check(json.Unmarshal([]byte(locks.run("put", "b", "x", "1", "-o", "json")), &put))
	s.check(json.Unmarshal([]byte(locks.run("get", "b", "x", "-o", "json")), &got))
	s.equal("the versions agree", put.Version != 0 && put == got, "true")
	for _, args := range [][]string{{"get", "b", "x", "--head"}, {"inspect", "b", "x"}} {
		if out := locks.run(args...); !strings.Contains(out, fmt.Sprint(put.Version)) || !strings.Contains(strings.ToLower(out), "version") {
			t.Errorf("%q does not show version %d:\n%s", args, put.Version, out)
		}
	}
	locks.run("put", "b", "y", "2")
	locks.run("put", "b", "deleted", "3")
	locks.run("delete", "b", "deleted")
	exported := locks.run("export", "--bucket", "b")
	s.equal("exported lines", strings.Count(exported, "\n"), "2")
	s.equal("listed keys", len(strings.Fields(locks.run("keys", "b"))), "2")
	s.equal("records in the backup", s.copy("backup", dir).Records, "2")

	for name, c := range map[string]struct {
		stdin string
		args  []string
	}{
		"restore": {"", []string{"restore", dir}},
		"import":  {exported, []string{"import", "-", "--bucket", "b", "--bucket-type", "locks"}},
	} {
		for range 2 { // what was brought back can be deleted and brought back again
			locks.run("bucket", "delete", "b", "--yes")
			s.equal("after the deletion", state(), "[[] []]")
			s.pipe(c.stdin, c.args...)
			s.equal(name, state(), "[[1] [2]]")
		}
		s.pipe(c.stdin, c.args...)
		s.put(b, "x", "newer")
		if _, err := s.try(c.stdin, c.args...); (err != nil) != (name == "import") {
			t.Errorf("%s beside a newer value: %v", name, err)
		}
		s.equal(name+" beside a newer value", state(), "[[newer] [2]]")
		s.pipe(c.stdin, append(c.args, "--overwrite")...)
		s.equal(name+" with --overwrite", state(), "[[1] [2]]")
	}
	locks.run("delete", "b", "y")
	s.run("backup", dir)
	s.put(b, "y", "newer")
	s.run("restore", dir, "--overwrite")
	s.equal("after a deletion was restored", state(), "[[1] []]")

	other := newSite(t, 1, 8)
	other.run("restore", dir)
	other.fails("already has a value", "", "put", "b", "x", "v", "--if-absent", "--bucket-type", "locks")
	other.fails("is strict", "", "get", "b", "x", "--sloppy", "--bucket-type", "locks")
}

var beforeStrict = flag.String("ringd-before-strict", "", "path of a ringd without strict keys, to upgrade from")

// Members of a release without strict keys survive an attempt to create a strict type during a rolling upgrade.
func TestUpgradeToStrictKeys(t *testing.T) {
	if *beforeStrict == "" {
		t.Skip("it needs -ringd-before-strict")
	}
	older, present := proctest.Program(*beforeStrict), proctest.Program(proctest.Binary(t, "ringd"))
	s := newSite(t, 3, 8, older)
	for i, m := range s.Members {
		s.fails("without strict bucket types", "", "bucket-type", "create", "locks", "--strict")
		if i > 0 { // as a program does that does not check the members first
			_, err := proctest.Admin(t, s.Members[0]).CreateBucketType(within(t), &ringdv1.CreateBucketTypeRequest{
				BucketType: &ringdv1.BucketType{Name: "locks", Strict: true},
			})
			s.equal("refused", err != nil, "true")
		}
		s.agree(fmt.Sprint("bucket-type create plain", i))
		s.run("put", "b", m.Name, "v", "--w", "all")
		m.Stop()
		present(m)
		m.Start()
		s.WaitServing()
		s.flags[1] = strings.Join(s.Addrs(), ",") // the member has new ports
	}
	s.agree("bucket-type create locks --strict")
	s.run("put", "b", "k", "v", "--if-absent", "--bucket-type", "locks")
	s.equal("the first value", s.run("get", "b", s.Members[0].Name), "v")

	last := s.Members[2]
	mustPut(t, proctest.KV(t, last), &ringdv1.PutRequest{Key: keyIn("locks", "b", "k")}) // so it has stored the type
	last.Stop()
	older(last)
	t.Log(last.StartRefused())
	joiner := proctest.New(t, "joiner", t.TempDir(), older)
	mustSay(t, joiner.StartRefused("--join", s.Members[0].At.GRPC), "upgrade it")
}
