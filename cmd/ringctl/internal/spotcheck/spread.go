package spotcheck

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

const (
	// spreadSamples is the size of the spread. It nearly always shows the loss of a sixth of the keys.
	spreadSamples = 64
	// spreadMissingMax is how many keys of the spread clients may delete without raising a doubt.
	spreadMissingMax = 2
)

// spreadKey is a key of the spread: a sample of all keys of a job, wherever they are in its input. The
// spread has the keys with the lowest ranks, in ascending order.
type spreadKey struct {
	sampledKey
	BucketType string `json:"bucket_type"`
	Bucket     []byte `json:"bucket"`
	// Rank is a hash of the key.
	Rank uint64 `json:"rank"`
}

// AddToSpread is like Add, and also lets Doubts notice that a part of a bucket is gone. Clients that delete
// keys raise that doubt too, so it does not suit a job that starts over without asking.
func (e *Evidence) AddToSpread(k *ringdv1.Key, expiry int64) {
	e.Add(k, expiry)
	hash := sha256.Sum256(slices.Concat([]byte(k.BucketType), k.Bucket, k.Key))
	rank := binary.BigEndian.Uint64(hash[:])
	e.mu.Lock()
	defer e.mu.Unlock()
	i, isKnown := slices.BinarySearchFunc(e.mu.Spread, rank, func(s spreadKey, rank uint64) int { return cmp.Compare(s.Rank, rank) })
	if isKnown || i >= spreadSamples {
		return
	}
	added := spreadKey{sampledKey{bytes.Clone(k.Key), expiry}, k.BucketType, bytes.Clone(k.Bucket), rank}
	e.mu.Spread = slices.Insert(e.mu.Spread, i, added)
	e.mu.Spread = e.mu.Spread[:min(len(e.mu.Spread), spreadSamples)]
}

// spreadDoubts reads the keys of the spread, and returns a doubt if too many are gone.
func (e *Evidence) spreadDoubts(ctx context.Context, cluster records.BulkClient) ([]Doubt, error) {
	var checks []*bucketCheck
	e.mu.Lock()
	for _, s := range e.mu.Spread {
		checks = append(checks, &bucketCheck{bucketType: s.BucketType, bucket: string(s.Bucket), samples: []sampledKey{s.sampledKey}})
	}
	e.mu.Unlock()
	if len(checks) == 0 {
		return nil, nil
	}
	if err := runChecks(ctx, cluster, checks); err != nil {
		return nil, err
	}
	missing := 0
	for _, c := range checks {
		missing += c.missing
	}
	if missing <= spreadMissingMax {
		return nil, nil
	}
	return []Doubt{{Reason: fmt.Sprintf("%d of %d sampled keys of the earlier run are gone", missing, len(checks))}}, nil
}
