package changelog

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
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
	// unloaded is the part of the vnode's range of logs in which loadStored has yet to look.
	unloaded storage.Range
}

// New returns the logs of the vnode that b and h belong to. Each log is loaded when it is first
// used. It keeps about bytesMax bytes, or more if the vnode has many keys.
func New(v *view.View, b *records.Batch, h *history.History, bytesMax int, keys func() int64) *Logs {
	ls := &Logs{view: v, batch: b, history: h, bytesMax: bytesMax, keys: keys, loaded: make(map[string]*Log)}
	ls.unloaded.Lower, ls.unloaded.Upper = storage.ChangeLogsRange(uint32(b.ID))
	return ls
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

// loadStored loads the logs that the vnode has on disk, so that a bucket type without a log costs
// nothing. After an error, the next call continues where this one has stopped.
func (ls *Logs) loadStored() error {
	all, _ := storage.ChangeLogsRange(uint32(ls.batch.ID))
	for ls.unloaded.Lower != nil {
		var first []byte
		ls.batch.Expect(0, ls.batch.BytesMax)
		if err := ls.batch.Scan(ls.unloaded.Lower, ls.unloaded.Upper, func(key, _ []byte) bool {
			first = bytes.Clone(key)
			return false
		}); err != nil {
			return err
		}
		if first == nil {
			ls.unloaded = storage.Range{}
			break
		}
		bucketType, _, malformed := sortkey.Cut(first[len(all):])
		if malformed != nil {
			ls.unloaded.Lower = storage.Successor(first)
			continue
		}
		l, err := ls.load(string(bucketType))
		if err != nil {
			return err
		}
		ls.unloaded.Lower = l.end
	}
	return nil
}

// Trim removes the log entries that are too old for any reader to resume from, and the logs of the
// feeds that were turned off.
func (ls *Logs) Trim() error {
	if !ls.view.HasFeeds() {
		return nil
	}
	if err := ls.loadStored(); err != nil {
		return err
	}
	for _, bucketType := range slices.Sorted(maps.Keys(ls.loaded)) {
		if feed := ls.view.Types[bucketType].Feed; feed != (replica.Feed{}) {
			ls.loaded[bucketType].trim(feed)
		}
	}
	return nil
}

func (l *Log) trim(feed replica.Feed) {
	if !feed.IsOn() {
		l.drop()
	}
	// A segment accepts entries for at most one retention period. So after two periods, even its
	// last entry has expired.
	for len(l.segments) > 0 && time.UnixMilli(l.segments[0].began).Add(2*feed.Retention).Before(l.logs.view.TimeReached) {
		l.dropSegment()
		l.saveHeader()
	}
	if len(l.segments) == 0 {
		l.segmentBytesLeft = 0
	}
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
