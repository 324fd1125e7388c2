package pass

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// cellSender sends the changes of one cell (a subset of the keys) to one vnode at the other site.
// It is discarded after any failure, including a restart of that vnode. The next cellSender resumes
// from the version vectors that the receiver has stored.
type cellSender struct {
	*cell
	// incarnation identifies the current run of the receiving vnode. It is 0 until that vnode has
	// answered f.probe.
	incarnation uint64

	// These version vectors track the writes sent to the receiver. Each includes the one before:
	//   - known covers the writes that the receiver has recorded in its own version vectors.
	//   - reached adds the pages of changes that the receiver has acknowledged.
	//   - told adds the pages in flight.
	known, reached, told replica.CellVectors
	// last is the most recently read entry of the change log.
	last causal.Dot
	// pages holds the pages of the change log that are being read or sent, in log order.
	pages     []*logPage
	isReading bool

	mayAdopt  bool
	adoptedAt time.Time
	// compareAt is when the next full comparison is due. lacksLog is true if the change log does not
	// reach back far enough, so that sending must wait for such a comparison.
	compareAt             time.Time
	isComparing, lacksLog bool
}

// logPage tracks one page of the change log until the receiver has stored it.
type logPage struct {
	since time.Time // when the page's oldest change was reported
	// goal holds the version vectors that the receiver will have reached once it has stored this page
	// and all earlier ones. It is set only if the page extends to the end of the log.
	goal     replica.CellVectors
	isStored bool
}

func (f *cellSender) hasEnded() bool { return f.cell.flow != f }

func (f *cellSender) fail(err *replica.Error) {
	if !f.hasEnded() {
		f.backOff(err)
	}
}

// failThere is like f.fail, for an error reported by the other site.
func (f *cellSender) failThere(err *replica.Error) { f.fail(remoteError(err)) }

func remoteError(err *replica.Error) *replica.Error {
	return replica.Errorf(err.Kind, "at the receiving site: %s", err.Message)
}

// probe asks the receiving vnode for its incarnation and its version vectors, which determine where
// sending resumes.
func (f *cellSender) probe() {
	s := f.s
	s.send(replica.AdoptGoal{Cell: f.id}, expect(f.failThere, func(a replica.AdoptGoalAnswer) {
		f.incarnation = a.Incarnation
		f.mayAdopt = true
		f.comparedAt = time.Time{}
		// A comparison time in the future comes from a wrong clock. Treat the keys as never compared.
		if seconds := a.Compared.Get(s.site); seconds != 0 && seconds <= uint64(s.now.Add(time.Minute).Unix()) {
			f.comparedAt = time.Unix(int64(seconds), 0)
		}
		// If the last full comparison is older than the change log's retention, leave compareAt zero,
		// which means "compare now". The log alone could miss a deletion: this site may have removed
		// its tombstone by now, without ever having logged it.
		if s.now.Sub(f.comparedAt) < s.config.Retention {
			f.compareAt = f.comparedAt.Add(s.config.CompareEvery)
		}
		if s.isAsked(a.Compared) {
			f.compareAt = time.Time{}
		}
		f.confirm(a)
	}))
}

func (f *cellSender) confirm(a replica.AdoptGoalAnswer) {
	f.known = f.known.Join(a.Known)
	f.reached = f.reached.Join(a.Known)
	f.told = f.told.Join(a.Known)
	f.adoptedAt = f.s.now
	f.wake()
}

func (f *cellSender) advance() {
	if f.incarnation == 0 {
		return
	}
	if f.mayAdopt && (!f.known.Dominates(f.reached) || f.s.now.Sub(f.adoptedAt) >= f.s.config.ProbeEvery) {
		f.mayAdopt = false
		f.s.send(replica.AdoptGoal{Cell: f.id, Incarnation: f.incarnation, Goal: f.reached}, expect(f.failThere, f.confirm))
	}
	if !f.dueSince.IsZero() && !f.isReading && !f.lacksLog && len(f.pages) < cellPagesMax {
		f.readLog()
	}
}

func (f *cellSender) readLog() {
	s, next := f.s, &logPage{since: f.dueSince}
	f.pages = append(f.pages, next)
	f.dueSince = time.Time{}
	f.isReading = true
	s.reads++
	then := expect(f.fail, func(a replica.ExportAnswer) { f.sendLog(next, a) })
	f.p.askAnchor(replica.ExportLog{
		Cell:     f.id,
		Told:     f.told,
		Last:     f.last,
		BytesMax: s.config.PageBytes,
	}, func(m replica.Message) {
		s.reads--
		f.isReading = false
		if !f.hasEnded() {
			then(m)
		}
	})
}

func (f *cellSender) sendLog(p *logPage, a replica.ExportAnswer) {
	f.last, f.lacksLog = a.Last, a.LogTooShort
	f.p.isFull = a.DiskFull
	if a.Done {
		p.goal = a.Known
		f.told = f.told.Join(a.Known)
	} else {
		f.makeDue(p.since)
	}
	if !f.isComparing && (f.lacksLog || !f.s.now.Before(f.compareAt)) {
		f.compare()
	}
	a.Items = f.echoes.without(f.incarnation, a.Items)
	f.sendPage(a, expect(f.failThere, func(replica.TransferAnswer) { f.markStored(p) }))
	f.wake()
}

// sendPage sends a page of objects for the other site to merge, and passes the answer to the
// callback.
func (f *cellSender) sendPage(a replica.ExportAnswer, then func(replica.Message)) {
	s := f.s
	keys := len(a.Items)
	size := sizeOf(a.Items)
	if keys == 0 {
		then(replica.TransferAnswer{})
		return
	}
	s.windowKeys += keys
	s.windowBytes += size
	s.send(replica.Import{Cell: f.id, Incarnation: f.incarnation, Items: a.Items, Known: a.Known, SourceIncarnation: a.Incarnation},
		func(m replica.Message) {
			s.windowKeys -= keys
			s.windowBytes -= size
			if _, ok := m.(replica.TransferAnswer); ok {
				s.totals.SentKeys += int64(keys)
				s.totals.SentBytes += int64(size)
			}
			then(m)
		})
}

// markStored records that the receiving site has stored page p of the change log.
func (f *cellSender) markStored(p *logPage) {
	p.isStored = true
	for !f.hasEnded() && len(f.pages) > 0 && f.pages[0].isStored {
		if goal := shift(&f.pages).goal; goal != nil {
			f.reached = f.reached.Join(goal)
			f.hasCaughtUp = true
			if !f.isComparing {
				f.err, f.pause = nil, 0
			}
		}
	}
	f.wake()
}

func sizeOf(items []replica.Item) (size int) {
	for _, item := range items {
		size += len(item.Key.Bucket) + len(item.Key.Key) + len(item.Object)
	}
	return size
}
