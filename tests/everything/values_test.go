package everything

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

// values has the steps that features with plain values share.
type values struct{ *place }

func (v values) put(ctx context.Context, key, value string, opts ...client.PutOption) error {
	_, err := v.bucket().Put(ctx, key, []byte(value), append(opts, v.delivery())...)
	return err
}

// has returns the object of a key, and an error unless it has exactly the wanted values, which are sorted.
func (v values) has(ctx context.Context, key string, want ...string) (client.Object, error) {
	o, err := v.bucket().Get(ctx, key)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return o, err
	}
	var got []string
	for _, s := range o.Siblings {
		got = append(got, string(s.Value))
	}
	slices.Sort(got)
	return o, same("the values of "+key, got, want)
}

func (v values) look(ctx context.Context) error {
	_, err := v.bucket().Get(ctx, kept)
	return err
}

func (v values) spoil(ctx context.Context) error {
	return v.put(ctx, kept, "mistake", client.Overwrite())
}

// siblings checks that concurrent writes are kept, and that a context replaces them.
type siblings struct{ values }

func useSiblings(p *place) usage { return siblings{values{p}} }

func (s siblings) store(ctx context.Context) error {
	return errors.Join(s.put(ctx, kept, "eggs"), s.put(ctx, kept, "milk"), s.put(ctx, used, "eggs"), s.put(ctx, used, "milk"))
}

func (s siblings) check(ctx context.Context) error {
	if _, err := s.has(ctx, kept, "eggs", "milk"); err != nil {
		return err
	}
	read, err := s.bucket().Get(ctx, used)
	if err != nil {
		return err
	}
	left, right := "left "+rand.Text(), "right "+rand.Text()
	if err := errors.Join(s.put(ctx, used, left, client.Replaces(read.Context)), s.put(ctx, used, right, client.Replaces(read.Context))); err != nil {
		return err
	}
	_, err = s.has(ctx, used, left, right)
	return err
}

// lastWrite checks that a write without a context replaces the value.
type lastWrite struct{ values }

func useLastWrite(p *place) usage { return lastWrite{values{p}} }

func (l lastWrite) store(ctx context.Context) error {
	return errors.Join(l.put(ctx, kept, "page 1"), l.put(ctx, used, "page 1"))
}

func (l lastWrite) check(ctx context.Context) error {
	next := rand.Text()
	if err := l.put(ctx, used, next); err != nil {
		return err
	}
	_, lost := l.has(ctx, kept, "page 1")
	_, stale := l.has(ctx, used, next)
	return errors.Join(lost, stale)
}

// largeValues checks a value that the store keeps in a blob file.
type largeValues struct {
	values
	picture []byte
}

func useLargeValues(p *place) usage {
	picture := make([]byte, 30<<10)
	rand.Read(picture)
	return largeValues{values{p}, picture}
}

func (l largeValues) store(ctx context.Context) error { return l.put(ctx, kept, string(l.picture)) }

func (l largeValues) check(ctx context.Context) error {
	o, err := l.bucket().Get(ctx, kept)
	if err != nil {
		return err
	}
	return same("the value is whole", len(o.Siblings) == 1 && bytes.Equal(o.Siblings[0].Value, l.picture), true)
}

// expiry checks that values live until their time, and no longer.
type expiry struct {
	values
	at time.Time
}

// lasting has enough keys that each member is the first owner of some.
var lasting = []string{kept, "a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"}

func useExpiry(p *place) usage {
	return expiry{values{p}, time.Now().Add(time.Hour).Truncate(time.Second)}
}

func (e expiry) store(ctx context.Context) (err error) {
	for _, key := range lasting {
		err = errors.Join(err, e.put(ctx, key, "valid", client.WithExpiry(e.at)))
	}
	return err
}

func (e expiry) look(ctx context.Context) (err error) {
	for _, result := range e.bucket().BatchGet(ctx, lasting) {
		err = errors.Join(err, result.Err)
	}
	return err
}

func (e expiry) check(ctx context.Context) error {
	for _, key := range lasting {
		o, err := e.has(ctx, key, "valid")
		if err != nil {
			return err
		}
		if got := o.Siblings[0].Expiry; !got.Equal(e.at) {
			return fmt.Errorf("%s expires at %v, want %v", key, got, e.at)
		}
	}
	brief := rand.Text()
	shortened := rand.Text()
	if err := errors.Join(e.put(ctx, brief, "brief", client.WithTTL(time.Second)), e.put(ctx, shortened, "shortened")); err != nil {
		return err
	}
	if err := e.shorten(ctx, shortened); err != nil {
		return err
	}
	return wait.Poll(ctx, askEvery, func() error {
		_, first := e.has(ctx, brief)
		_, second := e.has(ctx, shortened)
		return errors.Join(first, second)
	})
}

// shorten lets a key expire in a second. An attempt whose answer was lost may have done so already.
// Only a strict key can change its expiry, so any other is written again.
func (e expiry) shorten(ctx context.Context, key string) error {
	isStrict, err := e.bucket().Strict(ctx)
	if err != nil {
		return err
	}
	if !isStrict {
		return e.put(ctx, key, "shortened", client.Overwrite(), client.WithTTL(time.Second))
	}
	for isRepeated := false; ; isRepeated = true {
		_, err := e.bucket().Expire(ctx, key, time.Second)
		if isRepeated && errors.Is(err, client.ErrNotFound) {
			return nil
		}
		if !errors.Is(err, client.ErrUnknown) || ctx.Err() != nil {
			return err
		}
	}
}

// strict checks that conditions hold.
type strict struct{ values }

func useStrict(p *place) usage { return strict{values{p}} }

func (s strict) store(ctx context.Context) error {
	return errors.Join(s.put(ctx, kept, "alice", client.IfAbsent()), s.put(ctx, used, "0"))
}

// refuses returns an error unless a put fails by its condition. A refusal after a lost answer counts as an unknown outcome,
// so such a put is repeated.
func (s strict) refuses(ctx context.Context, key string, condition client.PutOption) error {
	for {
		if err := s.put(ctx, key, "bob", condition); !errors.Is(err, client.ErrUnknown) || ctx.Err() != nil {
			return refused(err, client.ErrPrecondition)
		}
	}
}

func (s strict) check(ctx context.Context) error {
	if err := s.refuses(ctx, kept, client.IfAbsent()); err != nil {
		return err
	}
	read, err := s.bucket().Get(ctx, used)
	if err != nil {
		return err
	}
	first := rand.Text()
	if err := s.put(ctx, used, first, client.IfMatch(read.Context)); err != nil {
		return err
	}
	second := s.refuses(ctx, used, client.IfMatch(read.Context))
	_, lost := s.has(ctx, kept, "alice")
	_, stale := s.has(ctx, used, first)
	return errors.Join(second, lost, stale)
}
