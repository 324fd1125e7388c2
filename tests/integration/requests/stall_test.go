package requests_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// The first other owner that gets a read never answers one again. No read waits for read_after.
func TestReadsGoAroundAStalledOwner(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]struct {
		bucketType string
		keys       int
	}{"plain": {"default", 1}, "strict": {"strict", 1}, "batch": {"strict", 4}} {
		t.Run(name, func(t *testing.T) {
			c := membertest.StartCluster(t, 3)
			c.Create(t, replica.NewStrictBucketType("strict", 3))
			c.Set(t, func(s *state.Settings) { s.ReadAfter = time.Minute })
			readAll := func() {
				began := time.Now()
				errs := make(chan error, read.keys)
				c.Members[0].Coordinator.BeginGets(t.Context(), read.keys, func(i int) (replica.Get, func(quorum.Result, error)) {
					k := replica.Key{Type: read.bucketType, Bucket: "b", Key: fmt.Sprint(i)}
					return replica.Get{Key: k, Options: replica.Options{Timeout: 10 * time.Minute}}, func(_ quorum.Result, err error) { errs <- err }
				})
				for range read.keys {
					expect.NoError(t, wait.Receive(t, "a read", errs))
				}
				expect.Equal(t, "has waited for read_after", time.Since(began) >= time.Minute, false)
			}
			var stalled atomic.Pointer[membertest.Member]
			for _, m := range c.Members[1:] {
				c.Filters[m].Set(t, func(env replica.Envelope, _ peer.Answerer) bool {
					switch env.Message.(type) {
					case replica.Read, replica.Reads:
						stalled.CompareAndSwap(nil, m)
						return stalled.Load() == m
					}
					return false
				})
			}
			for range 200 { // more than the budget of hedges covers
				readAll()
			}
		})
	}
}
