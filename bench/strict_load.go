package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
)

// strictAct is a kind of load on linearizable keys.
type strictAct string

const (
	compareAndSet             strictAct = "compare-and-set"
	firstWrite                strictAct = "first write"
	read                      strictAct = "read"
	increment                 strictAct = "increment one key"
	incrementReadingConflicts strictAct = "increment one key, Else(Get)"
)

// strictTurn is one measurement that all stores make.
type strictTurn struct {
	act     strictAct
	callers int
}

// strictValueBytes is the size of all values, except for those of counters.
const strictValueBytes = 100

// strictStore is a store with one way to connect to it, and with the keys that were written that way.
type strictStore struct {
	name    string
	prefix  string // of its keys, because two strictStores may share a cluster
	pids    []int
	rival   *contender // the cluster that is idle during this store's turns
	connect func(context.Context) (stores.StrictClient, error)

	client  stores.StrictClient // of the present round
	keys    []ownedKey
	newKeys atomic.Int64 // how many names newKey has returned
}

// ownedKey is a key that only one caller uses during a turn.
type ownedKey struct {
	name string
	last stores.Entry // what the last write stored
	// unsure says that a write of the key failed. That write may have been applied, so last may be out of date.
	unsure bool
}

func (s *strictStore) newKey() string { return fmt.Sprintf("%s%015d", s.prefix, s.newKeys.Add(1)) }

func randomValue() []byte {
	value := make([]byte, strictValueBytes)
	for i := range value {
		value[i] = byte(rand.Uint32())
	}
	return value
}

// fill writes the n keys that compareAndSet and read use.
func (s *strictStore) fill(ctx context.Context, n int) error {
	s.keys = make([]ownedKey, n)
	errs := make([]error, fillWorkers)
	var workers sync.WaitGroup
	for w := range fillWorkers {
		workers.Go(func() {
			for i := w; i < n && errs[w] == nil; i += fillWorkers {
				s.keys[i].name = s.newKey()
				errs[w] = s.write(ctx, &s.keys[i])
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}

// write replaces the value of k, on the condition that k still has the version of its last write.
func (s *strictStore) write(ctx context.Context, k *ownedKey) error {
	value := randomValue()
	version, err := s.client.CompareAndSet(ctx, k.name, k.last.Version, value)
	switch {
	case err == nil:
		k.last, k.unsure = stores.Entry{Value: value, Version: version}, false
	case !errors.Is(err, stores.ErrConflict):
		k.unsure = true
	case !k.unsure:
		return fmt.Errorf("%w: key %s refused a write with the version of its last write", errWrong, k.name)
	default:
		if present, err := s.client.Read(ctx, k.name); err == nil {
			k.last = present
		}
	}
	return err
}

// read reads k, and checks that it has the value of its last write.
func (s *strictStore) read(ctx context.Context, k *ownedKey) error {
	got, err := s.client.Read(ctx, k.name)
	if errors.Is(err, load.ErrMissing) || err == nil && !k.unsure && !bytes.Equal(got.Value, k.last.Value) {
		return fmt.Errorf("%w: key %s does not have the value of its last write", errWrong, k.name)
	}
	return err
}

// measure makes one turn that lasts for d.
func (s *strictStore) measure(ctx context.Context, t strictTurn, d time.Duration) (sample, error) {
	// ownKey returns the key for a caller's call number n. No two callers get the same key.
	ownKey := func(caller, n int) *ownedKey {
		each := len(s.keys) / t.callers
		return &s.keys[caller*each+n%each]
	}
	switch t.act {
	case compareAndSet:
		return s.drive(ctx, t.callers, d, func(caller, n int) error { return s.write(ctx, ownKey(caller, n)) })
	case firstWrite:
		return s.drive(ctx, t.callers, d, func(int, int) error { return s.write(ctx, &ownedKey{name: s.newKey()}) })
	case read:
		return s.drive(ctx, t.callers, d, func(caller, n int) error { return s.read(ctx, ownKey(caller, n)) })
	}
	c, err := newCounter(ctx, s.client, s.newKey())
	if err != nil {
		return sample{}, err
	}
	got, err := s.drive(ctx, t.callers, d, func(int, int) error { return c.increment(ctx, t.act == incrementReadingConflicts) })
	if err != nil {
		return sample{}, err
	}
	return got, c.verify(ctx)
}

// callerTally is what one caller has measured.
type callerTally struct {
	latencies []time.Duration // of the operations that succeeded
	failed    int64
	lastErr   error
}

// leadInShare is by how much a turn's time is divided for its lead-in: the time in which the callers run before the
// measurement begins. Without a lead-in, a store would pay for the operations that are under way at the end of a turn,
// and gain none from its beginning. That would cost the slower store more.
const leadInShare = 5

// drive has each caller run one operation after the other, and measures the rate and the processor time during d. The
// latencies are those of all operations, including the last ones, which may be the slowest.
func (s *strictStore) drive(ctx context.Context, callers int, d time.Duration, operation func(caller, n int) error) (sample, error) {
	var (
		running       sync.WaitGroup
		succeeded     atomic.Int64
		tallies       = make([]callerTally, callers)
		turn, endTurn = context.WithCancel(ctx)
	)
	defer endTurn()
	for caller := range callers {
		running.Go(func() {
			t := &tallies[caller]
			for n := 0; turn.Err() == nil; n++ {
				from := time.Now()
				err := operation(caller, n)
				if err == nil {
					t.latencies = append(t.latencies, time.Since(from))
					succeeded.Add(1)
					continue
				}
				t.failed, t.lastErr = t.failed+1, err
				if errors.Is(err, errWrong) {
					endTurn()
				}
			}
		})
	}
	pause(turn, d/leadInShare)
	early, began := succeeded.Load(), time.Now()
	before, errBefore := cpu(s.pids)
	pause(turn, d)
	inTime, took := float64(succeeded.Load()-early), time.Since(began)
	after, errAfter := cpu(s.pids)
	endTurn()
	running.Wait()
	if err := cmp.Or(errBefore, errAfter); err != nil {
		return sample{}, fmt.Errorf("a server ended: %w", err)
	}
	got := sample{perSecond: inTime / took.Seconds()}
	if inTime > 0 {
		got.micros = float64((after - before).Microseconds()) / inTime
	}
	var latencies []time.Duration
	for _, t := range tallies {
		if errors.Is(t.lastErr, errWrong) {
			return sample{}, t.lastErr
		}
		if latencies = append(latencies, t.latencies...); t.failed > 0 {
			got.failed, got.why = got.failed+t.failed, s.client.Failure(t.lastErr).Code
		}
	}
	if len(latencies) > 0 {
		slices.Sort(latencies)
		got.p99 = milliseconds(latencies[(len(latencies)*99+99)/100-1])
	}
	return got, context.Cause(ctx)
}

// pause returns after d, or when ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
