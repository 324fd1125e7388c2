// Package deleting deletes the keys of a bucket.
//
// Keys are listed page by page. Each key is read, and then the values that were read are deleted.
// Deleted keys no longer appear in the listing, so rerunning an interrupted deletion continues where
// it stopped. The members do the same for a prefix: see [RunPrefix].
package deleting

import (
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// DefaultWorkers is how many keys are deleted at the same time by default.
const DefaultWorkers = 64

// Config configures a deletion.
type Config struct {
	Bucket *client.Bucket
	// Clear is true if the bucket holds a data type, such as counters or sets. These objects are
	// cleared without being read first.
	Clear bool
	// Strict is true if the bucket type is strict.
	Strict bool
	// Workers is how many keys are deleted at the same time, at least 1.
	Workers int
	// RetryPolicy is the retry policy while members are down. If it is exhausted for one key, the deletion
	// stops, because the next key would fail too.
	RetryPolicy retry.Policy
	// Progress counts deleted and failed keys. It may be nil.
	Progress *progress.Meter
}

// Report is the result of a deletion.
type Report struct {
	// Deleted is how many keys were deleted, and Bytes the size of their values.
	Deleted, Bytes int64
	// Kept is how many strict keys were written after they had been read, and so were not deleted.
	Kept int64
	// Gone is how many keys had no value any more when they were read.
	Gone int64
	// Failed is how many keys could not be read or deleted.
	Failed  int64
	Elapsed time.Duration
	// Failures lists the first failuresShownMax keys that failed.
	Failures []lines.KeyFailure
	// Stopped says why the deletion ended early. It is nil if it did not.
	Stopped error
}

// failuresShownMax bounds Report.Failures.
const failuresShownMax = 20
