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
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// A backup is ordered by the partitions of its source cluster, but another cluster hashes the keys
// differently. So several batches of plain values are combined into a round, which is then split
// into calls by the partitions of the target cluster.

const (
	// roundBytes is the size limit of a round, a run of batches whose records are regrouped by
	// partition.
	roundBytes = 4 << 20
	// callRecordsMin is the target size of a restore request. Once it has this many records, the
	// request ends at the next partition boundary, because the next partition may have other owners.
	callRecordsMin = 32
)

// takeRound returns the next tables, or the next batch, combined with the following batches if regrouping
// them by partition is worthwhile. It requires that b.more() is true.
func (s *segmentSender) takeRound(b *batcher) (batch, error) {
	if s.takesTables[b.next.Key.BucketType] {
		return b.takeTables(s.tablesAtOnce())
	}
	round, err := b.take()
	if err != nil {
		return batch{}, err
	}
	wanted := records.Gather(int(s.taken.Load()))
	if wanted < records.GatherMin || !isPlain(b.types[b.last.Key.BucketType]) {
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
	s.taken.Add(int64(len(round.Records)))
	return round, nil
}

// canStartRound reports whether a segment may send another round (a run of batches) while the given
// rounds are in flight. With two or more workers, a second round is always allowed, so that the
// workers don't idle while the next round is read.
func (s *segmentSender) canStartRound(sent []*inFlightBatch) bool {
	batches := 0
	for _, b := range sent {
		if b.isTable {
			batches += callWeight(len(b.Records), b.bytes)
		} else {
			batches += max(1, len(b.Records)/batchRecords, b.bytes/batchBytes)
		}
	}
	return batches*int(s.running.Load()) < s.Cluster.Workers || len(sent) < min(2, s.Cluster.Workers)
}

// store writes the given records in concurrent requests. After an error, no further requests are started.
func (s *segmentSender) store(ctx context.Context, round batch) (records.StoreResult, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	stored := records.StoreResult{Results: make([]client.RestoreResult, len(round.Records))}
	var running sync.WaitGroup
	var pruned atomic.Uint64
	for _, c := range s.cut(round) {
		indexes := c.indexes
		call := records.Batch{
			Overwrite:        round.Overwrite,
			Prune:            round.Prune,
			Records:          make([]*ringdv1.Record, len(indexes)),
			IgnoreSizeLimits: !s.EnforceLimits,
		}
		for i, j := range indexes {
			call.Records[i] = round.Records[j]
		}
		release := s.workers.occupy(callWeight(len(indexes), c.bytes))
		if ctx.Err() != nil {
			release()
			break
		}
		running.Go(func() {
			defer release()
			out, err := s.Cluster.Store(ctx, call)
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

// callRecords are the records of one request: their indexes in a round, and their size.
type callRecords struct {
	indexes []int
	bytes   int
}

// cut splits a round into requests of at most one batch or one table each.
func (r *restorer) cut(b batch) (calls []callRecords) {
	round, recordsMax, bytesMax := b.Records, batchRecords, batchBytes
	if b.isTable {
		recordsMax, bytesMax = tableRecords, tableBytes
	}
	indexes, partitions := make([]int, len(round)), make([]int, len(round))
	for i := range indexes {
		indexes[i] = i
	}
	if len(round) > batchRecords {
		target := r.targets[round[0].Key.BucketType]
		for i, record := range round {
			partitions[i] = int(target.Partition(string(record.Key.Bucket), string(record.Key.Key)))
		}
		slices.SortFunc(indexes, func(i, j int) int { return cmp.Or(partitions[i]-partitions[j], i-j) })
	}
	begin, size := 0, 0
	for n, i := range indexes {
		bytes := proto.Size(round[i])
		isNextPartition := n-begin >= callRecordsMin && partitions[i] != partitions[indexes[n-1]]
		if n > begin && (n-begin == recordsMax || size+bytes > bytesMax || isNextPartition) {
			calls = append(calls, callRecords{indexes[begin:n], size})
			begin = n
			size = 0
		}
		size += bytes
	}
	return append(calls, callRecords{indexes[begin:], size})
}
