package vnode

import (
	"cmp"
	"errors"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/indexes"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/scan"
	"github.com/ringd/ringd/vnode/internal/view"
)

const (
	// scanAnswers is how many times Config.AnswerBytes the page of a scan may take. Unlike other
	// answers, it is read outside the executor.
	scanAnswers = 4
	// passedPerEntry is how many times Config.AnswerEntries a scan may pass of tombstones and expired
	// keys. By default, that takes about a tenth of a second.
	passedPerEntry = 64
)

// memberScan is the state of a replica.MemberScan between the runs of its handler. Package scan
// reads the page. A memberScan decides which vnodes may answer, before and after that.
type memberScan struct {
	x       *Executor
	request replica.MemberScan
	// admitted has the state of each requested vnode when the reading began, in the order of the request.
	admitted []vnodeState
	refused  map[ring.PartitionID]*replica.Error
	reading  *scan.Scan // nil until the vnodes are loaded, and there is memory
}

// vnodeState is what must stay the same while a scan reads a vnode's data.
type vnodeState struct {
	incarnation uint64
	source      indexes.Source
}

// serveScan answers with one page for all the requested partitions, which this executor must run.
func (x *Executor) serveScan(m replica.MemberScan) error {
	env, w := &x.current.Envelope, x.waiters.current
	if env.Epoch.Compare(x.view.Ring.Epoch()) > 0 {
		return view.ErrOutdated
	}
	if err := cmp.Or(x.checkNotDeleted(env), x.view.CheckType(m.Range.Type)); err != nil {
		return err
	}
	if err := x.awaitHolds(env); err != nil {
		return err
	}
	if w.scan == nil || !x.reads.MayFetch() { // an executor that stops does not wait for running tasks
		m.Range.Limit = min(cmp.Or(m.Range.Limit, x.config.AnswerEntries), x.config.AnswerEntries)
		m.Range.BytesMax = min(m.Range.BytesMax, scanAnswers*x.config.AnswerBytes)
		w.scan = &memberScan{x: x, request: m, refused: make(map[ring.PartitionID]*replica.Error)}
	}
	return w.scan.serve()
}

func (s *memberScan) serve() error {
	for {
		if s.reading != nil {
			if err := s.read(); err != nil {
				return err
			}
		}
		states, err := s.admitAll()
		if err != nil {
			return err
		}
		if s.reading != nil && s.isStillValid(states) {
			s.x.batch.AnswerAfterAll(s.x.answerTo(&s.x.current, s.page()))
			return nil
		}
		if err := s.awaitMemory(); err != nil {
			return err
		}
		s.begin(states)
	}
}

// admitAll refuses the partitions whose vnodes may not answer, and returns the states of the others.
func (s *memberScan) admitAll() (states []vnodeState, pending error) {
	kind := scanKind{s.request.Range.Type, s.request.Range.Index, len(s.request.Partitions) == 1}
	admissions := s.x.admissions.of(kind, s.x.view.Ring.Partitions())
	states = make([]vnodeState, len(s.request.Partitions))
	for i, id := range s.request.Partitions {
		if s.refused[id] != nil {
			continue
		}
		err := s.x.checkRing(id, s.x.current.Envelope.Epoch)
		if err == nil && !s.x.admissions.holds(id, admissions[id]) {
			admissions[id], err = s.admit(id, kind)
		}
		switch {
		case err == nil:
			states[i] = admissions[id].vnodeState
		case errors.Is(err, errFetching):
			pending = err // go on, so that all vnodes load in parallel
		case errors.Is(err, view.ErrOutdated):
			return nil, err
		default:
			s.refuse(id, err)
		}
	}
	return states, pending
}

func (s *memberScan) admit(id ring.PartitionID, kind scanKind) (scanAdmission, error) {
	p, err := s.x.partition(id)
	if err != nil {
		return scanAdmission{}, err
	}
	sourceOf := p.indexes.Source
	if kind.isOnePartition {
		sourceOf = p.indexes.LocalSource
	}
	source, err := sourceOf(kind.bucketType, kind.index)
	if err := cmp.Or(p.tryDisk(), p.ownership.admit(&s.x.current.Envelope), err); err != nil {
		return scanAdmission{}, err
	}
	return scanAdmission{vnodeState{p.ownership.incarnation, source}, s.x.admissions.uses[id]}, nil
}

// refuse leaves a partition out of the page. Any err but a *replica.Error comes from the disk.
func (s *memberScan) refuse(id ring.PartitionID, err error) {
	if s.refused[id] != nil {
		return
	}
	refusal, isRefusal := errors.AsType[*replica.Error](err)
	if !isRefusal {
		refusal = s.x.readFailedIn(id, err)
	}
	s.refused[id] = refusal
}

// isStillValid reports whether the vnodes have kept the records and the index entries that were read.
func (s *memberScan) isStillValid(states []vnodeState) bool {
	for i, id := range s.request.Partitions {
		before, now := s.admitted[i], states[i]
		hasUsedIndex := s.request.Range.Index != "" || before.source.IsMemberWide
		hasLostEntries := hasUsedIndex && now.source != before.source && !before.source.HasNoEntries()
		hasChanged := now.incarnation != before.incarnation || hasLostEntries
		if hasChanged && s.refused[id] == nil {
			return false
		}
	}
	return true
}

// awaitMemory makes the request wait for an earlier scan, if its page may not fit beside theirs.
// A request that is being handled is not among the waiters, so it never waits for itself.
func (s *memberScan) awaitMemory() error {
	config, others := &s.x.config, s.x.waiters.scans
	bytes := s.request.Range.BytesMax
	for _, w := range others {
		bytes += w.scan.request.Range.BytesMax
	}
	if s.x.reads.MayFetch() && bytes > max(2*scanAnswers*config.AnswerBytes, config.CacheBytes/16) {
		return queuedBehindError{others[0]}
	}
	return nil
}

func (s *memberScan) begin(states []vnodeState) {
	x, m := s.x, &s.request
	r := scan.Request{
		Range:      m.Range,
		BucketType: x.view.Types[m.Range.Type],
		ExpiredBy:  m.ExpiredBy,
		PassedMax:  passedPerEntry * x.config.AnswerEntries,
		Partitions: make([]scan.Partition, x.view.Ring.Partitions()),
	}
	for i, id := range m.Partitions {
		if s.refused[id] == nil {
			r.Partitions[id] = scan.Partition{
				IsScanned:    true,
				VersionsOnly: i >= len(m.Partitions)-m.VersionsOnly,
				IsMemberWide: states[i].source.IsMemberWide,
				Generation:   states[i].source.Generation,
			}
		}
	}
	s.admitted = states
	s.reading = scan.New(r)
}

// scanTask is a scan.Task as a backgroundTask.
type scanTask scan.Task

func (t scanTask) run(engine storage.Reader) []storage.Table {
	t(engine)
	return nil
}

// read has the tasks of the scan run. It returns errFetching until none are left.
func (s *memberScan) read() error {
	x, w := s.x, s.x.waiters.current
	for {
		tasks := s.reading.Next(s.version)
		if len(tasks) == 0 {
			return nil
		}
		if x.reads.MayFetch() {
			for _, t := range tasks {
				w.taskFetches = append(w.taskFetches, &Fetch{IsScan: true, IsBulk: len(tasks) > 1, task: scanTask(t)})
			}
			return errFetching
		}
		for _, t := range tasks {
			t(&records.Batch{Writer: &x.batch.Writer, Reads: &x.reads})
		}
	}
}

// version implements scan.Versions. It leaves objects with large values to be read, because the
// coordinator needs their size.
func (s *memberScan) version(diskKey []byte) (digest uint64, ok bool) {
	have, ok := s.x.versions.Find(diskKey)
	if !ok {
		s.x.versions.IsAbsent(diskKey) // advances the building of the table
	}
	return have.Digest, ok && have.IsPlain
}

// page returns the answer. A corrupt record costs its whole partition, because a key that is left
// out would look deleted.
func (s *memberScan) page() replica.MemberPage {
	page, faults := s.reading.Page()
	for _, f := range faults {
		if f.IsShared {
			f.Err = replica.Errorf(replica.KindStorage, "scanning the store: %v", f.Err)
		}
		if f.CorruptKey != "" {
			k := replica.Key{Type: s.request.Range.Type, Bucket: s.request.Range.Bucket, Key: f.CorruptKey}
			s.x.partitions[f.Partition].batch.Report(records.Event{Kind: records.Damaged, Key: k, Detail: f.Err.Error()})
		}
		s.refuse(f.Partition, f.Err)
	}
	if len(s.refused) == 0 {
		return page
	}
	page.Entries = slices.DeleteFunc(page.Entries, func(e replica.ScanEntry) bool { return s.refused[e.Partition] != nil })
	for _, id := range s.request.Partitions {
		if err := s.refused[id]; err != nil {
			page.Refused = append(page.Refused, replica.ScanRefusal{Partition: id, Err: err})
		}
	}
	return page
}
