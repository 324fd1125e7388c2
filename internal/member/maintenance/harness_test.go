package maintenance

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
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

func key(name string) replica.Key {
	return replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: name}
}

// object returns an encoded object with a value of the given size.
func object(size int) []byte { return versionOf(1, size) }

// versionOf is like object. The result replaces those of lower versions.
func versionOf(version uint64, size int) []byte {
	dot := causal.Dot{Actor: replica.NewActor(1<<8, 1), Counter: version}
	return causal.AppendObject(nil, causal.Object{
		Context: causal.Vector{causal.Entry(dot)}, Siblings: []causal.Sibling{{Dot: dot, Value: make([]byte, size), ValueSize: size}},
	})
}

func dataKey(p ring.PartitionID, k replica.Key) []byte {
	return storage.AppendDataKey(nil, uint32(p), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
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
