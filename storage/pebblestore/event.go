package pebblestore

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

// EventKind is the kind of an Event.
type EventKind uint8

// The kinds of events.
const (
	// EventCorruption says that a file is damaged. Reads from it fail with storage.ErrCorrupt. See
	// Options.Fatal.
	EventCorruption EventKind = iota + 1
	// EventBackgroundError says that a flush or compaction failed. It is tried again.
	EventBackgroundError
	// EventStallBegin says that writers have to wait for flushes or compactions. EventStallEnd says that the
	// wait is over.
	EventStallBegin
	EventStallEnd
	// EventLowDisk says that the disk is nearly full.
	EventLowDisk
	// EventFullDisk says that a flush or compaction found no room on the disk. Pebble tries again until there is
	// some. Writes stop when too much waits in memory. The event comes at most once in repeatAfter.
	EventFullDisk
	// EventSlowDisk says that the disk has not finished a write or a sync within slowAfter. As long as that
	// lasts, the event comes again after each repeatAfter.
	//
	// The store does nothing else about it. The requests that wait for the disk are bounded, further ones are
	// refused, and other members answer in place of this one. Ending the process would not make the disk
	// faster, and the next start would need the disk even more.
	EventSlowDisk
)

// String returns the kind in words.
func (k EventKind) String() string {
	switch k {
	case EventCorruption:
		return "corruption on disk"
	case EventBackgroundError:
		return "background error"
	case EventStallBegin:
		return "writes stall"
	case EventStallEnd:
		return "writes go on"
	case EventLowDisk:
		return "low disk space"
	case EventFullDisk:
		return "the disk is full: this goes on once there is room"
	case EventSlowDisk:
		return "the disk hangs"
	}
	return fmt.Sprintf("event %d", uint8(k))
}

// Event is something that an operator should know.
type Event struct {
	Kind   EventKind
	Detail string
}

func (o Options) logEvent(e Event) {
	level := slog.LevelWarn
	switch e.Kind {
	case EventCorruption, EventBackgroundError, EventFullDisk, EventSlowDisk:
		level = slog.LevelError
	}
	o.Logger.Log(context.Background(), level, e.Kind.String(), "detail", e.Detail)
}

// listener returns a listener that turns events of Pebble into ours.
func (o Options) listener(d *damage) *pebble.EventListener {
	tell := func(kind EventKind, detail string) { o.Event(Event{kind, detail}) }
	var full repeated
	return &pebble.EventListener{
		DataCorruption: func(i pebble.DataCorruptionInfo) {
			tell(EventCorruption, i.String())
			if !o.ReadOnly {
				o.damaged(d, i)
			}
		},
		BackgroundError: func(err error) {
			if !vfs.IsNoSpaceError(err) {
				tell(EventBackgroundError, err.Error())
			} else if full.due() {
				tell(EventFullDisk, err.Error())
			}
		},
		WriteStallBegin: func(i pebble.WriteStallBeginInfo) { tell(EventStallBegin, i.Reason) },
		WriteStallEnd:   func() { tell(EventStallEnd, "") },
		LowDiskSpace:    func(i pebble.LowDiskSpaceInfo) { tell(EventLowDisk, i.String()) },
	}
}

const (
	// slowAfter is longer than any operation of a disk takes, unless the disk is broken or has far too much to
	// do. A client gives up a request after about that time.
	slowAfter = 5 * time.Second
	// repeatAfter is the least time between two events about something that lasts, so that they don't fill the
	// log.
	repeatAfter = 30 * time.Second
)

// slowDisk returns the callback for disk operations that hang. Pebble calls it every two seconds for each of them.
func (o Options) slowDisk() func(vfs.DiskSlowInfo) {
	var slow repeated
	return func(i vfs.DiskSlowInfo) {
		if slow.due() {
			o.Event(Event{EventSlowDisk, i.String()})
		}
	}
}

// repeated limits the events about a lasting condition to one per repeatAfter.
type repeated struct {
	mu   sync.Mutex
	told time.Time
}

func (r *repeated) due() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.told.IsZero() && time.Since(r.told) < repeatAfter {
		return false
	}
	r.told = time.Now()
	return true
}

func (o Options) damaged(d *damage, i pebble.DataCorruptionInfo) {
	end := i.Bounds.End
	r := storage.Range{Lower: bytes.Clone(i.Bounds.Start), Upper: bytes.Clone(end.Key)}
	if end.IsUpperBoundFor(bytes.Compare, end.Key) { // that is, inclusive
		r.Upper = storage.Successor(end.Key)
	}
	isNew, err := d.note(r)
	if err != nil {
		o.Logger.Error("what is damaged could not be noted", "error", err)
	}
	if isNew {
		o.Fatal("storage: " + i.Path + " is damaged: what it covers is given up at the next start")
	}
}

// logger passes Pebble's messages to a slog.Logger.
type logger struct {
	log   *slog.Logger
	fatal func(string)
}

func (l logger) Infof(format string, args ...any)  { l.log.Debug(fmt.Sprintf(format, args...)) }
func (l logger) Errorf(format string, args ...any) { l.log.Error(fmt.Sprintf(format, args...)) }

func (l logger) Fatalf(format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	l.fatal(message)
	// If this returned, Pebble would go on as if the batch were applied.
	panic("storage: Options.Fatal returned after: " + message)
}
