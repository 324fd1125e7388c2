package coord

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/lockrecord"
)

var (
	// ErrLocked means that another process holds the lock.
	ErrLocked = lockrecord.ErrHeld
	// ErrNoHolder means that nobody holds the lock, or that the election has no leader.
	ErrNoHolder = errors.New("nobody holds the lock")

	// errTooSlow means that the answer to the write that acquired the lock came so late that most
	// of the lease was over.
	errTooSlow = errors.New("acquiring lock: the cluster took more than half of the lock's TTL to answer")
)

const (
	// DefaultTTL is a TTL that suits most locks. A lease with it outlasts the loss of a member.
	DefaultTTL = lockrecord.DefaultTTL
	// MinTTL is the shortest TTL. A shorter lease would be lost whenever one request has to go to a second member.
	MinTTL = lockrecord.MinTTL
)

// Lock is a lock that processes share by its name. A Lock has no state of its own, so goroutines
// may share it, and exclude each other with it. It is not reentrant.
type Lock struct {
	key, waiters strictKey
	ttl          time.Duration
}

// NewLock returns the lock with the given name. The ttl is how long the lock stays taken after its
// holder has died. A holder that can't reach the cluster keeps its lease for at least half of the
// ttl. If in doubt, use [DefaultTTL].
func NewLock(ctx context.Context, b *client.Bucket, name string, ttl time.Duration) (*Lock, error) {
	if err := cmp.Or(lockrecord.CheckTTL(ttl), lockrecord.CheckName(name)); err != nil {
		return nil, fmt.Errorf("%w: %w", client.ErrInvalid, err)
	}
	if err := requireStrict(ctx, b); err != nil {
		return nil, err
	}
	return &Lock{
		key:     strictKey{b, name, lockrecord.ContentType},
		waiters: strictKey{b, name + lockrecord.WaitersSuffix, kindWaiters},
		ttl:     ttl,
	}, nil
}

// Lock waits until it has the lock, or until ctx ends. Waiters get the lock in about the order in
// which they came. Lock also waits while the cluster is unavailable. The context only bounds the
// waiting: the lease lasts until [Lease.Unlock].
//
// If many calls wait for the same lock through one [client.Client], only the first few poll the
// cluster, even if they use different Lock values. So a lock changes hands as fast among a thousand
// goroutines as among ten. While such calls time out, those with at least half of their time left go
// first.
//
// If ctx ends while others have the lock, the error is [ErrLocked] and wraps the cause of ctx.
// If Lock fails just as a write is in flight, the lock may stay taken for one TTL.
func (l *Lock) Lock(ctx context.Context) (*Lease, error) {
	return l.newCandidate(processName()).wait(ctx)
}

// TryLock takes the lock if it is free, even if others are waiting for it. Otherwise the error is [ErrLocked].
func (l *Lock) TryLock(ctx context.Context) (*Lease, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	c := l.newCandidate(processName())
	var lease *Lease
	err := retry(ctx, l.attemptTimeout(), func(ctx context.Context) error {
		s, err := l.key.read(ctx)
		if err != nil {
			return err
		}
		if err := lockOf(s).CheckAcquire(c.id); err != nil {
			return err
		}
		lease, err = c.acquire(ctx, s)
		return err
	})
	if err != nil {
		c.giveUp(ctx)
	}
	return lease, err
}

// Holder describes the process that holds a lock, or that leads an election.
type Holder struct {
	// Value is the value that the leader passed to [Election.Campaign]. For a lock, it names the
	// holder's host and process id.
	Value string
	// Token is the holder's fencing token. It is never 0.
	Token uint64
}

// Holder returns the lock's holder. If the lock is free, the error is [ErrNoHolder]. A holder that
// has died is returned until its lease has expired.
func (l *Lock) Holder(ctx context.Context) (Holder, error) {
	var s keyState
	err := retryBounded(ctx, func(ctx context.Context) (err error) {
		s, err = l.key.read(ctx)
		return err
	})
	if err == nil && !s.exists() {
		err = fmt.Errorf("%q: %w", l.key.name, ErrNoHolder)
	}
	return holderOf(s), err
}

// attemptTimeout bounds one attempt to acquire or renew. It leaves time for a second renewal before the lease ends.
func (l *Lock) attemptTimeout() time.Duration { return min(l.ttl/3, attemptTimeout) }

// leaseOf returns the lease that is recorded in s, the state of a lock's key.
func leaseOf(s keyState) lockrecord.Lease { return lockrecord.LeaseOf(s.metadata, s.version) }

// lockOf returns the lock that is recorded in s.
func lockOf(s keyState) lockrecord.State { return lockrecord.State{Lease: leaseOf(s), Value: s.value} }

func holderOf(s keyState) Holder { return Holder{Value: string(s.value), Token: leaseOf(s).Token} }

// processName describes this process to people who wonder who holds a lock.
func processName() string {
	host, _ := os.Hostname() // on an error, the name has only the process id
	return fmt.Sprintf("process %d on %s", os.Getpid(), host)
}

// lockCandidate is one call that tries to acquire a lock.
type lockCandidate struct {
	lock  *Lock
	id    string // random; it marks the candidate's writes
	value string
	// mayHold is true if the lock's key may name this candidate as holder although it has no Lease,
	// because the response to its write was lost or late.
	mayHold  bool
	position queuePosition
}

func (l *Lock) newCandidate(value string) *lockCandidate {
	return &lockCandidate{lock: l, id: rand.Text(), value: value}
}

// wrote reports whether s is a state that this candidate has written.
func (c *lockCandidate) wrote(s keyState) bool { return leaseOf(s).ID == c.id }

// acquire tries to record the candidate as the lock's holder. In s, the current state of the key,
// the lock is either free or already held by this candidate, through a write whose response was
// lost. In the second case acquire writes again, so that the lease begins at a known time.
func (c *lockCandidate) acquire(ctx context.Context, s keyState) (*Lease, error) {
	sent := time.Now()
	s, err := c.lock.key.replace(ctx, s, []byte(c.value), lockrecord.Lease{ID: c.id}.Metadata(),
		client.WithTTL(c.lock.ttl))
	if err == nil && time.Since(sent) > c.lock.ttl/2 {
		c.mayHold = true
		return nil, errTooSlow
	}
	if err != nil {
		c.mayHold = c.mayHold || mayBeApplied(err)
		return nil, err
	}
	return startLease(ctx, c, s, sent), nil
}

// cleanupTimeout bounds best-effort cleanup writes. If they fail, other processes only wait longer.
const cleanupTimeout = time.Second

// giveUp makes a brief, best-effort attempt to remove the candidate from the lock and from the
// queue of waiters.
func (c *lockCandidate) giveUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if c.mayHold {
		if s, err := c.lock.key.read(ctx); err == nil && c.wrote(s) {
			_ = c.lock.key.remove(ctx, s) // if this fails, the key expires
		}
	}
	c.leaveQueue(ctx, false)
}
