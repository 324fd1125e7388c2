package feed

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// groupKeys reads and writes the keys of one group: its roster, and a position for each partition. They are in the bucket
// with the group's name, of the type state.FeedGroupsType.
type groupKeys struct {
	backend Backend
	group   string
	prefix  string // names the feed and the bucket that the group reads
}

// keysAtOnce bounds the positions that are read or written at the same time.
const keysAtOnce = 32

func newGroupKeys(b Backend, s Source, group string) groupKeys {
	return groupKeys{b, group, fmt.Sprintf("%s/%016x/%016x/", s.Type, s.Feed.ID, xxhash.Sum64String(s.Bucket))}
}

func (g groupKeys) key(name any) replica.Key {
	return replica.Key{Type: state.FeedGroupsType, Bucket: g.group, Key: fmt.Sprint(g.prefix, name)}
}

// get returns the value of a key, or nil if it has none.
func (g groupKeys) get(ctx context.Context, name any) ([]byte, causal.Context, error) {
	r, err := g.backend.Get(ctx, replica.Get{Key: g.key(name)})
	if err != nil || !r.Object.Live() {
		return nil, causal.Context{}, err
	}
	return r.Object.Siblings[0].Value, r.Context, nil
}

func (g groupKeys) write(ctx context.Context, name any, w replica.Write) error {
	var random [10]byte
	_, _ = rand.Read(random[:]) // never fails
	w.Key, w.Request = g.key(name), causal.NewRequestID(clock.Wall(), random)
	_, err := g.backend.Write(ctx, w)
	return err
}

// changeRoster replaces the roster by what change returns. If another reader comes in between, it calls change again.
func (g groupKeys) changeRoster(ctx context.Context, change func(roster) (roster, error)) error {
	for {
		encoded, read, err := g.get(ctx, "readers")
		if err != nil {
			return err
		}
		var r roster
		if encoded != nil && json.Unmarshal(encoded, &r) != nil {
			r = roster{} // the readers join again
		}
		if r, err = change(r); err != nil {
			return err
		}
		w := replica.Write{Context: read, IfMatch: encoded != nil, IfAbsent: encoded == nil, ContentType: "application/json"}
		if w.Value, err = json.Marshal(r); err != nil {
			return err
		}
		if err := g.write(ctx, "readers", w); replica.KindOf(err) != replica.KindPrecondition {
			return err
		}
	}
}

// loadPositions returns the positions that the group has for the given partitions. After an error, it returns those that
// could be read.
func (g groupKeys) loadPositions(ctx context.Context, partitions []ring.PartitionID) (map[ring.PartitionID]replica.Position, error) {
	var mu sync.Mutex
	found := make(map[ring.PartitionID]replica.Position)
	err := each(partitions, func(p ring.PartitionID) error {
		encoded, _, err := g.get(ctx, p)
		if encoded == nil {
			return err
		}
		at, err := replica.DecodePosition(encoded)
		if err != nil {
			return replica.Errorf(replica.KindPrecondition, "what group %q has for partition %d is %v: delete the group", g.group, p, err)
		}
		mu.Lock()
		defer mu.Unlock()
		found[p] = at
		return nil
	})
	return found, err
}

// createPosition stores a position, unless the group has one for the partition.
func (g groupKeys) createPosition(ctx context.Context, p ring.PartitionID, at replica.Position) error {
	err := g.write(ctx, p, replica.Write{Value: replica.AppendPosition(nil, at), IfAbsent: true})
	if replica.KindOf(err) == replica.KindPrecondition {
		return nil
	}
	return err
}

// storePosition needs no condition. If it overwrites a later position of another reader, changes are only repeated.
func (g groupKeys) storePosition(ctx context.Context, p ring.PartitionID, at replica.Position) error {
	return g.write(ctx, p, replica.Write{Value: replica.AppendPosition(nil, at)})
}

// each calls do for each partition, and returns the first error.
func each(partitions []ring.PartitionID, do func(ring.PartitionID) error) error {
	var all errgroup.Group
	all.SetLimit(keysAtOnce)
	for _, p := range partitions {
		all.Go(func() error { return do(p) })
	}
	return all.Wait()
}

// DeleteGroup removes the keys of a group, and reports whether it had positions. It fails if the group has a reader that
// is alive. It waits up to seatLease to find that out.
func DeleteGroup(ctx context.Context, b Backend, s Source, group string) (found bool, err error) {
	g := newGroupKeys(b, s, group)
	if err := g.awaitNoReaders(ctx); err != nil {
		return false, err
	}
	// The roster goes first. As long as it exists, readers rely on there being a position for every partition.
	if err := g.write(ctx, "readers", replica.Write{Delete: true}); err != nil {
		return false, err
	}
	has := make([]bool, s.Partitions)
	if err := each(s.all(), func(p ring.PartitionID) error {
		encoded, _, err := g.get(ctx, p)
		if has[p] = encoded != nil; !has[p] {
			return err
		}
		return g.write(ctx, p, replica.Write{Delete: true})
	}); err != nil {
		return false, err
	}
	return slices.Contains(has, true), nil
}

func (g groupKeys) awaitNoReaders(ctx context.Context) error {
	for seen := beats(nil); ; {
		encoded, _, err := g.get(ctx, "readers")
		if err != nil {
			return err
		}
		var r roster
		_ = json.Unmarshal(encoded, &r) // without a roster, there are no readers
		var silent []string
		if seen, silent = seen.observe(r, clock.Now()); len(silent) == len(r.Readers) {
			return nil
		}
		for _, b := range seen {
			if b.isAlive {
				return replica.Errorf(replica.KindPrecondition, "group %q has readers: stop them first", g.group)
			}
		}
		if !clock.Sleep(ctx, beatEvery/4) {
			return context.Cause(ctx)
		}
	}
}
