package command

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/s3test"
)

func contentOf(path string) []byte {
	content, err := os.ReadFile(path)
	must(err)
	return content
}

// testEncryptedBackups backs up e, and a cluster without records, to a store. It returns the arguments that name the store.
func (e embedded) testEncryptedBackups(empty embedded, store *s3test.Server, key string) (place []string) {
	place = []string{store.URL(s3test.Bucket, "p"), "--key-file", key, "--credentials-file", store.CredentialsFile}
	fails := func(code exit.Code, want, line string, more ...string) {
		e.t.Helper()
		e.fails(code, want, append(words(line, place...), more...)...)
	}
	e.runAll("backup init; backup list", place...)
	fails(exit.NotFound, "no backup yet", "restore")
	fails(exit.Failed, "no backup yet", "backup verify")
	empty.runAll("backup", place...)
	fails(exit.NotFound, "has any records", "restore")

	for i, step := range []struct{ flags, want string }{{"", "1 full"}, {"--resume", "2 changes"}, {"--skip-bucket-type flag", "3 changes"}, {"--full", "4 full"}} {
		e.runAll(fmt.Sprint("put vault k --overwrite v", i+1))
		if got := e.outcomeOf("number kind", "backup "+step.flags, place...); got != step.want {
			e.t.Errorf("%+v: got %s", step, got)
		}
	}
	empty.runAll("backup", place...)
	if out := e.ok(words("backup verify", place...)...); strings.Count(out, "cluster ") != 2 || !strings.Contains(out, "all are intact") {
		e.t.Errorf("the backups of two clusters:\n%s", out)
	}
	for flags, want := range map[string]string{"": "v4", "--number 2": "v2", "--before 2999-01-01": "v4"} {
		if e.runAll("restore --bucket vault --into copy --overwrite "+flags, place...); e.answerTo("get copy k") != want {
			e.t.Errorf("restore %s has not brought %s", flags, want)
		}
	}
	fails(exit.NotFound, "no backup had ended", "restore --before 2001-01-01")
	fails(exit.NotFound, "not in the backup", "restore --number 3 --bucket-type flag")

	// A pod's environment names the place. Plain backups go on where they have begun.
	pod, plain := e.sub(e.t), e.t.TempDir()
	pod.env = map[string]string{addrVariable: e.env[addrVariable], "RINGCTL_BACKUP_TO": place[0], "RINGCTL_BACKUP_KEY_FILE": key, "RINGCTL_BACKUP_CREDENTIALS_FILE": store.CredentialsFile}
	for _, line := range []string{"backup ./verfy", "backup " + plain, "backup list " + plain, "restore " + plain} {
		pod.fails(exit.Failed, "not initialized for encrypted backups", words(line)...)
	}
	pod.fails(exit.NotFound, "no such file", "restore", "mondy.ringbackup")
	e.runAll("backup " + plain)
	pod.runAll("backup list; backup " + plain)
	pod.in = strings.NewReader(pod.ok(words("backup -")...))
	pod.runAll("restore - --bucket vault; restore --bucket vault " + filepath.Join(plain, "000001-full.ringbackup"))

	// Backup 4 is damaged in a byte, and then the parts of backup 2 are cut off.
	e.runAll("delete vault k")
	store.Change(store.Keys("/parts/000004")[0], func(b []byte) []byte { return append(b[:len(b)-1], ^b[len(b)-1]) })
	fails(exit.Failed, "--number 3 restores it", "restore")
	fails(exit.Failed, "1 of 6 backups can't be restored", "backup verify")
	for _, part := range store.Keys("/parts/000002") {
		store.Change(part, func(b []byte) []byte { return b[:1] })
	}
	fails(exit.Failed, "--number 1 restores it", "restore")
	fails(exit.Failed, "--number 1 restores it", "restore --number 3")
	fails(exit.Failed, "builds on backup 2", "backup list")
	if got := e.answerTo("get vault k"); got != "nothing" {
		e.t.Errorf("a refused restore has written %s", got)
	}

	otherKey := filepath.Join(e.t.TempDir(), "key")
	e.runAll("backup init --key-file", otherKey, e.t.TempDir())
	for line, want := range map[string]string{"backup": "another key", "backup list": "the key is wrong", "restore": "the key is wrong"} {
		e.fails(exit.Failed, want, words(line, place[0], "--key-file", otherKey, "--credentials-file", store.CredentialsFile)...)
	}

	// Two clusters share a place, each with a key of its own.
	shared := e.t.TempDir()
	empty.runAll("backup init; backup", shared, "--key-file", otherKey)
	e.runAll("backup init", shared, "--key-file", key)
	own := e.outcomeOf("cluster", "backup", shared, "--key-file", key)
	e.fails(exit.Failed, "--from-cluster", words("backup verify", shared, "--key-file", key)...)
	e.fails(exit.NotFound, "no backup of cluster", words("backup verify --from-cluster x", shared, "--key-file", key)...)
	e.runAll("backup list; backup verify", shared, "--key-file", key, "--from-cluster", own[:8])
	return place
}

// testRestoreAmongSeveralClusters needs a place with the backups of another cluster.
func (e embedded) testRestoreAmongSeveralClusters(place []string) {
	own := e.outcomeOf("cluster", "backup --full", place...)
	e.fails(exit.Usage, own, words("restore", place...)...)
	e.fails(exit.NotFound, own, words("restore --from-cluster x", place...)...)
	if got := e.outcomeOf("cluster", "restore --bucket b --from-cluster "+own[:8], place...); got != own {
		e.t.Errorf("restored a backup of %s, want %s", got, own)
	}
}

// testBackupsOfEarlierReleases restores files that these releases have written.
func (e embedded) testBackupsOfEarlierReleases() {
	state := filepath.Join(e.t.TempDir(), "state")
	e.runAll("restore testdata/backups-92bc24a0 --bucket b --into released --state", state, e.originOf("testdata/backups-92bc24a0"))
	if got := e.answerTo("get released k") + " " + e.answerTo("get released k3"); got != "old v" {
		e.t.Errorf("got %s", got)
	}
	e.runAll("restore testdata/without-groups.ringbackup --state", state)
}

func TestBackupInit(t *testing.T) {
	s, dir, key := start(t), filepath.Join(t.TempDir(), "new"), filepath.Join(t.TempDir(), "key")
	s.fails(exit.Usage, "--key-file", "backup", "init", dir)
	s.fails(exit.NotFound, "leave out --new-key", "backup", "init", dir, "--key-file", key, "--new-key")
	if out := s.ok("backup", "init", dir, "--key-file", key); !strings.Contains(out, "all backups are lost") {
		t.Errorf("no warning:\n%s", out)
	}
	first := contentOf(key)
	s.ok("backup", "init", dir, "--key-file", key)
	store := s3test.Start(t)
	s.fails(exit.Failed, "the bucket does not exist", "backup", "init", store.URL("absent", "p"), "--key-file", key, "--new-key", "--credentials-file", store.CredentialsFile)
	if !bytes.Equal(contentOf(key), first) {
		t.Error("the key file has changed")
	}
	s.ok("backup", "init", dir, "--key-file", key, "--new-key")
	if both := contentOf(key); len(both) != 2*len(first) || !bytes.HasSuffix(both, first) {
		t.Error("the new key is not before the old one")
	}
	s.fails(exit.NotFound, "is already initialized with an encryption key", "backup", "init", dir, "--key-file", key+"2")
	if _, _, errOut := s.run("backup", "init", dir, "--key-file", key+"2", "--new-key"); !strings.Contains(errOut, "also marked for 2 keys") {
		t.Errorf("with another key file: %s", errOut)
	}
	plain, _ := writeBackups(t, "")
	s.fails(exit.Precondition, "has plain backups", "backup", "init", plain, "--key-file", key)
}

func TestWhatWasMeantToBeEncryptedNeverBecomesAPlainBackup(t *testing.T) {
	s, dir := start(t), t.TempDir()
	t.Chdir(dir)
	for _, url := range []string{"s3//b/p", "S3;//b", "https:/host/b", "b/p?region=r"} {
		s.fails(exit.Usage, "typing error", "backup", url)
		s.fails(exit.Usage, "typing error", "backup", "init", url, "--key-file", "key")
	}
	for _, url := range []string{"s3:/b", "gs://b"} {
		s.fails(exit.Failed, "must look like s3://", "backup", "init", url, "--key-file", "key")
	}
	s.fails(exit.Failed, "not initialized for encrypted backups", "backup", "unmarked", "--key-file", "key")
	s.fails(exit.Failed, "not initialized for encrypted backups", "backup", dir, "--key-file=")
	s.fails(exit.Usage, "not encrypted", "backup", "-", "--key-file", "key")
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("these were created: %v", left)
	}
}

func TestAStoreThatHangsIsGivenUpSoon(t *testing.T) {
	s, store, key := start(t), s3test.Start(t), filepath.Join(t.TempDir(), "key")
	s.ok("backup", "init", t.TempDir(), "--key-file", key)
	store.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		<-r.Context().Done()
		return true
	})
	s.fails(exit.Failed, "has not answered", "backup", "list", store.URL(s3test.Bucket, "p"), "--key-file", key, "--credentials-file", store.CredentialsFile, "--timeout", "10ms")
}
