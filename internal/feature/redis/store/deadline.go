package store

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/txn/queue"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// This file decides how long a call may take. In a slow cluster, a grace period follows the
// deadline. During it, the call keeps waiting for other calls, and for the owners as long as a
// majority of them is healthy.

const (
	// waitWithin is how long a client's call on a few keys waits for other members and other calls, by
	// default. go-redis sends a command again after three seconds, so the error has to come well before.
	waitWithin = 2 * time.Second
	// callWithin bounds the execution time of any commands. It is also the default timeout of a step
	// for which no client waits.
	callWithin = 4 * time.Second
	// admittedTimeMin is the time that a call has left, however long it has waited to be admitted.
	admittedTimeMin = 500 * time.Millisecond
	// defaultGrace is how far a call may overrun its deadline while the cluster is slow. It allows for
	// several consecutive transactions when an fsync takes 300 ms.
	defaultGrace = 16 * time.Second
	// batchTimeMax is the timeout for delivering one batch. To allow for clock skew, it is shorter than
	// keyset.BatchLife, the age after which a batch is no longer executed.
	batchTimeMax = 12 * time.Second
	// slowFor is how long the cluster counts as slow after owners were last found to be slow.
	slowFor = 10 * time.Second
	// commitOverrun is how long a call waits beyond its deadline for a commit that has begun, because
	// giving up would leave its outcome unknown. The sum with waitWithin is below 2.5 seconds.
	commitOverrun = 400 * time.Millisecond
	// overdueCheckEvery is how often a call in a group commit checks its owners, once its deadline is near.
	overdueCheckEvery = 50 * time.Millisecond
)

func (s *Store) typeTimeout() time.Duration {
	return s.member.State().BucketTypes[state.RedisType].Time
}

// waitTime returns how long a client's call with few keys may wait. That is waitWithin, unless the
// operator has given the Redis bucket type a timeout that is over a second longer.
func (s *Store) waitTime() time.Duration {
	if s.typeTimeout() == replica.DefaultTimeout {
		return waitWithin
	}
	return max(s.typeTimeout()-time.Second, waitWithin)
}

// waitDeadline returns the deadline of a wait that begins now.
func (s *Store) waitDeadline() time.Time { return clock.Now().Add(s.waitTime()) }

// stepDeadline returns the deadline for the call's next read or step. A call with many keys has more
// time in all, but does not wait longer for any one of them.
func (p *activeCall) stepDeadline() time.Time { return earlier(p.deadline, p.store.waitDeadline()) }

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// callTime returns how long a call with few keys may take, including the execution of its commands. It
// is one second less than the Redis bucket type's timeout, but at least callWithin.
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

// startBy returns when the call stops waiting for its keys, unless it gets a grace period. A
// transaction that starts with no time left would only delay the next one.
func (p *activeCall) startBy() time.Time { return p.deadline.Add(-waitWithin / 8) }

// waitsUntil returns how long the call waits in the member's queue, where it has the given status.
//
// The wait in the queue has no grace period while clients of the database give up during theirs. Otherwise
// their retries would keep the queue so long that each transaction begins just before its client hangs up.
func (p *activeCall) waitsUntil(status queue.Status) time.Time {
	switch now := clock.Now(); {
	case status == queue.Waiting && p.clientsGiveUp():
		return p.startBy()
	case status == queue.Waiting:
		return p.store.extendedIfSlow(p.startBy())
	case p.isGivenUp() || p.store.isOverdue(now, p.id.Key(), p.deadline):
		return now
	default: // a group commit runs, so wait as for a step of the call's own
		return now.Add(max(p.deadline.Sub(now)-liveness.AnswerWithin, overdueCheckEvery))
	}
}

// isTooLate reports whether the call must not begin, although it has got its keys.
func (p *activeCall) isTooLate() bool { return clock.Now().After(p.startBy()) && p.clientsGiveUp() }

func (p *activeCall) clientsGiveUp() bool {
	return p.isGivenUp() || isRecent(p.store.givenUpAt[p.call.DB].Load())
}

// isGivenUp reports whether the call's deadline has passed and its client has hung up, and records if so.
func (p *activeCall) isGivenUp() bool {
	now := clock.Now()
	if now.Before(p.deadline) || p.call.HasHungUp == nil || !p.call.HasHungUp() {
		return false
	}
	p.store.givenUpAt[p.call.DB].Store(new(now))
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
