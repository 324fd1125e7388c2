// Package lockrecord is the format of a lock's key, and the rules that all its holders follow. Package client/coord and
// the members' service Locks both take locks by it, and so exclude each other. Programs of earlier releases use the same
// keys, so the format must not change.
//
// A lock is a strict key. It is free while the key has no value. Every write to it requires the state that its writer
// has read:
//
//   - Acquiring writes a value that expires after the TTL. The version of that write is the fencing token, so tokens
//     depend on no clock, and grow for as long as versions do.
//   - Renewing writes the value again with a later expiry. That changes the version, so the write carries the token.
//   - Releasing deletes the value.
package lockrecord

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// ContentType marks a value as a lock, and names the version of the format.
	ContentType = "application/vnd.ringd.lock.v1"
	// WaitersSuffix follows the lock's name in the name of the key that lists its waiters.
	WaitersSuffix = "#waiters"

	// DefaultTTL is a TTL with which a lease outlasts the loss of a member.
	DefaultTTL = 10 * time.Second
	// MinTTL is the shortest TTL. A shorter lease would be lost whenever one request has to go to a second member.
	MinTTL = time.Second
)

// The names in the metadata of a lock's value.
const (
	metaHolder = "holder"
	metaToken  = "token"
)

// Lease names one holder of a lock, from acquiring to releasing.
type Lease struct {
	// ID is random. By it, a candidate recognizes a write of its own whose answer was lost.
	ID string
	// Token is the fencing token. It is 0 until the acquiring write has a version.
	Token uint64
}

// LeaseOf returns the lease that holds a lock whose value has the given metadata and version. For a free lock, which
// has neither, it returns the zero Lease.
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

// Trusted returns for how long a holder may rely on a write after sending it, by its own monotonic clock. The rest of
// the TTL is for the holder to stop its work, and for members' clocks that differ.
func Trusted(ttl time.Duration) time.Duration { return ttl - ttl/5 }

// CheckTTL returns an error if no lease may have the given TTL.
func CheckTTL(ttl time.Duration) error {
	if ttl < MinTTL {
		return fmt.Errorf("the TTL is %v: it has to be at least %v", ttl, MinTTL)
	}
	return nil
}

// CheckName returns an error if no lock may have the given name.
func CheckName(name string) error {
	if name == "" || strings.HasSuffix(name, WaitersSuffix) {
		return fmt.Errorf("the name is %q: it must not be empty or end in %s", name, WaitersSuffix)
	}
	return nil
}
