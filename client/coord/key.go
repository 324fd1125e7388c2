package coord

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/client"
)

var (
	// ErrNotStrict means that the bucket's type is not strict, or does not exist. In the second
	// case, the error is also [client.ErrNotFound].
	ErrNotStrict = errors.New("a strict bucket type is needed")
	// ErrWrongKind means that the key has a value of another kind, for example a counter where a lock was asked for.
	ErrWrongKind = errors.New("the key holds a different kind of value")
)

// requireStrict returns an error unless the type of b is strict.
func requireStrict(ctx context.Context, b *client.Bucket) error {
	strict, err := b.Strict(ctx)
	switch {
	case errors.Is(err, client.ErrNotFound):
		return fmt.Errorf(`%w: bucket type %q was %w: create it with "ringctl bucket-type create %[2]s --strict"`,
			ErrNotStrict, b.Type(), client.ErrNotFound)
	case err != nil:
		return err
	case !strict:
		return fmt.Errorf(`%w: %q is not strict, and can't be made so: create another type with "ringctl bucket-type create NAME --strict"`, ErrNotStrict, b.Type())
	}
	return nil
}

// These content types identify what a key is used for, and the version of its format. The content
// type of a lock is in package lockrecord.
const (
	kindWaiters = "application/vnd.ringd.waiters.v1"
	kindName    = "application/vnd.ringd.name.v1"
	kindCounter = "application/vnd.ringd.counter.v1+json"
)

// strictKey is a key of a strict (linearizable) bucket type, together with the content type that
// its values must have.
type strictKey struct {
	bucket     *client.Bucket
	name, kind string
}

// keyState is what a key held at one moment. In the zero state, the key has no value.
type keyState struct {
	value    []byte
	metadata map[string]string
	version  uint64
	context  client.Context
}

func (s keyState) exists() bool { return s.version != 0 }

// asHolder marks a holder's read of its lock, so that members let it pass a used-up rate. The option
// has no other effect on a strict key, and every release accepts it.
var asHolder = client.RepairBlocking(false)

// read returns the key's current state.
func (k strictKey) read(ctx context.Context, opts ...client.GetOption) (keyState, error) {
	o, err := k.bucket.Get(ctx, k.name, opts...)
	switch {
	case errors.Is(err, client.ErrNotFound) && o.Context != nil:
		return keyState{}, nil
	case err != nil:
		return keyState{}, err
	case o.Version == 0:
		return keyState{}, fmt.Errorf("%w: bucket type %q is no longer strict", ErrNotStrict, k.bucket.Type())
	}
	s := o.Siblings[0]
	if s.ContentType != k.kind {
		return keyState{}, fmt.Errorf("%w: %q in bucket %q has the content type %q, not %q: choose another name or bucket",
			ErrWrongKind, k.name, k.bucket.Name(), s.ContentType, k.kind)
	}
	return keyState{value: s.Value, metadata: s.Metadata, version: o.Version, context: o.Context}, nil
}

// replace is a compare-and-swap: it writes value if the key has not changed since old was read. It
// returns the new state.
func (k strictKey) replace(
	ctx context.Context, old keyState, value []byte, metadata map[string]string, opts ...client.PutOption,
) (keyState, error) {
	opts = append(opts, client.IfMatch(old.context), client.ContentType(k.kind), client.Metadata(metadata))
	w, err := k.bucket.Put(ctx, k.name, value, opts...)
	if err != nil {
		return keyState{}, err
	}
	if w.Version == 0 {
		return keyState{}, fmt.Errorf("%w: bucket type %q is no longer strict", ErrNotStrict, k.bucket.Type())
	}
	return keyState{value: value, metadata: metadata, version: w.Version, context: w.Context}, nil
}

// remove deletes the key if it has not changed since old was read.
func (k strictKey) remove(ctx context.Context, old keyState) error {
	_, err := k.bucket.Delete(ctx, k.name, client.IfMatch(old.context))
	return err
}
