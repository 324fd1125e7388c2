package feed

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// keyRequestsMax limits how many keys of consumer groups one caller reads or writes concurrently.
const keyRequestsMax = 32

// strictKey is a linearizable key in state.FeedGroupsType, the internal bucket type that stores
// consumer groups.
type strictKey struct {
	backend     Backend
	bucket, key string
}

func (k strictKey) name() replica.Key {
	return replica.Key{Type: state.FeedGroupsType, Bucket: k.bucket, Key: k.key}
}

// get returns the key's value, or nil if it has none.
func (k strictKey) get(ctx context.Context) ([]byte, causal.Context, error) {
	r, err := k.backend.Get(ctx, replica.Get{Key: k.name()})
	if err != nil || !r.Object.Live() {
		return nil, causal.Context{}, err
	}
	return r.Object.Siblings[0].Value, r.Context, nil
}

func (k strictKey) write(ctx context.Context, w replica.Write) error {
	var random [10]byte
	_, _ = rand.Read(random[:]) // never fails
	w.Key = k.name()
	w.Request = causal.NewRequestID(clock.Wall(), random)
	_, err := k.backend.Write(ctx, w)
	return err
}

// errUnchanged is returned by the callback of strictKey.change to skip the write. It is not a
// failure.
var errUnchanged = errors.New("the consumer group's key needs no update, so the write is skipped")

// change updates the key in a compare-and-swap loop. It passes the current value to the callback,
// and stores the result as JSON. After a conflict it starts over. The conflicting write may have
// been its own, so the callback must be idempotent.
func (k strictKey) change(ctx context.Context, next func(encoded []byte) (any, error)) error {
	for {
		encoded, read, err := k.get(ctx)
		if err != nil {
			return err
		}
		value, err := next(encoded)
		if errors.Is(err, errUnchanged) {
			return nil
		} else if err != nil {
			return err
		}
		w := replica.Write{
			Context:     read,
			IfMatch:     encoded != nil,
			IfAbsent:    encoded == nil,
			ContentType: "application/json",
		}
		w.Value, err = json.Marshal(value)
		if err != nil {
			return err
		}
		if err := k.write(ctx, w); replica.KindOf(err) != replica.KindPrecondition {
			return err
		}
	}
}

// groupStore reads and writes the keys of a groupKeySet.
type groupStore struct {
	backend Backend
	groupKeySet
}

// key returns the group's key with the given name, which is rosterName or a partition number.
func (g groupStore) key(name any) strictKey {
	return strictKey{g.backend, g.group, fmt.Sprint(g.prefix(), name)}
}

func (g groupStore) removeLease(ctx context.Context, rosters *rosterQueues, id string) error {
	return rosters.change(ctx, g.key(rosterName), func(r groupRoster) (groupRoster, error) {
		if r.indexOf(id) < 0 {
			return r, errUnchanged // skip the write, which could re-create the roster of a deleted group
		}
		return r.without(id), nil
	})
}

// loadPositions returns the group's stored feed positions in the given partitions. After an error,
// it returns those that could be read.
func (g groupStore) loadPositions(
	ctx context.Context, partitions []ring.PartitionID,
) (map[ring.PartitionID]replica.Position, error) {
	var mu sync.Mutex
	found := make(map[ring.PartitionID]replica.Position)
	err := forEachConcurrently(partitions, func(p ring.PartitionID) error {
		encoded, _, err := g.key(p).get(ctx)
		if encoded == nil {
			return err
		}
		at, err := replica.DecodePosition(encoded)
		if err != nil {
			return refuse(g.group, whyCorrupt)
		}
		mu.Lock()
		defer mu.Unlock()
		found[p] = at
		return nil
	})
	return found, err
}

// loadPosition returns the group's stored feed position in partition p. An initialized group has
// one for every partition, so a missing position is reported as corruption.
func (g groupStore) loadPosition(ctx context.Context, p ring.PartitionID) (replica.Position, error) {
	found, err := g.loadPositions(ctx, []ring.PartitionID{p})
	if err == nil && len(found) == 0 {
		err = refuse(g.group, whyCorrupt)
	}
	return found[p], err
}

// createPosition stores the group's feed position in partition p, unless one is already stored.
func (g groupStore) createPosition(ctx context.Context, p ring.PartitionID, at replica.Position) error {
	err := g.key(p).write(ctx, replica.Write{Value: replica.AppendPosition(nil, at), IfAbsent: true})
	if replica.KindOf(err) == replica.KindPrecondition {
		return nil
	}
	return err
}

// storePosition stores a partition's position unconditionally. If it overwrites another reader's
// later position, changes are repeated but not lost.
func (g groupStore) storePosition(ctx context.Context, p ring.PartitionID, at replica.Position) error {
	return g.key(p).write(ctx, replica.Write{Value: replica.AppendPosition(nil, at)})
}

// awaitNoReaders reports whether the group's roster (its stored list of readers) has no live
// reader. It waits up to leaseTTL to find that out.
func (g groupStore) awaitNoReaders(ctx context.Context, now clock.Span) (bool, error) {
	for seen := heartbeatTracker(nil); ; {
		encoded, _, err := g.key(rosterName).get(ctx)
		if err != nil {
			return false, err
		}
		r := decodeRoster(encoded).withoutLapsed(now)
		if slices.ContainsFunc(r.Readers, readerLease.polls) {
			return false, nil
		}
		var silent []string
		if seen, silent = seen.observe(r, clock.Now()); len(silent) == len(r.Readers) {
			return true, nil
		}
		for _, b := range seen {
			if b.isAlive {
				return false, nil
			}
		}
		if !clock.Sleep(ctx, heartbeatEvery/4) {
			return false, context.Cause(ctx)
		}
	}
}

// forEachConcurrently calls the given function concurrently for each element, and returns the first
// error. It takes the elements in random order, so that a caller that often runs out of time does
// not always miss the same ones.
func forEachConcurrently[T any](elements []T, do func(T) error) error {
	var all errgroup.Group
	all.SetLimit(keyRequestsMax)
	for _, i := range mathrand.Perm(len(elements)) {
		all.Go(func() error { return do(elements[i]) })
	}
	return all.Wait()
}
