package maintenance

import (
	"bytes"
	"context"
	"crypto/rand"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/store"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

// salvageStrictKeys is how many strict (linearizable) keys of a partition are salvaged
// concurrently. It is low, because the reads and writes of the salvage compete with those of
// clients.
const salvageStrictKeys = 16

// strictValue is the unexpired value of a strict (linearizable) key in the store that is being salvaged.
type strictValue struct {
	bucketType replica.BucketType
	key        replica.Key
	old        *causal.Sibling
}

// strictKey compares v, a value from the store being salvaged, with the key's value in the cluster,
// and counts the outcome. If the cluster has no value and s.writesStrictKeys is set, it writes v.
// If v holds keys of the Redis port, it does that for each of them.
//
// strictKey uses ordinary client reads and writes. Merging the salvaged state by its Paxos ballot
// would be wrong for two reasons. First, ballots may restart lower after an operator has accepted a
// data loss, so the salvaged state could replace a later write. Second, an owner ignores a state
// from a leader's term that it has already merged, even if the cluster has lost the key since.
func (s *salvageJob) strictKey(ctx context.Context, v strictValue) error {
	if id, isKeyset := store.KeysetAt(v.bucketType, v.key); isKeyset {
		counts, err := s.runner.redis.Salvage(ctx, id, store.OldKeyset{Value: v.old.Value, Read: s.oldObject}, s.writesStrictKeys)
		s.count(func(sum *api.SalvageProgress) {
			sum.StrictKeysMissing += counts.Missing
			sum.StrictKeysWritten += counts.Written
			sum.StrictKeysDiffering += counts.Differing
		})
		return err
	}
	found, err := s.runner.coord.Get(ctx, replica.Get{Key: v.key})
	switch {
	case err != nil:
		return err
	case found.Object.Live():
		if !bytes.Equal(found.Object.Siblings[0].Value, v.old.Value) {
			s.count(func(sum *api.SalvageProgress) { sum.StrictKeysDiffering++ })
		}
		return nil
	case !s.writesStrictKeys:
		s.count(func(sum *api.SalvageProgress) { sum.StrictKeysMissing++ })
		return nil
	}
	var random [10]byte
	_, _ = rand.Read(random[:]) // this never returns an error
	_, err = s.runner.coord.Write(ctx, replica.Write{
		Key: v.key, IfAbsent: true, Request: causal.NewRequestID(clock.Now(), random), Return: replica.ReturnNothing,
		Value: v.old.Value, ContentType: v.old.ContentType, Meta: v.old.Meta, Expiry: v.old.Expiry,
	}, false)
	switch {
	case err == nil:
		s.count(func(sum *api.SalvageProgress) { sum.StrictKeysWritten++ })
	case replica.KindOf(err) == replica.KindPrecondition: // a client has written the key since the read
		s.count(func(sum *api.SalvageProgress) { sum.StrictKeysDiffering++ })
	default:
		return err
	}
	return nil
}

// oldObject reads a key from the store being salvaged.
func (s *salvageJob) oldObject(k replica.Key) (causal.Object, error) {
	return vnode.FindObject(s.store, s.runner.node.State().Partition(k), k)
}
