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

// A backup is in the order of the partitions of its own cluster. Another cluster spreads the same keys in another way. So
// several batches of plain values are joined to a round, which is then cut into calls by the partitions of the new cluster.

const (
	// roundBytes is the size at which a round takes no further batch.
	roundBytes = 4 << 20
	// callRecordsMin is the number of records at which a call of a round begins no further partition. That partition may have
	// other owners.
	callRecordsMin = 32
)

// takeRound returns the next batch, joined with those after it if that pays. There must be more records.
func (b *batcher) takeRound() (batch, error) {
	round, err := b.take()
	if err != nil {
		return batch{}, err
	}
	t, wanted := b.types[b.last.Key.BucketType], records.Gather(b.taken)
	if wanted < records.GatherMin || t.Strict || t.Data != ringdv1.DataKind_DATA_KIND_NONE {
		wanted = 0
	}
	for len(round.Records) < wanted && round.bytes < roundBytes && b.more() && b.next.Key.BucketType == t.Name {
		next, err := b.take()
		if err != nil {
			return batch{}, err
		}
		round.Records, round.read, round.bytes = append(round.Records, next.Records...), next.read, round.bytes+next.bytes
		round.Prune = nil // plain values have nothing to prune
	}
	b.taken += len(round.Records)
	return round, nil
}

// hasRoom reports whether another round may begin beside those that were sent. A second round always may, if there is a second
// worker, so that the workers don't wait while it is read.
func (r *run) hasRoom(sent []*sentBatch) bool {
	batches := 0
	for _, s := range sent {
		batches += max(1, len(s.Records)/batchRecords, s.bytes/batchBytes)
	}
	return batches < r.Cluster.Workers || len(sent) < min(2, r.Cluster.Workers)
}

// store stores a round. Each of its calls takes a place in calls. After an error, it begins no further call.
func (r *run) store(ctx context.Context, round records.Batch, calls chan struct{}) (records.Stored, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	stored := records.Stored{Results: make([]client.RestoreResult, len(round.Records))}
	var running sync.WaitGroup
	var pruned atomic.Uint64
	for _, indexes := range r.cut(round.Records) {
		call := records.Batch{Overwrite: round.Overwrite, Prune: round.Prune, Records: make([]*ringdv1.Record, len(indexes))}
		for i, j := range indexes {
			call.Records[i] = round.Records[j]
		}
		if calls <- struct{}{}; ctx.Err() != nil {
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

// cut returns the indexes of the records of each call of a round. No call is larger than a batch.
func (r *run) cut(round []*ringdv1.Record) (calls [][]int) {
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
			calls, begin, size = append(calls, indexes[begin:n]), n, 0
		}
		size += bytes
	}
	return append(calls, indexes[begin:])
}
