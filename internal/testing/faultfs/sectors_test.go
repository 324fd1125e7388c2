package faultfs

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestBadSectorStaysUntilItIsOverwritten(t *testing.T) {
	f := mount(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	wantRead := func(name string, sector int64, want error) {
		t.Helper()
		err := with(name, os.O_RDONLY, func(file *os.File) error {
			_, err := file.ReadAt(make([]byte, SectorBytes), sector*SectorBytes)
			return err
		})
		if !errors.Is(err, want) {
			t.Errorf("reading sector %d of %s: %v, want %v", sector, filepath.Base(name), err, want)
		}
	}
	a, b := filepath.Join(f.Dir, "a"), filepath.Join(f.Dir, "b")
	must(os.WriteFile(a, make([]byte, 3*SectorBytes), 0o600))
	must(with(a, os.O_WRONLY, (*os.File).Sync))
	must(f.BreakSectors("a", SectorBytes+1, SectorBytes+2))
	wantRead(a, 0, nil)
	wantRead(a, 1, syscall.EIO)
	wantRead(a, 2, nil)

	must(os.Rename(a, b))
	must(os.WriteFile(a, make([]byte, 3*SectorBytes), 0o600))
	wantRead(a, 1, nil)
	wantRead(b, 1, syscall.EIO)

	must(with(b, os.O_WRONLY, func(file *os.File) error {
		_, err := file.WriteAt(make([]byte, SectorBytes), SectorBytes)
		return err
	}))
	wantRead(b, 1, nil)
}
