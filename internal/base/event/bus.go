package event

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// KeptMax is how many events a Bus keeps for Since.
	KeptMax = 1000
	// unwrittenMax bounds the events that wait to be written to the log. Further ones are missing there.
	unwrittenMax = 4096
	// flushWithin bounds the wait for the log at the end of a process. Whoever reads the log may hang.
	flushWithin = 2 * time.Second
)

// Bus receives the events of one member. It is safe for concurrent use.
type Bus struct {
	log *slog.Logger
	// unwritten has the lines for the log. It is never closed.
	unwritten chan line
	closing   chan struct{}

	mu struct {
		sync.Mutex
		tallies map[*Kind]*tally
		kept    []Event // the oldest first; up to twice KeptMax
		number  uint64  // of the last event
		dropped uint64
		closed  bool
	}
}

// tally is what a bus knows about one kind.
type tally struct {
	count uint64
	last  Event // the last that was passed on
	// Since the time minute, passed events were passed on.
	minute time.Time
	passed int
	// omitted counts the events that were not passed on since the last one that was.
	omitted int
}

// line is a record that waits for its handler. If written is not nil, it is no record, but asks to close written.
type line struct {
	to      slog.Handler
	record  slog.Record
	written chan struct{}
}

// NewBus returns a bus that writes its events to log. The caller has to call Close.
func NewBus(log *slog.Logger) *Bus {
	b := &Bus{unwritten: make(chan line, unwrittenMax), closing: make(chan struct{})}
	b.log = slog.New(handler{bus: b, next: log.Handler()})
	b.mu.tallies = make(map[*Kind]*tally, len(declared))
	for _, k := range declared {
		b.mu.tallies[k] = new(tally)
	}
	b.mu.number = uint64(max(0, clock.Now().UnixMicro()))
	go b.write()
	return b
}

// Logger returns the logger through which events reach the bus.
func (b *Bus) Logger() *slog.Logger { return b.log }

// Close waits a short time until the log has all events. Later events are written by those who report them.
func (b *Bus) Close() {
	b.mu.Lock()
	wasClosed := b.mu.closed
	b.mu.closed = true
	b.mu.Unlock()
	if !wasClosed {
		b.flush()
		close(b.closing)
	}
}

func (b *Bus) write() {
	for {
		select {
		case l := <-b.unwritten:
			if l.written != nil {
				close(l.written)
			} else {
				_ = l.to.Handle(context.Background(), l.record) // there is no other place to report the error
			}
		case <-b.closing:
			return
		}
	}
}

// flush waits until the events so far are written, but no longer than flushWithin.
func (b *Bus) flush() {
	timeout := time.NewTimer(flushWithin)
	defer timeout.Stop()
	written := make(chan struct{})
	select {
	case b.unwritten <- line{written: written}:
		select {
		case <-written:
		case <-timeout.C:
		}
	case <-timeout.C:
	}
}

// count counts an event. It reports whether the event is to be passed on, and how many were omitted before it.
func (b *Bus) count(k *Kind, now time.Time) (omitted int, pass bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.mu.tallies[k]
	t.count++
	if now.Sub(t.minute) >= time.Minute {
		t.minute, t.passed = now, 0
	}
	if k.PerMinute > 0 && t.passed >= k.PerMinute {
		t.omitted++
		return 0, false
	}
	t.passed++
	omitted, t.omitted = t.omitted, 0
	return omitted, true
}

// pass keeps e, and has l written unless l.to is nil.
func (b *Bus) pass(e Event, l line) {
	isClosed := b.keepAndQueue(e, l)
	switch {
	case l.to == nil:
	case isClosed:
		_ = l.to.Handle(context.Background(), l.record)
	case e.Kind.Final:
		b.flush()
	}
}

// keepAndQueue does both under one lock, so that the log has the events in the order of their numbers.
func (b *Bus) keepAndQueue(e Event, l line) (isClosed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.number++
	e.Number = b.mu.number
	b.mu.tallies[e.Kind].last = e
	if len(b.mu.kept) == 2*KeptMax {
		b.mu.kept = slices.Delete(b.mu.kept, 0, KeptMax)
	}
	b.mu.kept = append(b.mu.kept, e)
	if l.to != nil && !b.mu.closed {
		select {
		case b.unwritten <- l:
		default:
			b.mu.dropped++
		}
	}
	return b.mu.closed
}

// Since returns the events after the one with the given number, the oldest first, and the number of the last event.
// After number 0, or one that the bus has not reached yet, it returns all that it keeps. Missed says that there were
// events after number which it does not return.
func (b *Bus) Since(number uint64) (events []Event, last uint64, missed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	kept := b.mu.kept[max(0, len(b.mu.kept)-KeptMax):]
	if later := b.mu.number - number; number <= b.mu.number && later <= uint64(len(kept)) {
		return slices.Clone(kept[len(kept)-int(later):]), b.mu.number, false
	}
	return slices.Clone(kept), b.mu.number, number != 0
}

// Tally says how often events of one kind have happened.
type Tally struct {
	Count uint64
	// Last is the last event that was not omitted.
	Last Event
}

// Tallies returns a Tally for each kind that has happened. Dropped is how many events are missing in the log, because
// it could not be written fast enough.
func (b *Bus) Tallies() (all map[*Kind]Tally, dropped uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	all = make(map[*Kind]Tally)
	for k, t := range b.mu.tallies {
		if t.count > 0 {
			all[k] = Tally{Count: t.count, Last: t.last}
		}
	}
	return all, b.mu.dropped
}
