package pebblestore

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

// A scrub finds a wrong byte anywhere in a table, whatever the block cache has. It ignores what is no longer in use.
func TestScrubReadsTheDisk(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	s, err := Open(dir, roomOptions(t, vfs.Default))
	check(err)
	defer s.Close()
	var b storage.Batch
	for i := range 1000 {
		b.Set(fmt.Appendf(nil, "k%03d", i), []byte(rand.Text()))
	}
	_, err = s.Apply(&b)
	check(err)
	check(s.db.Compact(t.Context(), []byte("k"), []byte("l"), false))
	check(s.Scan([]byte("k"), []byte("l"), func(_, _ []byte) bool { return true }))

	// The scrubber gets a copy of the table, so that Pebble's background reads never meet the wrong bytes.
	scrubber, reports := s.Scrubber(), 0
	scrubber.dir = t.TempDir()
	scrubber.options.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) { reports++ }}
	files, err := scrubber.Files()
	check(err)
	name := fmt.Sprintf("%06d.sst", files[0].Number)
	table, err := os.ReadFile(filepath.Join(dir, name))
	check(err)
	expect := func(offset int, flip byte, want int) (paced int) {
		t.Helper()
		table[offset] ^= flip
		check(os.WriteFile(filepath.Join(scrubber.dir, name), table, 0o600))
		table[offset] ^= flip
		found := 0
		reports = 0
		check(scrubber.Check(t.Context(), files[0], func(n int) error { paced += n; return nil }, func() { found++ }))
		if found != want || reports != want {
			t.Errorf("byte %d of %d: %d findings and %d reports, want %d", offset, len(table), found, reports, want)
		}
		return paced
	}
	if paced := expect(0, 0, 0); paced < len(table) {
		t.Errorf("%d of %d bytes were paced", paced, len(table))
	}
	for fromEnd := 1; fromEnd < len(table); fromEnd += 1 + fromEnd/3 {
		expect(len(table)-fromEnd, 1, 1)
	}

	isFound := false
	check(scrubber.Check(t.Context(), files[0], func(int) error { return syscall.EIO }, func() { isFound = true }))
	if !isFound {
		t.Error("a bad sector is no finding")
	}

	check(s.db.Excise(t.Context(), pebble.KeyRange{Start: []byte("k200"), End: []byte("k800")}))
	expect(len(table)/2, 1, 0) // the listed table was split
	expect(0, 1, 1)
	files, err = scrubber.Files()
	check(err)
	expect(len(table)/2, 1, 0)
	expect(0, 1, 1)
	expect(len(table)*7/8, 1, 1)

	check(s.db.Excise(t.Context(), pebble.KeyRange{Start: []byte("k"), End: []byte("l")}))
	expect(0, 1, 0) // the listed table is gone
}
