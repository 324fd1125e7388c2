package extsort

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var secret = bytes.Repeat([]byte("secret"), 2000)

// fill adds entries with a few different keys. Each value begins with its key and its number.
func fill(t *testing.T, size int64) (s *Sorter, added []string, err error) {
	s = new(Sorter)
	t.Cleanup(s.Reset)
	for i := 0; s.Size() < size && err == nil; i++ {
		text := fmt.Sprintf("%02d %06d", i*37%100, i)
		added = append(added, text)
		err = s.Add([]byte(text[:2]), append([]byte(text), secret...))
	}
	return s, added, err
}

func TestEntriesAreSortedStably(t *testing.T) {
	for _, size := range []int64{0, RunBytes / 4, RunBytes * 9 / 4} {
		s, want, err := fill(t, size)
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(want)
		var got []string
		err = s.Drain(func(_, value []byte) error {
			got = append(got, string(bytes.TrimSuffix(value, secret)))
			return nil
		})
		if err != nil || !slices.Equal(got, want) || s.Size() != 0 {
			t.Errorf("%d bytes: the %d entries differ from the %d wanted: %v", size, len(got), len(want), err)
		}
	}
}

func TestTheFileIsSecretAndChecked(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	s, _, err := fill(t, RunBytes*9/8)
	if left, _ := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
		t.Fatal(left, err)
	}
	stored := make([]byte, 1000)
	if _, err := s.file.disk.ReadAt(stored, 0); err != nil || bytes.Contains(stored, []byte("secret")) {
		t.Fatalf("%q, %v", stored, err)
	}
	stored[500]++
	if _, err := s.file.disk.WriteAt(stored, 0); err != nil {
		t.Fatal(err)
	}
	if s.Drain(func(_, _ []byte) error { return nil }) == nil {
		t.Error("a wrong byte was not noticed")
	}
}

func TestOneRunNeedsNoFile(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	s, _, err := fill(t, RunBytes)
	if err != nil || FreeBytes() != 0 {
		t.Fatal(err, FreeBytes())
	}
	if err := s.Add(nil, nil); err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("a further entry: %v", err)
	}
}
