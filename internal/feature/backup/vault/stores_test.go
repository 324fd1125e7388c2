package vault

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/testing/s3test"
)

func TestABucketWithARetentionPolicy(t *testing.T) {
	w := newWorld(t)
	w.s3.Retain(2*day - time.Hour)
	_, err := w.Mark(t.Context())
	check(t, err)
	w.prune(w.chains(4), 2*day-time.Hour)
	w.expect("3 4 5 6 7 8")
	if left := w.s3.Keys("/000001-"); len(left) > 0 {
		t.Errorf("a removed backup has left %v", left)
	}
}

func TestBackupsOutliveTheFirstMark(t *testing.T) {
	w := newWorld(t)
	for range 5 {
		w.chains(1)
		w.s3.Expire(2*day + time.Hour)
		if marks := w.s3.Keys(marksFolder); len(marks) > 2 {
			t.Errorf("the marks pile up: %v", marks)
		}
	}
	w.expect("5 6 7 8 9 10")
}

func TestOnlyWritingNeedsAMark(t *testing.T) {
	w := newWorld(t)
	w.config.Location = t.TempDir()
	w.addKey()
	w.backUp("full")
	check(t, os.RemoveAll(filepath.Join(w.config.Location, marksFolder)))
	if all, err := w.AllClusters(t.Context()); len(all) != 1 || !IsAt(w.config.Location) {
		t.Errorf("the backups are hidden: %v", err)
	}
	if _, err := w.try(); !errors.Is(err, ErrNotMarked) {
		t.Errorf("a further backup: %v", err)
	}
}

// The library does not repeat requests after this code, so the test has no long pauses.
func TestThrottlingIsWaitedForAndIsNoDamage(t *testing.T) {
	w := newWorld(t)
	w.backUp("full")
	var refusals atomic.Int32
	w.s3.Intercept(func(out http.ResponseWriter, r *http.Request) bool {
		isRefused := strings.Contains(r.URL.Path, "/parts/") && refusals.Add(-1) >= 0
		if isRefused {
			s3test.Refuse(out, http.StatusBadRequest, "KMS.ThrottlingException")
		}
		return isRefused
	})
	refusals.Store(3)
	if _, faults, err := w.ownBackups().Verify(t.Context(), nil); !errors.Is(err, objects.ErrBusy) {
		t.Errorf("without retries: %v, %v", faults, err)
	}
	w.config.RetryFor = time.Hour
	w.open()
	w.expect("1")
	refusals.Store(2)
	w.job.Full = true
	w.backUp("full")
}

func TestARefusedLoginIsNoDamage(t *testing.T) {
	w := newWorld(t)
	m := w.backUp("full")
	w.s3.Intercept(func(out http.ResponseWriter, _ *http.Request) bool {
		s3test.Refuse(out, http.StatusForbidden, "InvalidAccessKeyId")
		return true
	})
	if err := w.readBack(t.Context(), m, nil); err == nil || IsFault(err) {
		t.Errorf("got %v", err)
	}
}
