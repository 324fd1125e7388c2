package everything

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/jepsen/internal/clockshift"
)

const (
	lastRelease  = released.Last
	olderRelease = released.Older
)

const (
	moduleRoot  = "../.."
	shopPackage = "./jepsen/everything/shop"
)

// release is a directory with the programs shop and ringctl.
type release string

func (r release) program(name string) string { return filepath.Join(string(r), name) }

// programs has the present source and the earlier releases, built.
type programs struct {
	present release
	earlier map[string]func() (release, error) // by commit
}

// build builds the present source. An earlier release is built when the first operation needs it.
func build(t *testing.T) programs {
	proctest.DependOnSources(t)
	present := t.TempDir()
	if _, err := run(moduleRoot, nil, "go", "build", "-tags", clockshift.Tag, "-o", present, shopPackage, "./cmd/ringctl"); err != nil {
		t.Fatal(err)
	}
	p := programs{release(present), make(map[string]func() (release, error))}
	for _, commit := range []string{lastRelease, olderRelease} {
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

// buildRelease builds ringctl of an earlier release, and the present shop with that release's packages.
func buildRelease(commit, into string) error {
	source, err := released.Source(moduleRoot, commit)
	if err != nil {
		return err
	}
	shop, err := filepath.Abs(filepath.Join(moduleRoot, shopPackage, "main.go"))
	if err != nil {
		return err
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(source, shopPackage, "main.go"): shop}})
	if err != nil {
		return err
	}
	overlayFile := filepath.Join(into, "overlay.json")
	if err := os.WriteFile(overlayFile, overlay, 0o600); err != nil {
		return err
	}
	_, err = run(source, nil, "go", "build", "-buildvcs=false", "-overlay", overlayFile, "-o", into, shopPackage, "./cmd/ringctl")
	return err
}

// run runs a program in a directory, and returns its standard output.
func run(dir string, stdin []byte, program string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = dir, bytes.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return out, err
}

// exitPrecondition is the exit code of ringctl for a failed precondition.
const exitPrecondition = 6

// exitCode returns the exit code in an error of run, or 0 if it has none.
func exitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	return 0
}
