// Package exporting writes the keys of one bucket, or of all, and their values as lines or as a table.
//
// The keys of one bucket are listed page by page and read in parallel. If they are many, the rest
// are scanned. Either way, lines are written in listing order. Periodic checkpoints record the
// listing's cursor and the length of the file, so that a later run can resume.
package exporting

import (
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// DefaultWorkers is the default number of concurrent reads. Each may return up to 16 MiB, so their
// number bounds the memory of an export.
const DefaultWorkers = 64

// DefaultCheckpoint is the default interval between checkpoints, and so the most work that an
// interrupted export loses.
const DefaultCheckpoint = 5 * time.Second

// Config configures an export.
type Config struct {
	// Scan, if set, selects the records to export. All other fields except AllowEmpty, Checkpoint and
	// Progress are then ignored.
	Scan   *ScanConfig
	Bucket *client.Bucket
	// BucketScan, if set, allows scans of Bucket. They ignore ReadOptions and ListOptions.
	BucketScan *BucketScan
	// ReadOptions are for each get, and ListOptions for the listing.
	ReadOptions []client.GetOption
	ListOptions []client.ListOption
	// Workers is how many keys are read concurrently, at least 1.
	Workers int
	// RetryPolicy is the retry policy while members are down. When it is exhausted, the export stops.
	RetryPolicy retry.Policy
	// Never, if true, makes the export write "expiry":"never" for values that don't expire. It is
	// set if the bucket type has a default expiry, which such values would otherwise get when they
	// are imported.
	Never bool
	// AllowEmpty lets an export without lines replace a file that has content.
	AllowEmpty bool
	// Checkpoint is the least time between two checkpoints. With 0, there is one after each page.
	Checkpoint time.Duration
	// Progress counts what was written. It may be nil.
	Progress *progress.Meter
}

// Counts are the totals of an export, including the earlier runs that it resumes.
type Counts struct {
	// Keys is how many lines were written: one for each key, or for each entry of a data type.
	// Bytes is the size of their values.
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"bytes"`
	// Gone is how many keys were deleted after they were listed and before they were read.
	Gone int64 `json:"gone"`
	// Failed is how many keys could not be read.
	Failed int64 `json:"failed"`
}

// Report is the outcome of an export.
type Report struct {
	Counts
	// Resumed is the part of Counts.Keys that was written by earlier runs.
	Resumed int64
	// SeveralRows counts the keys that occupy several rows of a CSV or TSV export, because they have
	// siblings (concurrent values).
	SeveralRows int64
	Elapsed     time.Duration
	// Failures has the failures of this run, up to failuresShownMax.
	Failures []lines.KeyFailure
	// Stopped says why the export is not complete. It is nil if the export is complete.
	Stopped error
}

// failuresShownMax limits the failed keys that are kept for the summary.
const failuresShownMax = 10_000
