package command

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/wait"
)

// salvageSite is one member that backs itself up on demand, with one key in each of its first three partitions.
type salvageSite struct {
	embedded
	member         *member.Member
	place, keyFile string
	keys           []string
}

func startSalvageSite(t *testing.T) salvageSite {
	s := salvageSite{place: t.TempDir(), keyFile: filepath.Join(t.TempDir(), "key")}
	start(t).ok("backup", "init", s.place, "--key-file", s.keyFile)
	c := member.DefaultConfig()
	c.DataDir, c.Name, c.Listen, c.Logger = t.TempDir(), "a", "127.0.0.1:0", slog.New(slog.DiscardHandler)
	c.BootstrapExpect, c.Replicas, c.Partitions = 1, 1, 8
	c.BackupTo, c.BackupKeyFile = s.place, s.keyFile
	m, err := member.Start(t.Context(), c)
	must(err)
	t.Cleanup(func() { m.Close() })
	s.member = m
	s.embedded = embedded{&session{t: t, in: strings.NewReader(""), env: map[string]string{addrVariable: m.Endpoints().GRPC}}}
	s.runAll("status --wait 1m")
	placement := records.Placement{BucketType: "default", Seed: m.State().Ring.Seed(), Partitions: 8}
	for i := 0; len(s.keys) < 3; i++ {
		key := fmt.Sprint("k", i)
		if placement.Partition("b", key) == uint32(len(s.keys)) {
			s.keys = append(s.keys, key)
		}
	}
	return s
}

// set gives each key a value, or deletes it for "nothing", or leaves it alone for "-".
func (s salvageSite) set(values string) {
	for i, value := range strings.Fields(values) {
		if value == "nothing" {
			s.answerTo("delete b", s.keys[i])
		} else if value != "-" {
			s.runAll("put b --overwrite", s.keys[i], value)
		}
	}
}

// restore sets the keys, restores them, and checks the outcome. It returns stderr.
func (s salvageSite) restore(before, flags string, wantCode exit.Code, want string) string {
	s.t.Helper()
	s.set(before)
	code, _, notes := s.run(words("restore --bucket b "+flags, "--state", filepath.Join(s.t.TempDir(), "state"))...)
	var values []string
	for _, key := range s.keys {
		values = append(values, fmt.Sprintf("%.7s", s.answerTo("get b", key)))
	}
	if got := strings.Join(values, " "); code != wantCode || got != want {
		s.t.Errorf("restore %s after %q: exit code %d and %q, want %d and %q\n%s", flags, before, code, got, wantCode, want, notes)
	}
	return notes
}

func (s salvageSite) says(notes, want string) {
	s.t.Helper()
	if !strings.Contains(notes, want) {
		s.t.Errorf("the notes lack %q:\n%s", want, notes)
	}
}

// backUp makes a backup, and returns the paths of its manifest, its index and its records.
func (s salvageSite) backUp(flags string) (manifest, index, data string) {
	s.runAll("backup now " + flags)
	wait.Until(s.t, "the run has ended", func() bool { return s.member.State().Backups.Runner.IsZero() })
	folder := filepath.Join(s.place, s.member.State().ClusterID)
	manifest = filepath.Join(folder, "backups", s.member.State().Backups.Last.Name)
	text, _, _ := bytes.Cut(contentOf(manifest), []byte("\n"))
	first := func(list string) string {
		return filepath.Join(folder, "parts", parse(s.t, string(text))[list].([]any)[0].(map[string]any)["name"].(string))
	}
	return manifest, first("index"), first("parts")
}

// whileDamaged calls check while the file is missing, while it is truncated, and while it is corrupt.
func whileDamaged(path string, check func()) {
	content := contentOf(path)
	must(os.Remove(path))
	check()
	for _, damaged := range [][]byte{content[:10], make([]byte, len(content))} {
		must(os.WriteFile(path, damaged, 0o600))
		check()
	}
	must(os.WriteFile(path, content, 0o600))
}

const noValues = "nothing nothing nothing"

func TestSalvageOfScheduledBackups(t *testing.T) {
	t.Parallel()
	s := startSalvageSite(t)
	s.set("1 1 1")
	fullManifest, fullIndex, fullData := s.backUp("--accept")
	s.set("2 - -")
	manifest, index, data := s.backUp("")
	s.set("- 3 nothing")
	_, lastIndex, _ := s.backUp("")
	from := s.place + " --key-file " + s.keyFile
	salvage := from + " --salvage"
	s.restore(noValues, salvage, exit.OK, "2 3 nothing")

	whileDamaged(data, func() {
		s.says(s.restore(noValues, from, exit.Failed, noValues), "--salvage")
		s.restore("", from+" --key "+s.keys[1], exit.OK, "nothing 3 nothing")
		s.says(s.restore(noValues, salvage, exit.Failed, "1 3 nothing"), "1 of 8 partitions (0): keys there may be missing or older")
		s.says(s.restore("mine mine mine", salvage+" --overwrite", exit.Failed, "mine 3 nothing"), "--overwrite does not apply")
	})
	for _, path := range []string{manifest, index} {
		whileDamaged(path, func() {
			s.says(s.restore(noValues, from, exit.Failed, noValues), "--salvage")
			s.says(s.restore("- - mine", salvage+" --overwrite", exit.Failed, "1 3 mine"), "(0-7)")
		})
	}
	whileDamaged(lastIndex, func() { s.restore(noValues, salvage, exit.Failed, "2 1 1") })
	whileDamaged(fullData, func() {
		s.says(s.restore(noValues, salvage, exit.Failed, "2 3 nothing"), "(0-2)")
		s.says(s.restore("", salvage+" --key "+s.keys[2], exit.Failed, "2 3 nothing"), "among its lost records")
		_, out, _ := s.run(words("restore -o json " + salvage)...)
		if outcome := parse(t, out); outcome["complete"] != false || outcome["losses"] == nil {
			t.Errorf("as JSON: %s", out)
		}
	})
	for _, path := range []string{fullManifest, fullIndex} {
		whileDamaged(path, func() { s.restore(noValues, salvage, exit.OK, "2 3 nothing") })
	}
}

func TestSalvageOfPlainFiles(t *testing.T) {
	t.Parallel()
	s, dir := startSalvageSite(t), t.TempDir()
	for _, key := range s.keys { // each gets a frame of its own
		value := make([]byte, 300_000)
		rand.Read(value)
		s.runAll("put b", key, fmt.Sprintf("initial%x", value))
	}
	s.runAll("backup", dir)
	s.set("2 - -")
	s.runAll("backup; backup", dir)
	salvage := dir + " --salvage"
	whileDamaged(filepath.Join(dir, "000002-changes.ringbackup"), func() {
		s.says(s.restore(noValues, dir, exit.Failed, noValues), "--salvage")
		s.restore("- - mine", salvage+" --overwrite", exit.Failed, "initial initial mine")
	})
	full := filepath.Join(dir, "000001-full.ringbackup")
	content := contentOf(full)
	content[len(content)/2] ^= 1
	must(os.WriteFile(full, content, 0o600))
	s.says(s.restore(noValues, salvage, exit.Failed, "2 nothing initial"), "(0-2)")
	content[len(content)/2] ^= 1
	must(os.WriteFile(full, content[:len(content)*5/6], 0o600))
	s.says(s.restore("mine nothing mine", salvage+" --overwrite", exit.Failed, "2 initial mine"), "(1-7)")
}

func TestRestoreOfDataFromATimeOfHigherLimits(t *testing.T) {
	t.Parallel()
	e, dir := startEmbedded(t, []devcluster.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}), t.TempDir()
	// With one owner for each key, most writes of the restore are forwarded.
	e.runAll("bucket-type create plain --n 1; bucket-type create strict --strict")
	e.runAll("bucket-type create set --data set; bucket-type create register --data register")
	for i := range 12 {
		e.runAll(fmt.Sprintf("put bucket key%d value%d --bucket-type plain --content-type text/plain --overwrite=false", i/2, i))
	}
	e.runAll("put bucket key value --bucket-type strict; set add bucket key element --bucket-type set")
	e.runAll("register assign bucket key value --bucket-type register")
	const limits = "key_bytes_max value_bytes_max metadata_bytes_max siblings_max object_bytes_max batch_max batch_bytes_max"
	lower := "settings set " + strings.ReplaceAll(limits+" ", " ", " 1 ")
	e.runAll(lower + "; backup " + dir + "; settings reset " + limits)
	for name := range strings.FieldsSeq("plain strict set register") {
		e.runAll("bucket drop bucket --yes --bucket-type", name)
	}
	e.runAll(lower)
	e.fails(exit.Failed, "refused 9 records", words("restore --enforce-limits", dir)...)
	for _, step := range []struct{ flags, want string }{{"", "9 0"}, {"--overwrite", "0 9"}} {
		if got := e.outcomeOf("written equal", "restore "+step.flags, dir); got != step.want {
			t.Errorf("%+v: got %s", step, got)
		}
	}
	e.fails(exit.Usage, "value_bytes_max", words("put b k value")...)
}
