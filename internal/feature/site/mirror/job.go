package mirror

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Member executes requests at the local site. Its methods are documented in package request.
type Member interface {
	feed.Backend
	State() *state.State
	TimeOfDay() clock.Span
	List(ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options) (quorum.List, error)
	ReadRanges(
		ctx context.Context, partitions []ring.PartitionID, ask replica.Range, o replica.Options,
	) ([]quorum.Parts, error)
}

// Line carries messages of any size between two sites. Send is safe for concurrent use. Both
// methods return when ctx ends.
type Line interface {
	Send(ctx context.Context, message []byte) error
	Receive(ctx context.Context) ([]byte, error)
}

// Job describes the keys that one end of a connection mirrors or serves. The jobs of several
// members may overlap.
type Job struct {
	Member Member
	Line   Line
	// Type and Link come from the local site's cluster state.
	Type replica.BucketType
	Link state.Link
	// Cells lists the subsets of the keys that the job covers. Throttle returns how long to delay a
	// page of the given size, and is called concurrently. See pass.Config for both.
	Cells    []int
	Throttle func(now time.Time, bytes int) time.Duration
	// CopyRate is the job's share of Link.CopyRate, or 0 if there is no limit.
	CopyRate int64
	// Window is shared by all jobs of the member. It may be nil.
	Window *Window
}

// These limit a job's concurrency.
const (
	// sectionsAtOnce is how many sections (subsets of the keys) are compared concurrently.
	sectionsAtOnce = 4
	// keysAtOnce is how many keys are copied concurrently by each comparison, and by the reader of the
	// change feed unless that is far behind. It is high enough for writes to share fsyncs, and low
	// enough to leave capacity for clients.
	keysAtOnce = 32
)

// sectionID identifies a section: the keys of one partition of the site that has fewer partitions. At
// the other site, a section consists of whole partitions too.
type sectionID uint32

func (j *Job) sectionCount() int { return min(j.Member.State().Ring.Partitions(), j.Link.Partitions) }

// sections returns the sections (see sectionID) that the job is responsible for: section i if
// j.Cells contains i.
func (j *Job) sections() (all []sectionID) {
	for _, cell := range slices.Sorted(slices.Values(j.Cells)) {
		if cell < j.sectionCount() {
			all = append(all, sectionID(cell))
		}
	}
	return all
}

// inCells converts a share of the job's work, such as 3 of 4 sections, to the same share of
// j.Cells, rounded up. Both are subsets of the keys: a mirror works in sections (see sectionID),
// but a link's status counts cells (see replica.Cell), which may be smaller.
func (j *Job) inCells(sections, of int) int {
	if of == 0 {
		return 0
	}
	return (sections*len(j.Cells) + of - 1) / of
}

// partitionsOf returns the local partitions that make up section s, a subset of the keys.
func (j *Job) partitionsOf(s sectionID) (all []ring.PartitionID) {
	for p := int(s); p < j.Member.State().Ring.Partitions(); p += j.sectionCount() {
		all = append(all, ring.PartitionID(p))
	}
	return all
}
