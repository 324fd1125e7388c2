package changelog

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Log is the change log of one bucket type.
//
// Invariant: the log has an entry for every change that the vnode has stored since it issued the dot in header.floor.
type Log struct {
	logs       *Logs
	bucketType string
	// The fields key and end bound the log's range in the storage engine. The header is stored under
	// l.key, which is also the prefix of the entries' keys.
	key, end []byte

	header
	// segmentBytesLeft is how many more bytes fit into the last segment. It is not stored, so the
	// vnode begins a new segment after a restart.
	segmentBytesLeft int
	tail             tailCache
	// space is the scratch buffer in which Append builds an entry, unless the entry is too long to fit.
	space [256]byte
}

// header is the stored description of a log.
type header struct {
	// The fields feed and generation show whether the log is outdated. They are the replica.Feed.ID
	// and the ring's generation (which a recovery of the cluster raises) from when the log was
	// created. If there is no log, feed is 0.
	feed, generation uint64
	floor            causal.Dot
	// segments are the parts of the log, oldest first. The log shrinks by whole segments.
	segments []segment
}

// segment is a run of entries whose dots have the same actor. It ends where the next segment begins.
type segment struct {
	first causal.Dot
	began int64 // in Unix milliseconds
	// last is the dot of the last entry. It is not stored in the header.
	last causal.Dot
}

// segmentsMax is the number of segments in a log of the maximum size.
const segmentsMax = 16

// Append adds an entry for a key that has changed.
func (l *Log) Append(k replica.Key) {
	b := l.logs.batch
	h := l.logs.history
	t := l.logs.view.Types[l.bucketType]
	now := l.logs.view.TimeOfDay.UnixMilli()
	entry := b.Copy(appendEntry(l.space[:0], k))
	size := len(l.key) + storage.ChangeDotBytes + len(entry)
	var dot causal.Dot
	if l.segmentBytesLeft >= size && l.last().first.Actor == h.Actor(t.Class) &&
		now-l.last().began <= t.Feed.Retention.Milliseconds() {
		// Issue the entry's dot without saving the actor's counter, which would double the cost of
		// an entry. After a crash, recoverLastDot reads the counter from the log instead.
		dot = h.NextUnsavedDot(t.Class)
	} else {
		if len(l.segments) == segmentsMax {
			l.dropSegment()
		}
		dot = h.NextDot(history.Owner, t.Class)
		l.segments = append(l.segments, segment{first: dot, began: now})
		l.segmentBytesLeft = l.logs.segmentBytes()
		l.saveHeader()
	}
	b.Set(b.Copy(storage.AppendChangeKey(l.space[:0], l.key, uint64(dot.Actor), dot.Counter)), entry)
	l.segments[len(l.segments)-1].last = dot
	l.tail.add(dot, entry)
	l.segmentBytesLeft -= size
}

// recoverLastDot adds the dot of the log's last entry to the vnode's version vector, after the log
// was loaded. A crash may have left the vector behind the log, because Append stores the actor's
// counter only at the start of a segment. If all entries were trimmed, the floor has that dot.
func (l *Log) recoverLastDot() {
	last := l.floor
	if len(l.segments) > 0 {
		last = l.last().last
	}
	l.logs.history.RaiseSeen(causal.Vector(nil).With(last))
}

// loadLastDots finds the last entry of each segment, so that Append never has to read.
func (l *Log) loadLastDots() error {
	b := l.logs.batch
	for i := range l.segments {
		s := &l.segments[i]
		s.last = s.first
		end := causal.Dot{Actor: s.first.Actor, Counter: l.endOf(i)}
		b.Expect(0, b.BytesMax)
		err := b.ScanReverse(l.keyOf(s.first), l.keyOf(end), func(key, _ []byte) bool {
			s.last.Counter = storage.CounterOfChange(key)
			return false
		})
		if err != nil && !records.IsFetching(err) {
			return err
		}
	}
	return b.Reads.Check()
}

func (l *Log) last() segment { return l.segments[len(l.segments)-1] }

func (l *Log) keyOf(d causal.Dot) []byte { return storage.ChangeKey(l.key, uint64(d.Actor), d.Counter) }

// endOf returns the exclusive upper bound for the dot counters of the entries in segment i.
func (l *Log) endOf(i int) uint64 {
	if i+1 < len(l.segments) && l.segments[i+1].first.Actor == l.segments[i].first.Actor {
		return l.segments[i+1].first.Counter
	}
	return math.MaxUint64
}

// dropSegment removes the oldest segment. The caller has to save the header.
func (l *Log) dropSegment() {
	first, end := l.segments[0].first, l.endOf(0)
	last := l.segments[0].last
	l.logs.batch.DeleteRange(l.keyOf(first), l.keyOf(causal.Dot{Actor: first.Actor, Counter: end}))
	l.floor = last
	l.segments = l.segments[1:]
}

// drop removes the header and all entries, if there is a log.
func (l *Log) drop() {
	if l.feed != 0 {
		l.logs.batch.DeleteRange(l.key, l.end)
		l.header = header{}
		l.segmentBytesLeft = 0
		l.tail = tailCache{}
	}
}

func (l *Log) saveHeader() { l.logs.batch.Set(l.key, l.encode()) }

// encode returns the header as a record:
//
//	         +--------------+-----------+-----------------+-------------+----------+----------+
//	header   | version (1B) | feed (8B) | generation (8B) | floor (16B) | segments | CRC (4B) |
//	         +--------------+-----------+-----------------+-------------+----------+----------+
//	         +-------------+------------+
//	segment  | first (16B) | began (8B) |
//	         +-------------+------------+
//
// The dots floor and first each consist of an actor (8B) and a counter (8B).
func (h *header) encode() []byte {
	numbers := []uint64{h.feed, h.generation, uint64(h.floor.Actor), h.floor.Counter}
	for _, s := range h.segments {
		numbers = append(numbers, uint64(s.first.Actor), s.first.Counter, uint64(s.began))
	}
	b := []byte{records.Version}
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return records.Seal(b)
}

// decode reads a header. After an error, h is unchanged.
func (h *header) decode(record []byte) error {
	const fixedBytes, segmentBytes = 4 * 8, 3 * 8
	b, err := records.Unseal(record)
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
	h.feed = next()
	h.generation = next()
	h.floor = causal.Dot{Actor: causal.Actor(next()), Counter: next()}
	for len(b) > 0 {
		h.segments = append(h.segments, segment{
			first: causal.Dot{Actor: causal.Actor(next()), Counter: next()},
			began: int64(next()),
		})
	}
	return nil
}

// appendEntry encodes a log entry for k into b, which must be empty. The bucket type and the entry's
// dot are in its storage key (see storage.ChangeKey).
//
//	+--------------+------------------+-----+----------+
//	| version (1B) | bucket (sortkey) | key | CRC (4B) |
//	+--------------+------------------+-----+----------+
func appendEntry(b []byte, k replica.Key) []byte {
	b = append(b, records.Version)
	return records.Seal(append(sortkey.Append(b, []byte(k.Bucket)), k.Key...))
}

func decodeEntry(bucketType string, entry []byte) (replica.Key, error) {
	b, err := records.Unseal(entry)
	if err != nil {
		return replica.Key{}, err
	}
	bucket, key, err := sortkey.Cut(b)
	return replica.Key{Type: bucketType, Bucket: string(bucket), Key: string(key)}, err
}

// tailBytesMax bounds the total size of the entries in a tailCache. That is enough for more than a
// hundred entries with short keys.
const tailBytesMax = 4 << 10

// tailCache is a copy of a log's last entries in memory. A reader that has caught up asks for a few
// entries at a time. Scanning the store for them would cost more than all other work for the
// request.
type tailCache struct {
	// The cache holds all log entries that follow this dot and have the same actor. Until the log is
	// first read, the dot is zero and the cache is empty.
	after   causal.Dot
	entries []tailEntry
	encoded []byte // the records of the entries, one after the other
}

type tailEntry struct {
	counter uint64
	size    int
}

// add copies the log's next entry into the tail. If the tail then exceeds tailBytesMax, add
// discards the tail's older half.
func (t *tailCache) add(d causal.Dot, entry []byte) {
	if d.Actor != t.after.Actor {
		*t = tailCache{}
		return
	}
	t.entries = append(t.entries, tailEntry{d.Counter, len(entry)})
	t.encoded = append(t.encoded, entry...)
	if len(t.encoded) <= tailBytesMax {
		return
	}
	n, size := 0, 0
	for ; len(t.encoded)-size > tailBytesMax/2; n++ {
		t.after.Counter = t.entries[n].counter
		size += t.entries[n].size
	}
	t.entries = slices.Delete(t.entries, 0, n)
	t.encoded = slices.Delete(t.encoded, 0, size)
}

// scan calls yield for the entries in [from, end), until yield returns false. Both dots have the same actor.
func (l *Log) scan(from, end causal.Dot, yield func(counter uint64, entry []byte) bool) error {
	t := &l.tail
	if t.after == (causal.Dot{}) {
		t.after = causal.Dot{Actor: from.Actor, Counter: l.logs.history.Seen().Get(from.Actor)}
	}
	if from.Actor != t.after.Actor || from.Counter <= t.after.Counter {
		l.logs.batch.Expect(2*replica.ChangesKeysMax, l.logs.batch.BytesMax)
		return l.logs.batch.Scan(l.keyOf(from), l.keyOf(end), func(key, entry []byte) bool {
			return yield(storage.CounterOfChange(key), entry)
		})
	}
	rest := t.encoded
	for _, e := range t.entries {
		if e.counter >= end.Counter {
			break
		}
		if e.counter >= from.Counter && !yield(e.counter, rest[:e.size]) {
			break
		}
		rest = rest[e.size:]
	}
	return nil
}
