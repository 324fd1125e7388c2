package command

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

func TestRestoreBeforeTakesOnlyWhatHadEnded(t *testing.T) {
	s, dir := start(t), t.TempDir()
	at := func(clock string) time.Time {
		t, _ := time.Parse(time.DateTime, "2020-01-31 "+clock) // the zero time for no clock
		return t
	}
	var files []string
	for i, b := range []struct{ started, ended string }{
		{"09:00:00", ""}, {"10:00:00.9", "10:10:00.1"}, {"11:00:00", "11:10:00"}, {"12:00:00", ""}, {"13:00:00", "13:10:00"}, {"14:00:00", "14:10:00"},
	} {
		h := backupfile.Header{ID: fmt.Sprint(i + 1), Number: i + 1, Started: at(b.started), BucketTypes: backupfile.BucketTypes{{Name: "saved", N: 3}}}
		d, err := backupfile.OpenDir(dir)
		must(err)
		w, err := d.Begin(h)
		must(err)
		must(w.End(at(b.ended)))
		file, err := d.Commit(h)
		must(err)
		d.Close()
		files = append(files, file)
	}
	const second = "2020-01-31T10:00:00Z to 2020-01-31T10:10:01Z"
	if out := s.ok("backup", "list", dir); !strings.Contains(out, "2020-01-31T10:00:00Z") || !strings.Contains(out, "2020-01-31T10:10:01Z") {
		t.Errorf("the times don't enclose the backup:\n%s", out)
	}
	check := func(clock string, want exit.Code, says string) {
		t.Helper()
		code, out, errOut := s.run("restore", dir, "--bucket-type", "saved", "--before", "2020-01-31T"+clock+"Z")
		if code != want || !strings.Contains(out+errOut, says) {
			t.Errorf("before %s: exit code %d, want %d and %q\n%s%s", clock, code, want, says, out, errOut)
		}
	}
	check("08:00:00", exit.NotFound, "no backup had ended")
	check("10:10:00", exit.Failed, "recorded no end")
	check("10:10:01", exit.OK, "backup 2 of "+second)
	check("11:09:59", exit.OK, "backup 2 of")
	check("11:10:00", exit.OK, "backup 3 of")
	check("13:05:00", exit.Failed, "recorded no end")
	check("23:00:00", exit.OK, "backup 6 of")

	// Nobody knows when a file that is cut off has ended, only that it began after the one before it.
	must(os.Truncate(files[5], 100))
	check("23:00:00", exit.Failed, "--number 5 restores it")
	check("11:30:00", exit.OK, "backup 3 of")
	s.fails(exit.Failed, "--number 5 restores it", "restore", dir)
	s.fails(exit.Failed, "cut off", "restore", files[4], files[5])
	s.fails(exit.Failed, "1 of 6 backups can't be restored", "backup", "list", dir)
	for _, flags := range []string{"--before=", "--before yesterday", "--before 2020-01-31 --number 1", "--before 2020-01-31 --stream", "--from-cluster="} {
		s.fails(exit.Usage, "--", append(strings.Fields("restore "+flags), dir)...)
	}
}
