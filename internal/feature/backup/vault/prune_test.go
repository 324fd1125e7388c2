package vault

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
	"uuid"
)

// chains makes a full backup and one of changes on each of so many days, and returns the last backup.
func (w *world) chains(days int) (last *Manifest) {
	for range days {
		w.pass(day)
		w.job.Full = true
		w.backUp("full")
		w.job.Full = false
		last = w.backUp("changes")
	}
	return last
}

func (w *world) prune(newest *Manifest, keep time.Duration) {
	w.t.Helper()
	_, err := w.Prune(w.t.Context(), newest, keep)
	check(w.t, err)
}

func TestRetention(t *testing.T) {
	w := newWorld(t)
	lost := w.cluster
	w.chains(3)
	w.cluster = uuid.New().String()
	newest := w.chains(5)
	for _, c := range []struct {
		keep time.Duration
		want string
	}{
		{0, "1 2 3 4 5 6 7 8 9 10"},
		{2*day + time.Hour, "3 4 5 6 7 8 9 10"}, // backup 4 has the state at the beginning of that time
		{time.Hour, "7 8 9 10"},
	} {
		w.prune(newest, c.keep)
		w.expect(c.want)
	}
	if left := w.s3.Keys(w.cluster); len(left) != 2*(3+1+2) {
		t.Errorf("two chains have the objects %v", left)
	}
	w.cluster = lost
	w.expect("1 2 3 4 5 6")
}

func TestRetentionKeepsTwoChainsThatAreWhole(t *testing.T) {
	w := newWorld(t)
	w.chains(4)
	w.s3.Change(w.s3.Keys("parts/000005")[0], func([]byte) []byte { return nil })
	w.pass(day)
	w.prune(w.backUp("changes"), time.Hour)
	w.expect("3 4 7 8 9")
}

func TestRetentionDoesNotCountAChainThatARunHasFoundDamaged(t *testing.T) {
	for _, part := range []int{0, 2} { // the run notices before it begins, or on its way
		w := newWorld(t).enlarge()
		w.chains(3)
		w.s3.Change(w.s3.Keys("parts/000005")[part], func(b []byte) []byte { b[300] ^= 1; return b })
		w.pass(day)
		w.prune(w.backUp("full"), time.Hour)
		if got := w.verified(); !strings.HasPrefix(got, "3 4 5! 6! ") {
			t.Errorf("part %d: the backups are %q", part, got)
		}
	}
}

func TestRetentionGoesOnAboveAManifestThatCantBeRead(t *testing.T) {
	w := newWorld(t)
	newest := w.chains(5)
	refused := w.refuseFrom(1, func(r *http.Request) bool { return strings.Contains(r.URL.Path, "/backups/000004") })
	if _, err := w.Prune(t.Context(), newest, time.Hour); !refused() || !strings.Contains(fmt.Sprint(err), "backup 4 has an unreadable manifest") {
		t.Errorf("got %v", err)
	}
	w.expect("1 2 3 4 7 8 9 10")
}

func TestRetentionNeedsBothClocks(t *testing.T) {
	for _, jump := range []func(*world){func(w *world) { w.ahead += 365 * day }, func(w *world) { w.s3.Advance(365 * day) }} {
		w := newWorld(t)
		w.chains(3)
		jump(w)
		newest := w.chains(1)
		w.prune(newest, 14*day)
		w.expect("1 2 3 4 5 6 7 8")
	}
}

func TestRetentionKeepsTheBackupsOfAMissingKey(t *testing.T) {
	w := newWorld(t)
	w.chains(1)
	first := w.config.KeyFile
	w.config.KeyFile += "-other"
	w.addKey()
	w.prune(w.chains(3), time.Hour)
	w.expect("1! 2! 5 6 7 8")
	w.config.KeyFile = first
	w.open()
	w.expect("1 2 5! 6! 7! 8!")
}

func TestRetentionMayEndAtAnyDeletion(t *testing.T) {
	w := newWorld(t)
	newest := w.chains(3)
	for _, want := range []string{"1 3 4 5 6", "3 4 5 6", "3 4 5 6"} {
		refused := w.refuseFrom(2, func(r *http.Request) bool { return r.Method == http.MethodDelete })
		if _, err := w.Prune(t.Context(), newest, time.Hour); !refused() || !strings.Contains(fmt.Sprint(err), "deleting") {
			t.Fatalf("got %v", err)
		}
		w.expect(want)
	}
	if w.prune(newest, time.Hour); len(w.s3.Keys(w.cluster)) != 2*(3+1+2) {
		t.Errorf("two chains have the objects %v", w.s3.Keys(w.cluster))
	}
}

func TestRetentionKeepsThePartsThatAResumedBackupNames(t *testing.T) {
	for within, left := range map[time.Duration]int{time.Hour: 2, 0: 0} {
		w := newWorld(t).enlarge()
		w.job.ResumeWithin = within
		refused := w.refuseFrom(3, storesAPart)
		if _, err := w.try(); !refused() || err == nil {
			t.Fatalf("got %v", err)
		}
		if w.prune(w.backUp("full"), day); len(w.s3.Keys("/000001-")) != 2+2 { // parts and drafts
			t.Errorf("a run that may still be at work has only %v", w.s3.Keys("/000001-"))
		}
		w.pass(2 * day)
		w.prune(w.backUp("changes"), 14*day)
		if w.expect("2 3"); len(w.s3.Keys("/000001-")) != left {
			t.Errorf("the failed run has left %v", w.s3.Keys("/000001-"))
		}
	}
}
