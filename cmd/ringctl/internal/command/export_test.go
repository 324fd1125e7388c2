package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func TestExportFailures(t *testing.T) {
	s := startReal(t)
	dir := t.TempDir()
	s.ok("import", write(t, filepath.Join(dir, "b.jsonl"), numbered(10)))
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		switch string(r.GetGet().GetKey().GetKey()) {
		case "k0003":
			return fakecluster.Refuse(codes.Internal, "a bug")
		case "k0004":
			return fakecluster.Refuse(codes.NotFound, "the key has no value")
		}
		return nil
	})
	out := filepath.Join(dir, "out.jsonl")
	code, stdout, errOut := s.run("export", "--bucket", "b", out, "-o", "json")
	doc := parse(t, stdout)
	if code != exit.Failed || doc["lines"] != 8.0 || doc["failed"] != 1.0 || doc["gone"] != 1.0 || doc["complete"] != true || !strings.Contains(errOut, "key k0003") || !strings.Contains(errOut, "1 keys could not be read: k0003") {
		t.Errorf("exit code %d, %v\n%s", code, doc, errOut)
	}
	if src, err := os.ReadFile(out); err != nil || strings.Count(string(src), "\n") != 8 {
		t.Errorf("%v: the file has\n%s", err, src)
	}
}

func TestExportLeavesNothingHalfDone(t *testing.T) {
	s := startReal(t)
	dir := t.TempDir()
	s.ok("import", write(t, filepath.Join(dir, "b.jsonl"), numbered(10)))
	out := write(t, filepath.Join(dir, "out.jsonl"), "what was there\n")
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if r.GetGet() != nil {
			return fakecluster.Refuse(codes.Unavailable, "0 of 2 owners answered")
		}
		return nil
	})
	s.fails(exit.Failed, "the export stopped", "export", "--bucket", "b", out, "--retry-for", "0s")
	if src, err := os.ReadFile(out); err != nil || string(src) != "what was there\n" {
		t.Errorf("%v: the file has\n%s", err, src)
	}
	s.fails(exit.NotFound, "no such file", "export", "--bucket", "b", filepath.Join(dir, "none", "out.jsonl"))
	s.member.setHook(nil)
	if _, _, errOut := s.run("export", "--bucket", "b", out, "--resume"); !strings.Contains(errOut, "no unfinished export") {
		t.Errorf("--resume without anything to resume:\n%s", errOut)
	}
	s.ok("export", "--bucket", "nothing", out, "--allow-empty")
	if src, err := os.ReadFile(out); err != nil || len(src) != 0 {
		t.Errorf("%v: an empty bucket gave %q", err, src)
	}
}

func TestExportReplacesOnlyRegularFiles(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "k", "v")
	dir := t.TempDir()
	link := filepath.Join(dir, "link")
	must(os.Symlink(write(t, filepath.Join(dir, "target"), "old"), link))
	for _, path := range []string{link, dir} {
		s.fails(exit.Usage, "not a regular file", "export", "--bucket", "b", path)
	}
}

func TestExportKeepsAFilePrivate(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "k", "v")
	for _, name := range []string{"b.jsonl", "b.csv"} {
		path := filepath.Join(t.TempDir(), name)
		must(os.WriteFile(path, nil, 0o600))
		s.ok("export", "--bucket", "b", path)
		info, err := os.Stat(path)
		must(err)
		if info.Size() == 0 || info.Mode() != 0o600 {
			t.Errorf("%s has %d bytes and the mode %v", name, info.Size(), info.Mode())
		}
	}
}

func TestExportLeavesOutDeletionsBesideValues(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "k", "deleted")
	context := s.ok("get", "b", "k", "--context-only")
	s.ok("put", "b", "k", "v")
	s.ok("delete", "b", "k", "--context", context)
	if all := s.member.siblings("b", "k"); len(all) != 2 {
		t.Fatalf("the key has %v", all)
	}
	if got := s.ok("export", "--bucket", "b"); got != "{\"key\":\"k\",\"value\":\"v\"}\n" {
		t.Errorf("exported %s", got)
	}
}

func TestExportSaysWhatItFound(t *testing.T) {
	s := startReal(t)
	s.ok(words("bucket-type create sets --data set")...)
	s.ok(words("set add s k a b c --bucket-type sets")...)
	s.ok("put", "b", "k", "v")
	const note = "of type default has no keys: check --bucket and --bucket-type"
	for flag, says := range map[string]string{"--bucket=b": "1 keys from b", "--bucket=none": note, "--all": "4 lines from all buckets"} {
		code, _, errOut := s.run("export", flag)
		if code != exit.OK || !strings.Contains(errOut, says) || says != note && strings.Contains(errOut, "note:") {
			t.Errorf("export %s: exit code %d, want %q\n%s", flag, code, says, errOut)
		}
	}
	s.member.setHook(func(*ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		return fakecluster.Refuse(codes.PermissionDenied, "no grant")
	})
	if code, _, errOut := s.run("export", "--bucket", "b"); code != exit.Denied || strings.Contains(errOut, "export again") {
		t.Errorf("a denied export: exit code %d\n%s", code, errOut)
	}
}

func TestAnExportOfNothingReplacesNoFile(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "k", "v")
	for _, name := range []string{"b.jsonl", "b.jsonl.gz", "b.csv"} {
		dir := t.TempDir()
		path := filepath.Join(dir, name)
		s.ok("export", "--bucket", "misspelled", path)
		s.ok("export", "--bucket", "b", path)
		good := readFile(t, path)
		s.fails(exit.Failed, "--allow-empty", "export", "--bucket", "misspelled", path)
		if entries, err := os.ReadDir(dir); len(entries) != 1 || readFile(t, path) != good {
			t.Errorf("%s has %q, and its directory %v, %v", name, readFile(t, path), entries, err)
		}
	}
}
