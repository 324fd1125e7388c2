package everything

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/ringd/ringd/internal/testing/clockshift"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
)

const (
	moduleRoot  = "../.."
	shopPackage = "./tests/everything/shop"
)

// release is a directory with the programs shop and ringctl.
type release string

func (r release) program(name string) string { return filepath.Join(string(r), name) }

// ctl returns the release's ringctl for the administrator of a cluster.
func (r release) ctl(c *proctest.Cluster) proctest.Ctl {
	ctl := c.Ctl()
	ctl.Program = r.program("ringctl")
	return ctl
}

// programs has the present source and the earlier releases, built.
type programs struct {
	present release
	earlier map[string]func() (release, error) // by commit
}

// build builds the present source. An earlier release is built when the first operation needs it.
func build(t *testing.T) programs {
	present := proctest.Build(t, clockshift.Tag, shopPackage, "./cmd/ringctl")
	p := programs{release(present), make(map[string]func() (release, error))}
	for _, commit := range released.All {
		into := t.TempDir()
		p.earlier[commit] = sync.OnceValues(func() (release, error) { return release(into), buildRelease(commit, into) })
	}
	return p
}

// of returns the programs of an earlier release.
func (p programs) of(t *testing.T, commit string) release {
	r, err := p.earlier[commit]()
	if err == released.ErrNoHistory && os.Getenv("CI") == "" { // in CI, no row of the table may be empty
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	return r
}

// shopFiles has the files of shop, each with the oldest release that compiles it.
var shopFiles = map[string]string{"main.go": released.StrictKeys, "letters.go": released.Quotas}

// includes reports whether a commit is the given release, or descends from it.
func includes(commit, release string) bool {
	return exec.Command("git", "merge-base", "--is-ancestor", release, commit).Run() == nil
}

// buildRelease builds ringctl of an earlier release, and the present shop with that release's packages.
func buildRelease(commit, into string) error {
	source, err := released.Source(moduleRoot, commit)
	if err != nil {
		return err
	}
	if commit == released.Quorums { // it has no services, so its ringd stands in for shop
		if err := goBuild(source, into, "./cmd/ringd", "./cmd/ringctl"); err != nil {
			return err
		}
		return os.Rename(filepath.Join(into, "ringd"), filepath.Join(into, "shop"))
	}
	shop, err := filepath.Abs(filepath.Join(moduleRoot, shopPackage))
	if err != nil {
		return err
	}
	replaced := map[string]string{}
	for file, since := range shopFiles {
		if includes(commit, since) {
			replaced[filepath.Join(source, shopPackage, file)] = filepath.Join(shop, file)
		}
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replaced})
	if err != nil {
		return err
	}
	overlayFile := filepath.Join(into, "overlay.json")
	if err := os.WriteFile(overlayFile, overlay, 0o600); err != nil {
		return err
	}
	return goBuild(source, into, "-overlay", overlayFile, shopPackage, "./cmd/ringctl")
}

// goBuild builds from a release's source, which is no clone.
func goBuild(source, into string, args ...string) error {
	return process.Build(context.Background(), source, into, append([]string{"-buildvcs=false"}, args...)...)
}

// exitPrecondition is the exit code of ringctl for a failed precondition.
const exitPrecondition = 6
