package command

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestQuotasAreRestoredAndDoNotBlockTheRestore(t *testing.T) {
	t.Parallel()
	e, dir := startEmbedded(t, devcluster.Alike(1)), t.TempDir()
	exported := filepath.Join(t.TempDir(), "app.jsonl")
	e.runAll("put app a 12345; put app b 12345")
	e.runAll("export --bucket app", exported)
	e.runAll("bucket-type update default --bytes-max 1GiB; bucket-type update default --prefix ap --bytes-max 5")
	for _, flags := range []string{"--bytes-max -1", "--bytes-max much", "--bucket b"} {
		e.fails(exit.Usage, "--bytes-max", strings.Fields("bucket-type update default "+flags)...)
	}
	e.fails(exit.Usage, "--bucket is empty", strings.Fields("bucket-type update default --bucket= --bytes-max 1")...)
	e.runAll("backup", dir)

	next := startEmbedded(t, devcluster.Alike(1))
	code, said, noted := next.run("restore", "--enforce-limits", dir)
	if code != 0 || !strings.Contains(said+noted, "gets its quotas once all records are restored") {
		t.Fatalf("the restore: %v, %s%s", code, said, noted)
	}
	next.runAll("delete app a")
	wait.Until(t, "the quota is used up", func() bool { return strings.Contains(next.ok("top"), "refused") })
	next.fails(exit.Usage, "--bytes-max raises it, with --bucket or --prefix", "put", "app", "c", "v")
	if code, out, errOut := next.run("import", exported); code == 0 || !strings.Contains(errOut, "quota") {
		t.Errorf("an import beyond the quota: %v, %s%s", code, out, errOut)
	}
	next.runAll("restore", dir, next.originOf(dir))
	next.runAll("get app a")

	out := next.ok("bucket-type", "update", "default", "--prefix", "ap", "--bytes-max", "0")
	if strings.Contains(out, "prefix") || !strings.Contains(out, "1.1 GB") {
		t.Errorf("after one of two quotas was removed:\n%s", out)
	}
	wait.Until(t, "writes resume", func() bool { return !strings.Contains(next.ok("top"), "refused") })
	next.runAll("delete app a")
	next.runAll("import", exported)
	next.runAll("get app a")
}
