package scan

import (
	"slices"

	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/view"
)

const (
	// tasksMax is how many tasks share the seeks or the record reads of a scan: as many as an
	// executor has readers for them.
	tasksMax = 16
	// readsPerTaskMin is the fewest seeks or record reads that are worth waking a reader for.
	readsPerTaskMin = 4
)

// Request describes a Scan.
type Request struct {
	// Range must have a positive Limit.
	replica.Range
	BucketType view.BucketType
	// ExpiredBy is as in replica.MemberScan.
	ExpiredBy int64
	// PassedMax is about how many names without a value the scan passes before it ends its page.
	PassedMax int
	// Partitions has an element for each partition of the ring, by id.
	Partitions []Partition
}

// Partition says how a partition is scanned. The zero value leaves it out.
type Partition struct {
	IsScanned    bool
	VersionsOnly bool
	// IsMemberWide is set if the names are those with Generation in the member-wide index.
	IsMemberWide bool
	Generation   memberindex.Generation
}

// Task is a part of a scan that reads the disk. Tasks share nothing that they change.
type Task func(engine storage.Reader)

// Fault is a failed read. The page may lack any name of the partition.
type Fault struct {
	Partition ring.PartitionID
	Err       error
	// CorruptKey is set if that key's record could not be decoded.
	CorruptKey string
	// IsShared is set if not the partition's own data has failed, but the member-wide index or the engine.
	IsShared bool
}

// Versions returns the digest of the record under a key of the engine, if it is known without a read.
type Versions func(diskKey []byte) (digest uint64, ok bool)

// Scan is the making of one page. Call Next until it returns no tasks, and then Page.
type Scan struct {
	request  Request
	order    scanpage.Order
	stage    stage
	searches []*search
	readers  []*recordReader
	page     replica.MemberPage
	faults   []Fault
}

// stage says which tasks a Scan has handed out last.
type stage int

const (
	notBegun stage = iota
	probing
	searching
	reading
)

// New returns the scan for r.
func New(r Request) *Scan {
	return &Scan{request: r, order: scanpage.Order{Reverse: r.Reverse}}
}

// Next returns the tasks of the next stage. Those of the last one must have run.
func (s *Scan) Next(versions Versions) []Task {
	switch s.stage {
	case notBegun:
		if seeks := s.planSearches(); seeks > s.request.Limit {
			s.stage = probing
			return tasksOf(s.searches, (*search).probe)
		}
		s.stage = searching
		return tasksOf(s.searches, (*search).run)
	case probing:
		s.narrowSearches()
		s.stage = searching
		return tasksOf(s.searches, (*search).run)
	case searching:
		s.mergeSearches()
		s.planReads(versions)
		s.stage = reading
		return tasksOf(s.readers, (*recordReader).run)
	}
	return nil
}

func tasksOf[T any](parts []T, run func(T, storage.Reader)) []Task {
	tasks := make([]Task, len(parts))
	for i, part := range parts {
		tasks[i] = func(engine storage.Reader) { run(part, engine) }
	}
	return tasks
}

// taskCount returns how many tasks share the given number of reads.
func taskCount(reads int) int { return min(tasksMax, (reads+readsPerTaskMin-1)/readsPerTaskMin) }

// planSearches divides the partitions among searches. It returns how many need a seek of their own.
func (s *Scan) planSearches() (seeks int) {
	r := &s.request
	var cursors []cursor
	indexed := 0
	for id, p := range r.Partitions {
		if p.IsMemberWide {
			indexed++
		} else if p.IsScanned {
			cursors = append(cursors, cursor{partition: ring.PartitionID(id), rest: r.Keys})
		}
	}
	seeks = len(cursors)
	if indexed > 0 {
		s.searches = append(s.searches, newSearch(r, []cursor{{isMemberWide: true, rest: r.Keys}}, indexed, indexed+seeks))
	}
	for tasks := taskCount(seeks); tasks > 0; tasks-- {
		n := len(cursors) / tasks
		s.searches = append(s.searches, newSearch(r, cursors[:n], n, indexed+seeks))
		cursors = cursors[n:]
	}
	return seeks
}

// narrowSearches ends all searches at the name that fills the page, if the probes have found one.
func (s *Scan) narrowSearches() {
	var names []string
	for _, search := range s.searches {
		for _, e := range search.found.entries {
			if e.State != replica.ScanGone {
				names = append(names, e.Name)
			}
		}
	}
	if len(names) <= s.request.Limit {
		return
	}
	slices.SortFunc(names, s.order.Compare)
	for _, search := range s.searches {
		search.found.endAt(names[s.request.Limit-1])
	}
}

// mergeSearches makes s.page from the results of the searches.
func (s *Scan) mergeSearches() {
	pages := make([]replica.MemberPage, len(s.searches))
	for i, search := range s.searches {
		pages[i] = search.page
		s.faults = append(s.faults, search.faults...)
	}
	s.searches = nil
	s.page = s.order.Merge(pages)
	listed := 0
	s.endBefore(func(e replica.ScanEntry) bool {
		if e.State != replica.ScanGone {
			listed++
		}
		return listed > s.request.Limit
	})
}

// endBefore ends the page before the first entry that matches. That must not be its first entry.
func (s *Scan) endBefore(matches func(replica.ScanEntry) bool) {
	if i := slices.IndexFunc(s.page.Entries, matches); i >= 0 {
		s.page.Through = s.page.Entries[i-1].Name
		s.page.Entries = s.page.Entries[:i]
	}
}

// Page returns the result. The caller must refuse the partitions that have faults.
func (s *Scan) Page() (replica.MemberPage, []Fault) {
	for _, reader := range s.readers {
		s.faults = append(s.faults, reader.faults...)
	}
	s.endBefore(func(e replica.ScanEntry) bool { return e.State == unread })
	return s.page, s.faults
}
