//go:build unix

package command

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
)

// Fencing tokens grow across restores, although the backups are older than the last token, and don't contain the lock.
func TestTokensGrowAfterRestores(t *testing.T) {
	t.Parallel()
	newCluster := func() *session {
		s := &session{t: t, in: strings.NewReader(""), env: map[string]string{addrVariable: startMember(t)}}
		s.ok("status", "--wait", "1m")
		return s
	}
	var last uint64
	grows := func(when string, s *session) {
		t.Helper()
		token, err := strconv.ParseUint(s.ok("lock", "l", "--", "sh", "-c", "printf $RINGD_LOCK_TOKEN"), 10, 63)
		if err != nil || token <= last {
			t.Errorf("%s: token %d comes after %d (%v)", when, token, last, err)
		}
		last = token
	}
	ofFirst, ofThird := filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "third")

	older, ofOlder := newCluster(), filepath.Join(t.TempDir(), "older")
	older.ok("backup", ofOlder)
	older.ok(words("bucket-type create locks --strict")...)
	grows("in a type that is newer than the backup", older)
	restored := newCluster()
	restored.ok("restore", ofOlder)
	restored.ok(words("bucket-type create locks --strict")...)
	grows("after the restore of a backup without strict types", restored)

	last = 0
	first := newCluster()
	first.ok(words("bucket-type create locks --strict")...)
	first.ok(words("put names alice 17 --bucket-type locks")...)
	first.ok("backup", ofFirst)
	grows("after the backup", first)
	first.ok("restore", ofFirst, "--overwrite")
	grows("in the same cluster", first)

	second := newCluster()
	second.ok(words("bucket-type create locks --strict")...)
	second.ok("lock", "l", "--", "true") // its key has a leader already
	second.ok("restore", ofFirst, "--bucket-type", "locks", "--bucket", "names", second.originOf(ofFirst))
	grows("after the restore of a bucket", second)

	third := newCluster()
	third.ok("restore", ofFirst)
	third.ok("backup", ofThird)
	third.ok(words("settings reset version_floor")...)
	grows("after a second restore of the same backup", third)

	first.ok("restore", ofThird, "--overwrite", first.originOf(ofThird))
	grows("after the restore of a restored cluster", first)
}

// One backup has the lock with an earlier holder, and the next one records its release.
func TestRestoreLeavesAHeldLockAlone(t *testing.T) {
	t.Parallel()
	addr := startMember(t)
	s := &session{t: t, in: strings.NewReader(""), env: map[string]string{addrVariable: addr}}
	s.ok("status", "--wait", "1m")
	s.ok(words("bucket-type create locks --strict")...)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := client.Dial(t.Context(), addr)
	must(err)
	defer c.Close()
	lock, err := coord.NewLock(t.Context(), c.BucketType("locks").Bucket("locks"), "l", time.Hour)
	must(err)
	earlier, err := lock.Lock(t.Context())
	must(err)
	backups := filepath.Join(t.TempDir(), "backups")
	s.ok("backup", backups)
	must(earlier.Unlock(t.Context()))
	s.ok("backup", backups)

	lease, err := lock.Lock(t.Context())
	must(err)
	for _, number := range []string{"1", "2"} {
		s.ok("restore", backups, "--overwrite", "--number", number)
		if holder, err := lock.Holder(t.Context()); err != nil || holder.Token != lease.Token() {
			t.Errorf("after the restore of backup %s, the holder is %+v (%v), want the token %d", number, holder, err, lease.Token())
		}
	}
	must(lease.Unlock(t.Context()))
}
