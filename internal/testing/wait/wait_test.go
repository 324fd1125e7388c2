package wait_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/testing/wait"
)

// recorder is a test that only notes why it would have failed.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestWaitsEndAndSayWhy(t *testing.T) {
	holdsAfter := func(d time.Duration) func() bool {
		began := time.Now()
		return func() bool { return time.Since(began) >= d }
	}
	hangs := func(ctx context.Context) error {
		<-ctx.Done()
		return errors.New("no answer")
	}
	for name, c := range map[string]struct {
		wait    func(testing.TB)
		takes   time.Duration
		failure string
	}{
		"at once":            {func(t testing.TB) { wait.Until(t, "it rains", holdsAfter(0)) }, 0, ""},
		"at the last moment": {func(t testing.TB) { wait.Until(t, "it rains", holdsAfter(time.Minute)) }, time.Minute, ""},
		"never":              {func(t testing.TB) { wait.Until(t, "it rains", holdsAfter(time.Hour)) }, time.Minute, "timed out waiting until it rains"},
		"other limits": {
			func(t testing.TB) {
				wait.Limits{Within: time.Hour, Every: time.Minute}.Until(t, "it rains", holdsAfter(90*time.Second))
			}, 2 * time.Minute, "",
		},
		"attempts hang": {func(t testing.TB) { wait.For(t, "rain", hangs) }, time.Minute, "timed out waiting for rain, after 1m0s: no answer"},
		"slow attempts": {
			func(t testing.TB) { wait.Limits{Attempt: time.Minute, AttemptsMin: 3}.For(t, "rain", hangs) },
			3 * time.Minute, "timed out waiting for rain, after 3m0s: no answer",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began := &recorder{TB: t}, time.Now()
			c.wait(r)
			if took := time.Since(began); took != c.takes || r.failure != c.failure {
				t.Errorf("%s: ends after %v with %q, want %v and %q", name, took, r.failure, c.takes, c.failure)
			}
		})
	}
}

func TestPollPrefersAnErrorThatItsContextHasNotCaused(t *testing.T) {
	refused := errors.New("refused")
	for endsAt, want := range map[int]error{1: context.Canceled, 3: refused, 9: nil} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			attempts := 0
			err := wait.Poll(ctx, time.Second, func() error {
				switch attempts++; attempts {
				case endsAt:
					cancel()
					return ctx.Err()
				case 5:
					return nil
				}
				return refused
			})
			if !errors.Is(err, want) {
				t.Errorf("with a context that ends in attempt %d: %v, want %v", endsAt, err, want)
			}
		})
	}
}
