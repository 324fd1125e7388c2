package pebblestore

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// regrantEvery is how often the scheduler checks whether a waiting compaction may start. It has to
// poll, because Pebble does not announce every increase of its concurrency limit.
const regrantEvery = 100 * time.Millisecond

// compactionScheduler limits how many compactions run at once. Pebble's own scheduler wakes up ten
// times a second forever. This one has a timer only while a compaction waits.
//
// A compactionScheduler serves one database, and also acts as the pebble.CompactionGrantHandle of
// every compaction.
type compactionScheduler struct {
	db pebble.DBForCompaction
	// afterEach, if set, is called after each compaction or blob rewrite that s has started. Unlike
	// Pebble's event listeners, it may call the database.
	afterEach func(*pebble.DB)
	// timer calls s.grant. It is armed when a compaction is refused, and rearmed until no compaction is
	// waiting.
	timer   *time.Timer
	running atomic.Int64
	// extra, if set, returns how many compactions may run beyond Pebble's concurrency limit. It may
	// be called under Pebble's lock.
	extra func() int64

	// granting serializes s.grant, which acquires Pebble's lock while holding it. To avoid deadlock,
	// methods that Pebble calls under its own lock must not acquire it. It is a semaphore and no mutex,
	// because synctest.Wait never returns while a goroutine waits for a mutex.
	granting     chan struct{}
	unregistered atomic.Bool
}

// Register implements pebble.CompactionScheduler.
func (s *compactionScheduler) Register(_ int, db pebble.DBForCompaction) {
	s.db = db
	s.granting = make(chan struct{}, 1)
	s.timer = time.AfterFunc(math.MaxInt64, s.grant)
	s.timer.Stop()
}

// Unregister implements pebble.CompactionScheduler.
func (s *compactionScheduler) Unregister() {
	s.granting <- struct{}{}
	defer func() { <-s.granting }()
	s.unregistered.Store(true)
	s.timer.Stop()
}

// TrySchedule implements pebble.CompactionScheduler.
func (s *compactionScheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if s.unregistered.Load() {
		return false, nil
	}
	if !s.isBelowLimit() {
		s.timer.Reset(regrantEvery)
		return false, nil
	}
	s.running.Add(1)
	return true, s
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler.
func (s *compactionScheduler) UpdateGetAllowedWithoutPermission() { s.timer.Reset(0) }

func (s *compactionScheduler) isBelowLimit() bool {
	limit := int64(s.db.GetAllowedWithoutPermission())
	if s.extra != nil {
		limit += s.extra()
	}
	return s.running.Load() < limit
}

// grant starts waiting compactions up to the concurrency limit. Pebble does not call TrySchedule
// while a compaction waits.
func (s *compactionScheduler) grant() {
	s.granting <- struct{}{}
	defer func() { <-s.granting }()
	for !s.unregistered.Load() {
		if !s.isBelowLimit() {
			s.timer.Reset(regrantEvery)
			return
		}
		if waits, _ := s.db.GetWaitingCompaction(); !waits || !s.db.Schedule(s) {
			return
		}
		s.running.Add(1)
	}
}

// Done implements pebble.CompactionGrantHandle.
func (s *compactionScheduler) Done() {
	s.callAfterEach()
	s.running.Add(-1)
	s.grant()
}

func (s *compactionScheduler) callAfterEach() {
	s.granting <- struct{}{} // keeps the database open
	defer func() { <-s.granting }()
	if s.afterEach != nil && !s.unregistered.Load() {
		s.afterEach(s.db.(*pebble.DB))
	}
}

// Started implements pebble.CompactionGrantHandle.
func (*compactionScheduler) Started() {}

// MeasureCPU implements pebble.CompactionGrantHandle.
func (*compactionScheduler) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle.
func (*compactionScheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
