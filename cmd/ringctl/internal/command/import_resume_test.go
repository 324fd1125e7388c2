package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
)

// badLine fails in every run, so the import leaves its journal.
const badLine = `{"value":1}` + "\n"

func TestResumedImportNoticesOneMissingKey(t *testing.T) {
	s := startReal(t)
	dir := t.TempDir()
	text := badLine + `{"key":"expired","value":1,"expiry":1000000000}` + "\n\n" + numbered(100)
	for bucket, source := range map[string]string{"file": write(t, filepath.Join(dir, "b.jsonl"), text), "pipe": "-"} {
		expect := func(says string, flags ...string) {
			t.Helper()
			s.in = strings.NewReader(text)
			_, out, errOut := s.run(append([]string{"import", source, "--bucket", bucket, "--state", filepath.Join(dir, bucket)}, flags...)...)
			mentions(t, out+errOut, says)
		}
		expect("100 stored, 1 failed")
		s.ok("put", bucket, "k0001", "newer")
		expect("1 of 1 lines were not stored")
		s.ok("delete", bucket, "k0099")
		expect("1 of the stored lines are missing in the cluster, such as key k0099")
		expect("1 of 1 lines were not stored", "--trust-progress")
		expect("100 stored, 1 failed", "--from-start")
	}
}

func TestResumedImportOfADirectoryNoticesOneMissingKey(t *testing.T) {
	s := startReal(t)
	dir := filepath.Join(t.TempDir(), "b")
	for i := range 20 {
		write(t, filepath.Join(dir, fmt.Sprint("k", i)), "v")
	}
	write(t, filepath.Join(dir, "too large"), strings.Repeat("v", 1<<20+1))
	s.fails(exit.Failed, "1 of 21 lines were not stored", "import", dir)
	s.fails(exit.Failed, "1 of 1 lines were not stored", "import", dir)
	s.ok("delete", "b", "k9")
	s.fails(exit.Failed, "such as key k9", "import", dir)
}

func TestResumedImportChecksEveryKindOfData(t *testing.T) {
	t.Parallel()
	all := startEmbedded(t, devcluster.Alike(1))
	for kind, k := range kindsOfData {
		t.Run(kind, func(t *testing.T) {
			e := all.sub(t)
			e.runAll("bucket-type create " + kind + " " + k.flags)
			e.runAll(k.write, "--bucket-type", kind)
			text := e.ok("export", "--bucket", "b", "--bucket-type", kind) + map[string]string{
				"counter": `{"key":"zero","counter":0}` + "\n",
				"flag":    `{"key":"off","flag":false}` + "\n",
			}[kind]
			args := importOf(t, "b.jsonl", text+badLine, "--bucket copy --bucket-type "+kind)
			e.fails(exit.Failed, "lines were not stored", args...)
			e.fails(exit.Failed, "1 of 1 lines were not stored", args...)
			if kind == "set" {
				e.runAll("set remove copy k x --bucket-type set")
			} else {
				e.runAll("bucket drop copy --yes --bucket-type", kind)
			}
			e.fails(exit.Failed, "missing in the cluster", args...)
		})
	}
}

func TestImportWithOverwriteDoesNotStartOverByItself(t *testing.T) {
	s := startReal(t)
	args := importOf(t, "b.jsonl", numbered(3)+badLine, "--overwrite")
	s.fails(exit.Failed, "1 of 4 lines were not stored", args...)
	s.ok("put", "b", "k0000", "newer")
	must(os.Chtimes(args[1], time.Time{}, time.Unix(1e9, 0)))
	s.fails(exit.Failed, "give --from-start", args...)
	write(t, args[1], numbered(4))
	s.fails(exit.Failed, "give --from-start", args...)
	s.fails(exit.Failed, "give --from-start", append(args, "--key", "key")...)
	write(t, args[1]+journalSuffix, "garbage")
	s.fails(exit.Failed, "give --from-start", args...)
	if got := s.ok("get", "b", "k0000"); got != "newer" {
		t.Errorf("the updated key has %q", got)
	}
	mentions(t, s.ok(append(args, "--from-start")...), "4 stored")

	// An earlier run without --overwrite, or into another bucket, is another import.
	for _, flags := range []string{"--bucket c", "--bucket d --overwrite"} {
		first := importOf(t, "b.jsonl", numbered(3)+badLine, flags)
		s.fails(exit.Failed, "1 of 4 lines were not stored", first...)
		write(t, first[1], numbered(4))
		mentions(t, s.ok("import", first[1], "--bucket", "c", "--overwrite"), "4 stored")
	}
}
