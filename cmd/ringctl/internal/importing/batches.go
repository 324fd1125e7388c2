package importing

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// batchedBytesMax is the size of the largest value that is batched. Larger values fill network
// frames without batching.
const batchedBytesMax = 4 << 10

// batcher stores the items that need only a single put. It sorts the queued items by partition, and
// sends them in batches. It never waits for a batch to fill, so a slow source adds no latency.
//
// An item that must be retried is handed to the import's workers, which write items one at a time.
// Later items with the same key also go to the workers.
type batcher struct {
	*importer
	window  *inFlightLimiter
	workers chan<- Item
	waiting chan batchItem
	running sync.WaitGroup

	// These fields are used only by batcher.take.
	offered int
	last    destination // cached destination; b.names holds its bucket type and bucket
	names   [2]string
}

// batchItem is an item that waits for its batch.
type batchItem struct {
	*Item
	to        destination
	partition int
}

// startBatches starts the goroutine that sends batches. The caller must call batcher.finish.
func (im *importer) startBatches(w *inFlightLimiter, workers chan<- Item) *batcher {
	b := &batcher{importer: im, window: w, workers: workers, waiting: make(chan batchItem, records.GatherMax)}
	b.running.Go(b.gather)
	return b
}

// finish waits until every accepted item has a result, or has been handed to the workers.
func (b *batcher) finish() {
	close(b.waiting)
	b.running.Wait()
}

// take queues an item for a batch if it is eligible, and reports whether it did. The first items of
// a run are not batched. Nothing is batched if --workers is below the batch size.
func (b *batcher) take(item Item) bool {
	e := &item.Entry
	b.offered++
	if records.Gather(b.offered) < records.GatherMin || b.config.Cluster.Workers < windowMin || b.config.Overwrite {
		return false
	}
	if item.Err != nil || len(e.Values) != 1 || len(e.Values[0].Data) > batchedBytesMax ||
		e.Values[0].Expiry.Past(time.Now()) {
		return false
	}
	if names := [...]string{e.BucketType, e.Bucket}; b.last.bucket == nil || names != b.names {
		d, err := b.destinationOf(*e)
		if err != nil {
			return false
		}
		b.last = d
		b.names = names
	}
	if t := b.last.bucketType; t.Strict || t.GetRequestRate() > 0 || b.last.expiresByDefault(e.Values[0]) {
		return false
	}
	b.waiting <- batchItem{&item, b.last, b.last.bucket.Partition(e.Key)}
	return true
}

// gather repeatedly takes the items queued in b.waiting, sorts them by bucket and partition, and
// sends them in batches. It returns when the channel is closed.
func (b *batcher) gather() {
	gathered := 0
	for first := range b.waiting {
		round := make([]batchItem, 1+min(len(b.waiting), max(records.Gather(gathered), records.GatherMin)))
		round[0] = first
		for i := 1; i < len(round); i++ {
			round[i] = <-b.waiting
		}
		gathered += len(round)
		slices.SortFunc(round, func(x, y batchItem) int {
			return cmp.Or(compareBuckets(x, y), x.partition-y.partition, cmp.Compare(x.Number, y.Number))
		})
		for len(round) > 0 {
			batch := round[:batchLength(round)]
			round = round[len(batch):]
			b.window.acquire(len(batch))
			b.running.Go(func() { b.send(batch) })
		}
	}
}

func compareBuckets(x, y batchItem) int {
	if x.to.bucket == y.to.bucket {
		return 0
	}
	return cmp.Or(strings.Compare(x.to.bucket.Type(), y.to.bucket.Type()),
		strings.Compare(x.to.bucket.Name(), y.to.bucket.Name()))
}

// batchLength returns how many of the sorted items go into the next batch. A batch holds items of
// one bucket. Once half full, it ends at the next partition boundary.
func batchLength(items []batchItem) int {
	n := 1
	for ; n < min(len(items), windowMin) && compareBuckets(items[0], items[n]) == 0; n++ {
		if n >= windowMin/2 && items[n].partition != items[n-1].partition {
			break
		}
	}
	return n
}

// send stores a batch, for which the caller has acquired permits from b.window. It then zeroes the
// batch, whose backing array is shared with other batches, so that the values can be garbage
// collected.
func (b *batcher) send(batch []batchItem) {
	defer clear(batch)
	began := time.Now()
	sent, existing := batch, []batchItem(nil)
	if b.ctx.Err() == nil && batch[0].to.protectsNewest() {
		sent, existing = b.splitByAbsence(batch)
	}
	var results []client.PutResult
	if b.ctx.Err() == nil && len(sent) > 0 {
		results = b.put(sent)
	}
	b.window.release(len(batch), time.Since(began))
	for _, item := range existing {
		b.workers <- *item.Item
	}
	for i, item := range sent {
		if results == nil || retry.Transient(results[i].Err) {
			if results != nil {
				item.unsure = unsureID(results[i].Err)
			}
			b.workers <- *item.Item
			continue
		}
		if results[i].Err == nil {
			item.to.supersede(item.Entry)
		}
		if results[i].Written.SiblingCount > 1 {
			b.countSibling()
		}
		b.end(*item.Item, len(item.Entry.Values[0].Data), results[i].Err)
		if next, ok := b.order.next(item.Entry.ID()); ok {
			b.workers <- next
		}
	}
}

// splitByAbsence reads the keys of a batch, and separates the items whose keys are known to have no value.
func (b *batcher) splitByAbsence(batch []batchItem) (absent, others []batchItem) {
	keys := make([]string, len(batch))
	for i, item := range batch {
		keys[i] = item.Entry.Key
	}
	for i, result := range batch[0].to.bucket.BatchGet(b.ctx, keys, b.quorumRead(client.Head())...) {
		if errors.Is(result.Err, client.ErrNotFound) {
			absent = append(absent, batch[i])
		} else {
			others = append(others, batch[i])
		}
	}
	return absent, others
}

// unsureID returns the request id of a write that has failed with err and may still be applied.
// Otherwise it returns zero.
func unsureID(err error) client.RequestID {
	if e, ok := errors.AsType[*client.Error](err); ok && e.MaybeApplied {
		return e.RequestID
	}
	return client.RequestID{}
}

// put makes one attempt to write each item. The attempt runs to completion even if the import is
// stopped.
func (b *batcher) put(batch []batchItem) []client.PutResult {
	bucket, puts := batch[0].to.bucket, make([]client.PutItem, len(batch))
	for i, item := range batch {
		key, v := item.Entry.Key, item.Entry.Values[0]
		var id client.RequestID
		if item.to.replacesValues() {
			id = client.NewRequestID()
		} else {
			id = requestID(bucket, key, v, 0, nil)
		}
		puts[i] = client.PutItem{Key: key, Value: v.Data, Options: optionsOf(v, id)}
	}
	return bucket.BatchPut(context.WithoutCancel(b.ctx), puts, b.config.Options...)
}
