package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestDeletedBucketIsRestoredBesideNewerWrites(t *testing.T) {
	t.Parallel()
	s, dir := newSite(t, 3, 8), t.TempDir()
	s.createTypes("set", "counter", "hll")
	carts, other := s.bucket("default", "carts"), s.bucket("default", "other")
	sets, counters, hlls := s.bucket("set", "carts"), s.bucket("counter", "carts"), s.bucket("hll", "carts")
	for _, key := range []string{"lost", "rewritten", "resolved"} {
		s.put(carts, key, "a")
		s.put(carts, key, "b")
		s.update(counters, key, client.Increment(100))
	}
	s.put(other, "k", "deleted on purpose")
	s.update(sets, "k", client.Add("old"))
	s.update(hlls, "k", client.Observe("old"))
	s.run("backup", dir)
	s.run("delete", "other", "k")

	types := []string{"default", "set", "counter", "hll"}
	for range 2 { // what was restored can be deleted and restored again
		for _, name := range types {
			s.run("bucket", "delete", "carts", "--yes", "--bucket-type", name)
		}
		s.run("backup", dir)
		s.fails("choose a backup from before the deletion", "", "restore", dir, "--bucket", "carts")
		s.put(carts, "rewritten", "newer")
		s.fails("not in the backup", "", "restore", dir, "--bucket", "carts", "--overwrite") // and deletes nothing
		s.put(carts, "resolved", "a")
		s.put(carts, "created", "newer")
		s.update(sets, "k", client.Add("newer"))
		s.update(hlls, "k", client.Observe("newer"))
		s.update(counters, "rewritten", client.Increment(5))
		for _, name := range types {
			t.Log(s.run("restore", dir, "--number", "1", "--bucket", "carts", "--bucket-type", name))
		}
		for key, want := range map[string]string{"lost": "[a b]", "rewritten": "[newer]", "resolved": "[a]", "created": "[newer]"} {
			s.equal(key, s.values(carts, key), want)
		}
		s.equal("another bucket", s.values(other, "k"), "[]")
		s.equal("set", s.elements(sets, "k"), "[newer old]")
		s.equal("HyperLogLog", fmt.Sprint(hlls.HyperLogLog("k").Cardinality(t.Context())), "2 <nil>")
		s.update(counters, "lost", client.Increment(1))
		s.equal("counters", s.count(counters, "lost")+" "+s.count(counters, "rewritten"), "101 5")
	}
	s.run("restore", dir, "--number", "1", "--bucket", "carts", "--into", "old")
	s.equal("under another name", s.values(s.bucket("default", "old"), "rewritten"), "[a b]")
	s.run("restore", dir, "--overwrite")
	s.equal("after the deletions were restored", []any{s.values(carts, "lost"), s.values(carts, "created"), s.elements(sets, "k"), s.count(counters, "lost")}, "[[] [newer] [] 0]")
}

func TestLaterBackupsThroughPipes(t *testing.T) {
	t.Parallel()
	from, to := newSite(t, 1, 8), newSite(t, 1, 16)
	from.agree("settings set anti_entropy_every 1s")
	b := from.client.Bucket("b")
	for _, key := range []string{"same", "changed", "deleted"} {
		from.put(b, key, "old")
	}
	full := from.run("backup", "-")
	from.put(b, "changed", "new", client.Overwrite())
	from.run("delete", "b", "deleted")
	wait.For(t, "the tombstone to be removed", func(ctx context.Context) error {
		got, err := proctest.KV(t, from.Members[0]).Get(ctx, &ringdv1.GetRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("deleted")}})
		if len(got.GetContext()) > 0 {
			return fmt.Errorf("the key has the context %x", got.Context)
		}
		return err
	})
	later := from.pipe(full, "backup", "-", "--since", "-", "--stream")
	var listed struct{ Backups []copied }
	from.check(json.Unmarshal([]byte(from.pipe(full+later, "backup", "verify", "-", "-o", "json")), &listed))
	from.equal("backups", listed.Backups, fmt.Sprint([]copied{{Records: 3, Changed: 3}, {Records: 2, Changed: 1, Deleted: 1}}))

	to.fails("cut off", full+later[:len(later)-1], "restore", "-")
	to.fails("is damaged", full+strings.Replace(later, `"deleted":1`, `"deleted":0`, 1), "restore", "-")
	to.fails("since backup 1, which is missing", later, "restore", "-")
	to.fails("ringctl import", from.run("export", "--all"), "restore", "-")
	to.fails("--bucket is empty", full, "restore", "-", "--bucket", "")
	b = to.client.Bucket("b")
	state := func() any { return [][]string{to.values(b, "same"), to.values(b, "changed"), to.values(b, "deleted")} }
	to.equal("after refused restores", state(), "[[] [] []]")
	to.fails("there is no backup 2", full, "restore", "-", "--number", "2")
	to.pipe(later+full, "restore", "-")
	to.equal("the later backup", state(), "[[old] [new] []]")
	to.pipe(full, "restore", "-", "--stream", "--overwrite")
	to.equal("the full backup", state(), "[[old] [old] [old]]")
	to.fails("outdated values may have been restored", full+later, "restore", "-", "--stream")
}

func TestRestoreSaysWhatItChangesAndLeavesOut(t *testing.T) {
	t.Parallel()
	from, to, dir := newSite(t, 1, 8), newSite(t, 1, 8), t.TempDir()
	from.createTypes("set")
	from.agree("settings set elastic true")
	from.run("put", "b", "k", "v")
	from.run("backup", dir)
	from.run("delete", "b", "k")
	from.run("backup", dir, "--skip-bucket-type", "set")

	// This is what a crash just before the rename leaves behind.
	from.check(os.Rename(filepath.Join(dir, "000002-changes.ringbackup"), filepath.Join(dir, "unfinished.part")))
	from.fails("other flags", "", "backup", dir, "--resume")
	from.run("backup", dir, "--resume", "--skip-bucket-type", "set")

	said, err := to.command("restore", dir).CombinedOutput()
	for _, want := range []string{`without the bucket types ["set"]`, "elastic changes from false to true", "1 records were deleted before"} {
		if err != nil || !strings.Contains(string(said), want) {
			t.Errorf("restore: %v: %s; want a note with %q", err, said, want)
		}
	}
}

// killOnceWritten runs ringctl, and kills it when a file has reached the given size.
func (s site) killOnceWritten(path string, size int64, args ...string) {
	s.t.Helper()
	cmd := s.command(args...)
	s.check(cmd.Start())
	wait.For(s.t, path, func(context.Context) error {
		info, err := os.Stat(path)
		if err == nil && info.Size() < size {
			err = fmt.Errorf("it has %d bytes", info.Size())
		}
		return err
	})
	s.check(cmd.Process.Kill())
	s.equal("the end of ringctl", cmd.Wait(), "signal: killed")
}

// TestKilledBackupAndRestoreResume holds ringctl up with the rate limit of the last bucket type, and kills it.
func TestKilledBackupAndRestoreResume(t *testing.T) {
	t.Parallel()
	const keys, objects = 4000, 50
	from, to, dir := newSite(t, 1, 32), newSite(t, 1, 8), t.TempDir()
	from.createTypes("set", "counter", "map")
	from.each(objects, 16, from.writeObjects)
	for _, n := range []int{keys / 2, keys} { // a full backup, and a later one
		from.putNumbered(n)
		from.agree("bucket-type update set --request-rate 1")
		from.killOnceWritten(filepath.Join(dir, "unfinished.part"), 100_000, "backup", dir)
		from.agree("bucket-type update set --request-rate 0")
		said, err := from.command("backup", dir, "--resume").CombinedOutput()
		if t.Logf("%s", said); err != nil || !strings.Contains(string(said), "resuming") {
			t.Fatalf("the backup was not resumed: %v", err)
		}
	}
	all := copied{Records: keys + 6*objects}
	from.equal("changes after the resumed backups", from.copy("backup", dir), fmt.Sprint(all))

	to.agree("bucket-type create set --data set --request-rate 1")
	to.killOnceWritten(filepath.Join(dir, ".ringctl-restore"), 1, "restore", dir)
	to.agree("bucket-type update set --request-rate 0")
	if c := to.copy("restore", dir, "--resume"); c.Resumed == 0 || c.Written == 0 || c.Resumed+c.Equal+c.Written != all.Records {
		t.Fatalf("the resumed restore of %d records: %+v", all.Records, c)
	}
	to.checkNumbered(keys)
	to.each(objects, 16, to.checkObjects)
}

func TestBackupToAFullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=400k"); err != nil {
		t.Skipf("no small file system: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, 0) })
	s := newSite(t, 1, 8)
	s.putNumbered(5000)
	s.fails("no space left on device", "", "backup", dir)
	s.fails("only an unfinished backup", "", "restore", dir)
	s.check(syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size=4m"))
	s.run("backup", dir, "--resume")
	s.check(syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	s.equal("restore from a read-only disk", s.copy("restore", dir), fmt.Sprint(copied{Equal: 5000}))
}

// TestRestoreCompletesALargeKey restores a key that fits into no request. A limit stops the first restore between two
// siblings.
func TestRestoreCompletesALargeKey(t *testing.T) {
	s, dir := newSite(t, 1, 8), t.TempDir()
	s.agree("settings set value_bytes_max 12MiB object_bytes_max 64MiB")
	b := s.client.Bucket("b")
	var want []string
	for _, letter := range []string{"a", "b", "c"} {
		want = append(want, strings.Repeat(letter, 11<<20))
		s.put(b, "k", want[len(want)-1])
	}
	s.run("backup", dir)
	s.run("delete", "b", "k")
	s.agree("settings set object_bytes_max 16MiB")
	s.fails("refused 1 records", "", "restore", dir, "--enforce-limits")
	s.equal("siblings", len(s.values(b, "k")), "1")
	s.run("restore", dir, "--resume")
	s.equal("all siblings are back", slices.Equal(s.values(b, "k"), want), "true")
}

// origin returns the flag that chooses the backups of this site.
func (s site) origin() string {
	id := regexp.MustCompile(`"cluster_id": *"([^"]+)"`).FindStringSubmatch(s.run("status", "-o", "json"))[1]
	return "--from-cluster=" + id
}

func TestBackupHasUsers(t *testing.T) {
	t.Parallel()
	ca, dir, password := proctest.NewCA(t), t.TempDir(), filepath.Join(t.TempDir(), "password")
	from, to := newSite(t, 1, 8, proctest.TLS(ca)).with("--tls-dir", ca.ClientDir("admin")), newSite(t, 1, 8, proctest.TLS(ca))
	from.check(os.WriteFile(password, []byte("a long password"), 0o600))
	from.createTypes("set")
	from.agree("user create admin --no-password --role admin")
	from.agree("user create shop --new-password-file " + password)
	from.agree("grant --action read,write,list --bucket-type set --bucket carts --to shop")
	from.agree("grant --action write,list --bucket-type set --bucket blind --to shop")
	from.agree("accounts enable")
	from.run("backup", dir)

	admin := to.with("--tls-dir", ca.ClientDir("admin"))
	admin.run("restore", dir)
	admin.agree("accounts enable")
	// With --overwrite and --users, shop gets its password back. The user who restores keeps the newer one.
	newer := filepath.Join(t.TempDir(), "password")
	to.check(os.WriteFile(newer, []byte("a newer password"), 0o600))
	admin.agree("user password admin --new-password-file " + newer)
	admin.agree("user password shop --new-password-file " + newer)
	admin.run("restore", dir, "--overwrite", "--users", from.origin())
	admin.run("user", "list", "--user", "admin", "--password-file", newer)

	shop := to.with("--tls-ca", filepath.Join(to.Members[0].TLSDir, "ca.crt"), "--user", "shop", "--password-file", password)
	const line = `{"key":"k","element":"milk"}` + "\n"
	shop.pipe(line, "import", "-", "--bucket-type", "set", "--bucket", "carts")
	shop.equal("export", shop.run("export", "--bucket-type", "set", "--bucket", "carts"), line)
	for _, bucket := range []string{"blind", "other"} {
		shop.fails("no grant", line, "import", "-", "--bucket-type", "set", "--bucket", bucket)
		shop.fails("no grant", "", "export", "--bucket-type", "set", "--bucket", bucket)
	}
	shop.fails("no grant", "", "export", "--all", "--bucket-type", "set")
	shop.fails("no grant", "", "backup", dir)
	outside := &ringdv1.Record{Key: &ringdv1.Key{Bucket: []byte("other"), Key: []byte("k")}, Deleted: true}
	_, _, err := to.client.Restore(t.Context(), &ringdv1.RestoreRequest{Bucket: []byte("carts"), Records: []*ringdv1.Record{outside}})
	to.equal("a record outside the named bucket is refused", strings.Contains(fmt.Sprint(err), "record 0 is not in"), "true")
}
