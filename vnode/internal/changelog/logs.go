package changelog

import (
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// Logs are the change logs of one vnode.
type Logs struct {
	view    *view.View
	batch   *records.Batch
	history *history.History
	// bytesMax bounds the size of each log while the vnode has few keys. The field keys returns the
	// vnode's key count.
	bytesMax int
	keys     func() int64
	// loaded has the logs that were used so far, by bucket type.
	loaded map[string]*Log
}

// New returns the logs of the vnode that b and h belong to. Each log is loaded when it is first
// used. It keeps about bytesMax bytes, or more if the vnode has many keys.
func New(v *view.View, b *records.Batch, h *history.History, bytesMax int, keys func() int64) *Logs {
	return &Logs{view: v, batch: b, history: h, bytesMax: bytesMax, keys: keys, loaded: make(map[string]*Log)}
}

const (
	// bytesPerKey is how many bytes a log may use for each key of the vnode: about one short entry
	// for every eight keys. A reader that has missed more changes needs a scan, which then reads
	// about eight objects for each change.
	bytesPerKey = 8
	// growthMax bounds a log as a multiple of bytesMax.
	growthMax = 8
)

// segmentBytes returns the size of a new segment.
func (ls *Logs) segmentBytes() int {
	grown := min(bytesPerKey*ls.keys(), int64(growthMax*ls.bytesMax))
	return max(ls.bytesMax, int(grown)) / segmentsMax
}

// Current returns the log of a bucket type, whose change feed must be on, or nil if there is no
// log. If the log began before the feed was last turned on, or before a recovery of the cluster,
// Current removes the log and returns nil.
func (ls *Logs) Current(bucketType string) (*Log, error) {
	l, err := ls.load(bucketType)
	if err != nil {
		return nil, err
	}
	if l.feed == ls.view.Types[bucketType].Feed.ID && l.generation == ls.view.Ring.Epoch().Generation {
		return l, nil
	}
	l.drop()
	return nil, nil
}

// Begin creates an empty log for bucketType. Call it only after Current has returned nil for that
// type, without an error.
func (ls *Logs) Begin(bucketType string) *Log {
	l, t := ls.loaded[bucketType], ls.view.Types[bucketType]
	l.feed = t.Feed.ID
	l.generation = ls.view.Ring.Epoch().Generation
	l.floor = ls.history.NextDot(history.Owner, t.Class)
	l.saveHeader()
	return l
}

// Prefetch loads the log of a bucket type, or prefetches the records needed to load it.
func (ls *Logs) Prefetch(bucketType string) {
	if ls.batch.Reads.MayFetch() {
		_, _ = ls.load(bucketType) // any error recurs when the log is used
	}
}

func (ls *Logs) load(bucketType string) (*Log, error) {
	if l := ls.loaded[bucketType]; l != nil {
		return l, nil
	}
	l := &Log{logs: ls, bucketType: bucketType}
	l.key, l.end = storage.ChangeLogRange(uint32(ls.batch.ID), []byte(bucketType))
	header, found, err := ls.batch.Lookup(l.key)
	if err != nil {
		return nil, err
	}
	if found {
		if err := l.decode(header); err != nil {
			ls.batch.ReportUnreadable("change log: " + err.Error())
			ls.batch.DeleteRange(l.key, l.end) // without a log, feed readers scan the objects
		}
	}
	if err := l.loadLastDots(); err != nil {
		return nil, err
	}
	if l.feed != 0 {
		l.recoverLastDot()
	}
	ls.loaded[bucketType] = l
	return l, nil
}

// Trim removes the log entries of a bucket type that are too old for any reader to resume from. If
// the type's feed is off, Trim removes the whole log.
func (ls *Logs) Trim(bucketType string) error {
	l, err := ls.load(bucketType)
	if err != nil {
		return err
	}
	feed := ls.view.Types[bucketType].Feed
	if !feed.IsOn() {
		l.drop()
	}
	// A segment accepts entries for at most one retention period. So after two periods, even its
	// last entry has expired.
	for len(l.segments) > 0 && time.UnixMilli(l.segments[0].began).Add(2*feed.Retention).Before(ls.view.TimeReached) {
		l.dropSegment()
		l.saveHeader()
	}
	if len(l.segments) == 0 {
		l.segmentBytesLeft = 0
	}
	return nil
}

// Drop removes the log of a bucket type.
func (ls *Logs) Drop(bucketType string) {
	ls.batch.Clear(storage.ChangeLogRange(uint32(ls.batch.ID), []byte(bucketType)))
	delete(ls.loaded, bucketType)
}

// DropAll removes all logs, including those of feeds that the member's cluster state lacks.
func (ls *Logs) DropAll() {
	ls.batch.DeleteRange(storage.ChangeLogsRange(uint32(ls.batch.ID)))
	clear(ls.loaded)
}

// IsVisibleChange reports whether a feed's reader could tell a key's old and new object apart. If
// not, the change needs no log entry.
func IsVisibleChange(before, after causal.Object) bool {
	if after.IsRegister() {
		return versionOf(before) != versionOf(after)
	}
	if len(after.Siblings) == 0 && !before.IsRegister() {
		return before.Live() // the removal of a mere tombstone changes nothing for a reader
	}
	if len(before.Siblings) != len(after.Siblings) {
		return true
	}
	for i := range after.Siblings {
		if before.Siblings[i].Dot != after.Siblings[i].Dot {
			return true
		}
	}
	return false
}

// versionOf returns the version of a strict key's state, or 0 if it has none.
func versionOf(o causal.Object) causal.Ballot {
	if s := o.State(); s != nil {
		return s.State.Version
	}
	return 0
}
