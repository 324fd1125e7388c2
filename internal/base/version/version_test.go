package version

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"testing"

	"github.com/ringd/ringd/internal/testing/released"
)

// history has versions of the module from old to new.
var history = []struct{ module, want string }{
	{"v0.0.0-20260131090000-fedcba987654", Base + "+git20260131090000.fedcba9"},
	{"v0.0.0-20260131120000-0123abcdef01", Base + "+git20260131120000.0123abc"},
	{"v0.0.0-20260131120000-0123abcdef01+dirty", Base + "+git20260131120000.0123abc+dirty"},
	{"v1.6.0-rc.1", "1.6.0~rc.1"},
	{"v1.6.0-rc.1.0.20260201120000-0123abcdef01", "1.6.0~rc.1+git20260201120000.0123abc"},
	{"v1.6.0", "1.6.0"},
	{"v1.6.0+dirty", "1.6.0+dirty"},
	{"v1.6.1-0.20260202120000-0123abcdef01", "1.6.0+git20260202120000.0123abc"},
	{"v1.6.10-0.20260203120000-0123abcdef01", "1.6.9+git20260203120000.0123abc"},
	{"v1.6.10", "1.6.10"},
}

func ofMain(v string) string {
	return Of(&debug.BuildInfo{Main: debug.Module{Path: modulePath, Version: v}})
}

func TestOf(t *testing.T) {
	for _, v := range history {
		if got := ofMain(v.module); got != v.want {
			t.Errorf("%s is %s, want %s", v.module, got, v.want)
		}
	}
	if got := ofMain("(devel)"); got != Unknown {
		t.Errorf("a build without a version is %s, want %s", got, Unknown)
	}
	importer := &debug.BuildInfo{
		Main: debug.Module{Path: "example.com/shop", Version: "v9.0.0"},
		Deps: []*debug.Module{{Path: modulePath, Version: "v0.2.0"}},
	}
	if got := Of(importer); got != "0.2.0" {
		t.Errorf("a program that imports v0.2.0 has %s", got)
	}
}

func TestDpkgSortsVersionsFromOldToNew(t *testing.T) {
	if _, err := exec.LookPath("dpkg"); err != nil {
		t.Skip("needs dpkg")
	}
	for i := range len(history) - 1 {
		older, newer := ofMain(history[i].module), ofMain(history[i+1].module)
		if out, err := exec.Command("dpkg", "--compare-versions", older, "lt", newer).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("dpkg does not sort %s before %s: %v %s", older, newer, err, out)
		}
	}
}

const repository = "../../.."

func TestChartAndLibrariesHaveTheSameNumber(t *testing.T) {
	firstVersion := regexp.MustCompile(`(?m)^\s*"?version"? ?[:=] "?([^"\n]+)`)
	for _, name := range []string{
		"deploy/helm/ringd/Chart.yaml",
		"sdk/python/pyproject.toml",
		"sdk/typescript/package.json",
		"sdk/typescript/package-lock.json",
	} {
		text, err := os.ReadFile(filepath.Join(repository, name))
		if err != nil {
			t.Fatal(err)
		}
		if found := firstVersion.FindSubmatch(text); found == nil || string(found[1]) != Base {
			t.Errorf("%s has %q, want the version %s", name, found, Base)
		}
	}
}

func TestBaseIsNoEarlierRelease(t *testing.T) {
	last, ok := released.NumberOf(repository, released.Last)
	if !ok {
		t.Skip(released.ErrNoHistory)
	}
	if Base == last {
		t.Errorf("%s has been released: raise Base to the next release", last)
	}
}
