package store

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/liveness"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// This file decides how long a call may take. In a slow cluster, a grace period follows the
// deadline. During it, the call keeps waiting for other calls, and for the owners as long as a
// majority of them is healthy.

const (
	// callWithin is the default timeout of a call on a few keys. It also bounds the execution time of
	// any commands. It is below the five seconds after which go-redis resends a command.
	callWithin = 4 * time.Second
	// defaultGrace is how far a call may overrun its deadline while the cluster is slow. It allows for
	// several consecutive transactions when an fsync takes 300 ms.
	defaultGrace = 16 * time.Second
	// batchTimeMax is the timeout for delivering one batch. To allow for clock skew, it is shorter than
	// group.BatchLife, the age after which a batch is no longer executed.
	batchTimeMax = 12 * time.Second
	// slowFor is how long the cluster counts as slow after owners were last found to be slow.
	slowFor = 10 * time.Second
)

func (s *Store) typeTimeout() time.Duration {
	return s.member.State().BucketTypes[state.RedisType].Time
}

// callTime returns the timeout for a call with few keys. It is one second less than the Redis
// bucket type's timeout, but at least callWithin.
func (s *Store) callTime() time.Duration { return max(s.typeTimeout()-time.Second, callWithin) }

// grace returns how far a call may overrun its deadline while the cluster is slow. It is 0 if the
// operator has changed the bucket type's timeout.
func (s *Store) grace() time.Duration {
	if s.typeTimeout() != replica.DefaultTimeout {
		return 0
	}
	return defaultGrace
}

// isOverdue reports whether a request should stop waiting for the owners of k. Shortly before the
// deadline it starts to ping them, because slow but healthy owners are given extra time.
func (s *Store) isOverdue(now time.Time, k replica.Key, deadline time.Time) bool {
	late := now.Sub(deadline)
	if late < -liveness.AnswerWithin {
		return false
	}
	hasFailed := s.checkOwners(k) == liveness.Failed
	if !now.Before(s.extendedIfSlow(deadline)) {
		return true
	}
	return late >= 0 && hasFailed
}

// readDeadline returns the deadline for the next read of k. One short read past the call's deadline
// is always allowed, because the pings sent with it reveal whether the owners are slow.
func (s *Store) readDeadline(k replica.Key, deadline time.Time) time.Time {
	late := clock.Now().Sub(deadline)
	if late < -retryBackoff || s.checkOwners(k) == liveness.Failed {
		return deadline
	}
	next := min(max(2*late, liveness.AnswerWithin), callWithin)
	if !s.isSlow() {
		next = liveness.AnswerWithin - late
	}
	return deadline.Add(min(late+next, s.grace()))
}

// renewed returns the deadline for the next stage of a call. In a slow cluster, the stage gets at
// least callWithin, as far as the grace period allows.
func (s *Store) renewed(deadline time.Time) time.Time {
	if !s.isSlow() {
		return deadline
	}
	lacking := max(callWithin-time.Until(deadline), 0)
	return deadline.Add(min(lacking, s.grace()))
}

// extendedIfSlow returns the end of the grace period if the cluster is slow, and otherwise the deadline.
func (s *Store) extendedIfSlow(deadline time.Time) time.Time {
	if s.isSlow() {
		return deadline.Add(s.grace())
	}
	return deadline
}

// awaitTurn waits for this member's earlier transactions on the given keys. See turns.Queues.Await.
//
// The wait has no grace period while clients give up during theirs. Otherwise their retries would
// keep the queue so long that each transaction begins just before its client hangs up.
func (p *activeCall) awaitTurn(keys []command.Key) (end func(), isInTime bool) {
	s := p.store
	// Stop queueing shortly before the deadline. A transaction that starts with no time left would only
	// delay the next one.
	startBy := p.deadline.Add(-callWithin / 8)
	clientsGiveUp := func() bool { return p.isGivenUp() || isRecent(s.givenUpAt.Load()) }
	end, isInTime = s.turns.AwaitExtendable(keys, func() time.Time {
		if clientsGiveUp() {
			return startBy
		}
		return s.extendedIfSlow(startBy)
	})
	if clock.Now().After(startBy) && clientsGiveUp() {
		return end, false
	}
	return end, isInTime
}

// isGivenUp reports whether the call's deadline has passed and its client has hung up, and records if so.
func (p *activeCall) isGivenUp() bool {
	now := clock.Now()
	if now.Before(p.deadline) || p.call.HasHungUp == nil || !p.call.HasHungUp() {
		return false
	}
	p.store.givenUpAt.Store(new(now))
	return true
}

func (s *Store) isSlow() bool { return isRecent(s.slowAt.Load()) }

func isRecent(at *time.Time) bool { return at != nil && time.Since(*at) < slowFor }

func (s *Store) recordSlow() { s.slowAt.Store(new(clock.Now())) }

// checkOwners asks the failure detector about the owners of k, and records if they are slow.
func (s *Store) checkOwners(k replica.Key) liveness.Health {
	health := s.member.OwnersHealth(clock.Now(), ownersOfKey(s.member.State(), k))
	if health == liveness.Slow {
		s.recordSlow()
	}
	return health
}

func ownersOfKey(clusterState *state.State, k replica.Key) []ring.MemberID {
	return clusterState.Ring.FirstOwners(clusterState.Partition(k), clusterState.BucketTypes[k.Type].N)
}
