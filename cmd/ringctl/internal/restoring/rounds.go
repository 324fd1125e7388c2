package restoring

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/bulk/records"
)

// A backup is ordered by the partitions of its source cluster, but another cluster hashes the keys
// differently. So several batches of plain values are combined into a round, which is then split
// into calls by the partitions of the target cluster.

const (
	// roundBytes is the size limit of a round, a group of batches whose records are regrouped by
	// partition.
	roundBytes = 4 << 20
	// callRecordsMin is the target size of a restore request. Once it has this many records, the
	// request ends at the next partition boundary, because the next partition may have other owners.
	callRecordsMin = 32
)

// takeRound returns the next batch, combined with the following batches if regrouping them by
// partition is worthwhile. It requires that b.more() is true.
func (b *batcher) takeRound() (batch, error) {
	round, err := b.take()
	if err != nil {
		return batch{}, err
	}
	t, wanted := b.types[b.last.Key.BucketType], records.Gather(b.taken)
	if wanted < records.GatherMin || t.Strict || t.Data != ringdv1.DataKind_DATA_KIND_NONE {
		wanted = 0
	}
	for len(round.Records) < wanted && round.bytes < roundBytes && b.more() && b.canShareBatch() {
		next, err := b.take()
		if err != nil {
			return batch{}, err
		}
		round.Records = append(round.Records, next.Records...)
		round.read = next.read
		round.bytes += next.bytes
		round.Prune = nil // only plain values are combined, and they have no stale set or map entries to prune
	}
	b.taken += len(round.Records)
	return round, nil
}

// canStartRound reports whether another round (a group of batches) may be sent while the given
// rounds are in flight. With two or more workers, a second round is always allowed, so that the
// workers don't idle while the next round is read.
func (r *restorer) canStartRound(sent []*inFlightBatch) bool {
	batches := 0
	for _, s := range sent {
		batches += max(1, len(s.Records)/batchRecords, s.bytes/batchBytes)
	}
	return batches < r.Cluster.Workers || len(sent) < min(2, r.Cluster.Workers)
}

// store writes the given records in concurrent requests. The channel is a semaphore that limits the
// requests in flight. After an error, no further requests are started.
func (r *restorer) store(ctx context.Context, round records.Batch, calls chan struct{}) (records.StoreResult, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	stored := records.StoreResult{Results: make([]client.RestoreResult, len(round.Records))}
	var running sync.WaitGroup
	var pruned atomic.Uint64
	for _, indexes := range r.cut(round.Records) {
		call := records.Batch{
			Overwrite:        round.Overwrite,
			Prune:            round.Prune,
			Records:          make([]*ringdv1.Record, len(indexes)),
			IgnoreSizeLimits: !r.EnforceLimits,
		}
		for i, j := range indexes {
			call.Records[i] = round.Records[j]
		}
		calls <- struct{}{}
		if ctx.Err() != nil {
			<-calls
			break
		}
		running.Go(func() {
			defer func() { <-calls }()
			out, err := r.Cluster.Store(ctx, call)
			if err != nil {
				fail(err)
			}
			for i, result := range out.Results {
				stored.Results[indexes[i]] = result
			}
			pruned.Add(out.Pruned)
		})
	}
	running.Wait()
	stored.Pruned = pruned.Load()
	return stored, context.Cause(ctx)
}

// cut splits the given records into requests of at most one batch each, and returns the record
// indexes for each request.
func (r *restorer) cut(round []*ringdv1.Record) (calls [][]int) {
	indexes, partitions := make([]int, len(round)), make([]int, len(round))
	for i := range indexes {
		indexes[i] = i
	}
	if len(round) > batchRecords {
		var bucket *client.Bucket
		for i, record := range round {
			if k := record.Key; bucket == nil || bucket.Name() != string(k.Bucket) {
				bucket = r.Cluster.Client.BucketType(k.BucketType).Bucket(string(k.Bucket))
			}
			partitions[i] = bucket.Partition(string(record.Key.Key))
		}
		slices.SortFunc(indexes, func(i, j int) int { return cmp.Or(partitions[i]-partitions[j], i-j) })
	}
	begin, size := 0, 0
	for n, i := range indexes {
		bytes := proto.Size(round[i])
		isNextPartition := n-begin >= callRecordsMin && partitions[i] != partitions[indexes[n-1]]
		if n > begin && (n-begin == batchRecords || size+bytes > batchBytes || isNextPartition) {
			calls = append(calls, indexes[begin:n])
			begin = n
			size = 0
		}
		size += bytes
	}
	return append(calls, indexes[begin:])
}
