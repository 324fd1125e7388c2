package data

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/storage"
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

// says checks that there is an error, and that its text contains words.
func says(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want an error with %q", err, words)
	}
}

func errOf[T any](_ T, err error) error { return err }

func cancelled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func receive[T any](t *testing.T, what string, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(time.Minute):
		t.Fatalf("timed out waiting for %s", what)
	}
	return v
}

// setRecord writes to a store without the knowledge of any vnode.
func setRecord(t *testing.T, store storage.Engine, key, value []byte) {
	t.Helper()
	b := new(storage.Batch)
	b.Set(key, value)
	must(t, errOf(store.Apply(b)))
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

// faultyStore is a store whose scans end with err.
type faultyStore struct {
	storage.Engine
	err error
}

var errDisk = errors.New("input/output error")

func (s *faultyStore) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	return errors.Join(s.Engine.Scan(lower, upper, yield), s.err)
}
