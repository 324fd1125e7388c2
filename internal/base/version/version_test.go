package version

import (
	"os/exec"
	"runtime/debug"
	"testing"
)

// history has versions of the module from old to new.
var history = []struct{ module, want string }{
	{"v0.0.0-20260131090000-fedcba987654", "0.5.0+git20260131090000.fedcba9"},
	{"v0.0.0-20260131120000-0123abcdef01", "0.5.0+git20260131120000.0123abc"},
	{"v0.0.0-20260131120000-0123abcdef01+dirty", "0.5.0+git20260131120000.0123abc+dirty"},
	{"v0.6.0-rc.1", "0.6.0~rc.1"},
	{"v0.6.0-rc.1.0.20260201120000-0123abcdef01", "0.6.0~rc.1+git20260201120000.0123abc"},
	{"v0.6.0", "0.6.0"},
	{"v0.6.0+dirty", "0.6.0+dirty"},
	{"v0.6.1-0.20260202120000-0123abcdef01", "0.6.0+git20260202120000.0123abc"},
	{"v0.6.10-0.20260203120000-0123abcdef01", "0.6.9+git20260203120000.0123abc"},
	{"v0.6.10", "0.6.10"},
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
