package maintenance

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// salvageStrictKeys is how many strict (linearizable) keys of a partition are salvaged
// concurrently. It is low, because the reads and writes of the salvage compete with those of
// clients.
const salvageStrictKeys = 16

const (
	// salvageUser is the name under which a salvage pauses the timers of services. No account can have it.
	salvageUser = "$salvage"
	// salvagePauseEvery is how often a salvage renews that pause, which ends after five seconds otherwise.
	salvagePauseEvery = time.Second
)

// strictValue is the state of a strict (linearizable) key in the store that is being salvaged. It has an
// unexpired value, or is unsettled.
type strictValue struct {
	bucketType replica.BucketType
	key        replica.Key
	old        *causal.Sibling
}

// strictKey compares v, a value from the store being salvaged, with the key's value in the cluster,
// and counts the outcome. If the cluster has no value and s.mayWrite allows it, it writes v.
// If v holds keys of the Redis port, it does that for each of them. As in a restore, an entity without
// state and timers counts as having no value.
//
// strictKey uses ordinary client reads and writes. Merging the salvaged state by its Paxos ballot
// would be wrong for two reasons. First, ballots may restart lower after an operator has accepted a
// data loss, so the salvaged state could replace a later write. Second, an owner ignores a state
// from a leader's term that it has already merged, even if the cluster has lost the key since.
func (s *salvageJob) strictKey(ctx context.Context, v strictValue) error {
	if id, isKeyset := store.KeysetAt(v.bucketType, v.key); isKeyset {
		counts, err := s.runner.redis.Salvage(ctx, id, store.OldKeyset{Value: v.old.Value, Read: s.oldObject}, s.mayWrite(v.key))
		s.count(func(sum *reports.SalvageProgress) {
			sum.StrictKeysWritten += counts.Written
			sum.StrictKeysDiffering += counts.Differing
		})
		if counts.MayBeLost {
			s.reportInDoubt(v.key)
		}
		return cmp.Or(err, s.leaveMissing(v.key, counts.Missing))
	}
	found, err := s.runner.coord.Get(ctx, replica.Get{Key: v.key})
	if err != nil {
		return err
	}
	w := replica.Write{
		Key: v.key, IfAbsent: true, Return: replica.ReturnNothing,
		Value: v.old.Value, ContentType: v.old.ContentType, Meta: v.old.Meta, Expiry: v.old.Expiry,
	}
	if found.Object.Live() {
		present := found.Object.Siblings[0].Value
		if bytes.Equal(present, v.old.Value) {
			return nil
		}
		revived, isVacant := s.runner.entities.Revived(present, v.old.Value)
		if !isVacant {
			s.count(func(sum *reports.SalvageProgress) { sum.StrictKeysDiffering++ })
			return nil
		}
		w.Value = revived
		w.Context = found.Context
		w.IfAbsent = false
		w.IfMatch = true
	}
	s.reportInDoubt(v.key)
	if !s.mayWrite(v.key) {
		return s.leaveMissing(v.key, 1)
	}
	return s.writeStrictKey(ctx, w)
}

// writeStrictKey makes the conditional write w, and counts the outcome.
func (s *salvageJob) writeStrictKey(ctx context.Context, w replica.Write) error {
	// A handler might reach an entity that is still missing, and create it anew. So the service's timers
	// and messages wait until the salvage ends. The service then adds them to its timer index.
	if s.runner.entities.HasTimers(w.Value) {
		if err := s.runner.entities.Hold(ctx, salvageUser, w.Key.Type, []string{w.Key.Bucket}); err != nil {
			return err
		}
	}
	var random [10]byte
	_, _ = rand.Read(random[:]) // this never returns an error
	w.Request = causal.NewRequestID(clock.Now(), random)
	_, err := s.runner.coord.Write(ctx, w, false)
	switch {
	case err == nil:
		s.count(func(sum *reports.SalvageProgress) { sum.StrictKeysWritten++ })
	case replica.KindOf(err) == replica.KindPrecondition: // a client has written the key since the read
		s.count(func(sum *reports.SalvageProgress) { sum.StrictKeysDiffering++ })
	default:
		return err
	}
	return nil
}

// keepTimersPaused renews the pauses that s.writeStrictKey begins, until the caller calls stop.
func (s *salvageJob) keepTimersPaused(ctx context.Context) (stop func()) {
	if !s.scope.StrictKeys {
		return func() {}
	}
	untilStop, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for clock.Sleep(untilStop, salvagePauseEvery) {
			_ = s.runner.entities.Hold(untilStop, salvageUser, "", nil) // The next renewal tries again.
		}
	})
	return func() {
		cancel()
		renewing.Wait()
	}
}

// oldObject reads a key from the store being salvaged. The object is empty if the key is absent or corrupt.
// An error comes from the disk, so another salvage may succeed.
func (s *salvageJob) oldObject(k replica.Key) (causal.Object, error) {
	if state, isDecided := s.decided[k]; isDecided {
		return causal.DecodeObject(state.Object)
	}
	o, err := vnode.FindObject(s.store, s.runner.node.State().Partition(k), k)
	if errors.Is(err, storage.ErrNotFound) || vnode.IsCorrupt(err) {
		return causal.Object{}, nil
	}
	return o, err
}
