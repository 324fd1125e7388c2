package sites

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// defaultSiteConfig returns the configuration of a cluster with ringd's defaults.
func defaultSiteConfig(name string) cluster.SiteConfig {
	return cluster.SiteConfig{Name: name, Members: 3, Replicas: 3, Partitions: 256}
}

// foundPair starts two usual sites. They share a type in which the last write wins, so that a put needs no read.
func (w *linkedSites) foundPair(ctx context.Context) (near, far *site, _ error) {
	sites, err := w.createSites(ctx, defaultSiteConfig("near"), defaultSiteConfig("far"))
	if err != nil {
		return nil, nil, err
	}
	near, far = sites[0], sites[1]
	return near, far, inOrder(ctx, near.createLastWriteWins, far.link(near), far.awaitCaughtUp)
}

func (s *site) createLastWriteWins(ctx context.Context) error {
	return s.create(ctx, &ringdv1.BucketType{LastWriteWins: new(true)})
}

// loadConfig says how fast requests are made.
type loadConfig struct {
	name    string
	callers int
	// every is the time from one request's planned beginning to the next one's. If it is 0, the callers never pause.
	every time.Duration
}

var steadyLoad = loadConfig{"1,000 a second", 512, time.Millisecond}

// apply calls request with growing numbers, for the given time. It passes on when the request should have begun.
func (l loadConfig) apply(ctx context.Context, length time.Duration, request func(i int, due time.Time) error) error {
	began, errOver := time.Now(), errors.New("the load's duration has elapsed")
	if l.every > 0 {
		return inParallel(ctx, l.callers, int(length/l.every), func(i int) error {
			due := began.Add(time.Duration(i) * l.every)
			time.Sleep(time.Until(due))
			return request(i, due)
		})
	}
	err := inParallel(ctx, l.callers, math.MaxInt, func(i int) error {
		if now := time.Now(); now.Sub(began) < length {
			return request(i, now)
		}
		return errOver
	})
	if errors.Is(err, errOver) {
		return nil
	}
	return err
}

// pollEvery is the pause between two reads that wait for a key. It adds half of itself to a measured delay.
const pollEvery = 4 * time.Millisecond

// awaitKey returns as soon as a read finds the key.
func (s *site) awaitKey(ctx context.Context, key string) error {
	ctx, cancel := context.WithTimeout(ctx, equalWithin)
	defer cancel()
	for ; ; time.Sleep(pollEvery) {
		if _, err := s.bucket().Get(ctx, key); !errors.Is(err, client.ErrNotFound) {
			return err
		}
	}
}

// quantile returns the value that the given share of all values does not exceed.
func quantile[T cmp.Ordered](values []T, share float64) T {
	return slices.Sorted(slices.Values(values))[int(math.Round(share*float64(len(values)-1)))]
}
