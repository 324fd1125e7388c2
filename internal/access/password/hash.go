package password

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/argon2"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/replica"
)

// The lengths that a new password may have.
const (
	BytesMin = 8
	BytesMax = 1024
)

// The argon2id parameters for new hashes. Each hash records its own parameters, so a later release
// can raise them.
const (
	memoryKiB = 19 << 10
	passes    = 2
	saltBytes = 16
	keyBytes  = 32
)

// waitingMax is the maximum number of callers queued for the hasher. With a full queue, the wait is
// a few seconds.
const waitingMax = 128

var errBusy = &replica.Error{
	Kind:       replica.KindOverloaded,
	RetryAfter: time.Second,
	Message:    "too many passwords wait to be checked",
}

// hasher computes one hash at a time, so that passwords take at most one core and the memory of one hash.
type hasher struct {
	permit  chan struct{} // a semaphore of capacity 1
	waiting atomic.Int32
	derive  func(password string, a account.Argon2) []byte
}

func argon2id(password string, a account.Argon2) []byte {
	return argon2.IDKey([]byte(password), a.Salt, a.Passes, a.MemoryKiB, a.Lanes, uint32(len(a.Key)))
}

// withPermit waits for exclusive use of the hasher and calls work(). It returns errBusy if too many
// callers are waiting. It deliberately can't be cancelled: a client that gives up finds the cached
// result when it retries, and can't keep a wrong guess from being counted.
func (h *hasher) withPermit(work func()) error {
	defer h.waiting.Add(-1)
	if h.waiting.Add(1) > waitingMax {
		return errBusy
	}
	h.permit <- struct{}{}
	defer func() { <-h.permit }()
	work()
	return nil
}

// matches reports whether hash is that of the password. It takes the usual time even if hash is
// empty, so that the time of an answer does not tell which users exist.
func (h *hasher) matches(password string, hash account.Hash) bool {
	a, err := hash.Parse()
	if err != nil {
		a = newArgon2()
	}
	return subtle.ConstantTimeCompare(h.derive(password, a), a.Key) == 1 && err == nil
}

// newArgon2 returns the parameters and a random salt for a new hash. Its Key is all zeros.
func newArgon2() account.Argon2 {
	a := account.Argon2{
		MemoryKiB: memoryKiB,
		Passes:    passes,
		Lanes:     1,
		Salt:      make([]byte, saltBytes),
		Key:       make([]byte, keyBytes),
	}
	_, _ = rand.Read(a.Salt) // never fails: it ends the process instead
	return a
}

// Hash returns the hash of a new password. If the given current hash already matches the password,
// it is returned unchanged. Errors are of type *replica.Error.
func (c *Checker) Hash(ctx context.Context, password string, present account.Hash) (account.Hash, error) {
	if len(password) < BytesMin || len(password) > BytesMax {
		return "", replica.Invalid("password", "must have %d to %d bytes", BytesMin, BytesMax)
	}
	select {
	case c.newPassword <- struct{}{}:
		defer func() { <-c.newPassword }()
	case <-ctx.Done():
		return "", ErrGivenUp
	}
	var hash account.Hash
	err := c.hasher.withPermit(func() {
		if present != "" && c.hasher.matches(password, present) {
			hash = present
			return
		}
		a := newArgon2()
		if present != "" {
			// Derive the salt from the current hash, so that a retry that still sees that hash produces the
			// same new hash. With a random salt, the retry would look like a second change. That would
			// invalidate the previous password, which the first attempt had kept valid alongside the new one.
			sum := sha256.Sum256([]byte(present))
			copy(a.Salt, sum[:])
		}
		a.Key = c.hasher.derive(password, a)
		hash = a.Hash()
	})
	return hash, err
}
