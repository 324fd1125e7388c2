// Package lockrecord defines how a lock is stored in a key, and the rules that all its holders
// follow. Package client/coord and the members' Locks service both decide by these rules, so
// their locks exclude each other. They differ only in how they read and write the key. Programs of
// earlier releases use the same keys, so the format must not change.
//
// A lock is a strict (linearizable) key. The lock is free while the key has no value. Every write
// is conditional: it succeeds only if the key is still as the writer has read it.
//
//   - Acquiring writes a value that expires after the TTL. The version of that write is the fencing
//     token. So tokens depend on no clock: they grow as long as the key's versions do.
//   - Renewing writes the value again with a later expiry. That changes the version, so the write
//     stores the token in the metadata.
//   - Releasing deletes the value.
package lockrecord

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// ContentType marks a value as a lock, and names the version of the format.
	ContentType = "application/vnd.ringd.lock.v1"
	// WaitersSuffix is appended to a lock's name to name the key that lists its waiters.
	WaitersSuffix = "#waiters"

	// DefaultTTL is long enough for a lease to outlast the loss of a member.
	DefaultTTL = 10 * time.Second
	// MinTTL is the shortest TTL. A shorter lease would run out whenever a renewal has to be retried at another member.
	MinTTL = time.Second
)

// The metadata keys that are stored with a lock's value.
const (
	metaHolder = "holder"
	metaToken  = "token"
)

// Lease identifies one holder of a lock, from acquiring to releasing.
type Lease struct {
	// ID is a random name of the holder. If the answer to a write is lost, the writer reads the ID
	// to learn whether it has the lock.
	ID string
	// Token is the fencing token: the version of the write that acquired the lock. It is 0 until that version is known.
	Token uint64
}

// LeaseOf returns the lease that holds a lock, given the metadata and the version of the lock's
// value. For a free lock, which has neither, it returns the zero Lease.
func LeaseOf(metadata map[string]string, version uint64) Lease {
	token, err := strconv.ParseUint(metadata[metaToken], 10, 64)
	if err != nil {
		token = version
	}
	return Lease{ID: metadata[metaHolder], Token: token}
}

// Metadata returns the metadata of the write that acquires or renews l.
func (l Lease) Metadata() map[string]string {
	metadata := map[string]string{metaHolder: l.ID}
	if l.Token != 0 {
		metadata[metaToken] = strconv.FormatUint(l.Token, 10)
	}
	return metadata
}

var (
	// ErrHeld means that another lease holds the lock.
	ErrHeld = errors.New("the lock is held")
	// ErrLost means that a lease no longer holds the lock.
	ErrLost = errors.New("the lease was lost")
)

// State is what a read has found in a lock's key. In the zero State, the lock is free.
type State struct {
	Lease Lease
	// Value describes the holder to others.
	Value []byte
}

// IsFree reports whether no lease holds the lock.
func (s State) IsFree() bool { return s.Lease.Token == 0 }

// CheckAcquire returns [ErrHeld] unless the lease with the given id may acquire the lock. It may if
// the lock is free, or if it holds the lock already, through a write whose answer was lost.
func (s State) CheckAcquire(id string) error {
	if s.IsFree() || s.Lease.ID == id {
		return nil
	}
	return fmt.Errorf("%w by %.100q", ErrHeld, s.Value)
}

// CheckHeldBy returns [ErrLost] unless l holds the lock. Only then may l renew or release it. The
// tokens have to match too, because a delayed request may have acquired the lock again under the
// same id, after others have held it.
func (s State) CheckHeldBy(l Lease) error {
	switch {
	case s.IsFree():
		return fmt.Errorf("%w: the lock has expired or was released", ErrLost)
	case s.Lease != l:
		return fmt.Errorf("%w: %.100q holds the lock with the token %d", ErrLost, s.Value, s.Lease.Token)
	}
	return nil
}

// Trusted returns how long a holder may rely on its lock. The time counts from sending the write,
// by the holder's monotonic clock. The rest of the TTL is a margin: it lets the holder stop its
// work, and covers differences between the members' clocks.
func Trusted(ttl time.Duration) time.Duration { return ttl - ttl/5 }

// CheckTTL returns an error if no lease may have the given TTL.
func CheckTTL(ttl time.Duration) error {
	if ttl < MinTTL {
		return fmt.Errorf("the lock's TTL is %v: it has to be at least %v", ttl, MinTTL)
	}
	return nil
}

// CheckName returns an error if no lock may have the given name.
func CheckName(name string) error {
	if name == "" || strings.HasSuffix(name, WaitersSuffix) {
		return fmt.Errorf("the lock's name is %q: it must not be empty or end in %s", name, WaitersSuffix)
	}
	return nil
}
