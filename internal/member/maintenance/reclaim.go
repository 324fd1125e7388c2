package maintenance

import (
	"context"

	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// reclaim frees the disk space of the deleted data of partition p. It carries out an upkeep.Reclaim.
func (mr *Runner) reclaim(ctx context.Context, p ring.PartitionID) error {
	if err := reclaimDropped(ctx, mr.store, p, storage.HeldRanges(uint32(p))); err != nil {
		if ctx.Err() == nil {
			event.PartitionSpaceKept.Report(mr.log, "partition", p, "error", err)
		}
		return err
	}
	event.PartitionSpaceFreed.Report(mr.log, "partition", p)
	return nil
}

// reclaimBucket frees the disk space that a dropped bucket or a deleted bucket type used in one
// partition.
func (mr *Runner) reclaimBucket(ctx context.Context, do upkeep.ReclaimBucket) error {
	ranges := storage.TypeRanges(uint32(do.Partition), []byte(do.Bucket.Type))
	t, exists := mr.node.State().BucketType(do.Bucket.Type)
	if exists {
		ranges = storage.BucketRanges(uint32(do.Partition), t.Name, do.Bucket.Bucket, t.Indexes.Names())
	}
	if do.WithIndexes {
		ranges = append(ranges, memberIndexRanges(t, do.Bucket)...)
	}
	err := reclaimDropped(ctx, mr.store, do.Partition, ranges)
	if err != nil && ctx.Err() == nil {
		event.ReclaimFailed.Report(mr.log, "partition", do.Partition, "error", err)
	}
	return err
}

// memberIndexRanges returns the ranges of a bucket of type t in the member-wide indexes, or that of the
// whole type if k names no bucket.
func memberIndexRanges(t replica.BucketType, k replica.Key) (ranges []storage.Range) {
	if k.Bucket == "" {
		return []storage.Range{storage.MemberIndexRange(k.Type)}
	}
	if t.Ordered {
		ranges = append(ranges, storage.MemberIndexRange(k.Type, "", k.Bucket))
	}
	for _, index := range t.Indexes.Names() {
		ranges = append(ranges, storage.MemberIndexRange(k.Type, index, k.Bucket))
	}
	return ranges
}

// reclaimDropped frees the disk space of the given ranges of partition p.
//
// The vnode's key log and checkpoint shrink with its keys. Their space is freed too, but only if it
// exceeds that of the remaining objects, so that a small drop does not rewrite a large key log.
func reclaimDropped(ctx context.Context, store Storage, p ring.PartitionID, dropped []storage.Range) error {
	for _, r := range dropped {
		if err := store.Reclaim(ctx, r.Lower, r.Upper); err != nil {
			return err
		}
	}
	objectBytes, err := store.EstimateBytes(storage.DataRange(uint32(p)))
	if err != nil {
		return err
	}
	for _, r := range storage.PartitionMetaRanges(uint32(p)) {
		metaBytes, err := store.EstimateBytes(r.Lower, r.Upper)
		if err != nil {
			return err
		}
		if metaBytes <= objectBytes {
			continue
		}
		if err := store.Reclaim(ctx, r.Lower, r.Upper); err != nil {
			return err
		}
	}
	return nil
}
