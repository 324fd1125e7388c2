package redis_test

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// despiteStalls is proctest.DespiteStalls for a test that fails by Fatal.
func despiteStalls(t *testing.T, test func(testing.TB)) {
	t.Helper()
	proctest.DespiteStalls(t, func() error {
		a, ended := &attempt{TB: t}, make(chan struct{})
		go func() {
			defer close(ended)
			test(a)
		}()
		<-ended
		for _, cleanup := range slices.Backward(a.cleanups) {
			cleanup()
		}
		return a.err
	})
}

// attempt is one run of a test. It keeps its failure and its cleanups to itself.
type attempt struct {
	testing.TB
	err      error
	cleanups []func()
}

func (a *attempt) Cleanup(f func()) { a.cleanups = append(a.cleanups, f) }

func (a *attempt) Fatalf(format string, args ...any) { a.Fatal(fmt.Sprintf(format, args...)) }

func (a *attempt) Fatal(args ...any) {
	a.err = errors.New(fmt.Sprint(args...))
	runtime.Goexit()
}
