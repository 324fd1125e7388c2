// Package expect has the checks that the tests of whole members share. It knows no member, so the tests
// inside package member can use it too.
package expect

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/replica"
)

// NoError ends the test if there is an error.
func NoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Equal checks that two values are deeply equal.
func Equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// FailsWith ends the test unless err has the given kind.
func FailsWith(t *testing.T, what string, err error, kind replica.Kind) *replica.Error {
	t.Helper()
	e, _ := errors.AsType[*replica.Error](err)
	if e == nil || e.Kind != kind {
		t.Fatalf("%s: got %v, want an error of kind %q", what, err, kind)
	}
	return e
}

// Says checks that there is an error, and that its text contains words.
func Says(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want an error with %q", err, words)
	}
}

// ErrOf returns the error of a call that has two results.
func ErrOf[T any](_ T, err error) error { return err }

// ErrorIs checks that err is or wraps want.
func ErrorIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("the error is %v, want %v", err, want)
	}
}

// Got takes the two results of a call. The returned function ends the test if the call has failed, and
// otherwise returns the call's answer.
func Got[A any](answer A, err error) func(*testing.T) A {
	return func(t *testing.T) A {
		t.Helper()
		NoError(t, err)
		return answer
	}
}

// RefusedWith checks that err has a gRPC code, and that its text contains words.
func RefusedWith(t *testing.T, err error, code codes.Code, words string) {
	t.Helper()
	Equal(t, "the code of the error with "+words, status.Code(err), code)
	Says(t, err, words)
}
