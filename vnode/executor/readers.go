package executor

import (
	"golang.org/x/sync/semaphore"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// fetchClass identifies a queue of fetches. Each queue has its own readers, so that short reads don't
// wait behind long ones.
type fetchClass int

const (
	recordFetch fetchClass = iota
	mediumValueFetch
	largeValueFetch
	scanFetch
	bulkFetch
	backgroundFetch
	fetchClassCount
)

// mediumBytesMax is the largest value size for which disk latency, rather than throughput,
// dominates a read.
const mediumBytesMax = 256 << 10

// backgroundReaders is the number of goroutines per executor that read the data of moving replica
// slots. One computes while the other waits for the disk. More would take CPU time from clients.
// All other queues have Config.Readers goroutines.
const backgroundReaders = 2

// fetchedMax bounds the fetches that are done and wait for the executor, and so the memory that they hold.
const fetchedMax = 64

func classOf(f *vnode.Fetch) fetchClass {
	switch {
	case f.IsBackground:
		return backgroundFetch
	case f.ValueBytes > mediumBytesMax:
		return largeValueFetch
	case f.IsBulk:
		return bulkFetch
	case f.IsScan:
		return scanFetch
	case f.IsLarge:
		return mediumValueFetch
	default:
		return recordFetch
	}
}

// startReaders starts the goroutines that read the disk for the state machine.
func (r *runner) startReaders(fetchesMax int) {
	r.largeBytes = semaphore.NewWeighted(r.largeBytesMax())
	for l := range fetchClassCount {
		r.fetchQueues[l] = make(chan *vnode.Fetch, fetchesMax)
		readers := r.config.Readers
		if l == backgroundFetch {
			readers = min(readers, backgroundReaders)
		}
		for range readers {
			r.running.Go(func() { r.read(l) })
		}
	}
}

// largeBytesMax returns the limit on the total size of large values that are being read, or that
// the executor has yet to consume. It grows with the member's memory.
func (r *runner) largeBytesMax() int64 {
	const least = 4 << 20
	return int64(max(least, r.config.CacheBytes/r.config.Executors/4))
}

// fetch queues f for a reader goroutine. It never blocks, because each queue can hold the maximum
// number of fetches in flight.
func (r *runner) fetch(f *vnode.Fetch) { r.fetchQueues[classOf(f)] <- f }

// read runs the fetches in queue l until the queue or r is closed. It may abandon fetches at
// shutdown, because the state machine needs none to stop.
func (r *runner) read(l fetchClass) {
	var engine storage.Reader = r.engine
	if l == backgroundFetch && r.config.Yield != nil {
		engine = yieldingReader{engine: r.engine, yield: r.config.Yield}
	}
	for f := range r.fetchQueues[l] {
		if l == largeValueFetch && r.largeBytes.Acquire(r.closing, r.weightOf(f)) != nil {
			return
		}
		if f.Deadline.IsZero() || clock.Now().Before(f.Deadline) {
			f.Run(engine)
		}
		select {
		case r.fetched <- f:
		case <-r.closing.Done():
			return
		}
	}
}

// weightOf returns how many bytes f acquires from the semaphore r.largeBytes. The result is capped
// at half the limit, so that two values of any size can be read concurrently.
func (r *runner) weightOf(f *vnode.Fetch) int64 { return min(int64(f.ValueBytes), r.largeBytesMax()/2) }

// releaseLarge releases the memory budget of the large values among events, once a step has
// consumed them.
func (r *runner) releaseLarge(events []vnode.Event) {
	for _, e := range events {
		if f, ok := e.(*vnode.Fetch); ok && classOf(f) == largeValueFetch {
			r.largeBytes.Release(r.weightOf(f))
		}
	}
}
