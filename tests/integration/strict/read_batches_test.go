package strict_test

import (
	"fmt"
	"sync"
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

func TestStrictReadsShareMessages(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	c.Create(t, replica.NewStrictBucketType("strict", 3))
	m, others := c.Members[0], []*membertest.Filter{c.Filters[c.Members[1]], c.Filters[c.Members[2]]}
	const keys = 40
	keyAt := func(i int) replica.Key { return replica.Key{Type: "strict", Bucket: "b", Key: fmt.Sprint(i)} }
	getAt := func(i int) replica.Get {
		return replica.Get{Key: keyAt(i), Options: replica.Options{Timeout: 10 * time.Minute}}
	}
	for i := 1; i < keys; i++ { // key 0 has no value
		w := membertest.WriteOf(keyAt(i), fmt.Sprint(i))
		w.Options = getAt(i).Options
		expect.NoError(t, expect.ErrOf(m.Coordinator.Write(t.Context(), w, false)))
	}
	var reading sync.WaitGroup
	check := func(i int) func(quorum.Result, error) {
		reading.Add(1)
		return func(r quorum.Result, err error) {
			defer reading.Done()
			if err != nil || r.Object.Live() != (i > 0) || i > 0 && string(r.Object.State().Value) != fmt.Sprint(i) {
				t.Errorf("key %d: %+v, %v", i, r.Object, err)
			}
		}
	}
	readAll := func() (shared, repeated int64) {
		shared, repeated = m.Metrics.SharedReads.Load(), m.Metrics.Stragglers.Load()
		m.Coordinator.BeginGets(t.Context(), keys, func(i int) (replica.Get, func(quorum.Result, error)) { return getAt(i), check(i) })
		reading.Wait()
		return m.Metrics.SharedReads.Load() - shared, m.Metrics.Stragglers.Load() - repeated
	}
	expectReads := func(what string, wantRepeated int64) {
		t.Helper()
		shared, repeated := readAll()
		expect.Equal(t, what+": shared and repeated reads", [2]int64{shared, repeated}, [2]int64{keys, wantRepeated})
	}

	c.Set(t, func(s *state.Settings) { s.ReadAfter = time.Minute })
	wait.Until(t, "all owners have all keys, and no read is repeated", func() bool {
		shared, repeated := readAll()
		return shared == keys && repeated == 0
	})

	for _, f := range others {
		membertest.Refuse[replica.Reads](t, f, replica.KindOverloaded, membertest.Always)
	}
	expectReads("with owners that refuse", keys)

	// The first gets begin alone, and are held up. So the later ones wait for each other.
	release := make(chan struct{})
	for _, f := range others {
		f.Set(t, func(env replica.Envelope, back peer.Answerer) bool {
			_, isRead := env.Message.(replica.Read)
			if isRead {
				go func() {
					<-release
					f.Handler.Receive(env, back)
				}()
			}
			return isRead
		})
	}
	before := m.Metrics.SharedReads.Load()
	for i := range keys {
		m.Coordinator.BeginGet(t.Context(), getAt(i), check(i))
	}
	close(release)
	reading.Wait()
	expect.Equal(t, "single gets have shared messages", m.Metrics.SharedReads.Load() > before, true)

	c.Set(t, func(s *state.Settings) { s.ReadAfter = 20 * time.Millisecond })
	membertest.Hold[replica.Reads](t, others...)
	expectReads("with silent owners", keys)
}
