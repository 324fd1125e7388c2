package coordinator

import (
	"errors"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage/pebblestore"
)

var discard = slog.New(slog.DiscardHandler)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// failsWith ends the test unless err has the given kind.
func failsWith(t *testing.T, what string, err error, kind replica.Kind) *replica.Error {
	t.Helper()
	e, _ := errors.AsType[*replica.Error](err)
	if e == nil || e.Kind != kind {
		t.Fatalf("%s: got %v, want an error of kind %q", what, err, kind)
	}
	return e
}

func errOf[T any](_ T, err error) error { return err }

func receive[T any](t *testing.T, what string, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(time.Minute):
		t.Fatalf("timed out waiting for %s", what)
	}
	return v
}

func refusal(kind replica.Kind) replica.Failure {
	return replica.Failure{Err: replica.Errorf(kind, "refused by the test")}
}

// failureOf returns the error in an answer, or nil.
func failureOf(answer replica.Message) error {
	if f, ok := answer.(replica.Failure); ok {
		return f.Err
	}
	return nil
}

func key(name string) replica.Key {
	return replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: name}
}

func openStoreIn(t *testing.T, dir string) *pebblestore.Store {
	t.Helper()
	o := pebblestore.DefaultOptions()
	o.Logger = discard
	store, err := pebblestore.Open(dir, o)
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return store
}
