package mirror

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A copier gives up after failuresMax attempts in a row that copy no key.
const failuresMax = 8

// retryBackoff is the delay after a failed attempt to copy keys. Together, the delays are long
// enough to ride out the failure of a member.
var retryBackoff = clock.Backoff{Min: 20 * time.Millisecond, Max: 2560 * time.Millisecond}

// copier copies keys from the source site into the mirror, over one connection.
type copier struct {
	Job
	source sourceClient

	keysInFlight, copiedKeys, copiedBytes atomic.Int64
}

func newCopier(job Job, ask RequestFunc) *copier {
	return &copier{Job: job, source: sourceClient{ask, job.runtime()}}
}

// withCopier calls work with a new copier for job, and a context that is cancelled if the
// connection fails.
func withCopier(ctx context.Context, job Job, work func(context.Context, *copier) error) error {
	var listening sync.WaitGroup
	defer listening.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	over := &requestMux{line: job.Line}
	listening.Go(func() { cancel(over.listen(ctx)) })
	err := work(ctx, newCopier(job, over.ask))
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// keyCopy is the state of copying one key that the source has listed.
type keyCopy struct {
	stampedKey
	// base is the key's Paxos ballot at the mirror, read before the source is read. It is 0 if there is
	// nothing to write.
	base causal.Ballot
	// err says why the last attempt has failed at the mirror.
	err error
}

func (c *copier) copyRound(ctx context.Context, entries []stampedKey, limits copyLimits) error {
	c.keysInFlight.Add(int64(len(entries)))
	defer c.keysInFlight.Add(-int64(len(entries)))
	left := make([]*keyCopy, len(entries))
	for i, e := range entries {
		left[i] = &keyCopy{stampedKey: e}
	}
	for failures := 0; failures < failuresMax; failures++ {
		if err := c.attempt(ctx, left, limits); err != nil {
			return err
		}
		tried := len(left)
		left = slices.DeleteFunc(left, func(k *keyCopy) bool { return k.err == nil })
		if len(left) == 0 {
			return nil
		}
		if len(left) < tried {
			failures = 0
		}
		if err := c.sleep(ctx, retryBackoff.Doubled(failures)); err != nil {
			return err
		}
	}
	return fmt.Errorf("the mirror can't store a key: %w", left[0].err)
}

// attempt tries once to copy keys: it reads their ballots at the mirror, reads their states at the
// source, and writes those states if the ballots are unchanged. Only this order keeps a slow copier
// from writing a stale state.
func (c *copier) attempt(ctx context.Context, keys []*keyCopy, limits copyLimits) error {
	if err := each(ctx, c.runtime(), limits.workers, keys, func(ctx context.Context, _ int, k *keyCopy) error {
		k.base, k.err = c.readBase(ctx, k.stampedKey)
		return nil
	}); err != nil {
		return err
	}
	keys = slices.DeleteFunc(slices.Clone(keys), func(k *keyCopy) bool { return k.base == 0 })
	names := make([]*mirrorpb.Key, len(keys))
	for i, k := range keys {
		names[i] = packKey(k.key)
	}
	for len(keys) > 0 {
		states, err := c.readUnbroken(ctx, names)
		if err != nil {
			return err
		}
		bytes, err := c.write(ctx, keys, states, limits.workers)
		if err == nil && limits.isThrottled && c.Throttle != nil {
			err = c.sleep(ctx, c.Throttle(clock.Now(), bytes))
		}
		if err != nil {
			return err
		}
		keys = keys[len(states):]
		names = names[len(states):]
	}
	return nil
}

// readBase returns the ballot of the key's state at the mirror, or 0 if the key need not be
// written.
func (c *copier) readBase(ctx context.Context, listed stampedKey) (causal.Ballot, error) {
	found, err := c.Member.Get(ctx, replica.Get{Key: listed.key})
	// Skip a key that is equal at both sites, unless the mirror stores a state without a value.
	// That may be a placeholder (see below) which a slow copier is about to replace with a value
	// since deleted at the source. Overwriting the placeholder makes that conditional write fail.
	isEqual := stampOf(found.Object) == listed.stamp && (listed.stamp != 0 || found.Object.State() == nil)
	if err != nil || isEqual {
		return 0, err
	}
	if !found.Object.Live() {
		// The conditional write needs a ballot to compare with, so store a placeholder. Confirm
		// gives the key a state that has a ballot but is invisible to clients.
		found, err = c.Member.Write(ctx, replica.Write{Key: listed.key, Confirm: true, Return: replica.ReturnHead})
		if err != nil {
			return 0, err
		}
	}
	return found.Object.Ballots().Accepted, nil
}

// write stores states[i] under keys[i] at the mirror, and returns the total size. There may be
// fewer states than keys.
func (c *copier) write(
	ctx context.Context, keys []*keyCopy, states []causal.Sibling, workers int,
) (bytes int, _ error) {
	for i := range states {
		bytes += len(keys[i].key.Bucket) + len(keys[i].key.Key) + len(states[i].Value)
	}
	c.copiedBytes.Add(int64(bytes))
	return bytes, each(ctx, c.runtime(), workers, states, func(ctx context.Context, i int, s causal.Sibling) error {
		w := replica.Write{
			Key:         keys[i].key,
			Delete:      s.Tombstone,
			Request:     s.Request,
			Mirrored:    &replica.Mirrored{UnchangedSince: keys[i].base, Time: s.Time},
			Value:       s.Value,
			ContentType: s.ContentType,
			Meta:        s.Meta,
			Expiry:      s.Expiry,
		}
		_, keys[i].err = c.Member.Write(ctx, w)
		if replica.KindOf(keys[i].err) == replica.KindAborted {
			return keys[i].err // the site was promoted
		}
		if keys[i].err == nil {
			c.copiedKeys.Add(1)
		}
		return nil
	})
}
