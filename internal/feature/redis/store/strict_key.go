package store

import (
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/replica/txn"
)

// A storedValue is one version of the ringd key that stores a Redis keyset. The zero value
// means that the key does not exist.
type storedValue struct {
	value   []byte
	context causal.Context
	meta    []causal.Meta
	expiry  int64
}

func storedIn(o causal.Object) storedValue {
	if !o.IsRegister() || !o.Live() {
		return storedValue{}
	}
	current := o.State()
	return storedValue{value: current.Value, context: register.ContextFor(o), meta: current.Meta, expiry: current.Expiry}
}

// storedIfLive is like storedIn, for a vnode's own copy, which may have expired.
func (s *Store) storedIfLive(own causal.Object) storedValue {
	if !own.LiveAt(s.member.TimeOfDay().Earliest.UnixMilli()) {
		return storedValue{}
	}
	return storedIn(own)
}

// writeOfKeyset returns a write, without a condition, that stores g under k.
func writeOfKeyset(k replica.Key, g *keyset.Keyset) replica.Write {
	w := replica.Write{Key: k, Value: g.Encode(), Expiry: g.ExpiresAt()}
	if !g.IsSettled() {
		w.Meta = replica.UnsettledGroup
		if !g.Ledger.SpansKeys(k) {
			w.Meta = replica.LockedGroup
		}
	}
	return w
}

func (s storedValue) version() causal.Ballot { return register.Version(s.context) }

// decode decodes a keyset for reading. Callers that execute commands pass a reservation: page reads
// are then charged to it, and share the timeout of one call.
func (s *Store) decode(id keyset.ID, found storedValue, memory *memoryReservation) (*keyset.Keyset, error) {
	if !keyset.HasPages(found.value) {
		return found.decode(id, nil)
	}
	p := &keysetPages{store: s, id: id, memory: memory}
	if memory != nil {
		p.until = clock.Now().Add(s.callTime())
	}
	return found.decode(id, p)
}

func (s storedValue) decode(id keyset.ID, pages paged.Store) (*keyset.Keyset, error) {
	if s.context.Empty() {
		return &keyset.Keyset{Pages: pages}, nil
	}
	g, err := keyset.Decode(s.value, pages)
	if err != nil {
		return nil, replica.Errorf(replica.KindInvalid,
			"reading key %q in bucket %d of the type %q: %v: delete the key from that bucket",
			id.Name, id.DB, state.RedisType, err)
	}
	return g, nil
}

const (
	// retryBackoff is the backoff between two passes over the owners.
	retryBackoff = 50 * time.Millisecond
	// refusedFor is how long a request is retried while all owners refuse it. While a partition is
	// moving to a new owner, batches are retried for longer, and reads wait in package quorum.
	refusedFor = 2 * time.Second
)

// read reads a strict key from a majority.
func (s *Store) read(k replica.Key, deadline time.Time) (storedValue, error) {
	found, err := s.readOnce(k, s.readDeadline(k, deadline))
	return s.readAgain(k, deadline, found, err)
}

// readAgain takes the result of a first read of k, and returns it if err is nil. Otherwise it
// retries the read until it succeeds, fails permanently or times out.
func (s *Store) readAgain(k replica.Key, deadline time.Time, found storedValue, err error) (storedValue, error) {
	for refusedSince := clock.Now(); err != nil; {
		next := s.readDeadline(k, deadline)
		if isPermanent(err) || time.Since(refusedSince) > refusedFor || !s.pause(retryBackoff, next) {
			return storedValue{}, txn.WithOutcome(err, false)
		}
		found, err = s.readOnce(k, next)
		if now := clock.Now(); !now.Before(next) { // a timeout does not count toward refusedFor
			refusedSince = now
		}
	}
	return found, nil
}

func (s *Store) readOnce(k replica.Key, deadline time.Time) (storedValue, error) {
	found, err := s.await(ReadRequest{Key: k, Deadline: deadline})
	return storedIn(found.Object), err
}

// await reads a key, and waits for the result.
func (s *Store) await(r ReadRequest) (found quorum.Result, err error) {
	var ended sync.WaitGroup
	ended.Add(1)
	r.Done = func(result quorum.Result, e error) {
		found, err = result, e
		ended.Done()
	}
	s.loops.pick().readSoon(r)
	ended.Wait()
	return found, err
}

func (s *Store) readKeyset(id keyset.ID, deadline time.Time) (*keyset.Keyset, error) {
	found, err := s.read(id.Key(), deadline)
	if err != nil {
		return nil, err
	}
	return s.decode(id, found, nil)
}

// isPermanent reports whether retrying at the same owner can't help.
func isPermanent(err error) bool {
	return state.IsRefusal(err) || replica.ReasonOf(err) == replica.ReasonDiskFull
}

// pause sleeps for d before a retry. It reports false if that would pass the deadline, or if Close
// has canceled the remaining calls.
func (s *Store) pause(d time.Duration, deadline time.Time) bool {
	return time.Until(deadline) > d && clock.Sleep(s.ctx, d)
}

func until(deadline time.Time) replica.Options {
	// A zero Timeout would select the default timeout.
	return replica.Options{Timeout: max(time.Until(deadline), time.Nanosecond)}
}

func newRequestID() causal.RequestID {
	var random [10]byte
	binary.BigEndian.PutUint64(random[:], rand.Uint64())
	return causal.NewRequestID(clock.Wall(), random)
}
