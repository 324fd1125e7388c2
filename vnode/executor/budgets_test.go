package executor_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/executor"
)

// withOneSlot configures four executors at a member that owns only partition 0.
func withOneSlot(t *testing.T, start uint64) executor.Config {
	slots := slices.Repeat([][]ring.MemberID{{{15: 2}}}, partitions)
	slots[0] = []ring.MemberID{self}
	r, err := ring.New(ring.Config{Seed: 1, Partitions: partitions, Replicas: 1})
	if err == nil {
		r, err = r.WithSlots(epoch, slots)
	}
	if err != nil {
		t.Fatal(err)
	}
	c := config(t, start)
	c.Executors = 4
	c.Vnode.Ring = r
	return c
}

func openPool(t *testing.T, c executor.Config, engine storage.Engine) *executor.Pool {
	pool, err := executor.Open(c, engine)
	if err != nil {
		t.Fatal(err)
	}
	return pool
}

func TestCacheFollowsTheSlots(t *testing.T) {
	const limit, valueBytes = 1 << 20, 4000
	c := withOneSlot(t, 1)
	c.CacheBytes = limit
	c.Vnode.InlineBytes = valueBytes
	store := simstore.New()
	defer store.Close()
	pool := openPool(t, c, store)
	defer pool.Close()
	written := 0
	fill := func() {
		for range limit / valueBytes {
			_, m := put(written)
			m.Write.Value = make([]byte, valueBytes)
			ask(t, pool, 0, m, nil)
			written++
		}
		if bytes := pool.Usage().Cache.Bytes; bytes < limit/2 || bytes > limit {
			t.Fatalf("the cache holds %d of %d bytes", bytes, limit)
		}
	}
	fill()
	receiving := c.Vnode.Installed
	receiving.Moves = map[ring.PartitionID]replica.Move{1: {Number: 1, Partition: 1, To: self}}
	pool.Install(receiving)
	wait.Until(t, "the first slot has given up half of the cache", func() bool { return pool.Usage().Cache.Bytes < limit/2 })
	if pool.Usage().Cache.Bytes < limit/4 {
		t.Error("the cache was emptied")
	}
	pool.Install(c.Vnode.Installed)
	fill()
}

func TestOneExecutorMayKeepAllHints(t *testing.T) {
	const limit, valueBytes = 40 << 10, 1 << 10
	store := simstore.New()
	defer store.Close()
	kept := 0
	// After the restart, the hints go to another executor.
	for _, p := range []ring.PartitionID{1, 2} {
		c := withOneSlot(t, uint64(p))
		c.Vnode.HintBytesMax = limit
		pool := openPool(t, c, store)
		send := func(p ring.PartitionID, m replica.Message) replica.Message {
			answer := make(chan replica.Message, 1)
			env := replica.Envelope{From: self, To: self, Epoch: epoch, Partition: p, Fallback: true, Message: m}
			if err := pool.Submit(env, func(a replica.Envelope) { answer <- a.Message }); err != nil {
				t.Fatal(err)
			}
			return <-answer
		}
		send(1, replica.HintCount{}) // as hinted handoff does for each partition
		for i := range limit / valueBytes {
			o := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{
				Dot: causal.Dot{Actor: 9, Counter: uint64(i + 1)}, Value: make([]byte, valueBytes), ValueSize: valueBytes,
			})
			key := replica.Key{Type: "default", Bucket: "b", Key: fmt.Sprint(i)}
			if _, ok := send(p, replica.Store{Key: key, Object: causal.AppendObject(nil, o)}).(replica.StoreAnswer); ok {
				kept++
			}
		}
		if err := pool.Close(); err != nil || kept*valueBytes < limit*3/4 || kept*valueBytes > limit {
			t.Fatalf("%d hints of %d bytes are kept, with a limit of %d: %v", kept, valueBytes, limit, err)
		}
	}
}
