package benching

import (
	"context"
	"errors"
	"slices"
	"sync"

	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/load"
)

// Store implements load.Store on top of a bucket. It remembers the causal context that each put
// returns, and passes it to the next put of that key, which then replaces the value. Without the
// context, each put would add a sibling (a concurrent value). Puts of strict keys have no context,
// because it would be a condition.
type Store struct {
	bucket  *client.Bucket
	gets    []client.GetOption
	scans   []client.ListOption
	puts    []client.PutOption
	deletes []client.DeleteOption
	known   sync.Map // from keys to client.Context
}

var (
	_ load.BatchStore = (*Store)(nil)
	_ load.ScanStore  = (*Store)(nil)
)

// NewStore returns a store for bucket, which uses the options for each request.
func NewStore(
	bucket *client.Bucket,
	gets []client.GetOption,
	scans []client.ListOption,
	puts []client.PutOption,
	deletes []client.DeleteOption,
) *Store {
	// With ReturnHead, the context that a put returns also covers siblings from other writers.
	return &Store{
		bucket:  bucket,
		gets:    gets,
		scans:   scans,
		puts:    append(puts[:len(puts):len(puts)], client.ReturnHead()),
		deletes: deletes,
	}
}

// Get implements load.Store.
func (s *Store) Get(ctx context.Context, key string) ([]byte, error) {
	found, err := s.bucket.Get(ctx, key, s.gets...)
	return value(key, found, err)
}

// value returns the first value of an object, after verifying the checksums of its other siblings.
func value(key string, found client.Object, err error) ([]byte, error) {
	if errors.Is(err, client.ErrNotFound) {
		return nil, load.ErrMissing
	}
	if err != nil {
		return nil, err
	}
	values := slices.DeleteFunc(found.Siblings, func(s client.Sibling) bool { return s.Deleted })
	if len(values) == 0 {
		return nil, load.ErrMissing
	}
	for _, other := range values[1:] {
		if err := load.Check(key, other.Value); err != nil {
			return nil, err
		}
	}
	return values[0].Value, nil
}

// Scan implements load.ScanStore.
func (s *Store) Scan(ctx context.Context, start string, limit int) ([]load.Item, error) {
	items := make([]load.Item, 0, limit)
	for item, err := range s.bucket.Range(ctx, client.Range{Start: start, Limit: limit, Values: true}, s.scans...) {
		read, err := value(item.Key, item.Object, err)
		if err != nil {
			return nil, err
		}
		items = append(items, load.Item{Key: item.Key, Value: read})
	}
	return items, nil
}

// Put implements load.Store.
func (s *Store) Put(ctx context.Context, key string, value []byte) error {
	known, _ := s.known.Load(key)
	context, _ := known.(client.Context)
	return s.replace(ctx, key, value, context)
}

func (s *Store) replace(ctx context.Context, key string, value []byte, context client.Context) error {
	options := s.puts
	if context != nil {
		options = append(s.puts[:len(s.puts):len(s.puts)], client.Replaces(context))
	}
	written, err := s.bucket.Put(ctx, key, value, options...)
	if err == nil && written.Version == 0 {
		s.known.Store(key, written.Context)
	}
	return err
}

// Update implements load.Store.
func (s *Store) Update(ctx context.Context, key string, changed []byte) ([]byte, error) {
	found, err := s.bucket.Get(ctx, key, s.gets...)
	read, err := value(key, found, err)
	if err != nil {
		return nil, err
	}
	if found.Version != 0 {
		return read, s.replace(ctx, key, changed, nil)
	}
	return read, s.replace(ctx, key, changed, found.Context)
}

// Delete implements load.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	_, err := s.bucket.Delete(ctx, key, s.deletes...)
	return err
}

// GetBatch implements load.BatchStore.
func (s *Store) GetBatch(ctx context.Context, keys []string) ([][]byte, []error) {
	values, errs := make([][]byte, len(keys)), make([]error, len(keys))
	for i, r := range s.bucket.BatchGet(ctx, keys, s.gets...) {
		values[i], errs[i] = value(keys[i], r.Object, r.Err)
	}
	return values, errs
}

// PutBatch implements load.BatchStore.
func (s *Store) PutBatch(ctx context.Context, keys []string, values [][]byte) []error {
	items, errs := make([]client.PutItem, len(keys)), make([]error, len(keys))
	for i, key := range keys {
		items[i] = client.PutItem{Key: key, Value: values[i]}
		if known, ok := s.known.Load(key); ok {
			items[i].Options = []client.PutOption{client.Replaces(known.(client.Context))}
		}
	}
	for i, r := range s.bucket.BatchPut(ctx, items, s.puts...) {
		errs[i] = r.Err
		if r.Err == nil && r.Written.Version == 0 {
			s.known.Store(keys[i], r.Written.Context)
		}
	}
	return errs
}

// Failure implements load.Store. The codes are those of gRPC.
func (s *Store) Failure(err error) load.Failure {
	return load.Failure{Code: status.Code(err).String(), Unknown: errors.Is(err, client.ErrUnknown)}
}
