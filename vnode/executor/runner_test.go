package executor_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
	"github.com/ringd/ringd/vnode/executor"
)

var errDisk = errors.New("input/output error")

// bench is a pool in a synctest bubble. The test decides when each batch becomes durable.
type bench struct {
	*executor.Pool
	t      *testing.T
	config executor.Config
	engine *gated
	// openGate lets all syncs finish from now on.
	openGate func()
	mu       struct {
		sync.Mutex
		// counts has the number of answers by type, of failures by kind, of notices by kind, and of calls of
		// NewerState by member.
		counts map[any]int
	}
}

const prepared, committed = "replica.Prepared", "replica.Committed"

func withPool(t *testing.T, change func(*executor.Config), test func(*bench)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bench{t: t, config: config(t, 1), engine: newGated()}
		b.mu.counts = make(map[any]int)
		b.openGate = sync.OnceFunc(func() { close(b.engine.gate) })
		b.config.Notice = func(n vnode.Notice) { b.count(n.Kind, 1) }
		b.config.NewerState = func(m ring.MemberID) { b.count(m, 1) }
		if change != nil {
			change(&b.config)
		}
		var err error
		if b.Pool, err = executor.Open(b.config, b.engine); err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		defer b.openGate()
		test(b)
	})
}

func (b *bench) count(what any, add int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.counts[what] += add
	return b.mu.counts[what]
}

// want checks a count once the pool is idle.
func (b *bench) want(what any, want int) {
	b.t.Helper()
	synctest.Wait()
	if got := b.count(what, 0); got != want {
		b.t.Errorf("%T %v came %d times, want %d", what, what, got, want)
	}
}

// submit submits a request to the idle pool, and waits until the pool is idle again.
func (b *bench) submit(env replica.Envelope) error {
	synctest.Wait()
	defer synctest.Wait()
	return b.Submit(env, func(a replica.Envelope) {
		if f, ok := a.Message.(replica.Failure); ok {
			b.count(f.Err.Kind, 1)
		}
		b.count(fmt.Sprintf("%T", a.Message), 1)
	})
}

// write submits writes of n new keys to a partition.
func (b *bench) write(p ring.PartitionID, n int) {
	for range n {
		_, m := put(b.count("writes", 1))
		b.count(b.submit(replica.Envelope{From: self, Epoch: epoch, Partition: p, Message: m}), 1)
	}
}

// TestLimitsOfOneExecutor checks SyncsMax, MailboxMax and StepMax, and that a full executor holds up no other.
func TestLimitsOfOneExecutor(t *testing.T) {
	withPool(t, func(c *executor.Config) { c.SyncsMax, c.MailboxMax, c.StepMax, c.Readers = 2, 7, 3, 0 }, func(b *bench) {
		b.write(0, 10)
		b.Room(vnode.RoomEnough) // a step for another event takes no requests either
		b.want(prepared, 2)
		b.want(committed, 0)
		b.want(executor.ErrFull, 1)
		b.engine.gate <- struct{}{}
		b.want(committed, 1)
		b.want(prepared, 5)
		b.write(1, 1)
		b.want(prepared, 6)
		b.openGate()
		b.want(committed, 10)
		b.want(ring.MemberID{}, 0)
	})
}

// TestCloseWaitsForTheDisk closes a pool whose mailboxes hold more than a step takes.
func TestCloseWaitsForTheDisk(t *testing.T) {
	withPool(t, func(c *executor.Config) { c.SyncsMax, c.StepMax = 1, 2 }, func(b *bench) {
		b.write(0, 9)
		b.write(1, 9)
		go func() { b.count(fmt.Sprint("closed: ", b.Close()), 1) }()
		b.write(0, 1)
		b.write(1, 1)
		b.want(executor.ErrClosed, 2)
		for range 4 { // each executor has its first batch and its last
			b.want("closed: <nil>", 0)
			b.engine.gate <- struct{}{}
		}
		b.want("closed: <nil>", 1)
		b.want(committed, 18)
		for range 100 {
			b.Room(vnode.RoomNone) // does not block
		}
	})
}

// TestFailedBatch fails a batch of each executor in each way. Nothing is acknowledged from then on, and Close reports it.
func TestFailedBatch(t *testing.T) {
	for i := range 4 {
		withPool(t, nil, func(b *bench) {
			p := ring.PartitionID(i % 2)
			if i < 2 {
				b.engine.FailNextSync(errDisk)
			} else {
				b.engine.FailNextApply(errDisk)
			}
			b.write(p, 2)
			b.openGate()
			b.write(p, 1)
			b.want(committed, 0)
			b.want(replica.KindStorage, 3)
			b.want(vnode.NoticeCommitFailed, 1)
			if err := b.Close(); !errors.Is(err, errDisk) {
				b.t.Errorf("Close returns %v", err)
			}
		})
	}
}

// TestFailedLastBatch fails the batch that marks the clean stop. Close reports it.
func TestFailedLastBatch(t *testing.T) {
	withPool(t, nil, func(b *bench) {
		b.openGate()
		b.write(0, 1)
		b.engine.FailNextSync(errDisk)
		if err := b.Close(); !errors.Is(err, errDisk) {
			b.t.Errorf("Close returns %v", err)
		}
	})
}

// TestLostBatchIsNotTakenForSeen fails an Apply while an earlier batch waits for its sync. The other owners may have the
// lost write. If the vnode claimed after a restart to have seen it, they would delete it.
func TestLostBatchIsNotTakenForSeen(t *testing.T) {
	withPool(t, nil, func(b *bench) {
		b.write(0, 1)
		b.engine.FailNextApply(errDisk)
		b.write(0, 2)
		b.openGate()
		b.want(committed, 1)
		b.Close()
		next, err := executor.Open(config(b.t, 2), b.engine)
		if err != nil {
			b.t.Fatal(err)
		}
		defer next.Close()
		if seen := ask(b.t, next, 0, replica.Status{}, nil).(replica.StatusAnswer).Seen; len(seen) != 1 || seen[0].Counter != 1 {
			b.t.Errorf("the vnode has seen %v, and lost its second write", seen)
		}
	})
}

// TestRequestsWaitForInstall sends requests with a newer ring. Install releases them, and Close refuses the rest.
func TestRequestsWaitForInstall(t *testing.T) {
	withPool(t, nil, func(b *bench) {
		b.openGate()
		sender := ring.MemberID{15: 2}
		second, third := ring.Epoch{Generation: 1, Number: 2}, ring.Epoch{Generation: 1, Number: 3}
		for p, e := range []ring.Epoch{second, second, third} {
			b.count(b.submit(replica.Envelope{From: sender, Epoch: e, Partition: ring.PartitionID(p), Message: replica.Read{}}), 1)
		}
		b.want(sender, 3)
		b.want("replica.ReadAnswer", 0)
		next := b.config.Vnode.Installed
		next.Ring, _ = next.Ring.WithEpoch(second)
		b.Install(next)
		b.want("replica.ReadAnswer", 2)
		b.Close()
		b.want(replica.KindUnavailable, 1)
	})
}

// TestBusyExecutorMissesNoEvent sends more events than an executor's queue holds while that executor is blocked.
func TestBusyExecutorMissesNoEvent(t *testing.T) {
	withPool(t, nil, func(b *bench) {
		b.openGate()
		busy := make(chan struct{})
		b.count(b.Submit(replica.Envelope{}, func(replica.Envelope) { <-busy }), 1)
		synctest.Wait()
		go func() {
			for i := range 61 {
				b.Clock(time.Duration(i) * time.Minute)
			}
		}()
		synctest.Wait()
		close(busy)
		time.Sleep(time.Minute) // virtual: each step has to read the clock anew
		for i := range 2 {
			p, m := put(i)
			got := decode(b.t, ask(b.t, b.Pool, p, m, nil).(replica.Prepared).Object).Siblings[0].Time.Time()
			if want := time.Now().Add(time.Hour); !got.Equal(want) {
				b.t.Errorf("partition %d writes at %v, want %v", p, got, want)
			}
		}
		b.Room(vnode.RoomReserve)
		b.write(0, 1)
		b.write(1, 1)
		b.want(replica.KindOverloaded, 2)
	})
}

// TestExecutorsShareTheCache writes more than the cache holds, and counts the records that are read without the disk.
func TestExecutorsShareTheCache(t *testing.T) {
	const records, cached, valueBytes = 192, 64, 4000
	withPool(t, func(c *executor.Config) {
		c.Executors, c.CacheBytes, c.Vnode.InlineBytes = 4, cached*(valueBytes+500), valueBytes
	}, func(b *bench) {
		b.openGate()
		var reads []replica.Envelope
		for i := range records {
			p, m := put(i)
			m.Write.Value = make([]byte, valueBytes)
			ask(b.t, b.Pool, p, m, nil)
			reads = append(reads, replica.Envelope{Epoch: epoch, Partition: p, Message: replica.Read{Key: m.Write.Key}})
		}
		b.engine.FailReads(func([]byte) bool { return true }, errDisk)
		for _, r := range slices.Backward(reads) {
			b.count(b.submit(r), 1)
		}
		if n := b.count("replica.ReadAnswer", 0); n < cached/2 || n > cached {
			b.t.Errorf("%d records are in a cache for %d", n, cached)
		}
	})
}

// TestEveryPartitionKeepsItsActor restarts a pool with other numbers of executors.
func TestEveryPartitionKeepsItsActor(t *testing.T) {
	engine := newGated().Store
	for start, executors := range []int{3, 2, 9, 1} {
		c := config(t, uint64(start+1))
		c.Executors = executors
		pool, err := executor.Open(c, engine)
		if err != nil {
			t.Fatal(err)
		}
		for i := range partitions {
			p, m := put(start*partitions + i)
			if d := ask(t, pool, p, m, nil).(replica.Prepared).Dot; d.Counter != uint64(start+1) {
				t.Errorf("write %d of partition %d has the dot %v", start+1, p, d)
			}
		}
		if err := pool.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestSubmitRacesWithClose checks that every request is either refused by Submit or answered.
func TestSubmitRacesWithClose(t *testing.T) {
	for range 50 {
		withPool(t, func(c *executor.Config) { c.MailboxMax = 64 }, func(b *bench) {
			var clients sync.WaitGroup
			for client := range 4 {
				clients.Go(func() {
					for i := range 50 {
						if b.Submit(replica.Envelope{}, func(replica.Envelope) { b.count("unanswered", -1) }) == nil {
							b.count("unanswered", 1)
						}
						if client == 0 && i == 25 {
							b.Close()
						}
					}
				})
			}
			clients.Wait()
			b.want("unanswered", 0)
		})
	}
}

// TestOpenRefusesZeroLimits sets each limit to zero in turn.
func TestOpenRefusesZeroLimits(t *testing.T) {
	var c executor.Config
	for i, limit := range []*int{&c.Executors, &c.MailboxMax, &c.StepMax, &c.SyncsMax} {
		c = config(t, 1)
		*limit = 0
		if pool, err := executor.Open(c, newGated()); err == nil {
			t.Errorf("limit %d may be zero", i)
			pool.Close()
		}
	}
}

// TestNothingIsServedAfterALostBatch reads another key after a failed Apply, while an earlier batch waits for its sync.
// An answer would claim that the lost write was seen.
func TestNothingIsServedAfterALostBatch(t *testing.T) {
	withPool(t, nil, func(b *bench) {
		b.write(0, 1)
		b.engine.FailNextApply(errDisk)
		b.write(0, 1)
		answer := ask(b.t, b.Pool, 0, replica.Read{Key: replica.Key{Type: "default", Bucket: "b", Key: "another"}}, nil)
		if f, ok := answer.(replica.Failure); !ok || f.Err.Kind != replica.KindStorage {
			b.t.Errorf("the read is answered with %+v", answer)
		}
	})
}
