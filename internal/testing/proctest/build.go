package proctest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/ringd/ringd/internal/testing/process"
)

// Binary returns the path of ringd or ringctl, built from the present source. Both are in the same directory.
func Binary(t testing.TB, name string) string {
	t.Helper()
	return filepath.Join(Build(t, "", "./cmd/ringd", "./cmd/ringctl"), name)
}

// builds has a func() (string, error) for each set of arguments of Build.
var builds sync.Map

// Build builds programs from the present source without cgo, like a release, and returns their
// directory. The packages are relative to the module's root. The build tag may be empty.
//
// The directory outlives the test, so the go command links a program again only after its source has changed.
func Build(t testing.TB, tag string, packages ...string) string {
	t.Helper()
	dependOnSources(t)
	key := tag + " " + strings.Join(packages, " ")
	once, _ := builds.LoadOrStore(key, sync.OnceValues(func() (string, error) { return build(tag, packages) }))
	dir, err := once.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func build(tag string, packages []string) (dir string, err error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(root, ".testbin", tag)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	// Without the lock, the tests of one package could start a program that those of another are still writing.
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("locking %s: %w", dir, err)
	}
	return dir, process.Build(context.Background(), root, dir, append([]string{"-tags", tag}, packages...)...)
}
