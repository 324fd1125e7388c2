package pebblestore

import "github.com/ringd/ringd/internal/base/event"

// EventKind is the type of Event.Kind.
//
// Deprecated: Tell events apart by Event.Kind.Name.
type EventKind = *event.Kind

// These are some of the kinds of events.
//
// Deprecated: Tell events apart by Event.Kind.Name.
var (
	EventCorruption      = event.StoreCorrupt
	EventBackgroundError = event.CompactionFailed
	EventStallBegin      = event.WritesStall
	EventStallEnd        = event.WritesResume
	EventLowDisk         = event.DiskSpaceLow
)
