package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// window is the time over which each rate is measured.
	window        = 15 * time.Second
	outage        = 15 * time.Second
	recoverWithin = time.Minute
	drainWithin   = 3 * time.Minute
	// drainPollEvery is long, because reading a backlog takes CPU time from the members.
	drainPollEvery = 5 * time.Second
	offeredShare   = 0.7

	// A client makes up to attemptsMax attempts, each with clientTimeout, and retryPause between them.
	attemptsMax   = 4
	clientTimeout = 5 * time.Second
	retryPause    = 500 * time.Millisecond

	// busyClients measure the capacity. They wait while unfinishedMax acknowledged requests are unfinished.
	busyClients   = 8
	unfinishedMax = 256
)

// A trial measures one queue, in a cluster of its own.
type trial struct {
	*cluster
	workload
	// begun numbers the requests, and acknowledged counts those that have succeeded.
	begun, acknowledged atomic.Int64
	// readers has the workload's goroutines, which end with the context of queue.prepare.
	readers sync.WaitGroup
}

func (c config) measure(ctx context.Context, dir string, q queue) (r result, err error) {
	t := &trial{cluster: &cluster{config: c, dir: dir}}
	defer t.close()
	defer t.readers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := t.prepare(ctx, q); err != nil {
		return r, err
	}
	if r.capacity, err = t.capacity(ctx); err != nil {
		return r, fmt.Errorf("measuring the capacity: %w", err)
	}
	if r.before, r.after, err = t.ratesAroundOutage(ctx, offeredShare*r.capacity); err != nil {
		return r, err
	}
	ended := time.Now()
	r.backlog, r.left, err = t.drain(ctx)
	r.drainTime = time.Since(ended)
	return r, cmp.Or(err, ctx.Err())
}

func (t *trial) prepare(ctx context.Context, q queue) (err error) {
	if err := t.start(ctx, cmp.Or(q.memberKind, plainMember), cmp.Or(q.members, 3)); err != nil {
		return err
	}
	if err := t.run(ctx, q.setup...); err != nil {
		return err
	}
	if t.workload, err = q.prepare(ctx, t); err != nil {
		return err
	}
	if err := t.send(ctx); err != nil {
		return fmt.Errorf("the first request: %w", err)
	}
	return t.limit()
}

// send makes one request, as a client that times out and retries.
func (t *trial) send(ctx context.Context) error {
	i := int(t.begun.Add(1))
	for attempt := 1; ; attempt++ {
		within, cancel := context.WithTimeout(ctx, clientTimeout)
		err := t.request(within, i)
		cancel()
		if err == nil {
			t.acknowledged.Add(1)
		}
		if err == nil || attempt == attemptsMax || !clock.Sleep(ctx, retryPause) {
			return err
		}
	}
}

// capacity returns the highest rate that the cluster can sustain. Work that outlasts the clients,
// such as cleanup, counts with the time that it needs at the CPU limit.
func (t *trial) capacity(ctx context.Context) (float64, error) {
	idleCores, _, err := t.cpuDuring(func() error {
		clock.Sleep(ctx, drainPollEvery)
		_, err := t.waiting(ctx)
		return err
	})
	if err != nil {
		return 0, err
	}
	_, busySeconds, err := t.cpuDuring(func() error { return t.saturate(ctx) })
	if err != nil {
		return 0, err
	}
	drainCores, drainSeconds, err := t.cpuDuring(func() error {
		_, _, err := t.drain(ctx)
		return err
	})
	if idleCores >= t.cores {
		return 0, errors.New("the idle members use up --cores")
	}
	utilization := min(max(drainCores-idleCores, 0)/(t.cores-idleCores), 1)
	return float64(t.acknowledged.Load()) / (busySeconds + utilization*drainSeconds), err
}

// cpuDuring returns how many cores the members have used during do, and how long it took.
func (t *trial) cpuDuring(do func() error) (cores, seconds float64, _ error) {
	began := time.Now()
	before, errBefore := t.cpuSeconds()
	err := do()
	after, errAfter := t.cpuSeconds()
	seconds = time.Since(began).Seconds()
	return (after - before) / seconds, seconds, errors.Join(errBefore, err, errAfter)
}

// saturate sends requests as fast as they are finished, for one window.
func (t *trial) saturate(ctx context.Context) error {
	const checkEvery = 250 * time.Millisecond
	sending, stop := context.WithTimeout(ctx, window)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	var isBehind atomic.Bool
	for range busyClients {
		clients.Go(func() {
			for sending.Err() == nil {
				if isBehind.Load() {
					clock.Sleep(sending, checkEvery)
				} else {
					_ = t.send(ctx) // only successes count
				}
			}
		})
	}
	for clock.Sleep(sending, checkEvery) {
		finished, err := t.finished(ctx)
		if err != nil {
			return err
		}
		isBehind.Store(int(t.acknowledged.Load())-finished >= unfinishedMax)
	}
	return nil
}

// ratesAroundOutage offers requests at a fixed rate, however many are unanswered, and causes the outage.
func (t *trial) ratesAroundOutage(ctx context.Context, offered float64) (before, after float64, _ error) {
	ctx, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	clients.Go(func() {
		every := time.Duration(float64(time.Second) / offered)
		for next := time.Now(); ctx.Err() == nil; next = next.Add(every) {
			clock.Sleep(ctx, time.Until(next))
			clients.Go(func() { _ = t.send(ctx) })
		}
	})
	clock.Sleep(ctx, clientTimeout)
	before, errBefore := t.rate(ctx)
	errOutage := cmp.Or(t.site, t.cluster).pause(ctx, outage)
	clock.Sleep(ctx, recoverWithin-window)
	after, errAfter := t.rate(ctx)
	return before, after, errors.Join(errBefore, errOutage, errAfter)
}

func (t *trial) rate(ctx context.Context) (float64, error) {
	first, errFirst := t.finished(ctx)
	began := time.Now()
	clock.Sleep(ctx, window)
	last, errLast := t.finished(ctx)
	return float64(last-first) / time.Since(began).Seconds(), errors.Join(errFirst, errLast)
}

// drain waits until the backlog is empty, or for drainWithin. It returns its first and its last size.
func (t *trial) drain(ctx context.Context) (first, last int, err error) {
	began := time.Now()
	first, err = t.waiting(ctx)
	last = first
	for err == nil && last > 0 && time.Since(began) < drainWithin && clock.Sleep(ctx, drainPollEvery) {
		last, err = t.waiting(ctx)
	}
	return first, last, err
}

// finished counts the requests whose work is done, apart from cleanup.
func (t *trial) finished(ctx context.Context) (int, error) {
	if t.arrived == nil {
		return int(t.acknowledged.Load()), nil
	}
	return t.arrived.read(ctx)
}

// waiting returns the size of the backlog.
func (t *trial) waiting(ctx context.Context) (int, error) {
	if t.backlog != nil {
		return t.backlog.read(ctx)
	}
	finished, err := t.finished(ctx)
	return max(int(t.acknowledged.Load())-finished, 0), err
}
