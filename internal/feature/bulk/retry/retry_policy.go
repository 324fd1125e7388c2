// Package retry retries requests that failed because members were briefly down. It is only for
// requests that are safe to repeat.
package retry

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
)

// DefaultRetryFor is the default for Policy.RetryFor. It is longer than a member needs to restart
// after a crash.
const DefaultRetryFor = time.Minute

// backoff bounds the pause between two attempts. The pause is random, so that workers that failed
// at the same time don't retry at the same time. Within each attempt, the client also retries, up
// to its own Timeout.
var backoff = clock.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}

// Policy specifies how long to retry failed requests.
type Policy struct {
	// RetryFor is how long after the first attempt another one may begin.
	RetryFor time.Duration
}

// Transient reports whether another attempt may succeed after err.
func Transient(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrOverloaded) ||
		errors.Is(err, client.ErrUnknown)
}

// Do calls attempt until it succeeds, until its error is not transient, or until p allows no more
// attempts. It returns the last error. When ctx ends, an attempt that has begun may finish, within
// the client's Timeout, and no other begins.
func (p Policy) Do(ctx context.Context, attempt func(context.Context) error) error {
	began := time.Now()
	for bound := backoff.Min; ; bound = backoff.Next(bound) {
		err := attempt(context.WithoutCancel(ctx))
		pause := rand.N(bound)
		if c, ok := errors.AsType[*client.Error](err); ok {
			pause += c.RetryAfter
		}
		if err == nil || !Transient(err) || time.Since(began)+pause > p.RetryFor || !clock.Sleep(ctx, pause) {
			return err
		}
	}
}

// Keys lists the keys of b after cursor, and passes each page to the callback until it returns
// false. After a transient error, Keys resumes from the last page, for as long as p allows. If ctx
// is done, Keys returns ctx.Err().
func (p Policy) Keys(
	ctx context.Context,
	b *client.Bucket,
	cursor client.Cursor,
	options []client.ListOption,
	page func(client.Page) bool,
) error {
	for since := time.Now(); ; {
		var err error
		for next, broken := range b.KeyPages(ctx,
			append(options[:len(options):len(options)], client.After(cursor))...) {
			if err = broken; err != nil {
				break
			}
			if !page(next) {
				return ctx.Err()
			}
			cursor, since = next.Cursor, time.Now()
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			return nil
		case !Transient(err) || time.Since(since) >= p.RetryFor:
			return fmt.Errorf("listing the keys: %w", err)
		}
		// Retry without a pause: the client has already backed off between its own attempts.
	}
}

// Reason returns err's message without the operation, bucket and key, for lists of failures that
// already name the key.
func Reason(err error) string {
	c, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err.Error()
	}
	bare := *c
	bare.Op = ""
	bare.Bucket = ""
	bare.Key = ""
	return bare.Error()
}
