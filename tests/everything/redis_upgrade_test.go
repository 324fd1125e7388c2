package everything

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

// linkedCounters is Redis keys that each transaction increments together, so they are always equal.
type linkedCounters struct {
	name               string
	sent, acknowledged atomic.Int64
}

const tallyKeys = 12

// increment sends one transaction, and checks its replies.
func (y *linkedCounters) increment(ctx context.Context, t *testing.T, conn *grpc.ClientConn) error {
	commands := make([]string, tallyKeys)
	for i := range commands {
		commands[i] = fmt.Sprint("INCR ", y.name, i)
	}
	least := y.acknowledged.Load() + 1
	y.sent.Add(1)
	replies, err := executeRedis(ctx, conn, 0, commands)
	if err != nil {
		return err
	}
	y.acknowledged.Add(1)
	count, _ := strconv.ParseInt(replies[0][1:], 10, 64)
	if most := y.sent.Load(); !slices.Equal(replies, slices.Repeat(replies[:1], tallyKeys)) || count < least || count > most {
		t.Errorf("the keys %s are %v, want the same count from %d to %d", y.name, replies, least, most)
	}
	return nil
}

// killDuringMultis has two members of the last release and two of this one run transactions on the same keys. It kills a member of
// each release while that has locks, and has a member of the other release settle them.
func killDuringMultis(t *testing.T, programs programs) {
	c := proctest.StartPartitioned(t, 4, 8, proctest.Program(programs.of(t, released.Last).program("shop")), proctest.Host(proctest.RandomHost()), proctest.Args("--memory", "512MiB"))
	for _, m := range c.Members[2:] {
		m.Stop()
		startAs(m, programs.present.program("shop"))
		c.WaitServing()
	}
	tallies := []*linkedCounters{{name: "a"}, {name: "b"}, {name: "c"}}
	// load has a member run transactions. Stop waits until it has committed some, or is dead.
	load := func(m *proctest.Process) (stop func()) {
		var isOver atomic.Bool
		var committed atomic.Int64
		var running sync.WaitGroup
		conn := proctest.Conn(t, m)
		running.Go(func() {
			for !isOver.Load() && t.Context().Err() == nil {
				if tallies[rand.N(len(tallies))].increment(t.Context(), t, conn) == nil {
					committed.Add(1)
				} else {
					time.Sleep(askEvery)
				}
			}
		})
		t.Cleanup(running.Wait)
		return func() {
			wait.For(t, m.Name+" to commit", func(context.Context) error {
				if committed.Load() < 5 && m.Running() {
					return errors.New("it has too few commits")
				}
				return nil
			})
			isOver.Store(true)
			running.Wait()
		}
	}
	lockWaits := func(m *proctest.Process) float64 {
		n, err := process.Metric(t.Context(), m.At.HTTP, "ringd_redis_lock_waits_total")
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	for _, pair := range [][2]int{{1, 2}, {3, 0}} {
		victim, heir := c.Members[pair[0]], c.Members[pair[1]]
		for kills, hasLeftLocks := 0, false; !hasLeftLocks; kills++ {
			if kills == 10 {
				t.Fatalf("%s has never died with locks", victim.Name)
			}
			stopVictim := load(victim)
			var stops []func()
			for _, m := range c.Members {
				if m != victim {
					stops = append(stops, load(m))
				}
			}
			for _, stop := range stops {
				stop()
			}
			waits := lockWaits(heir)
			victim.Kill()
			stopVictim()
			conn := proctest.Conn(t, heir)
			for _, y := range tallies {
				wait.For(t, "the keys to serve again", func(ctx context.Context) error { return y.increment(ctx, t, conn) })
			}
			hasLeftLocks = lockWaits(heir) > waits
			startAs(victim, victim.Program)
			c.WaitServing()
		}
	}
}
