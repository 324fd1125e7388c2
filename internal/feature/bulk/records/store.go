package records

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// wholeBytesMax is the size above which a record is sent in pieces. A request has at most 32 MiB.
const wholeBytesMax = 24 << 20

// resentMax is how many records are sent again at a time. A member restores only that many records of a
// request one by one, and postpones the others.
const resentMax = 1000

// Batch holds records of one bucket type that are stored together. A record of more than a few MiB
// must be alone in its batch. The other fields are as in ringdv1.RestoreRequest.
type Batch struct {
	Records          []*ringdv1.Record
	Overwrite        bool
	Prune            *ringdv1.Prune
	IgnoreSizeLimits bool
}

// StoreResult is the result of storing a Batch.
type StoreResult struct {
	// Results are in the order of the records. Any error among them is permanent.
	Results []client.RestoreResult
	Pruned  uint64
}

// Store stores a batch. It retries the records that fail because members are down or busy. The
// retry deadline is reset whenever a record is stored.
func (c BulkClient) Store(ctx context.Context, b Batch) (StoreResult, error) {
	r := b.Records[0]
	if len(b.Records) == 1 && (len(r.Siblings) > 1 || len(r.Earlier) > 1) && proto.Size(r) > wholeBytesMax {
		return c.storePieces(ctx, b)
	}
	stored := StoreResult{Results: make([]client.RestoreResult, len(b.Records))}
	open := make([]int, len(b.Records)) // indexes of the records without a result
	for i := range open {
		open[i] = i
	}
	sentMax := len(open)
	attempt := func(ctx context.Context) error {
		sent := open[:min(len(open), sentMax)]
		results, pruned, err := c.Client.Restore(ctx, b.request(sent))
		if err != nil {
			return err
		}
		b.Prune = nil // a retry sends only the failed records, so pruning again would delete the others
		stored.Pruned += pruned
		for i, result := range results {
			stored.Results[sent[i]] = result
		}
		wereOpen := len(open)
		open = slices.DeleteFunc(open, func(i int) bool { return !retry.Transient(stored.Results[i].Err) })
		if len(open) == wereOpen {
			return results[0].Err
		}
		sentMax = resentMax
		return nil
	}
	for len(open) > 0 {
		if err := c.Retry(ctx, attempt); err != nil {
			return StoreResult{}, err
		}
	}
	return stored, nil
}

// request returns the request for the records with the given indexes.
func (b Batch) request(indexes []int) *ringdv1.RestoreRequest {
	first := b.Records[0].Key
	r := &ringdv1.RestoreRequest{
		BucketType:       first.GetBucketType(),
		Bucket:           first.GetBucket(),
		Overwrite:        b.Overwrite,
		Prune:            b.Prune,
		IgnoreSizeLimits: b.IgnoreSizeLimits,
	}
	for _, i := range indexes {
		r.Records = append(r.Records, b.Records[i])
		if !bytes.Equal(b.Records[i].Key.GetBucket(), r.Bucket) {
			r.Bucket = nil
		}
	}
	return r
}

// piecesOf splits an oversized record into one record per sibling (concurrent value). If r has at
// most one sibling, it splits r.Earlier, the values from earlier backups, instead.
func piecesOf(r *ringdv1.Record) (pieces []*ringdv1.Record, _ error) {
	if len(r.Siblings) <= 1 {
		for earlier := range slices.Chunk(r.Earlier, 1) {
			pieces = append(pieces, &ringdv1.Record{
				Key:      r.Key,
				Siblings: r.Siblings,
				Deleted:  r.Deleted,
				Earlier:  earlier,
			})
		}
		return pieces, nil
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(r)
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256(encoded)
	for sibling := range slices.Chunk(r.Siblings, 1) {
		pieces = append(pieces, &ringdv1.Record{Key: r.Key, Siblings: sibling, PieceOf: hash[:]})
	}
	return pieces, nil
}

// storePieces splits the single, oversized record of b, and stores each piece in a separate request.
func (c BulkClient) storePieces(ctx context.Context, b Batch) (StoreResult, error) {
	pieces, err := piecesOf(b.Records[0])
	if err != nil {
		return StoreResult{}, err
	}
	b.Prune = nil
	outcome := ringdv1.RestoreResponse_EXPIRED
	for _, piece := range pieces {
		b.Records = []*ringdv1.Record{piece}
		stored, err := c.Store(ctx, b)
		if err != nil || stored.Results[0].Err != nil || stored.Results[0].Outcome == ringdv1.RestoreResponse_KEPT {
			return stored, err
		}
		got := stored.Results[0].Outcome
		if got == ringdv1.RestoreResponse_DELETED || outcome == ringdv1.RestoreResponse_DELETED {
			outcome = ringdv1.RestoreResponse_DELETED
		} else {
			outcome = min(outcome, got) // the lowest outcome wins: WRITTEN < EQUAL < EXPIRED
		}
	}
	return StoreResult{Results: []client.RestoreResult{{Outcome: outcome}}}, nil
}
