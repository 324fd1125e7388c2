package command

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/s3test"
)

// runAll runs command lines that have to succeed. They are separated by semicolons.
func (e embedded) runAll(lines string, more ...string) {
	e.t.Helper()
	for line := range strings.FieldsFuncSeq(lines, func(c rune) bool { return c == ';' }) {
		e.ok(words(line, more...)...)
	}
}

// answerTo returns the words that a command prints, or "nothing" if it finds nothing.
func (e embedded) answerTo(line string, more ...string) string {
	e.t.Helper()
	code, out, errOut := e.run(words(line, more...)...)
	if code == exit.NotFound {
		return "nothing"
	} else if code != exit.OK {
		e.t.Fatalf("ringctl %s: exit code %d\n%s", line, code, errOut)
	}
	return strings.Join(strings.Fields(out), " ")
}

// outcomeOf returns some fields of what a command prints with "-o json".
func (e embedded) outcomeOf(fields, line string, more ...string) string {
	e.t.Helper()
	var values []string
	outcome := parse(e.t, e.ok(words(line+" -o json", more...)...))
	for name := range strings.FieldsSeq(fields) {
		values = append(values, fmt.Sprint(outcome[name]))
	}
	return strings.Join(values, " ")
}

// deletedBucketTable is the table of restores in docs/backup-reference.md. A row has the commands before the full backup, before the
// backup of changes, and after that. Then comes a question, and its answer after a restore without and with --overwrite.
var deletedBucketTable = []struct{ bucketType, full, changes, since, question, restored, overwritten string }{
	{"default", "put b gone old", "", "delete b gone", "get b gone", "old", "old"},
	{"default", "put b other old", "put b other newer --overwrite", "put b other mine --overwrite", "get b other", "mine", "newer"},
	{"default", "put b again old", "delete b again", "put b again mine", "get b again", "mine", "nothing"},
	{"default", "put b stays old", "delete b stays", "", "get b stays", "nothing", "nothing"},
	{"default", "", "", "put b unknown mine", "get b unknown", "mine", "mine"},
	{"strict", "put b other old", "", "put b other mine --overwrite", "get b other", "mine", "old"},
	{"counter", "counter increment b k 100", "", "counter clear b k; counter increment b k 5", "counter value b k", "5", "100"},
	{"counter", "counter increment b gone 100", "counter increment b gone 1", "counter clear b gone", "counter value b gone", "101", "101"},
	{"register", "register assign b k old", "", "register assign b k mine", "register value b k", "mine", "old"},
	{"flag", "flag enable b k", "", "flag disable b k", "flag value b k", "false", "true"},
	{"set", "set add b k a b c", "set remove b k c", "set remove b k a; set add b k x", "set members b k", "a b x", "a b"},
	{"set", "set add b emptied a", "set clear b emptied", "set add b emptied a x", "set size b emptied", "2", "0"},
	{"set", "", "", "set add b unknown x", "set members b unknown", "x", "x"},
	{"hll", "hll observe b k a b", "", "hll clear b k; hll observe b k b c d", "hll value b k", "4", "2"},
}

func TestBackupAndRestoreOfRealMembers(t *testing.T) {
	t.Parallel()
	e, dir := startEmbedded(t, devcluster.Alike(1)), t.TempDir()
	e.runAll("bucket-type create strict --strict; bucket-type update default --request-rate 90000; settings set siblings_max 777")
	e.runAll("role create saved; user create saved --no-password --role saved")
	for kind := range strings.FieldsSeq("counter register flag set hll") {
		e.runAll("bucket-type create "+kind+" --data", kind)
	}
	for _, row := range deletedBucketTable {
		e.runAll(row.full, "--bucket-type", row.bucketType)
	}
	e.runAll("backup", dir)
	for _, row := range deletedBucketTable {
		e.runAll(row.changes, "--bucket-type", row.bucketType)
	}
	if got := e.outcomeOf("number kind changed deleted", "backup", dir); got != "2 changes 2 4" {
		t.Errorf("the second backup: %s", got)
	}
	for _, row := range deletedBucketTable {
		e.runAll(row.since, "--bucket-type", row.bucketType)
	}

	t.Run("a bucket was deleted by mistake", func(t *testing.T) { e.sub(t).testRestoreBesideNewerWrites(dir) })
	t.Run("the cluster is lost", func(t *testing.T) {
		next := startEmbedded(t, devcluster.Alike(1))
		place := e.sub(t).testEncryptedBackups(next, s3test.Start(t), filepath.Join(t.TempDir(), "key"))
		next.testRestoreOfALostCluster(dir)
		next.testRestoreAmongSeveralClusters(place)
	})
	t.Run("later backups", func(t *testing.T) { e.sub(t).testLaterBackups() })
	t.Run("resuming", func(t *testing.T) { e.sub(t).testResumedBackups() })
	t.Run("earlier releases", func(t *testing.T) { e.sub(t).testBackupsOfEarlierReleases() })
}

func (e embedded) testRestoreBesideNewerWrites(dir string) {
	e.runAll("restore --bucket b --into first --number 1", dir)
	e.runAll("restore --bucket b --bucket-type counter --into first", dir)
	if got := e.answerTo("get first other") + " " + e.answerTo("counter value first k --bucket-type counter") + " " + e.answerTo("get b gone"); got != "old 100 nothing" {
		e.t.Errorf("after restores into another bucket: %s", got)
	}
	for _, flags := range []string{"", "--overwrite"} {
		e.runAll("restore "+flags, dir)
		if got := e.outcomeOf("written deleted failed complete", "restore "+flags, dir); got != "0 0 0 true" {
			e.t.Errorf("the second restore %s: %s", flags, got)
		}
		for _, row := range deletedBucketTable {
			want := map[string]string{"": row.restored, "--overwrite": row.overwritten}[flags]
			if got := e.answerTo(row.question, "--bucket-type", row.bucketType); got != want {
				e.t.Errorf("after restore %s, %s says %q, want %q", flags, row.question, got, want)
			}
		}
	}
}

func (e embedded) testRestoreOfALostCluster(dir string) {
	// configuration says which of the backup's rate of the type default, its setting and its user the cluster has.
	configuration := func() string {
		return fmt.Sprint(strings.Contains(e.answerTo("bucket-type describe default"), "90000"),
			slices.Contains(strings.Fields(e.answerTo("settings")), "777"), strings.Contains(e.answerTo("user list"), "saved"))
	}
	restore := "restore " + e.originOf(dir) + " "
	for _, step := range []struct{ before, flags, want string }{
		{"", "--bucket-type set", "false false false"},
		{"put mine k v", "--skip-users", "false true false"},
		{"", "", "false true true"},
		{"user remove saved; settings set siblings_max 8", "", "false false true"},
		{"", "--bucket b --overwrite", "false false true"},
		{"", "--overwrite", "true true true"},
		{"bucket-type update default --request-rate 0; delete mine k; bucket delete b --yes", "--bucket-type default", "false true true"},
		{"bucket delete b --yes", "", "true true true"},
	} {
		e.runAll(step.before)
		if e.runAll(restore+step.flags, dir); configuration() != step.want {
			e.t.Errorf("%+v: got %s", step, configuration())
		}
	}
	for _, row := range deletedBucketTable {
		if got := e.answerTo(row.question, "--bucket-type", row.bucketType); row.full != "" && got != row.overwritten {
			e.t.Errorf("%s says %q, want %q", row.question, got, row.overwritten)
		}
	}

	e.fails(exit.Failed, "another cluster", words("backup", dir)...)
	e.fails(exit.NotFound, "not in the backup", words(restore+"--bucket absent", dir)...)
	e.runAll("bucket delete b --yes; settings set value_bytes_max 4")
	e.fails(exit.Failed, "refused 1 records", words(restore+"--bucket b --enforce-limits", dir)...)
	if got := e.answerTo("get b gone"); got != "old" {
		e.t.Errorf("the key beside the refused one has %q", got)
	}
}

func (e embedded) testLaterBackups() {
	dir := e.t.TempDir()
	for _, step := range []struct{ flags, want string }{
		{"", "1 full 0"}, {"", "2 changes 0"}, {"--skip-bucket-type flag", "3 changes 1"}, {"", "4 changes 0"}, {"--full", "5 full 0"}, {"--resume", "6 changes 0"},
	} {
		if got := e.outcomeOf("number kind deleted", "backup "+step.flags, dir); got != step.want {
			e.t.Errorf("%+v: got %s", step, got)
		}
	}
	e.fails(exit.NotFound, "not in the backup", words("restore --number 3 --bucket-type flag", dir)...)
	e.fails(exit.Usage, "no such bucket type", words("backup --skip-bucket-type absent", dir)...)

	for number := 7; number < 5+backupfile.ChainMax-1; number++ {
		e.addBackup(dir, nil, true)
	}
	for _, want := range []string{"104 changes", "105 full", "106 changes"} {
		if got := e.outcomeOf("number kind", "backup", dir); got != want {
			e.t.Errorf("around the limit of a chain: got %s, want %s", got, want)
		}
	}
}

// addBackup adds a backup without changes to dir. It edits the header with change, unless that is nil.
func (e embedded) addBackup(dir string, change func(*backupfile.Header), isComplete bool) {
	files, err := filepath.Glob(filepath.Join(dir, "*.ringbackup"))
	must(err)
	var newest backupfile.Sources
	defer newest.Close()
	must(newest.Open(e.t.Context(), slices.Max(files)))
	h := newest.Backups[0].Header
	if h.Number, h.Base, h.ID = h.Number+1, h.ID, fmt.Sprint(h.Number+1); change != nil {
		change(&h)
	}
	d, err := backupfile.OpenDir(dir)
	must(err)
	defer d.Close()
	w, err := d.Begin(h)
	if must(err); !isComplete {
		return
	}
	for range newest.Backups[0].Totals.Records {
		w.Unchanged()
	}
	must(w.End(time.Time{}))
	_, err = d.Commit(h)
	must(err)
}

func (e embedded) testResumedBackups() {
	dir := e.t.TempDir()
	e.runAll("backup", dir)
	for _, change := range []func(*backupfile.Header){
		func(h *backupfile.Header) { h.Cluster = "other" },
		func(h *backupfile.Header) { h.Base = "other" },
		func(h *backupfile.Header) { h.Skipped = []string{"flag"} },
	} {
		e.addBackup(dir, change, false)
		e.fails(exit.Failed, "the unfinished backup is of another cluster, or", words("backup --resume", dir)...)
	}
	for _, step := range []struct {
		flags  string
		isFull bool
		want   string
	}{{"--resume", false, "changes true"}, {"--resume", true, "full true"}, {"", true, "changes false"}} {
		e.addBackup(dir, func(h *backupfile.Header) {
			if h.Started = h.Started.AddDate(1999-h.Started.Year(), 0, 0); step.isFull {
				h.Base = ""
			}
		}, false)
		kind, started, _ := strings.Cut(e.outcomeOf("kind started", "backup "+step.flags, dir), " ")
		if got := fmt.Sprint(kind, " ", strings.HasPrefix(started, "1999")); got != step.want {
			e.t.Errorf("%+v: got %s", step, got)
		}
	}
	e.runAll("backup verify", dir)

	// A restore verifies all files before it writes.
	must(os.Truncate(filepath.Join(dir, "000004-changes.ringbackup"), 100))
	e.runAll("delete b gone")
	if e.fails(exit.Failed, "nothing was restored", words("restore", dir)...); e.answerTo("get b gone") != "nothing" {
		e.t.Error("a damaged chain was restored in part")
	}
}

// An empty name, as from an unset variable of a script, must not widen a restore.
func TestRestoreRefusesFlagsThatWouldWidenIt(t *testing.T) {
	s := start(t)
	for _, flags := range []string{
		"--bucket=", "--bucket-type=", "--bucket b --into=", "--into c", "--bucket a --bucket b --into c", "--number 0",
		"--bucket b --key=", "--bucket b --prefix=", "--key k", "--prefix p", "--bucket b --key k --prefix p", "--bucket b --key k --key l",
	} {
		s.fails(exit.Usage, "--", append(strings.Fields("restore "+flags), t.TempDir())...)
	}
}
