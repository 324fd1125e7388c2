package pass

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Session is the replication state machine at one end of a connection between two sites. It is not
// safe for concurrent use.
type Session struct {
	config Config
	// site is this site's key in replica.Imported.Compared, the vector in which a receiver stores
	// when it last finished a full comparison with each site. s.marks holds the keys of this site's
	// other numbers in that vector.
	site       causal.Actor
	marks      linkVectorEntries
	cells      []*cell
	byIndex    map[int]*cell
	partitions map[ring.PartitionID]*partition

	// The callbacks of pending requests, by id: s.asked for requests to local vnodes, and s.sent for
	// requests to the other site.
	asked, sent map[uint64]func(replica.Message)
	lastID      uint64
	timers      []timer // in order of time

	// s.ready and s.toCompare queue the cells (units of replication) and the comparisons that must wait
	// because too much work is in flight.
	ready     []*cell
	toCompare []*comparison
	// These count the work in flight.
	reads, comparisons, received, windowBytes, windowKeys int

	totals  Totals
	verdict VerifyResult

	// The time and the accumulated effects of the current call of Step.
	now time.Time
	fx  Effects
}

type timer struct {
	at time.Time
	do func()
}

// NewSession returns a new session. It does no work until Step is first called.
func NewSession(now time.Time, config Config) *Session {
	s := &Session{
		config:     config,
		site:       causal.Actor(max(1, xxhash.Sum64String(config.ClusterID))),
		marks:      linkVectorEntriesOf(config),
		now:        now,
		byIndex:    make(map[int]*cell),
		partitions: make(map[ring.PartitionID]*partition),
		asked:      make(map[uint64]func(replica.Message)),
		sent:       make(map[uint64]func(replica.Message)),
	}
	for _, index := range config.Cells {
		id := ring.PartitionID(index % config.Partitions)
		if s.partitions[id] == nil {
			s.partitions[id] = &partition{s: s, id: id}
		}
		c := &cell{
			s:  s,
			p:  s.partitions[id],
			id: replica.Cell{Type: config.Type, Index: index, Count: config.CellCount},
		}
		s.cells = append(s.cells, c)
		s.byIndex[index] = c
		c.p.cells = append(c.p.cells, c)
	}
	switch {
	case config.Verifies && config.Mend != 0:
		s.mend()
	case config.Verifies:
		s.verify()
	case config.Sends:
		s.refresh()
	}
	return s
}

// Step handles the events in order, runs the timers that are due, and returns the I/O that the
// caller must perform.
func (s *Session) Step(now time.Time, events ...Event) Effects {
	s.now, s.fx = now, Effects{}
	for _, e := range events {
		s.take(e)
	}
	for len(s.timers) > 0 && !now.Before(s.timers[0].at) {
		shift(&s.timers).do()
	}
	for len(s.ready) > 0 && s.reads < readsMax && len(s.sent) < requestsMax && s.windowBytes < s.config.WindowBytes {
		shift(&s.ready).advance()
	}
	for len(s.toCompare) > 0 && s.comparisons < comparisonsMax {
		shift(&s.toCompare).begin()
	}
	if len(s.timers) > 0 {
		s.fx.Tick = s.timers[0].at
	}
	return s.fx
}

func (s *Session) take(e Event) {
	switch e := e.(type) {
	case Changed:
		if p := s.partitions[e.Partition]; p != nil && s.config.Sends {
			for _, c := range p.cells {
				c.makeDue(s.now)
			}
		}
	case Answered:
		deliver(s.asked, e.ID, e.Message)
	case Message:
		if e.IsAnswer {
			deliver(s.sent, e.ID, e.Body)
		} else {
			s.receive(e)
		}
	}
}

// refresh periodically rereads the change logs even without a Changed event, because anti-entropy
// can advance a vnode's version vectors without changing a key.
func (s *Session) refresh() {
	for _, c := range s.cells {
		c.p.leaveFullAnchor()
		c.makeDue(s.now)
		if c.flow != nil {
			c.flow.mayAdopt = true
		}
	}
	s.after(s.config.AdoptEvery, s.refresh)
}

func (s *Session) after(d time.Duration, do func()) {
	at := s.now.Add(d)
	i, _ := slices.BinarySearchFunc(s.timers, at.Add(1), func(t timer, at time.Time) int { return t.at.Compare(at) })
	s.timers = slices.Insert(s.timers, i, timer{at, do})
}

// send sends a request to the other end.
func (s *Session) send(body replica.Message, then func(replica.Message)) {
	s.lastID++
	s.sent[s.lastID] = then
	s.fx.Sends = append(s.fx.Sends, Message{ID: s.lastID, Body: body})
}

func deliver(waiting map[uint64]func(replica.Message), id uint64, answer replica.Message) {
	if then, ok := waiting[id]; ok {
		delete(waiting, id)
		then(answer)
	}
}

// expect returns a callback for answers. It calls then(answer) if the answer has type T, and
// fail(err) otherwise.
func expect[T replica.Message](fail func(*replica.Error), then func(T)) func(replica.Message) {
	return func(m replica.Message) {
		if answer, ok := m.(T); ok {
			then(answer)
		} else if f, ok := m.(replica.Failure); ok && f.Err != nil {
			fail(f.Err)
		} else {
			fail(replica.Errorf(replica.KindInternal, "replicating between sites: unexpected answer %T", m))
		}
	}
}

// shift removes the first element of a queue, and returns it.
func shift[T any](queue *[]T) T {
	first := (*queue)[0]
	clear((*queue)[:1])
	*queue = (*queue)[1:]
	return first
}
