package restoring

import (
	"context"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// A table is a large request with plain values of one partition, in the order of the store. If their keys
// are new, each owner ingests them as an SSTable, and so writes them only once.
const (
	tableRecords = 8000
	// tableBytes lets four tables fit into the memory that the smallest member has for writes.
	tableBytes = 7 << 19
	// tableWorkers is the callWeight of a full table.
	tableWorkers = tableBytes / batchBytes
)

// callWeight returns how many workers a request occupies.
func callWeight(records, bytes int) int {
	return max(1, bytes/batchBytes, records*tableWorkers/tableRecords)
}

// chooseTables determines the bucket types whose records are sent in tables. Call it after chooseOrder.
func (r *restorer) chooseTables(ctx context.Context) error {
	if r.Cluster.Workers < tableWorkers {
		return nil
	}
	list, err := r.Cluster.Client.Admin().ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	if err != nil {
		return err
	}
	r.takesTables = make(map[string]bool)
	for _, present := range list.BucketTypes {
		isInOrder := !r.isRehashed(present.Name) || r.order.WindowBytes > 0
		// Members write the keys of a type with a rate limit one by one, and those with indexes in small bundles.
		isIngested := isPlain(present) && present.GetRequestRate() == 0 && len(present.Indexes) == 0
		r.takesTables[present.Name] = isInOrder && isIngested
	}
	return nil
}

// tablesAtOnce returns how many full tables the workers send at a time.
func (r *restorer) tablesAtOnce() int { return max(1, r.Cluster.Workers/tableWorkers) }

// tableSize counts the records of one partition's table, and their bytes.
type tableSize struct{ records, bytes int }

// takeTables returns the next table, or one for each of the partitions whose records are sorted together.
// They end when one of them is full, or when all are as large as tablesMax full ones. It requires that
// b.more() is true. Small partitions share a table.
func (b *batcher) takeTables(tablesMax int) (batch, error) {
	table := batch{Batch: records.Batch{Overwrite: b.overwrites(b.next)}, isTable: true}
	sizes := make(map[uint32]tableSize)
	for b.more() && len(table.Records) < tablesMax*tableRecords {
		size, n := proto.Size(b.next), len(table.Records)
		partition := b.window.partitionOf(b.next)
		own := sizes[partition]
		isFull := own.records == tableRecords || own.bytes+size > tableBytes || table.bytes+size > tablesMax*tableBytes
		if n > 0 && (isFull || !b.canShareBatch()) {
			break
		}
		if n >= batchRecords && b.window.partitionSetOf(b.last) != b.window.partitionSetOf(b.next) {
			break
		}
		table.Records = append(table.Records, b.next)
		table.bytes += size
		sizes[partition] = tableSize{own.records + 1, own.bytes + size}
		if err := b.advance(); err != nil {
			return batch{}, err
		}
	}
	table.read = b.position()
	return table, nil
}
