package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ringd/ringd/ring"
)

var memberFiles = []string{StoreDir, RaftDir, RaftDir + ".2", PeersFile, IdentityFile}

// usedDir fills a data directory like a member, and returns it closed.
func usedDir(t *testing.T, path string) *Dir {
	d, err := Open(path, "m")
	check(t, err)
	for _, name := range append([]string{"audit.log"}, memberFiles[:len(memberFiles)-1]...) {
		check(t, os.WriteFile(d.Path(name), []byte("data"), 0o600))
	}
	check(t, d.Close())
	return d
}

func setAside(t *testing.T, path string) (kept string, err error) {
	d, err := Open(path, "m")
	check(t, err)
	defer func() { check(t, d.Close()) }()
	return SetAside(path, d.ID())
}

func exists(path ...string) bool {
	_, err := os.Stat(filepath.Join(path...))
	return err == nil
}

func TestSetAsideSurvivesCrashes(t *testing.T) {
	for moved := range len(memberFiles) + 1 {
		for _, suffix := range []string{"", ".spent"} {
			old := usedDir(t, t.TempDir())
			aside := filepath.Join(old.path, "former", old.ID().String()+suffix)
			check(t, os.MkdirAll(aside, 0o700))
			for _, name := range memberFiles[:moved] {
				check(t, os.Rename(old.Path(name), filepath.Join(aside, name)))
			}
			d, err := Open(old.path, "m")
			check(t, err)
			wantEqual(t, "the member is new", d.ID() != old.ID(), true)
			wantEqual(t, "the audit log stays", exists(d.Path("audit.log")), true)
			for _, name := range memberFiles {
				wantEqual(t, name+" is kept", exists(aside, name), suffix == "")
				wantEqual(t, name+" is in the data directory", exists(d.Path(name)), name == IdentityFile)
			}
			check(t, d.Close())
		}
	}
}

func TestSetAsideKeepsWhatWasNotHandedOver(t *testing.T) {
	path := t.TempDir()
	for range formerMax {
		usedDir(t, path)
		kept, err := setAside(t, path)
		check(t, err)
		wantEqual(t, "the store is kept", exists(kept, StoreDir), true)
	}
	d := usedDir(t, path)
	_, err := setAside(t, path)
	mustSay(t, err, "3 former members")
	wantEqual(t, "the store stays after a refusal", exists(d.Path(StoreDir)), true)

	s := firstState()
	s.Removed, s.Left = map[ring.MemberID]bool{d.ID(): true}, map[ring.MemberID]bool{d.ID(): true}
	check(t, ReplaceFile(d.Path(StateFile), WithChecksumLine(must(s.Encode()))))
	kept, err := setAside(t, path)
	check(t, err)
	wantEqual(t, "kept of a member that has left", kept, "")
	kept, err = setAside(t, path)
	check(t, err)
	wantEqual(t, "kept of a member without a store", kept, "")
	wantEqual(t, "former members", len(FormerDirs(path)), formerMax)
}
