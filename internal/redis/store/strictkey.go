package store

import (
	"cmp"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/txn"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/register"
	"github.com/ringd/ringd/replica"
)

// Bucket returns the bucket of state.RedisType that has a database.
func Bucket(db int) string { return strconv.Itoa(db) }

// isPrepared reports whether prepare has nothing to do.
func (s *Store) isPrepared() bool {
	agreed := s.member.State()
	if agreed == s.fitting.Load() {
		return true
	}
	if _, exists := agreed.BucketType(state.RedisType); !exists || !agreed.Ring.HasOwners() || agreed.CheckRedis() != nil {
		return false
	}
	s.fitting.Store(agreed)
	return true
}

// prepare creates the bucket type, unless the cluster has it.
func (s *Store) prepare(deadline time.Time) error {
	if s.isPrepared() {
		return nil
	}
	ctx, cancel := context.WithDeadline(s.ctx, deadline)
	defer cancel()
	select {
	case s.preparing <- struct{}{}:
		defer func() { <-s.preparing }()
	case <-ctx.Done():
		return replica.Errorf(replica.KindUnavailable, "the members have not agreed on the bucket type %q in time", state.RedisType)
	}
	if s.isPrepared() {
		return nil
	}
	err := s.member.Change(ctx, createType)
	if _, _ = s.member.BucketType(ctx, state.RedisType); s.isPrepared() { // another member may have been quicker
		return nil
	}
	return txn.WithOutcome(cmp.Or(err, error(errSilent)), false)
}

func createType(agreed *state.State) (state.Command, error) {
	_, exists := agreed.BucketType(state.RedisType)
	if err := cmp.Or(agreed.CheckRedis(), agreed.CheckOwners()); err != nil || exists {
		return state.Command{}, err
	}
	create := state.Command{CreateBucketType: new(replica.NewStrictBucketType(state.RedisType, agreed.Ring.Replicas()))}
	_, err := agreed.Apply(create) // a command that is refused must stay out of the log
	return create, err
}

// stored is one state of a group's strict key. The zero value is a key without a value.
type stored struct {
	value   []byte
	context causal.Context
}

func storedIn(o causal.Object) stored {
	if !o.IsRegister() || !o.Live() {
		return stored{}
	}
	return stored{o.State().Value, register.ContextFor(o)}
}

func (s stored) version() causal.Ballot { return register.Version(s.context) }

func (s stored) decode(id group.ID) (*group.Group, error) {
	if s.context.Empty() {
		return new(group.Group), nil
	}
	g, err := group.Decode(s.value)
	if err != nil {
		return nil, replica.Errorf(replica.KindInvalid, "the key %q in bucket %d of the type %q is %v: delete it there", id.Name, id.DB, state.RedisType, err)
	}
	return g, nil
}

const (
	// retryPause is the time between two tries of all owners.
	retryPause = 50 * time.Millisecond
	// refusedFor is how long owners are tried that all refuse. It outlasts the end of a move.
	refusedFor = 2 * time.Second
)

// read reads a strict key from a majority.
func (s *Store) read(k replica.Key, deadline time.Time) (stored, error) {
	found, err := s.readOnce(k, deadline)
	return s.readAgain(k, deadline, found, err)
}

// readAgain takes the outcome of a first read. If that has failed, it tries again for as long as there is hope.
func (s *Store) readAgain(k replica.Key, deadline time.Time, found stored, err error) (stored, error) {
	for began := clock.Now(); err != nil; found, err = s.readOnce(k, deadline) {
		if isLasting(err) || time.Since(began) > refusedFor || !s.pause(retryPause, deadline) {
			return stored{}, txn.WithOutcome(err, false)
		}
	}
	return found, nil
}

func (s *Store) readOnce(k replica.Key, deadline time.Time) (found stored, err error) {
	var ended sync.WaitGroup
	ended.Add(1)
	s.loops.pick().readSoon(Read{k, deadline, func(r quorum.Result, e error) {
		found, err = storedIn(r.Object), e
		ended.Done()
	}})
	ended.Wait()
	return found, err
}

func (s *Store) readGroup(id group.ID, deadline time.Time) (*group.Group, error) {
	found, err := s.read(id.Key(), deadline)
	if err != nil {
		return nil, err
	}
	return found.decode(id)
}

// isLasting reports whether it is no use to ask the same owner again.
func isLasting(err error) bool {
	return state.IsRefusal(err) || replica.ReasonOf(err) == replica.ReasonDiskFull
}

// pause waits, and reports whether there is time for another try.
func (s *Store) pause(d time.Duration, deadline time.Time) bool {
	return time.Until(deadline) > d && clock.Sleep(s.ctx, d)
}

func until(deadline time.Time) replica.Options {
	return replica.Options{Timeout: max(time.Until(deadline), time.Nanosecond)} // 0 would be the default
}

func newRequestID() causal.RequestID {
	var random [10]byte
	binary.BigEndian.PutUint64(random[:], rand.Uint64())
	return causal.NewRequestID(clock.Wall(), random)
}
