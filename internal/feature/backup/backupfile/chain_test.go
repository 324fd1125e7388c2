package backupfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func keyed(key string) *ringdv1.Record {
	name, isDeletion := strings.CutPrefix(key, "-")
	name, value, _ := strings.Cut(name, "=")
	return &ringdv1.Record{Key: &ringdv1.Key{BucketType: "t", Key: []byte(name)}, Sketch: []byte(value), Deleted: isDeletion}
}

// backupOf returns a backup with records like "key=value" and "-key". Each "." counts a record that has not changed.
func backupOf(t *testing.T, number int, id, base, records string) []byte {
	h := sampleHeader
	h.Number, h.ID, h.Base = number, id, base
	var b bytes.Buffer
	w, err := NewWriter(&b, h)
	check(t, err)
	for r := range strings.FieldsSeq(records) {
		if r == "." {
			w.Unchanged()
		} else {
			check(t, w.Add(keyed(r)))
		}
	}
	check(t, w.End(time.Time{}))
	return b.Bytes()
}

// merged returns the records of a backup among the sources, in the notation of backupOf.
func merged(s *Sources, number int) (string, error) {
	chain, err := s.Chain(number)
	if err != nil {
		return "", err
	}
	m, err := chain.Merge()
	var all []string
	for err == nil {
		var r *ringdv1.Record
		if r, err = m.Next(); r == nil {
			break
		} else if r.Deleted {
			all = append(all, "-"+string(r.Key.Key))
		} else {
			all = append(all, fmt.Sprintf("%s=%s", r.Key.Key, r.Sketch))
		}
	}
	return strings.Join(all, " "), err
}

func opened(t *testing.T, backups ...[]byte) *Sources {
	s := &Sources{Stdin: bytes.NewReader(slices.Concat(backups...))}
	t.Cleanup(s.Close)
	check(t, s.Open(t.Context(), "-"))
	return s
}

func TestTheNewestBackupOfEachRecordCounts(t *testing.T) {
	first, second := backupOf(t, 1, "A", "", "b=1 c=1 d=1"), backupOf(t, 2, "B", "A", "a=2 -b c=2 .")
	third, full := backupOf(t, 3, "C", "B", "-a b=3 . . e=3"), backupOf(t, 4, "D", "", "z=4")
	s := opened(t, third, first, full, backupOf(t, 5, "E", "D", "."), second, first, backupOf(t, 6, "F", "B", ". . ."))
	for number, want := range []string{"a=2 -b c=2 d=1", "b=1 c=1 d=1", "a=2 -b c=2 d=1", "-a b=3 c=2 d=1 e=3", "z=4", "z=4"} {
		if got, err := merged(s, number); got != want || err != nil {
			t.Errorf("backup %d: got %q, %v; want %q", number, got, err, want)
		}
	}
	if _, err := s.Chain(7); err == nil {
		t.Error("a backup that does not exist was found")
	}
	for name, s := range map[string]*Sources{
		"without its base":             opened(t, first, third),
		"with a base of another chain": opened(t, first, backupOf(t, 2, "X", "A", ". . ."), third),
		"as its own base":              opened(t, backupOf(t, 3, "C", "C", "")),
	} {
		if _, err := s.Chain(3); !strings.Contains(fmt.Sprint(err), "missing or belongs to another chain") {
			t.Errorf("%s: %v", name, err)
		}
	}
	twins := &Sources{Stdin: bytes.NewReader(slices.Concat(first, backupOf(t, 1, "X", "", "")))}
	if err := verify(t, twins, "-"); !strings.Contains(fmt.Sprint(err), "different backups with the number 1") {
		t.Errorf("two backups with one number: %v", err)
	}
}

func TestAChainMustLeadToTheNumberOfRecordsThatTheClusterHad(t *testing.T) {
	for _, changes := range []string{".", ". . ."} {
		s := opened(t, backupOf(t, 1, "A", "", "a=1 b=1"), backupOf(t, 2, "B", "A", changes))
		if _, err := merged(s, 2); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%q: %v", changes, err)
		}
		if check(t, s.Verify(t.Context())); len(s.Backups) != 1 || s.Backups[0].Number != 1 || len(s.Faults) != 1 {
			t.Errorf("%q: Verify leaves %d backups, and the faults %v", changes, len(s.Backups), s.Faults)
		}
	}
}

func TestRecordsMustBeInOrder(t *testing.T) {
	for _, second := range []string{"a", "b"} {
		var b bytes.Buffer
		w, err := NewWriter(&b, sampleHeader)
		check(t, err, w.Add(keyed("b")))
		if w.Add(keyed(second)) == nil {
			t.Errorf("%s was written after b", second)
		}
		w.last = nil
		check(t, w.Add(keyed(second)), w.End(time.Time{}))
		if err := verifyBytes(t, b.Bytes()); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s was read after b: %v", second, err)
		}
	}
}

func TestFramesWithRightChecksumsAndWrongContents(t *testing.T) {
	for name, write := range map[string]func(*Writer) error{
		"an unknown kind":    func(w *Writer) error { return w.writeJSON('X', Totals{}) },
		"too many sections":  func(w *Writer) error { return w.writeJSON(checkpointFrame, Totals{Sections: 4}) },
		"negative sections":  func(w *Writer) error { return w.writeJSON(checkpointFrame, Totals{Sections: -1}) },
		"malformed totals":   func(w *Writer) error { return w.writeJSON(checkpointFrame, "text") },
		"records not packed": func(w *Writer) error { return w.writeJSON(recordsFrame, "text") },
		"no key":             func(w *Writer) error { return w.Add(new(ringdv1.Record)) },
		"half a record":      func(w *Writer) error { w.block = []byte{9, 1}; return nil },
	} {
		var b bytes.Buffer
		w, err := NewWriter(&b, sampleHeader)
		if check(t, err, write(w), w.End(time.Time{})); !errors.Is(verifyBytes(t, b.Bytes()), ErrCorrupt) {
			t.Errorf("%s: %v", name, verifyBytes(t, b.Bytes()))
		}
	}
}

// Frames end exactly at a record's end, and between sections. A run that ends after any of them is resumed without a
// record that is lost or comes twice.
func TestResumeAfterEachOfManyFrames(t *testing.T) {
	const perSection = 3
	writeFrom := func(w *Writer, stopAfter int) {
		for i := w.Totals().Sections * perSection; i < stopAfter; i++ {
			check(t, w.Add(keyed(fmt.Sprint(i, "=", strings.Repeat("v", blockBytes/2)))))
			if i%perSection == perSection-1 {
				check(t, w.EndSection(time.Unix(0, 0)))
			}
		}
	}
	for stopAfter := range 3*perSection + 1 {
		path := t.TempDir()
		d, err := OpenDir(path)
		check(t, err)
		w, err := d.Begin(sampleHeader)
		check(t, err)
		writeFrom(w, stopAfter)
		d.closeFile()
		w, err = d.Resume()
		if check(t, err); w.Totals().Sections != stopAfter/perSection {
			t.Errorf("after %d records, the backup goes on with section %d", stopAfter, w.Totals().Sections)
		}
		writeFrom(w, 3*perSection)
		check(t, w.End(time.Time{}))
		_, err = d.Commit(sampleHeader)
		d.Close()
		s := new(Sources)
		check(t, err, s.Open(t.Context(), path))
		if got, err := merged(s, 0); strings.Count(got, "=") != 3*perSection || err != nil || HasUnfinished(path) {
			t.Errorf("after %d records: the backup has %d, %v", stopAfter, strings.Count(got, "="), err)
		}
		s.Close()
	}
}

func TestDirGoesByNumbers(t *testing.T) {
	path := t.TempDir()
	for number, base := range map[int]string{999_998: "", 999_999: "", 1_000_000: "999999"} {
		h := Header{Number: number, Base: base}
		check(t, os.WriteFile(filepath.Join(path, fileName(h)), backupOf(t, number, fmt.Sprint(number), base, ""), 0o600))
	}
	check(t, os.WriteFile(filepath.Join(path, "2000000-full.ringbackup.tmp"), nil, 0o600))
	for all, want := range map[bool]int{false: 2, true: 3} {
		s := &Sources{All: all}
		if check(t, s.Open(t.Context(), path)); len(s.Backups) != want || s.Backups[want-1].Number != 1_000_000 {
			t.Errorf("with All %t, %d files are opened", all, len(s.Backups))
		}
		s.Close()
	}

	d, err := OpenDir(path)
	check(t, err)
	defer d.Close()
	for number, isResumed := range map[int]bool{1_000_000: false, 1_000_001: true} { // The first would replace a complete backup.
		check(t, os.WriteFile(d.unfinished(), backupOf(t, number, "X", "", ""), 0o600))
		if w, err := d.Resume(); (w != nil) != isResumed || err != nil {
			t.Errorf("an unfinished backup %d: %v, %v", number, w, err)
		}
		d.closeFile()
	}
	w, err := d.Begin(Header{Number: 1_000_001})
	check(t, err, w.End(time.Time{}))
	file, err := d.Commit(w.Header())
	if check(t, err); verify(t, new(Sources), file) != nil {
		t.Error("a new backup has bytes of the unfinished one")
	}
}

func TestAFailingSourceIsNeitherAnEndNorDamage(t *testing.T) {
	whole, errBroken := sample(t, sampleHeader), errors.New("broken")
	for _, stream := range []bool{false, true} {
		for _, n := range []int{3, len(whole) / 2, len(whole) - 1} {
			s := &Sources{Stdin: io.MultiReader(bytes.NewReader(whole[:n]), iotest.ErrReader(errBroken)), Stream: stream}
			if err := verify(t, s, "-"); !errors.Is(err, errBroken) {
				t.Errorf("after %d bytes, with stream %t: %v", n, stream, err)
			}
		}
	}
	file := filepath.Join(t.TempDir(), "backup")
	check(t, os.WriteFile(file, whole, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	s := &Sources{All: true}
	defer s.Close()
	check(t, s.Open(ctx, file))
	cancel()
	if verified, again := s.Verify(ctx), s.Open(ctx, file); verified == nil || again == nil || len(s.Faults) > 0 {
		t.Errorf("after an interruption: %v, %v, and the faults %v", verified, again, s.Faults)
	}
}
