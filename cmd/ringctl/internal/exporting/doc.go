// Package exporting writes the keys of one bucket, or of all, and their values as lines or as a table.
//
// Keys are listed page by page and read in parallel; lines stand in the order of the listing. From time to time
// the place in the listing is recorded, with the length of the file up to there, so that a later run can go on.
package exporting

import (
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/bulk/patience"
)

// DefaultWorkers is how many keys are read at once. Each may have 16 MiB, which bounds what an export has in
// memory.
const DefaultWorkers = 64

// DefaultCheckpoint is how much work an interrupted export may lose.
const DefaultCheckpoint = 5 * time.Second

// Config configures an export.
type Config struct {
	// Scan, if set, says what is exported. Of the other fields, only Checkpoint and Progress count then.
	Scan   *Scan
	Bucket *client.Bucket
	// ReadOptions are for each get, and ListOptions for the listing.
	ReadOptions []client.GetOption
	ListOptions []client.ListOption
	// Workers is how many keys are read at once, at least 1.
	Workers int
	// Patience says how long to wait for members that are away. When it ends, the export stops.
	Patience patience.Patience
	// Never makes the export write "expiry":"never" for values that don't expire. It is set if the bucket type
	// has a default expiry, which such values would otherwise get when they are imported.
	Never bool
	// Checkpoint is the least time between two checkpoints. With 0, there is one after each page.
	Checkpoint time.Duration
	// Progress counts what was written. It may be nil.
	Progress *progress.Meter
}

// Counts are the totals of an export, including the earlier runs that it resumes.
type Counts struct {
	// Keys is how many lines were written: one for each key, or for each entry of a data type. Bytes is the size of
	// their values.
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
	// Resumed is how many of the Keys earlier runs have written.
	Resumed int64
	// SeveralRows is how many keys have several rows in a table, because they have siblings.
	SeveralRows int64
	Elapsed     time.Duration
	// Failures has the failures of this run, up to failuresShownMax.
	Failures []lines.Failure
	// Stopped says why the export is not complete. It is nil if the export is complete.
	Stopped error
}

// failuresShownMax bounds the failures that are kept for the summary, which says what an export lacks.
const failuresShownMax = 10_000
