package vault

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/testing/s3test"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestBackupsAreFullWhenDueOrNeeded(t *testing.T) {
	w := newWorld(t)
	w.job.FullEvery = day
	w.backUp("full")
	w.write(1)
	if m := w.backUp("changes"); m.Totals.Changed != 1 || m.Totals.Records != partitions {
		t.Errorf("the totals are %+v", m.Totals)
	}
	w.pass(day)
	w.backUp("full")
	w.addKey()
	w.backUp("full")
	w.write(2)
	w.backUp("changes")
	w.expect("1 2 3 4 5")
	for _, key := range w.s3.Keys("") {
		w.s3.Change(key, func(b []byte) []byte {
			if bytes.Contains(b, []byte("HUSH")) || bytes.Contains(b, []byte("SFVTSA")) || bytes.Contains(b, []byte(w.keys[0].Recipient().String())) {
				t.Errorf("%s has a secret", key)
			}
			return b
		})
	}
}

func TestANewDataTypeEndsTheChain(t *testing.T) {
	w := newWorld(t)
	header := w.job.Header
	for _, step := range []struct {
		has  *ringdv1.BucketType
		kind string
	}{
		{&ringdv1.BucketType{Name: "default"}, "full"},
		{&ringdv1.BucketType{Name: "other"}, "changes"},
		{&ringdv1.BucketType{Name: "default", Data: ringdv1.DataKind_DATA_KIND_SET}, "full"},
		{&ringdv1.BucketType{Name: "default", Data: ringdv1.DataKind_DATA_KIND_SET, N: 5}, "changes"},
	} {
		w.job.Header = func(ctx context.Context) (backupfile.Header, error) {
			h, err := header(ctx)
			h.BucketTypes = []*ringdv1.BucketType{step.has}
			return h, err
		}
		w.backUp(step.kind)
	}
}

func TestWrongKeysAndPlaces(t *testing.T) {
	w := newWorld(t)
	w.backUp("full")
	w.config.KeyFile += "-other"
	check(t, AddKey(w.config.KeyFile))
	w.open()
	if _, err := w.try(); !errors.Is(err, ErrNotMarked) {
		t.Errorf("a key that is not marked: %v", err)
	}
	if _, faults, err := w.ownBackups().List(t.Context()); err != nil || len(faults) != 1 || !errors.Is(faults[0], ErrWrongKey) {
		t.Errorf("listing with it: %v, %v", faults, err)
	}
	w.config.Location = filepath.Join(t.TempDir(), "unmounted")
	w.open()
	_, err := w.try()
	if _, statErr := os.Stat(w.config.Location); !errors.Is(err, ErrNotMarked) || statErr == nil {
		t.Errorf("a directory that is not marked: %v, and it exists: %t", err, statErr == nil)
	}
	check(t, os.WriteFile(w.config.KeyFile, []byte("# mine\nHUSH\n"), 0o600))
	if err := AddKey(w.config.KeyFile); !strings.Contains(fmt.Sprint(err), "line 2") || strings.Contains(fmt.Sprint(err), "HUSH") {
		t.Errorf("a file of something else: %v", err)
	}
	w.config.KeyFile = w.keys[0].String()
	if _, err := Open(w.config); err == nil || strings.Contains(err.Error(), w.config.KeyFile) {
		t.Errorf("a key in place of its file: %v", err)
	}
}

func TestDamageIsFoundAndEndsTheChain(t *testing.T) {
	flip := func(b []byte) []byte { b[len(b)-3] ^= 1; return b }
	for name, c := range map[string]struct {
		object string
		change func([]byte) []byte
	}{
		"a first part":      {"-000001.age", flip},
		"a last part":       {"-000003.age", flip},
		"a short part":      {"-000002.age", func(b []byte) []byte { return b[:100] }},
		"a missing part":    {"-000002.age", func([]byte) []byte { return nil }},
		"an edited end":     {"/backups/", func(b []byte) []byte { return bytes.Replace(b, []byte(`"ended":"2`), []byte(`"ended":"1`), 1) }},
		"an empty manifest": {"/backups/", func([]byte) []byte { return []byte{} }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.backUp("full")
			w.backUp("changes")
			w.s3.Change(w.s3.Keys(c.object)[0], c.change)
			var damage error
			w.job.FoundDamage = func(err error) { damage = err }
			number := w.backUp("full").Number()
			if damage == nil {
				t.Error("the damage was not reported")
			}
			w.expect(fmt.Sprintf("1! 2! %d", number))
			if !strings.Contains(w.notes, "can't be used") {
				t.Errorf("the notes are %q", w.notes)
			}
		})
	}
}

func TestDamageSpoilsOnlyLaterBackups(t *testing.T) {
	w := newWorld(t)
	w.backUp("full")
	for range 3 {
		w.write(1)
		w.backUp("changes")
	}
	w.s3.Change(w.s3.Keys("parts/000003")[0], func(b []byte) []byte { b[len(b)-3] ^= 1; return b })
	w.expect("1 2 3! 4!")
}

func TestAnUnreadableBackupHoldsUpOnlyRetention(t *testing.T) {
	w := newWorld(t)
	w.chains(3)
	w.s3.Intercept(func(out http.ResponseWriter, r *http.Request) bool {
		isArchived := strings.Contains(r.URL.Path, "/backups/000006")
		if isArchived {
			s3test.Refuse(out, http.StatusForbidden, "InvalidObjectState")
		}
		return isArchived
	})
	if _, err := w.Prune(t.Context(), w.backUp("full"), time.Hour); !strings.Contains(fmt.Sprint(err), "InvalidObjectState") {
		t.Errorf("got %v", err)
	}
	w.expect("1 2 3 4 5 6! 7")
}

func TestOneFailingObjectStopsNeitherBackupsNorRestores(t *testing.T) {
	for _, object := range []string{"/backups/000001", "/parts/000001"} {
		w := newWorld(t)
		w.backUp("full")
		w.refuseFrom(1, func(r *http.Request) bool { return strings.Contains(r.URL.Path, object) })
		w.expect(fmt.Sprint("1! ", w.backUp("full").Number()))
	}
}

func TestOneHangingObjectIsUnreadableAlthoughAMarkFailsToo(t *testing.T) {
	w := newWorld(t)
	w.addKey()
	m := w.backUp("full")
	w.s3.Intercept(func(out http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, min(w.keys[0].id, w.keys[1].id)) {
			s3test.Refuse(out, http.StatusConflict, "OperationAborted")
		} else if strings.Contains(r.URL.Path, "/parts/000001") {
			<-r.Context().Done()
		} else {
			return false
		}
		return true
	})
	w.store.readWithin = 100 * time.Millisecond
	wait.Until(t, "the marks are read in time", func() bool { return errors.Is(w.readBack(t.Context(), m, nil), objects.ErrUnreadable) })
}

func TestARunThatCantReadLeavesNoPart(t *testing.T) {
	for _, unreadable := range []string{"/v/", ".age"} {
		w := newWorld(t)
		w.refuseFrom(1, func(r *http.Request) bool {
			return r.Method == http.MethodGet && strings.Contains(r.URL.Path, unreadable)
		})
		if _, err := w.try(); err == nil || len(w.s3.Keys(".age")) > 0 {
			t.Errorf("%s: got %v, and the parts %q", unreadable, err, w.s3.Keys(".age"))
		}
	}
}

func TestARunEndsWhenItsDirectoryIsUnmounted(t *testing.T) {
	w := newWorld(t).enlarge()
	w.config.Location = filepath.Join(t.TempDir(), "mount")
	w.addKey()
	w.backUp("full")
	w.job.Progress = func(records.Page, int, int) { _ = os.Rename(w.config.Location, w.config.Location+"-away") }
	_, err := w.try()
	if _, statErr := os.Stat(w.config.Location); !errors.Is(err, ErrNotMarked) || statErr == nil {
		t.Errorf("got %v, and something was written below the mount point: %t", err, statErr == nil)
	}
}

func TestPartsCantBeSwapped(t *testing.T) {
	w := newWorld(t)
	m := w.backUp("full")
	var second []byte
	w.s3.Change(w.s3.Keys("-000002.age")[0], func(b []byte) []byte { second = b; return b })
	w.s3.Change(w.s3.Keys("-000001.age")[0], func([]byte) []byte { return second })
	if _, err := w.newPartReader(t.Context(), m, 1, nil).Read(make([]byte, w.partBytes)); !strings.Contains(fmt.Sprint(err), "checksum") {
		t.Errorf("got %v", err)
	}
}

func TestABackupCountsOnlyIfItReadsBack(t *testing.T) {
	w := newWorld(t).enlarge()
	w.job.Progress = func(_ records.Page, complete, sections int) {
		if complete == sections {
			w.s3.Change(w.s3.Keys(".age")[0], func(b []byte) []byte { b[300] ^= 1; return b })
		}
	}
	if _, err := w.try(); !strings.Contains(fmt.Sprint(err), "reading the new backup back") {
		t.Errorf("got %v", err)
	}
	w.expect("")
}

// The damaged part has intact checkpoints, but no backup that names it would ever read back.
func TestADamagedRunIsNotResumed(t *testing.T) {
	w := newWorld(t).enlarge()
	w.partBytes, w.job.ResumeWithin = 4*w.partBytes, time.Hour
	refused := w.refuseFrom(1, func(r *http.Request) bool {
		return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/backups/0")
	})
	if _, err := w.try(); !refused() || err == nil {
		t.Fatalf("got %v", err)
	}
	w.s3.Change(w.s3.Keys(".age")[0], func(b []byte) []byte { b[len(b)-3] ^= 1; return b })
	w.backUp("full")
	w.expect("2")
}

func TestAFailingStoreIsNotTakenForDamage(t *testing.T) {
	w := newWorld(t)
	w.backUp("full")
	for n := int32(1); len(w.s3.Keys("/backups/")) == 1; n++ {
		refused := w.refuseFrom(n, func(*http.Request) bool { return true })
		if _, err := w.try(); !refused() || err == nil || IsFault(err) || w.notes != "" {
			t.Fatalf("request %d: %v, and the notes %q", n, err, w.notes)
		}
		// Each draft that stays lengthens the listings, so the next request would never be reached.
		for _, draft := range w.s3.Keys(draftsFolder) {
			w.s3.Change(draft, func([]byte) []byte { return nil })
		}
	}
}

func TestRunsResumeAtTheLastCheckpoint(t *testing.T) {
	w := newWorld(t).enlarge()
	w.job.ResumeWithin = time.Hour
	for _, kind := range []string{"full", "changes"} {
		w.write(0, 1, 2, 3)
		var began []uint32
		for _, failing := range []string{"-000002.age", "-000003.age", "/backups/0"} {
			first := uint32(partitions)
			w.job.Progress = func(p records.Page, _, _ int) { first = min(first, p.Section.Partition) }
			refused := w.refuseFrom(1, func(r *http.Request) bool { return r.Method == http.MethodPut && strings.Contains(r.URL.Path, failing) })
			if _, err := w.try(); !refused() || err == nil {
				t.Fatalf("%s: %v", failing, err)
			}
			began = append(began, first)
		}
		if w.backUp(kind); fmt.Sprint(began) != "[0 1 2]" {
			t.Errorf("%s: the runs began at the partitions %v", kind, began)
		}
	}
	w.expect("4 8")
}

func TestAResumedBackupKeepsItsStartUnlessItIsOld(t *testing.T) {
	for pause, resumes := range map[time.Duration]bool{time.Hour: true, 3 * time.Hour: false} {
		w := newWorld(t)
		w.job.ResumeWithin = 2 * time.Hour
		refused := w.refuseFrom(2, storesAPart)
		if _, err := w.try(); !refused() || err == nil {
			t.Fatalf("got %v", err)
		}
		w.pass(pause)
		if m := w.backUp("full"); m.Ended.Sub(m.Started) > pause-time.Minute != resumes {
			t.Errorf("after %v, the backup took %v", pause, m.Ended.Sub(m.Started))
		}
		w.expect("2")
	}
}

func TestOneWrongClockCantNarrowABackupsTime(t *testing.T) {
	for _, wrong := range []time.Duration{-day, day} {
		w := newWorld(t)
		w.ahead = wrong
		var before, lastRead time.Time
		header := w.job.Header
		w.job.Header = func(ctx context.Context) (backupfile.Header, error) {
			before = time.Now()
			return header(ctx)
		}
		w.job.Progress = func(records.Page, int, int) { lastRead = time.Now() }
		if m := w.backUp("full"); m.Started.After(before.Add(time.Second)) || m.Ended.Before(lastRead) {
			t.Errorf("a clock wrong by %v: from %v to %v", wrong, m.Started, m.Ended)
		}
	}
}

// A run is stopped after it has read its backup back. Meanwhile others make backups, and remove its parts.
func TestARunThatWakesLateLeavesNoBrokenBackup(t *testing.T) {
	for pause, want := range map[time.Duration]string{time.Hour: "1 2", 2 * day: "2"} {
		w := newWorld(t)
		late, partsRead := w.job, 0
		late.Pace = func(context.Context, int) error {
			if partsRead += len(w.s3.Keys("-000003.age")); partsRead == 3 {
				w.pass(pause)
				w.prune(w.backUp("full"), day)
			}
			return nil
		}
		if _, err := w.Make(t.Context(), late); (err == nil) != (want == "1 2") {
			t.Errorf("after %v: %v", pause, err)
		}
		w.expect(want)
	}
}

func TestNoTwoBackupsHaveOneNumber(t *testing.T) {
	w := newWorld(t)
	w.backUp("full")
	// The run reads its base after it has chosen a number, and before it stores its draft.
	overtaken := w.job
	overtake := sync.OnceFunc(func() { _, _ = w.try() })
	overtaken.Pace = func(context.Context, int) error {
		overtake()
		return nil
	}
	if _, err := w.Make(t.Context(), overtaken); err == nil {
		t.Error("the run that was overtaken has made a backup")
	}
	w.expect("1 2")
}

// Each of the vaults has a full backup and one of changes.
func TestAllFormatsStayReadable(t *testing.T) {
	checkStoredVault(t, "testdata/v1")
	checkStoredVault(t, "testdata/v2")
}

func checkStoredVault(t *testing.T, location string) {
	t.Helper()
	v, err := Open(Config{Location: location, KeyFile: "testdata/v1.key"})
	check(t, err)
	all, err := v.AllClusters(t.Context())
	check(t, err)
	backups, faults, err := all[0].Verify(t.Context(), nil)
	if err != nil || len(faults) > 0 || len(backups) != 2 {
		t.Fatal(backups, faults, err)
	}
	if got := fmt.Sprint(valuesOf(t, all[0], backups[0]), valuesOf(t, all[0], backups[1])); got != "map[0:a 1:b 2:c 3:d] map[0:a 1:B 2:c 3:d]" {
		t.Errorf("got %s", got)
	}
}
