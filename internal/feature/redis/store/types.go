package store

import (
	"cmp"
	"context"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/replica/txn"
)

// isPrepared reports whether the Redis bucket type exists and is usable.
func (s *Store) isPrepared() bool {
	clusterState := s.member.State()
	if clusterState == s.fitting.Load() {
		return true
	}
	_, exists := clusterState.BucketType(state.RedisType)
	if !exists || !clusterState.Ring.HasOwners() || clusterState.CheckRedis() != nil {
		return false
	}
	s.fitting.Store(clusterState)
	return true
}

// prepare creates the bucket type for Redis keys if it does not exist yet.
func (s *Store) prepare(deadline time.Time) error {
	return s.ensureType(state.RedisType, s.isPrepared, createType, deadline)
}

// ensureType creates the named bucket type, unless isThere reports that it already exists.
func (s *Store) ensureType(
	name string, isThere func() bool, create func(*state.State) (state.Command, error), deadline time.Time,
) error {
	if isThere() {
		return nil
	}
	ctx, cancel := context.WithDeadline(s.ctx, deadline)
	defer cancel()
	select {
	case s.preparing <- struct{}{}:
		defer func() { <-s.preparing }()
	case <-ctx.Done():
		return replica.Errorf(replica.KindUnavailable,
			"creating bucket type %q: timed out waiting for the cluster state to change", name)
	}
	if isThere() {
		return nil
	}
	err := s.member.Change(ctx, create)
	_, _ = s.member.BucketType(ctx, name)
	if isThere() { // ignore err: another member may have created the type first
		return nil
	}
	return txn.WithOutcome(cmp.Or(err, error(errSilent)), false)
}

func createType(clusterState *state.State) (state.Command, error) {
	_, exists := clusterState.BucketType(state.RedisType)
	if err := cmp.Or(clusterState.CheckRedis(), clusterState.CheckOwners()); err != nil || exists {
		return state.Command{}, err
	}
	create := state.Command{
		CreateBucketType: new(replica.NewStrictBucketType(state.RedisType, clusterState.Ring.Replicas())),
	}
	_, err := clusterState.Apply(create) // dry run, to keep an invalid command out of the raft log
	return create, err
}

// preparePages creates the bucket type for the pages of large values if it does not exist yet.
func (s *Store) preparePages(deadline time.Time) error {
	return s.ensureType(state.RedisPagesType,
		func() bool { return HasPagesType(s.member.State()) }, createPagesType, deadline)
}

// HasPagesType reports whether the bucket type for the pages of large values exists and has
// suitable settings.
func HasPagesType(clusterState *state.State) bool {
	t, exists := clusterState.BucketType(state.RedisPagesType)
	return exists && !t.Linearizable && t.Data.Kind == crdt.None && t.Separator == "" &&
		t.N >= clusterState.BucketTypes[state.RedisType].N
}

func createPagesType(clusterState *state.State) (state.Command, error) {
	if _, exists := clusterState.BucketType(state.RedisPagesType); exists && !HasPagesType(clusterState) {
		return state.Command{}, replica.Errorf(replica.KindPrecondition,
			"can't store large Redis keys: they need the bucket type %q, which already exists with unsuitable settings: move its keys, and delete it", state.RedisPagesType)
	} else if exists {
		return state.Command{}, nil
	}
	t := replica.NewBucketType(state.RedisPagesType, clusterState.BucketTypes[state.RedisType].N)
	t.SetSloppy(false)
	_, err := clusterState.Apply(state.Command{CreateBucketType: &t})
	return state.Command{CreateBucketType: &t}, err
}
