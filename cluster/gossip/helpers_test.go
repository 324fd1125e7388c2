package gossip

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/ring"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

func within(t testing.TB) context.Context {
	// Under the race detector, with other tests beside it, an election can take this long.
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func memberID(n byte) ring.MemberID { return ring.MemberID{15: n} }

// must returns v. It panics on an error, which means that a test could not be set up.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}
