package upkeep

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
)

// scrubState tracks the scrub, which reads all of the member's data once per scrub_every. A scrub
// first checks the blocks of the store's tables, which cover all keyspaces. Then it checks the
// records, large values and index entries of each partition. It repairs nothing itself: the store and
// the vnodes treat corruption as if a request had met it.
//
// A scrub works in rounds that last Pace.Scrub. Each round begins by saving the progress, and
// checking that no owner is missing data.
type scrubState struct {
	// record is the current progress of scrubbing, and saved is the version that was last written to
	// disk.
	record, saved ScrubRecord
	// share is the fraction of scrub_every after which the next scrub is due. It is random, so that
	// members scrub at different times.
	share float64
	// isBusy is true if an action is in progress. There is only one at a time.
	isBusy bool
	// roundBegan is when the present round began, or when the scrub began to wait.
	roundBegan time.Time
	// obstacle says why the scrub waits, or is empty.
	obstacle string
}

// StartScrub is an event: the machine begins a scrub, unless one is in progress. Config.Scrub must
// be set.
type StartScrub struct {
	// The field Then is a callback that receives the number of scrubs completed so far.
	Then func(completed int)
}

func (StartScrub) event() {}

// SaveScrub is an action: persist the scrub's progress, to be passed as Config.Scrub after a
// restart.
type SaveScrub struct{ Record ScrubRecord }

// ScrubTables is an action: verify SSTables for about the given duration, as fast as the throttle
// allows. The result, Done.Scrub, is the ScrubRecord with its fields Tables and Findings updated,
// even after an error. A corrupt table may terminate the process, so the record must be persisted
// first.
type ScrubTables struct {
	Record ScrubRecord
	For    time.Duration
}

func (m *Machine) askForScrub(e StartScrub) {
	m.beginScrub()
	m.scrubbing.record.IsAsked = true
	m.scrubbing.obstacle = ""
	e.Then(m.scrubbing.record.Completed)
}

func (m *Machine) beginScrub() {
	if r := &m.scrubbing.record; !r.IsRunning {
		r.IsRunning = true
		r.Began = m.now
	}
}

// startScrub begins a scrub that is due, or resumes one that has waited.
func (m *Machine) startScrub() {
	s, r := &m.scrubbing, &m.scrubbing.record
	if m.config.Scrub == nil || s.isBusy {
		return
	}
	// A time in the future comes from a wrong clock, and must not put off the scrub until then.
	if r.Ended.IsZero() || r.Ended.After(m.now) || r.Began.After(m.now) {
		r.Began = m.now
		if r.Ended.IsZero() || r.Ended.After(m.now) {
			r.Ended = m.now
		}
		m.saveScrub(m.yieldScrub)
		return
	}
	if s.share == 0 {
		s.share = 1 - m.config.Random()/10
	}
	every := m.clusterState().Settings.ScrubEvery
	if every > 0 && m.now.Sub(r.Began).Seconds() >= s.share*every.Seconds() {
		m.beginScrub()
	}
	if r.IsRunning && (s.obstacle == "" || m.isScrubRoundOver()) {
		m.beginScrubRound()
	}
}

func (m *Machine) isScrubRoundOver() bool {
	return m.now.Sub(m.scrubbing.roundBegan).Abs() >= m.config.Pace.Scrub
}

// saveScrub persists the scrub's progress if it has changed. Errors are ignored, because they only
// cause some work to be repeated after a restart.
func (m *Machine) saveScrub(then func()) {
	s := &m.scrubbing
	s.isBusy = true
	if s.saved == s.record {
		then()
		return
	}
	s.saved = s.record
	m.do(SaveScrub{Record: s.record}, func(Done) { then() })
}

// yieldScrub suspends the scrub until the next Look event.
func (m *Machine) yieldScrub() { m.scrubbing.isBusy = false }

// delayScrub suspends the scrub for Pace.Scrub, and records the given reason.
func (m *Machine) delayScrub(obstacle string) {
	m.scrubbing.obstacle = obstacle
	m.scrubbing.roundBegan = m.now
	m.yieldScrub()
}

func (m *Machine) beginScrubRound() {
	s := &m.scrubbing
	m.saveScrub(func() {
		if m.clusterState().Settings.ScrubEvery == 0 && !s.record.IsAsked {
			m.delayScrub("scrub_every is 0")
			return
		}
		m.findScrubObstacle(func(obstacle string) {
			if obstacle != "" {
				m.delayScrub(obstacle)
				return
			}
			s.obstacle = ""
			s.roundBegan = m.now
			m.scrubNext()
		})
	})
}

// findScrubObstacle passes the callback a reason to postpone the scrub, or "" if there is none. The
// scrub waits while any owner of this member's partitions is down or missing data. Finding a
// corrupt table would make this member lose data too, and could leave a partition without a quorum.
//
// A vnode with disk errors counts as down, unless this member has such a vnode itself. Then the
// scrub may be what repairs it, and two such members must not wait for each other.
func (m *Machine) findScrubObstacle(then func(obstacle string)) {
	const asksAtOnce = 8
	var vnodes []handoff.Pair
	for _, p := range partitions(m.ring()) {
		if owners := m.ring().Owners(p); slices.Contains(owners, m.config.Self) {
			for _, id := range owners {
				vnodes = append(vnodes, handoff.Pair{Partition: p, Peer: id})
			}
		}
	}
	var obstacle, diskObstacle string
	hasDiskErrors := false
	each(asksAtOnce, vnodes, func(v handoff.Pair, done func()) {
		name := m.clusterState().NameOf(v.Peer)
		if !m.reaches(v.Peer) {
			obstacle = fmt.Sprintf("member %s can't be reached", name)
		}
		if obstacle != "" {
			done()
			return
		}
		ask(m, v.Peer, v.Partition, replica.Status{}, func(answer replica.Message, _ bool) {
			status, ok := answer.(replica.StatusAnswer)
			switch {
			case isDiskError(answer):
				diskObstacle = fmt.Sprintf("member %s has disk errors in partition %d", name, v.Partition)
				hasDiskErrors = hasDiskErrors || v.Peer == m.config.Self
			case !ok:
				obstacle = fmt.Sprintf("member %s does not answer for partition %d", name, v.Partition)
			case status.Incomplete:
				obstacle = fmt.Sprintf("member %s lacks data of partition %d", name, v.Partition)
			}
			done()
		})
	}, func() {
		if obstacle == "" && !hasDiskErrors {
			obstacle = diskObstacle
		}
		then(obstacle)
	})
}

func isDiskError(answer replica.Message) bool {
	failure, ok := answer.(replica.Failure)
	return ok && failure.Err.Kind == replica.KindStorage
}

// scrubNext performs the next step of the scrub, or yields if the current round has lasted
// Pace.Scrub.
func (m *Machine) scrubNext() {
	s, r := &m.scrubbing, &m.scrubbing.record
	switch {
	case m.isScrubRoundOver():
		m.yieldScrub()
	case !r.Tables.IsDone:
		m.scrubTables()
	case int(r.Partition) < m.ring().Partitions():
		m.scrubRecords()
	default:
		*r = ScrubRecord{Completed: r.Completed + 1, LastFindings: r.Findings, Began: r.Began, Ended: m.now}
		s.share = 0
		m.saveScrub(m.yieldScrub)
	}
}

func (m *Machine) scrubTables() {
	r := &m.scrubbing.record
	m.do(ScrubTables{Record: *r, For: m.config.Pace.Scrub}, func(d Done) {
		r.Tables = d.Scrub.Tables
		r.Findings = d.Scrub.Findings
		if d.Err != nil {
			m.delayScrub("a table can't be read: " + d.Err.Error())
			return
		}
		m.scrubNext()
	})
}

// scrubRecords checks one page of records.
func (m *Machine) scrubRecords() {
	r := &m.scrubbing.record
	_, isOwner := m.ring().SlotOf(r.Partition, m.config.Self)
	if !isOwner && !slices.Contains(m.antiEntropy.holders, m.config.Self) {
		r.nextPartition()
		m.scrubNext()
		return
	}
	page := replica.CheckTree{
		Started:      r.After != replica.Key{},
		After:        r.After,
		Limit:        m.config.Pages.Check,
		SkipsEntries: true,
	}
	askOwn(m, r.Partition, page, func(a replica.CheckAnswer, ok bool) {
		if !ok && isOwner {
			m.delayScrub(fmt.Sprintf("partition %d can't be read", r.Partition))
			return
		}
		r.RecordBytes += int64(a.Bytes)
		r.Findings += a.Corrupt + a.Hashes + len(a.Keys)
		r.After = a.Last
		if a.Done || !ok { // skip a non-owner that refuses: it is becoming an owner, and has no n=all copy to check
			r.nextPartition()
		}
		m.charge(a.Bytes, m.scrubNext)
	})
}
