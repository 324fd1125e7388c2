package cli

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// CheckWorkers checks the values of --workers and --retry-for.
func CheckWorkers(workers int, retryFor time.Duration) error {
	const most = 4096 // the client's limit on requests in flight to one member
	if workers < 1 || workers > most {
		return exit.Usagef("--workers %d: use 1 to %d", workers, most)
	}
	if retryFor < 0 {
		return exit.Usagef("--retry-for %v: it can't be negative", retryFor)
	}
	return nil
}

// Target returns the cluster's id and the bucket type with the given name. Bulk commands call it
// before they read or write any data.
func Target(ctx context.Context, c *client.Client, name string) (cluster string, t *ringdv1.BucketType, err error) {
	r, err := c.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: name})
	if err != nil {
		return "", nil, err
	}
	status, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	return status.GetClusterId(), r.GetBucketType(), err
}

// RecordsOf returns a handle for scanning and restoring the records of the cluster that c is
// connected to.
func (s *Session) RecordsOf(c *client.Client, workers int, retryFor time.Duration) records.BulkClient {
	return records.BulkClient{
		Client:      c,
		RetryPolicy: retry.Policy{RetryFor: retryFor},
		Timeout:     s.Timeout,
		Workers:     workers,
	}
}
