package vnode

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/sortkey"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// changeLog lists the keys of one bucket type in the order in which they changed at this vnode. Each entry is named by a
// dot of the vnode's own actor, and is written in the batch of the change. See internal/feed/DESIGN.md.
//
// Invariant: every change that the vnode has stored after it gave out the dot floor has an entry.
type changeLog struct {
	key []byte // of the header; the keys of the entries begin with it
	// feed is the replica.Feed.ID, and generation that of the ring, when the log began. Feed is 0 if there is no log.
	feed, generation uint64
	floor            causal.Dot
	// segments are the parts of the log, oldest first. The log shrinks by whole segments.
	segments []segment
	// room is how many more bytes the last segment takes. It is not stored, so each start begins a new segment.
	room int
	tail changeTail
}

// segment is a run of entries with one actor. It ends before the next segment begins.
type segment struct {
	first causal.Dot
	began int64 // in Unix milliseconds
}

// segmentsMax is the number of segments into which Config.ChangeLogBytes is divided.
const segmentsMax = 16

// changeLog returns the log of a bucket type whose feed is on. It begins the log if necessary. It returns nil while the
// vnode gets its data from other members: an entry for each of these keys would only push real changes out of the log.
func (p *partition) changeLog(bucketType string) (*changeLog, error) {
	l, err := p.loadChangeLog(bucketType)
	if err != nil {
		return nil, err
	}
	feed, generation := p.view.Types[bucketType].Feed.ID, p.view.Ring.Epoch().Generation
	if l.feed == feed && l.generation == generation {
		return l, nil
	}
	p.dropChangeLog(bucketType, l)
	if role := p.role(); p.incomplete || !role.IsOwner || !p.slot.Holds(&role) {
		return nil, nil
	}
	l.feed, l.generation, l.floor = feed, generation, p.history.NextDot(history.Owner, p.view.Types[bucketType].Class)
	p.batch.Set(l.key, l.encode())
	return l, nil
}

func (p *partition) loadChangeLog(bucketType string) (*changeLog, error) {
	if l := p.changeLogs[bucketType]; l != nil {
		return l, nil
	}
	key, end := storage.ChangeLogRange(uint32(p.id), []byte(bucketType))
	header, found, err := p.batch.Lookup(key)
	if err != nil {
		return nil, err
	}
	l := &changeLog{key: key}
	if found {
		if err := l.decode(header); err != nil {
			p.notice(NoticeReadFailed, "change log: "+err.Error())
			p.batch.DeleteRange(key, end) // readers scan the objects instead
		}
	}
	if err := p.recoverLastDot(l); err != nil {
		return nil, err
	}
	if p.changeLogs == nil {
		p.changeLogs = make(map[string]*changeLog)
	}
	p.changeLogs[bucketType] = l
	return l, nil
}

func (p *partition) dropChangeLog(bucketType string, l *changeLog) {
	if l.feed != 0 {
		p.batch.DeleteRange(storage.ChangeLogRange(uint32(p.id), []byte(bucketType)))
		*l = changeLog{key: l.key}
	}
}

// dropChangeLogs removes all logs. Call it when the vnode's seen may no longer cover their dots.
func (p *partition) dropChangeLogs() {
	if len(p.view.WithFeeds()) > 0 {
		p.batch.DeleteRange(storage.ChangeLogsRange(uint32(p.id)))
		p.changeLogs = nil
	}
}

// logNews adds an entry for a changed key, if the key's type has a feed.
func (p *partition) logNews(k replica.Key) error {
	feed := p.view.Types[k.Type].Feed
	if !feed.IsOn() {
		return nil
	}
	p.x.touch(p.id, k) // also without a log: the readers then find that they need another source
	l, err := p.changeLog(k.Type)
	if l == nil {
		return err
	}
	space := &p.x.changeSpace
	class, now, entry := p.view.Types[k.Type].Class, p.view.TimeOfDay.UnixMilli(), p.batch.Copy(appendChange(space[:0], k))
	size := len(l.key) + storage.ChangeDotBytes + len(entry)
	var dot causal.Dot
	if l.room >= size && l.last().first.Actor == p.history.Actor(class) && now-l.last().began <= feed.Retention.Milliseconds() {
		// Storing the actor's counter would cost as much as the entry. After a crash, recoverLastDot finds it in the log.
		dot = p.history.NextUnsavedDot(class)
	} else {
		if len(l.segments) == segmentsMax {
			if err := p.dropSegment(l); err != nil {
				return err
			}
		}
		dot = p.history.NextDot(history.Owner, class)
		l.segments, l.room = append(l.segments, segment{dot, now}), p.x.config.ChangeLogBytes/segmentsMax
		p.batch.Set(l.key, l.encode())
	}
	p.batch.Set(p.batch.Copy(storage.AppendChangeKey(space[:0], l.key, uint64(dot.Actor), dot.Counter)), entry)
	l.tail.add(dot, entry)
	l.room -= size
	return nil
}

// recoverLastDot makes the vnode's seen cover all entries of a log that was just loaded. Only the first dot of each segment
// is stored with its actor, so seen may lack the others after a crash.
func (p *partition) recoverLastDot(l *changeLog) error {
	if len(l.segments) == 0 {
		return nil
	}
	actor := l.last().first.Actor
	known := p.history.Seen().Get(actor)
	last, err := p.lastEntry(l, causal.Dot{Actor: actor, Counter: known}, math.MaxUint64)
	if err == nil && last.Counter > known {
		p.history.AddSeen(causal.Vector(nil).With(last))
	}
	return err
}

// lastEntry returns the dot of the last entry from the dot from on, and below the counter end. It returns from if there is
// no such entry.
func (p *partition) lastEntry(l *changeLog, from causal.Dot, end uint64) (causal.Dot, error) {
	last := from
	err := p.batch.Scan(l.keyOf(from), l.keyOf(causal.Dot{Actor: from.Actor, Counter: end}), func(key, _ []byte) bool {
		last.Counter = storage.CounterOfChange(key)
		return true
	})
	return last, err
}

// isNews reports whether a reader of the feed could tell the two objects apart.
func isNews(before, after causal.Object) bool {
	if after.IsRegister() {
		return versionOf(before) != versionOf(after)
	}
	if len(after.Siblings) == 0 && !before.IsRegister() {
		return before.Live() // else another owner has only let go of the tombstone first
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

// versionOf returns the version of a register's state, or 0 if it has none.
func versionOf(o causal.Object) causal.Ballot {
	if s := o.State(); s != nil {
		return s.State.Version
	}
	return 0
}

func (l *changeLog) last() segment { return l.segments[len(l.segments)-1] }

func (l *changeLog) keyOf(d causal.Dot) []byte {
	return storage.ChangeKey(l.key, uint64(d.Actor), d.Counter)
}

// endOf returns a counter that is above all entries of segment i, and not above an entry of a later segment.
func (l *changeLog) endOf(i int) uint64 {
	if i+1 < len(l.segments) && l.segments[i+1].first.Actor == l.segments[i].first.Actor {
		return l.segments[i+1].first.Counter
	}
	return math.MaxUint64
}

// dropSegment removes the oldest segment. The caller has to store the header.
func (p *partition) dropSegment(l *changeLog) error {
	first, end := l.segments[0].first, l.endOf(0)
	last, err := p.lastEntry(l, first, end)
	if err != nil {
		return err
	}
	p.batch.DeleteRange(l.keyOf(first), l.keyOf(causal.Dot{Actor: first.Actor, Counter: end}))
	l.floor, l.segments = last, l.segments[1:]
	return nil
}

// trimChangeLog removes the segments that no valid position needs. If the feed is off, it removes the whole log.
func (p *partition) trimChangeLog(bucketType string, feed replica.Feed) error {
	l, err := p.loadChangeLog(bucketType)
	if err != nil {
		return err
	}
	if !feed.IsOn() {
		p.dropChangeLog(bucketType, l)
	}
	// A segment takes entries for up to the retention, so its last entry is older than that too.
	for len(l.segments) > 0 && time.UnixMilli(l.segments[0].began).Add(2*feed.Retention).Before(p.view.TimeReached) {
		if err := p.dropSegment(l); err != nil {
			return err
		}
		p.batch.Set(l.key, l.encode())
	}
	if len(l.segments) == 0 {
		l.room = 0
	}
	return nil
}

// encode returns the header: version, feed, generation, floor, the first dot and the time of each segment, CRC-32C. All
// numbers have 64 bits and are big-endian.
func (l *changeLog) encode() []byte {
	numbers := []uint64{l.feed, l.generation, uint64(l.floor.Actor), l.floor.Counter}
	for _, s := range l.segments {
		numbers = append(numbers, uint64(s.first.Actor), s.first.Counter, uint64(s.began))
	}
	b := []byte{records.Version}
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return records.Seal(b)
}

// decode reads a header. After an error, l is unchanged.
func (l *changeLog) decode(header []byte) error {
	const fixedBytes, segmentBytes = 4 * 8, 3 * 8
	b, err := records.Unseal(header)
	if err != nil {
		return err
	}
	if len(b) < fixedBytes || (len(b)-fixedBytes)%segmentBytes != 0 {
		return causal.ErrMalformed
	}
	next := func() (n uint64) {
		n, b = binary.BigEndian.Uint64(b), b[8:]
		return n
	}
	l.feed, l.generation, l.floor = next(), next(), causal.Dot{Actor: causal.Actor(next()), Counter: next()}
	for len(b) > 0 {
		l.segments = append(l.segments, segment{causal.Dot{Actor: causal.Actor(next()), Counter: next()}, int64(next())})
	}
	return nil
}

// appendChange appends an entry to the empty slice b: version, the bucket as a part of a sortkey, the key, CRC-32C.
func appendChange(b []byte, k replica.Key) []byte {
	b = append(b, records.Version)
	return records.Seal(append(sortkey.Append(b, []byte(k.Bucket)), k.Key...))
}

func decodeChange(bucketType string, entry []byte) (replica.Key, error) {
	b, err := records.Unseal(entry)
	if err != nil {
		return replica.Key{}, err
	}
	bucket, key, err := sortkey.Cut(b)
	return replica.Key{Type: bucketType, Bucket: string(bucket), Key: string(key)}, err
}
