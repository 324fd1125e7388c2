package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
)

// TestDamagedDirectory checks that a member does not start with a damaged file that it can't replace, or with
// a file of a later release, and unlocks the directory again.
func TestDamagedDirectory(t *testing.T) {
	h := idleHost(t, gateway)
	check(t, h.dir.SetStarts(state.StartRecord{}))
	h.stop()
	for _, name := range []string{datadir.IdentityFile, datadir.StateFile, datadir.StartsFile} {
		path := h.dir.Path(name)
		good := string(must(os.ReadFile(path)))
		contents := []string{string(datadir.WithChecksumField([]byte(`{"format":4}`)))}
		if name != datadir.StartsFile {
			contents = append(contents, "", good[:len(good)/2], strings.Replace(good, "c0ffee", "decade", 1), strings.Replace(good, `"id"`, `"x"`, 1))
		}
		for _, bad := range contents {
			check(t, os.WriteFile(path, []byte(bad), 0o600))
			mustSay(t, h.try(gateway), path)
		}
		check(t, errors.Join(os.Remove(path), os.Mkdir(path, 0o700)))
		mustSay(t, h.try(gateway), path)
		check(t, errors.Join(os.Remove(path), os.WriteFile(path, []byte(good), 0o600)))
	}
	mustSay(t, h.try(gateway, func(c *Config) { c.Weight = 0 }), "weight")
	check(t, os.Remove(h.dir.Path(datadir.StateFile)))
	mustSay(t, h.try(gateway), "has no state", "--join")
	for _, leftover := range []string{datadir.StartsFile, datadir.StateFile, datadir.StoreFile, datadir.RaftDir} {
		path := t.TempDir()
		check(t, os.WriteFile(filepath.Join(path, leftover), nil, 0o600))
		_, err := datadir.Open(path, "m")
		mustSay(t, err, "but no "+datadir.IdentityFile)
	}
}
