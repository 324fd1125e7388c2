package data

import (
	"fmt"
	"sync"
	"testing"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/vnode"
)

func TestBlockCacheGetsTheMemoryThatRecordsLeave(t *testing.T) {
	budget := memory.Budget{Total: memory.Min, Store: 1 << 20, Memtable: 128 << 10, Records: 4 << 20}
	if memory.ForBlocks(budget.Records) == 0 {
		t.Skip("with cgo, the block cache has a fixed size")
	}
	node, dir := nodetest.Idle(t)
	d, err := Open(t.Context(), Config{
		Dir: dir, Node: node, Memory: budget, Notice: func(vnode.Notice) {}, Metrics: metrics.NewSet(), Logger: discard,
	})
	must(t, err)
	var running sync.WaitGroup
	running.Go(func() { d.Run(t.Context(), nil) })
	t.Cleanup(func() {
		running.Wait()
		must(t, d.Vnodes().Close())
		must(t, d.Close())
	})
	d.Follow(node.State()) // executors report their usage after a step
	for i := range 600 {
		setRecord(t, d.Engine(), fmt.Appendf(nil, "x%03d", i), make([]byte, 10_000))
	}
	wait.Until(t, "the block cache to grow", func() bool {
		must(t, d.Engine().Scan([]byte("x"), []byte("y"), func(_, _ []byte) bool { return true }))
		return d.Engine().Metrics().CacheBytes > budget.Store+budget.Records/4
	})
	if size := d.Engine().Metrics().CacheBytes; size > budget.Store+budget.Records {
		t.Errorf("the block cache has %d bytes", size)
	}
}
