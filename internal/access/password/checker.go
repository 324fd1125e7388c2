package password

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

const (
	// failuresMax is the burst of wrong passwords allowed from one address. After that, one attempt is
	// allowed per failureEvery.
	failuresMax  = 10
	failureEvery = 6 * time.Second
	// resultFor is how long the result of a password check is cached for use by new connections.
	resultFor = 5 * time.Minute
	// entriesMax is the capacity of each LRU cache in a Checker, which limits it to a few MiB.
	entriesMax = 16 << 10
)

// ErrWrong is the error for a wrong password, and also for a user that does not exist.
var ErrWrong = &replica.Error{
	Kind:    replica.KindUnauthenticated,
	Lasting: true,
	Message: "the user name or the password is wrong",
}

// ErrGivenUp means that the call was cancelled before its password was checked.
var ErrGivenUp = &replica.Error{
	Kind:    replica.KindUnavailable,
	Message: "the request was cancelled while waiting for its password to be checked",
}

var errTooManyFailures = &replica.Error{
	Kind: replica.KindUnauthenticated, Lasting: true, RetryAfter: failureEvery,
	Message: fmt.Sprintf("too many logins from this address have failed: wait %v before the next attempt",
		failureEvery),
}

// Checker checks the passwords that callers present to one member. It is safe for concurrent use.
type Checker struct {
	hasher hasher
	secret string // a random salt for the digests of cached logins
	// newPassword is a semaphore of capacity 1. New passwords are hashed one at a time, so that they
	// can't starve logins.
	newPassword chan struct{}
	// connections has the last successful login of each connection.
	connections *lru.Cache[netip.AddrPort, checkResult]
	results     *lru.Cache[digest, checkResult]
	addresses   *lru.Cache[netip.Addr, *addressLimiter]
}

// digest is a hash of a user name and a password. The caches use it so that they hold no plaintext
// passwords.
type digest [sha256.Size]byte

// checkResult is the outcome of comparing a password with a user's hashes.
type checkResult struct {
	of      digest
	against account.Passwords
	matched account.Hash // empty if the password was wrong
	at      time.Time
}

// addressLimiter limits the logins from one IP address.
type addressLimiter struct {
	// permit is a semaphore of capacity 1. It serializes logins, so that each failure is counted before
	// the next login is checked.
	permit   chan struct{}
	failures *rate.Limiter
}

// NewChecker returns a Checker with empty caches.
func NewChecker() *Checker {
	return &Checker{
		hasher:      hasher{permit: make(chan struct{}, 1), derive: argon2id},
		secret:      rand.Text(),
		newPassword: make(chan struct{}, 1),
		connections: newTable[netip.AddrPort, checkResult](),
		results:     newTable[digest, checkResult](),
		addresses:   newTable[netip.Addr, *addressLimiter](),
	}
}

func newTable[K comparable, V any]() *lru.Cache[K, V] {
	table, _ := lru.New[K, V](entriesMax) // fails only for a size below 1
	return table
}

// Login is an attempt to log in with a password.
type Login struct {
	// From is the remote address of the caller's connection.
	From           netip.AddrPort
	User, Password string
}

// Check returns whichever of the user's valid hashes matches l.Password. For a user that does not
// exist, pass no hashes. Errors are of type *replica.Error.
func (c *Checker) Check(ctx context.Context, l Login, valid account.Passwords) (account.Hash, error) {
	d := digest(sha256.Sum256([]byte(c.secret + l.User + ":" + l.Password)))
	if last, ok := c.connections.Get(l.From); ok && last.of == d && valid.Has(last.matched) {
		return last.matched, nil
	}
	// Forget the connection's cached login. The check above has no rate limit, so another caller on the
	// same connection could otherwise use it to keep guessing the cached password.
	c.connections.Remove(l.From)

	from := c.address(l.From.Addr())
	select {
	case from.permit <- struct{}{}:
		defer func() { <-from.permit }()
	case <-ctx.Done():
		return "", ErrGivenUp
	}
	if from.failures.TokensAt(clock.Now()) < 1 {
		return "", errTooManyFailures
	}
	r, known := c.recall(d, valid)
	if !known {
		err := c.hasher.withPermit(func() { r = c.compare(d, l.Password, valid) })
		if r.matched == "" {
			// Count a failure even if the hasher was too busy to check (errBusy). A cached correct password
			// would have succeeded, so that error also tells the caller something about its guess.
			from.failures.AllowN(clock.Now(), 1)
		}
		if err != nil {
			return "", err
		}
	}
	if r.matched == "" {
		return "", ErrWrong
	}
	c.connections.Add(l.From, r)
	return r.matched, nil
}

// recall returns the cached result for d, if it is recent and still applies to the given hashes.
func (c *Checker) recall(d digest, valid account.Passwords) (checkResult, bool) {
	r, ok := c.results.Get(d)
	if ok && clock.Now().Sub(r.at) < resultFor && (r.against == valid || valid.Has(r.matched)) {
		return r, true
	}
	return checkResult{}, false
}

// compare compares a password with the given hashes, and caches the result. The caller holds the hasher's permit.
func (c *Checker) compare(d digest, password string, valid account.Passwords) checkResult {
	if r, ok := c.recall(d, valid); ok {
		return r // Another address presented the same password while this one waited.
	}
	r := checkResult{of: d, against: valid, at: clock.Now()}
	if c.hasher.matches(password, valid.Present) {
		r.matched = valid.Present
	} else if c.hasher.matches(password, valid.Old) {
		r.matched = valid.Old
	}
	c.results.Add(d, r)
	return r
}

// address returns the login limiter for ip. The addresses of one IPv6 /64 network count as one, since a
// host can use all of them.
func (c *Checker) address(ip netip.Addr) *addressLimiter {
	if ip = ip.Unmap(); ip.Is6() {
		ip = netip.PrefixFrom(ip, 64).Masked().Addr()
	}
	if known, ok := c.addresses.Get(ip); ok {
		return known
	}
	a := &addressLimiter{
		permit:   make(chan struct{}, 1),
		failures: rate.NewLimiter(rate.Every(failureEvery), failuresMax),
	}
	if known, ok, _ := c.addresses.PeekOrAdd(ip, a); ok {
		return known
	}
	return a
}
