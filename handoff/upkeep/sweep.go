package upkeep

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// expirySweepState deletes keys whose values have all expired. Reads don't depend on it, because
// they never return expired values. The deletions are made like a client's, so all owners get them,
// and their tombstones are removed in the end.
type expirySweepState struct {
	due     time.Time // when the next sweep begins; zero before the first Look
	running bool
	// doublings sets the number of concurrent deletions to deletesAtOnce << doublings. It rises while
	// expiry sweeps overrun their interval, and falls after each one that finishes on time.
	doublings int
	isLate    bool // the last sweep has outlasted its interval
	// unfinishedSince is when the first sweep began after the last complete one, or zero.
	unfinishedSince time.Time

	// left says, for each partition, where the last sweep has left keys behind.
	left  map[ring.PartitionID]leftKeys
	begun int // how many regular sweeps have begun
}

// leftKeys says where in a partition's expiry index a sweep has left keys behind. A sweep that gives up a
// bucket type uses it to jump, so it does not list all the undeletable keys again. Cursors sort like the index.
type leftKeys struct {
	// lastPage is the cursor of the last page, or of the first one with a key that waits for a linked site.
	lastPage string
	// firstFailure has, for each bucket type, the cursor of the first page in which a deletion has failed.
	firstFailure map[string]string
}

// firstPageOfOthers returns the cursor before which only keys of the given bucket types are left.
func (l leftKeys) firstPageOfOthers(bucketTypes []string) string {
	first := l.lastPage
	for bucketType, page := range l.firstFailure {
		if !slices.Contains(bucketTypes, bucketType) {
			first = min(first, page)
		}
	}
	return first
}

func (l leftKeys) noteFailure(bucketType, page string) {
	if first, ok := l.firstFailure[bucketType]; !ok || page < first {
		l.firstFailure[bucketType] = page
	}
}

// Sweep is an event: the machine deletes the expired keys of all partitions that the member owns,
// beside its regular sweeps.
type Sweep struct {
	// The field Then is a callback. If isComplete is set, all keys that had expired by upTo are deleted. That
	// is the time of the sweep, unless expired keys wait for a linked site.
	Then func(upTo time.Time, isComplete bool)
}

func (Sweep) event() {}

// Delete is an action: delete a key, as a client would.
type Delete struct{ Write replica.Write }

const (
	// deletesAtOnce is the number of expired keys that are deleted concurrently as long as the sweeps
	// finish on time. It is small compared with the client load.
	deletesAtOnce = 16
	// doublingsMax limits the expiry sweep to 1,024 concurrent deletions (deletesAtOnce << 6). That is
	// enough to outpace clients' writes: the deletions bypass admission control, and their load makes
	// it admit as few as 128 client requests at a time.
	doublingsMax = 6
	// deleteBytesMax bounds the total object size of concurrent deletions once there are more than
	// deletesAtOnce, because each deletion reads its object.
	deleteBytesMax = 4 << 20
	// fullSweepEvery is the number of sweeps after which one lists all expired keys, although it gives
	// up a bucket type. That sweep finds the keys that have arrived late.
	fullSweepEvery = 60
)

// window returns how many deletions may be in flight.
func (s *expirySweepState) window() int { return deletesAtOnce << s.doublings }

// startSweep begins a sweep for expired keys when one is due. The pause between two sweeps is
// between half and one and a half times Pace.Sweep, so that members which started together don't
// sweep together.
func (m *Machine) startSweep() {
	s := &m.sweeping
	if m.now.Before(s.due) {
		return
	}
	first := s.due.IsZero()
	s.due = m.now.Add(time.Duration((0.5 + m.config.Random()) * float64(m.config.Pace.Sweep)))
	if first {
		return
	}
	if s.running {
		s.isLate = true
		s.doublings = min(s.doublings+1, doublingsMax)
		return
	}
	by, known := m.look.ExpiredBy()
	if !known {
		return
	}
	s.running = true
	s.isLate = false
	s.begun++
	if s.begun%fullSweepEvery == 0 {
		clear(s.left)
	}
	if s.unfinishedSince.IsZero() {
		s.unfinishedSince = m.now
	}
	m.sweepPartitions(by, m.sweeps, func(_ time.Time, isComplete bool) {
		s.running = false
		if isComplete {
			s.unfinishedSince = time.Time{}
		}
		if s.isLate {
			s.due = m.now
		} else {
			s.doublings = max(s.doublings-1, 0)
		}
	})
}

func (m *Machine) sweepOwned(e Sweep) {
	by, known := m.look.ExpiredBy()
	if !known {
		e.Then(by, false)
		return
	}
	owns := func(p ring.PartitionID) bool { return slices.Contains(m.ring().Owners(p), m.config.Self) }
	m.sweepPartitions(by, owns, e.Then)
}

// sweepPartitions deletes the keys that have expired by the given time, in the selected partitions.
// The callback then is like Sweep.Then.
func (m *Machine) sweepPartitions(by time.Time, selects func(ring.PartitionID) bool, then func(time.Time, bool)) {
	upTo := by
	isComplete := true
	each(1, partitions(m.ring()), func(p ring.PartitionID, done func()) {
		if !selects(p) {
			done()
			return
		}
		s := &partitionExpirySweep{
			partition: p,
			question:  replica.Expired{By: by, Limit: m.config.Pages.Sweep},
			failed:    make(map[string]int),
			left:      leftKeys{firstFailure: make(map[string]string)},
		}
		s.then = func() {
			isComplete = isComplete && !s.hasFailed
			if s.hasListedAll {
				m.sweeping.left[p] = s.left
			}
			if s.firstKept != 0 && s.firstKept <= upTo.UnixMilli() {
				upTo = time.UnixMilli(s.firstKept - 1)
			}
			done()
		}
		m.advanceSweep(s)
	}, func() { then(upTo, isComplete) })
}

// sweeps reports whether this member deletes the expired values of p. That is the job of the first
// owner that can be reached. If two members each believe that they are that owner, both delete,
// which does no harm.
func (m *Machine) sweeps(p ring.PartitionID) bool {
	for _, id := range m.ring().Owners(p) {
		if m.reaches(id) {
			return id == m.config.Self
		}
	}
	return false
}

// partitionExpirySweep is the search for expired keys in one partition.
type partitionExpirySweep struct {
	partition ring.PartitionID
	question  replica.Expired // asks for the next page
	then      func()          // called when the partition is finished

	isListing bool // a page request is in flight
	isOver    bool // no further page is asked for
	hasFailed bool // expired keys were left behind
	// hasListedAll is true once the last page of the index has arrived.
	hasListedAll bool
	page         string // the cursor of the latest page that has arrived
	left         leftKeys
	// firstKept is the first replica.ExpiredAnswer.FirstKept that is not 0.
	firstKept int64
	// waiting holds the deletions from the last page that have not started. The field largest is the
	// size of that page's largest object, and serves as the size estimate for each.
	waiting []replica.Write
	largest int

	deleting, bytes int // the deletions in flight, and their size
	// failed counts, for each bucket type, the deletions that have failed since the last success. The
	// keys of one type have the same owners, so they tend to fail together.
	failed map[string]int
	// givenUp lists the bucket types whose keys are left for the next sweep.
	givenUp []string
}

// advanceSweep starts as many deletions as the limits allow. Once all deletions of a page have
// started, it requests the next page.
func (m *Machine) advanceSweep(s *partitionExpirySweep) {
	if len(s.givenUp) > 0 {
		s.waiting = slices.DeleteFunc(s.waiting, func(w replica.Write) bool { return slices.Contains(s.givenUp, w.Key.Type) })
	}
	for len(s.waiting) > 0 && s.hasCapacity(m.sweeping.window()) {
		m.deleteNext(s)
	}
	switch {
	case len(s.waiting) > 0 || s.isListing:
	case !s.isOver:
		m.listExpired(s)
	case s.deleting == 0:
		s.then()
	}
}

func (s *partitionExpirySweep) hasCapacity(window int) bool {
	if s.deleting < deletesAtOnce {
		return true
	}
	return s.deleting < window && s.bytes < deleteBytesMax
}

func (m *Machine) listExpired(s *partitionExpirySweep) {
	s.isListing = true
	if len(s.givenUp) > 0 {
		s.question.From = max(s.question.From, m.sweeping.left[s.partition].firstPageOfOthers(s.givenUp))
	}
	askOwn(m, s.partition, s.question, func(a replica.ExpiredAnswer, ok bool) {
		if !ok {
			s.hasFailed = true
		}
		s.page = s.question.From
		if s.firstKept == 0 {
			s.left.lastPage = s.page
		}
		s.firstKept = cmp.Or(s.firstKept, a.FirstKept)
		s.isListing = false
		s.isOver = a.Next == ""
		s.hasListedAll = ok && s.isOver
		s.question.From = a.Next
		s.largest = a.Largest
		for i, k := range a.Keys {
			t, _ := m.clusterState().BucketType(k.Type)
			s.waiting = append(s.waiting, t.Sweep(k, a.Contexts[i]))
		}
		m.advanceSweep(s)
	})
}

func (m *Machine) deleteNext(s *partitionExpirySweep) {
	w, bytes, page := s.waiting[0], s.largest, s.page
	s.waiting = s.waiting[1:]
	s.deleting++
	s.bytes += bytes
	m.do(Delete{Write: w}, func(d Done) {
		s.deleting--
		s.bytes -= bytes
		// A failed condition means that the key has been written again.
		if d.Err != nil && replica.KindOf(d.Err) != replica.KindPrecondition {
			s.hasFailed = true
		}
		bucketType := w.Key.Type
		if d.Err != nil {
			s.failed[bucketType]++
			s.left.noteFailure(bucketType, page)
		} else {
			delete(s.failed, bucketType)
		}
		if s.failed[bucketType] == m.config.Pages.SweepFailures {
			s.givenUp = append(s.givenUp, bucketType)
			s.hasFailed = true
		}
		m.advanceSweep(s)
	})
}
