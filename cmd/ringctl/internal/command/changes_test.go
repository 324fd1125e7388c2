package command

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/wait"
)

// reads checks the events that a command prints. Their order does not count, and neither do repetitions.
func (e embedded) reads(line string, want ...string) {
	e.t.Helper()
	out := e.ok(words(line)...)
	if got := slices.Compact(slices.Sorted(strings.Lines(out))); strings.Join(got, "") != strings.Join(append(want, ""), "\n") {
		e.t.Errorf("ringctl %s prints %q, want %q", line, got, want)
	}
}

// put writes a key of the bucket type "feed". It is strict, so a put that the client repeats leaves no sibling.
func (e embedded) put(bucket, key, value string) {
	e.t.Helper()
	e.ok(words("put --bucket-type feed", bucket, key, value)...)
}

func TestChanges(t *testing.T) {
	t.Parallel()
	const changes = "changes --bucket-type feed "
	member := startEmbedded(t, devcluster.Alike(1))
	member.fails(exit.Precondition, "ringctl bucket-type update default --feed", words("changes b")...)
	member.ok(words("bucket-type create feed --strict --feed --separator /")...)

	t.Run("lines", func(t *testing.T) {
		e := member.sub(t)
		e.put("a", "k\t1", "two\nlines")
		e.put("b", "k 2", "\x1b[2J")
		e.reads(changes+"a", "written\ta\t\"k\\t1\"\t\"two\\nlines\"")
		e.reads(changes, "written\ta\t\"k\\t1\"\t\"two\\nlines\"", "written\tb\tk 2\t\"\\x1b[2J\"")
		e.reads(changes + "--from now")
		event := parse(t, lastLine(e.ok(words(changes+"a -o json")...)))
		if value := event["siblings"].([]any)[0].(map[string]any)["value"]; event["kind"] != "written" || event["key"] != "k\t1" || value != "two\nlines" {
			t.Errorf("the event is %v", event)
		}
		e.ok(words("put --bucket-type feed --if-match a", "k\t1", "v", "--context", event["context"].(string))...)
	})
	t.Run("collection", func(t *testing.T) {
		e := member.sub(t)
		e.put("o", "ann/1", "v")
		e.put("o", "bob/1", "v")
		e.reads(changes+"o --collection ann", "written\to\tann/1\tv")
		e.reads(changes+"bw== --base64 --collection Ym9i", "written\to\tbob/1\tv")
		e.fails(exit.Usage, "needs a BUCKET", words(changes+"--collection ann")...)
		e.fails(exit.Usage, "--collection is empty", words(changes+"o --collection=")...)
		e.fails(exit.Usage, "--position-file", words(changes+"o --collection ann --group g")...)
	})
	t.Run("position file", func(t *testing.T) {
		e, file := member.sub(t), filepath.Join(t.TempDir(), "position")
		line := changes + "c --from now --position-file " + file
		e.put("c", "old", "0")
		e.reads(line)
		e.put("c", "new", "1")
		e.ok(words("delete --bucket-type feed c old")...)
		for failure, code := range map[error]exit.Code{syscall.EPIPE: exit.OK, syscall.ENOSPC: exit.Failed} {
			broken := e.sub(t)
			broken.out = writerFunc(func([]byte) (int, error) { return 0, failure })
			if got, _, errOut := broken.run(words(line + " --follow")...); got != code {
				t.Errorf("after %v: exit code %d, %s", failure, got, errOut)
			}
		}
		e.reads(line, "deleted\tc\told", "written\tc\tnew\t1")
		e.reads(line)
		e.fails(exit.Precondition, "another bucket", words(changes+"other --position-file "+file)...)
		text, err := os.ReadFile(file)
		must(err)
		write(t, file, string(text[:len(text)/2]))
		e.fails(exit.Usage, "does not hold a position", words(line)...)
	})
	t.Run("printed position", func(t *testing.T) {
		e := member.sub(t)
		e.put("d", "old", "0")
		text := strings.TrimPrefix(lastLine(e.ok(words(changes+"d --print-position")...)), "position\t")
		inJSON := parse(t, lastLine(e.ok(words(changes+"d --print-position -o json")...)))["position"].(string)
		e.put("d", "new", "1")
		e.reads(changes+"d --from "+text, "written\td\tnew\t1")
		e.reads(changes+"d --from "+inJSON, "written\td\tnew\t1")
	})
	t.Run("follow", func(t *testing.T) {
		e, follower := member.sub(t), member.sub(t)
		e.put("e", "first", "0")
		var out lockedBuffer
		ctx, watched := interruptAt(t, "second", &out)
		follower.out = writerFunc(func(p []byte) (int, error) {
			if out.String() == "" {
				e.put("e", "second", "1")
			}
			return watched.Write(p)
		})
		code, _, errOut := follower.runContext(ctx, words(changes+"e --follow --print-position")...)
		if code != exit.OK || !strings.Contains(out.String(), "second") || !strings.HasPrefix(lastLine(out.String()), "position\t") {
			t.Errorf("exit code %d\n%s%s", code, out.String(), errOut)
		}
	})
	t.Run("group", func(t *testing.T) {
		e := member.sub(t)
		e.put("f", "k", "0")
		// On a busy machine, a member may fail to store the positions in time. The group then gets the event again.
		awaitOutput := func(want string, args []string) {
			t.Helper()
			printed := ""
			wait.For(t, fmt.Sprintf("ringctl %q to print %q", args, want), func(context.Context) error {
				code, out, errOut := e.run(args...)
				if out != "" || want == "" { // a run that fails may have used up the event
					printed = strings.Join(slices.Compact(slices.Collect(strings.Lines(out))), "")
				}
				if code != exit.OK || printed != want {
					return fmt.Errorf("exit code %d\n%s%s", code, out, errOut)
				}
				return nil
			})
		}
		awaitOutput("written\tf\tk\t0\n", words(changes+"f --group g"))
		awaitOutput("", words(changes+"f --group g"))
		awaitOutput("deleted group g\n", words(changes+"f --group g --delete-group"))
		e.fails(exit.NotFound, "has no positions", words(changes+"f --group unknown --delete-group")...)
		awaitOutput("written\tf\tk\t0\n", words(changes+"f --group g"))
	})
	t.Run("backup and export", func(t *testing.T) {
		e, dir := member.sub(t), t.TempDir()
		e.ok(words("backup", dir)...)
		var backups backupfile.Sources
		defer backups.Close()
		must(backups.Open(t.Context(), dir))
		chain, err := backups.Chain(0)
		must(err)
		if types := string(printing.Encoded(chain.Last().BucketTypes)); strings.Count(types, "feed_retention") != 1 {
			t.Errorf("older releases refuse the field, so only a type with a feed may have it: %s", types)
		}
		e.fails(exit.NotFound, "not in the backup", words("restore --bucket-type feed-groups", dir)...)
		if out := e.ok(words("export --all")...); strings.Contains(out, "feed-groups") {
			t.Errorf("the export has the positions of groups:\n%s", out)
		}
		e.ok(words("bucket-type update feed --feed=false")...)
		e.ok(words("bucket-type update default --feed-retention 2h")...)
		e.ok(words("restore --overwrite", dir)...)
		e.hasRetention("feed", "86400s")
		e.hasRetention("default", "7200s")
	})
}

func TestChangesUsage(t *testing.T) {
	s := start(t)
	for says, args := range map[string][]string{
		"BUCKET is empty":          {""},
		"--group is empty":         {"--group="},
		"--position-file is empty": {"--position-file="},
		"not a regular file":       {"--position-file", t.TempDir()},
		"use start, now":           {"--from", "yesterday"},
		"needs --group":            {"--delete-group"},
		"reads nothing":            {"--delete-group", "--group", "g", "-f"},
		"keeps the positions":      {"--group", "g", "--print-position"},
	} {
		s.fails(exit.Usage, says, append([]string{"changes"}, args...)...)
	}
}
