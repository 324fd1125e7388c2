package vault

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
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
	if all, err := w.AllSeries(t.Context()); len(all) != 1 || !IsAt(w.config.Location) {
		t.Errorf("the backups are hidden: %v", err)
	}
	if _, err := w.try(); !errors.Is(err, ErrNotMarked) {
		t.Errorf("a further backup: %v", err)
	}
}
