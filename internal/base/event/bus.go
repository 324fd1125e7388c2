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
	// KeptMax is how many events a Bus keeps for [Bus.Since].
	KeptMax = 1000
	// unwrittenMax bounds the events that wait to be written to the log. Further events are left out of the log.
	unwrittenMax = 4096
	// flushWithin bounds how long an ending process waits for its log, because the log's reader may hang.
	flushWithin = 2 * time.Second
)

// Bus receives the events of one member. It is safe for concurrent use.
type Bus struct {
	log *slog.Logger
	// unwritten queues the lines that wait to be written to the log. It is never closed.
	unwritten chan logRecord
	closing   chan struct{}

	mu struct {
		sync.Mutex
		counts  map[*Kind]*kindCounts
		kept    []Event // recent events, the oldest first; at most twice KeptMax
		number  uint64  // the sequence number of the last event
		dropped uint64
		closed  bool
	}
}

// kindCounts holds the counts of one kind of event. Each event is either passed on (logged, and
// kept for Since) or, once Kind.PerMinute is exceeded, omitted (only counted).
type kindCounts struct {
	count uint64
	// minute is the start of the current one-minute window for Kind.PerMinute. The field passed counts the
	// events logged and kept in it.
	minute time.Time
	passed int
	// omitted counts the events that Kind.PerMinute has suppressed since the last event that was logged and kept.
	omitted int
}

// logRecord is a log record that waits to be passed to its handler. If the field written is set,
// there is no record: the writer closes that channel to signal that all earlier records are
// written.
type logRecord struct {
	to      slog.Handler
	record  slog.Record
	written chan struct{}
}

// NewBus returns a bus that writes its events to log. The caller has to call Close.
func NewBus(log *slog.Logger) *Bus {
	b := &Bus{unwritten: make(chan logRecord, unwrittenMax), closing: make(chan struct{})}
	b.log = slog.New(handler{bus: b, next: log.Handler(), keys: newKeyHider()})
	b.mu.counts = make(map[*Kind]*kindCounts, len(declared))
	for _, k := range declared {
		b.mu.counts[k] = new(kindCounts)
	}
	b.mu.number = uint64(max(0, clock.Now().UnixMicro()))
	go b.write()
	return b
}

// Logger returns the logger through which events reach the bus.
func (b *Bus) Logger() *slog.Logger { return b.log }

// Close waits up to flushWithin until all queued events are in the log. After Close, the goroutine
// that reports an event writes it to the log itself.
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
	case b.unwritten <- logRecord{written: written}:
		select {
		case <-written:
		case <-timeout.C:
		}
	case <-timeout.C:
	}
}

// count counts an event. It reports whether Kind.PerMinute allows logging it, and how many were
// suppressed just before it.
func (b *Bus) count(k *Kind, now time.Time) (omitted int, pass bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.mu.counts[k]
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

// pass keeps the event e for Bus.Since, and sends its log line l to the log. If l has no
// slog.Handler, nothing is logged.
func (b *Bus) pass(e Event, l logRecord) {
	isClosed := b.keepAndQueue(e, l)
	switch {
	case l.to == nil:
	case isClosed:
		_ = l.to.Handle(context.Background(), l.record)
	case e.Kind.Final:
		b.flush()
	}
}

// keepAndQueue numbers and keeps e, and queues l for the log. It does so under one lock, so that
// the log has the events in the order of their numbers.
func (b *Bus) keepAndQueue(e Event, l logRecord) (isClosed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.number++
	e.Number = b.mu.number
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

// Since returns the events after the given sequence number, oldest first, and the number of the
// latest event. If number is 0, too old, or higher than the latest, Since returns the last KeptMax
// events. In the latter two cases, missed is true: the caller may have missed events.
func (b *Bus) Since(number uint64) (events []Event, last uint64, missed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	kept := b.mu.kept[max(0, len(b.mu.kept)-KeptMax):]
	if later := b.mu.number - number; number <= b.mu.number && later <= uint64(len(kept)) {
		return slices.Clone(kept[len(kept)-int(later):]), b.mu.number, false
	}
	return slices.Clone(kept), b.mu.number, number != 0
}

// Counts returns the number of events so far, by kind. It also returns how many
// events were left out of the log because writing was too slow.
func (b *Bus) Counts() (all map[*Kind]uint64, dropped uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	all = make(map[*Kind]uint64)
	for k, t := range b.mu.counts {
		if t.count > 0 {
			all[k] = t.count
		}
	}
	return all, b.mu.dropped
}
