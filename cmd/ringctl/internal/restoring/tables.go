package restoring

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/bulk/records"
)

// A table is a large request with plain values of one partition, in the order of the store. If their keys
// are new, each owner ingests them as an SSTable, and so writes them only once.
const (
	tableRecords = 8000
	// tableBytes lets four tables fit into the memory that the smallest member has for writes.
	tableBytes = 7 << 19
	// tableWorkers is the callWeight of a full table.
	tableWorkers = tableBytes / batchBytes
	// tablesSince is the wire version from which members accept tables.
	tablesSince = 11
)

// callWeight returns how many workers a request occupies.
func callWeight(records, bytes int) int {
	return max(1, bytes/batchBytes, records*tableWorkers/tableRecords)
}

// chooseTables determines the bucket types whose records are sent in tables. Call it after chooseOrder.
func (r *restorer) chooseTables(ctx context.Context) error {
	isOlder := func(m *ringdv1.Member) bool { return m.State != "gone" && m.WireVersion < tablesSince }
	if slices.ContainsFunc(r.status.Members, isOlder) || r.Cluster.Workers < tableWorkers {
		return nil
	}
	list, err := r.Cluster.Client.Admin().ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	if err != nil {
		return err
	}
	r.takesTables = make(map[string]bool)
	for _, present := range list.BucketTypes {
		isInOrder := !r.isRehashed(present.Name) || r.order.WindowBytes > 0
		// Members write the keys of a type with a rate limit one by one.
		r.takesTables[present.Name] = isInOrder && isPlain(present) && present.GetRequestRate() == 0
	}
	return nil
}

// takeTable returns the next table. It requires that b.more() is true. Small partitions share one.
func (b *batcher) takeTable() (batch, error) {
	table := batch{Batch: records.Batch{Overwrite: b.overwrites(b.next)}, isTable: true}
	for b.more() && len(table.Records) < tableRecords {
		size, n := proto.Size(b.next), len(table.Records)
		if n > 0 && (table.bytes+size > tableBytes || !b.canShareBatch()) {
			break
		}
		if n >= batchRecords && b.window.groupOf(b.last) != b.window.groupOf(b.next) {
			break
		}
		table.Records = append(table.Records, b.next)
		table.bytes += size
		if err := b.advance(); err != nil {
			return batch{}, err
		}
	}
	table.read = b.position()
	return table, nil
}
