package spotcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

const (
	// readsInFlight is how many buckets are checked at a time.
	readsInFlight = 16
	// ClockSkew is how long before its expiry a key may be gone, because the members have other clocks.
	ClockSkew = 5 * time.Second
)

// Gap is a bucket that has lost most of its samples.
type Gap struct {
	BucketType, Bucket string
	// IsFew is true if only one or two keys are known to be gone, as is usual if clients delete keys.
	IsFew bool
}

func (g Gap) String() string {
	return fmt.Sprintf("bucket %s of type %s", printing.Short(g.Bucket), g.BucketType)
}

// Findings is the result of reading the samples. Both lists are sorted.
type Findings struct {
	Gaps []Gap
	// Unchecked has the bucket types in which some bucket has no samples, or none that may be read.
	Unchecked []string
}

// addGap adds a gap, or merges it with the last one if that is of the same bucket.
func (f *Findings) addGap(gap Gap) {
	if n := len(f.Gaps); n > 0 && f.Gaps[n-1].BucketType == gap.BucketType && f.Gaps[n-1].Bucket == gap.Bucket {
		f.Gaps[n-1].IsFew = f.Gaps[n-1].IsFew && gap.IsFew
		return
	}
	f.Gaps = append(f.Gaps, gap)
}

// bucketCheck is the reading of one bucket's samples.
type bucketCheck struct {
	bucketType, bucket string
	samples            []sampledKey
	// present and missing count the samples that have not expired.
	present, missing int
	isRefused        bool
}

// CheckKeys reads the samples at a majority of their owners.
func (e *Evidence) CheckKeys(ctx context.Context, cluster records.BulkClient) (Findings, error) {
	checks, partial := e.bucketChecks()
	if err := runChecks(ctx, cluster, checks); err != nil {
		return Findings{}, fmt.Errorf("checking the keys that were written: %w", err)
	}
	found := Findings{Unchecked: partial}
	for _, c := range checks {
		switch {
		case c.isRefused:
			found.Unchecked = append(found.Unchecked, c.bucketType)
		case c.missing > 0 && c.missing >= c.present:
			found.addGap(Gap{c.bucketType, c.bucket, c.missing <= bucketSamples/2})
		}
	}
	slices.Sort(found.Unchecked)
	found.Unchecked = slices.Compact(found.Unchecked)
	return found, nil
}

// bucketChecks returns a sorted copy of all samples, and the bucket types that lack some.
func (e *Evidence) bucketChecks() (checks []*bucketCheck, partial []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for name, t := range e.mu.Types {
		if t.IsPartial {
			partial = append(partial, name)
		}
		for _, buckets := range []map[bucketName][]sampledKey{t.Buckets, t.First} {
			for bucket, samples := range buckets {
				checks = append(checks, &bucketCheck{bucketType: name, bucket: bucket.name, samples: slices.Clone(samples)})
			}
		}
	}
	slices.SortFunc(checks, func(a, b *bucketCheck) int {
		return cmp.Or(cmp.Compare(a.bucketType, b.bucketType), cmp.Compare(a.bucket, b.bucket))
	})
	return checks, partial
}

// bucketTypes returns the cluster's bucket types, by name.
func bucketTypes(ctx context.Context, cluster records.BulkClient) (map[string]*ringdv1.BucketType, error) {
	types := make(map[string]*ringdv1.BucketType)
	err := cluster.Retry(ctx, func(ctx context.Context) error {
		list, err := cluster.Client.Admin().ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
		for _, t := range list.GetBucketTypes() {
			types[t.Name] = t
		}
		return err
	})
	return types, err
}

func runChecks(ctx context.Context, cluster records.BulkClient, checks []*bucketCheck) error {
	types, err := bucketTypes(ctx, cluster)
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var reading sync.WaitGroup
	for first := range min(readsInFlight, len(checks)) {
		reading.Go(func() {
			for i := first; i < len(checks) && ctx.Err() == nil; i += readsInFlight {
				if err := checks[i].run(ctx, cluster, types[checks[i].bucketType]); err != nil {
					fail(err)
				}
			}
		})
	}
	reading.Wait()
	return context.Cause(ctx)
}

// run reads samples until most of them are known to be present, or all are read.
func (c *bucketCheck) run(ctx context.Context, cluster records.BulkClient, t *ringdv1.BucketType) error {
	for _, s := range c.samples {
		if c.present > len(c.samples)/2 {
			break
		}
		key := &ringdv1.Key{BucketType: c.bucketType, Bucket: []byte(c.bucket), Key: s.Key}
		var isPresent bool
		err := cluster.Retry(ctx, func(ctx context.Context) (err error) {
			isPresent, err = Has(ctx, cluster.Client, t, key, nil)
			return err
		})
		switch {
		case errors.Is(err, client.ErrDenied), errors.Is(err, client.ErrInvalid):
			c.isRefused = true
			return nil
		case err != nil && !errors.Is(err, client.ErrNotFound): // which is the answer for a deleted bucket type
			return err
		case isPresent:
			c.present++
		case outlives(s.Expiry, time.Now().Add(ClockSkew).UnixMilli()):
			c.missing++
		}
	}
	return nil
}
