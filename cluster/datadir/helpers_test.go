package datadir

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// must returns v. It panics on an error, which means that a test could not be set up.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// mustSay checks that the text of err has all the words.
func mustSay(t *testing.T, err error, words ...string) {
	t.Helper()
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			t.Errorf("got %v, want an error that says %q", err, w)
		}
	}
}

// wantKind checks the kind of an error. An error must say MaybeApplied if and only if it is of KindUnknown.
func wantKind(t *testing.T, err error, kind replica.Kind) {
	t.Helper()
	if e, ok := errors.AsType[*replica.Error](err); !ok || e.Kind != kind || e.MaybeApplied != (kind == replica.KindUnknown) {
		t.Errorf("got %#v, want an error of kind %v", err, kind)
	}
}

// firstState returns the state of a cluster that has just begun.
func firstState() *state.State {
	first := state.Member{ID: ring.MemberID{1}, Name: "m1", GRPC: "m1:1", Weight: 1, Role: state.RoleStorage}
	return must(state.New("c0ffee00-0000-4000-8000-000000000001", make([]byte, state.SecretBytes), 42, 8, 3, first))
}
