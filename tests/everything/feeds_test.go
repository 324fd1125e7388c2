package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

// feed checks that a reader gets every change, or is refused so that it knows. The reader keeps a copy of the bucket, which
// has to become equal to the bucket. It asks to begin "now", so it misses changes if the cluster forgets its place.
type feed struct {
	values
	// group is empty for a reader that saves its position itself.
	group    string
	position client.Position
	// copied has the values that the reader has built from the events of the bucket copyOf.
	copied map[string]string
	copyOf string
	// isAtStart says that the reader has nothing, and has to read from the start.
	isAtStart   bool
	prefersHTTP bool
}

func useFeed(group string) func(*place) usage {
	return func(p *place) usage {
		return &feed{values: values{p}, group: group, copied: map[string]string{}, copyOf: p.name()}
	}
}

func (f *feed) store(ctx context.Context) error {
	if err := errors.Join(f.catchUp(ctx), f.put(ctx, kept, "order")); err != nil {
		return err
	}
	return f.check(ctx)
}

func (f *feed) check(ctx context.Context) error {
	if _, err := f.has(ctx, kept, "order"); err != nil {
		return err
	}
	if f.copyOf != f.name() {
		f.dropCopy()
	}
	if err := f.change(ctx); err != nil {
		return err
	}
	var final error
	err := wait.Poll(ctx, askEvery, func() error {
		final = f.catchUp(ctx)
		if errors.Is(final, client.ErrPrecondition) && f.w.isAnotherCluster && f.remark == "" {
			final = f.beginAnew(ctx)
		}
		if final != nil {
			return nil
		}
		want, err := f.contents(ctx)
		return errors.Join(err, same("the reader's copy", f.copied, want))
	})
	// The reader is left behind, so that the next operation has changes to lose.
	return errors.Join(final, err, f.change(ctx))
}

// change deletes the keys of earlier changes, and writes new ones.
func (f *feed) change(ctx context.Context) error {
	old, err := f.contents(ctx)
	delete(old, kept)
	for key := range old {
		_, failure := f.bucket().Delete(ctx, key)
		err = errors.Join(err, failure)
	}
	for range 4 {
		err = errors.Join(err, f.put(ctx, rand.Text(), "new"))
	}
	return err
}

// contents returns what the bucket has.
func (f *feed) contents(ctx context.Context) (map[string]string, error) {
	contents := map[string]string{}
	for key, err := range f.bucket().Keys(ctx) {
		if err != nil {
			return nil, err
		}
		switch o, err := f.bucket().Get(ctx, key); {
		case err == nil:
			contents[key] = string(o.Siblings[0].Value)
		case !errors.Is(err, client.ErrNotFound):
			return nil, err
		}
	}
	return contents, nil
}

func (f *feed) options() (opts []client.ChangesOption) {
	switch {
	case f.group != "":
		opts = append(opts, client.InGroup(f.group))
	case !f.position.IsZero():
		return append(opts, client.From(f.position))
	}
	if !f.isAtStart {
		opts = append(opts, client.FromNow())
	}
	return opts
}

// catchUp applies the waiting events to the copy.
func (f *feed) catchUp(ctx context.Context) error {
	if f.prefersHTTP && f.w.isUpgraded() {
		return f.catchUpOverHTTP(ctx)
	}
	for batch, err := range f.w.app.Changes(ctx, f.bucket(), append(f.options(), client.UntilCaughtUp())...) {
		if isPassing(ctx, err) {
			continue
		} else if err != nil {
			return err
		}
		for _, e := range batch.Events {
			if delete(f.copied, e.Key); e.Kind == client.KeyWritten {
				f.copied[e.Key] = string(e.Siblings[0].Value)
			}
		}
		f.position = batch.Position
	}
	f.isAtStart = false
	return nil
}

// isPassing reports whether the client of a feed goes on after err.
func isPassing(ctx context.Context, err error) bool {
	return ctx.Err() == nil && (errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrOverloaded))
}

// beginAnew does what docs/feeds.md asks of a reader that was refused.
func (f *feed) beginAnew(ctx context.Context) error {
	f.remark = "told"
	f.dropCopy()
	if f.group != "" {
		if _, err := f.w.app.DeleteGroup(ctx, f.bucket(), f.group); err != nil {
			return fmt.Errorf("deleting the refused group: %w", err)
		}
	}
	return f.catchUp(ctx)
}

func (f *feed) dropCopy() {
	f.copied, f.copyOf, f.position, f.isAtStart = map[string]string{}, f.name(), client.Position{}, true
}

func (f *feed) look(ctx context.Context) error { return f.catchUp(ctx) }

// follow reads as another reader of the same kind, which leaves this reader's place alone.
func (f *feed) follow(ctx context.Context) <-chan error {
	var opts []client.ChangesOption
	if f.group != "" {
		opts = append(opts, client.InGroup("another "+f.group))
	}
	isOpen, ended := make(chan struct{}), make(chan error, 1)
	opened := sync.OnceFunc(func() { close(isOpen) })
	go func() {
		defer opened()
		defer close(ended)
		for _, err := range f.w.app.Changes(ctx, f.bucket(), opts...) {
			if err == nil {
				opened()
			} else if !isPassing(ctx, err) {
				ended <- err
				return
			}
		}
	}()
	<-isOpen
	return ended
}
