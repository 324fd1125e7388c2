package member

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/peer"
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
			c := startCluster(t, 3)
			c.create(t, replica.NewStrictBucketType("strict", 3))
			c.set(t, func(s *state.Settings) { s.ReadAfter = time.Minute })
			readAll := func() {
				began := time.Now()
				errs := make(chan error, read.keys)
				c.members[0].coord.BeginGets(t.Context(), read.keys, func(i int) (replica.Get, func(quorum.Result, error)) {
					k := replica.Key{Type: read.bucketType, Bucket: "b", Key: fmt.Sprint(i)}
					return replica.Get{Key: k, Options: replica.Options{Timeout: 10 * time.Minute}}, func(_ quorum.Result, err error) { errs <- err }
				})
				for range read.keys {
					must(t, receive(t, "a read", errs))
				}
				equal(t, "has waited for read_after", time.Since(began) >= time.Minute, false)
			}
			var stalled atomic.Pointer[Member]
			for _, m := range c.members[1:] {
				c.filters[m].set(t, func(env replica.Envelope, _ peer.Answerer) bool {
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

func TestBackgroundWorkYieldsOnlyWhileThereAreClients(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	other := c.members[1]
	wait.Until(t, "a replica to yield", func() bool {
		must(t, errOf(c.members[0].coord.Get(t.Context(), replica.Get{
			Key:     replica.Key{Type: "default", Bucket: "b", Key: "k"},
			Options: replica.Options{R: replica.All, Timeout: time.Minute},
		})))
		return other.yielder.IsEnabled()
	})
	wait.Until(t, "the replica to stop yielding", func() bool { return !other.yielder.IsEnabled() })
}
