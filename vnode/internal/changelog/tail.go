package changelog

import (
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/storage"
)

// tailBytesMax bounds the size of the entries in a tail. That is room for more than a hundred entries with short keys.
const tailBytesMax = 4 << 10

// tail is a copy of a log's last entries in memory. A reader that has caught up asks for a few entries at a time. Scanning
// the store for them would cost more than all other work for the request.
type tail struct {
	// after says which entries the tail has: all those of after.Actor with a higher counter. After is zero, and the tail is
	// empty, until the first reader comes.
	after   causal.Dot
	entries []tailEntry
	encoded []byte // the records of the entries, one after the other
}

type tailEntry struct {
	counter uint64
	size    int
}

// add copies the log's next entry into the tail. If the tail is full then, add discards its older half.
func (t *tail) add(d causal.Dot, entry []byte) {
	if d.Actor != t.after.Actor {
		*t = tail{}
		return
	}
	t.entries, t.encoded = append(t.entries, tailEntry{d.Counter, len(entry)}), append(t.encoded, entry...)
	if len(t.encoded) <= tailBytesMax {
		return
	}
	n, size := 0, 0
	for ; len(t.encoded)-size > tailBytesMax/2; n++ {
		t.after.Counter, size = t.entries[n].counter, size+t.entries[n].size
	}
	t.entries, t.encoded = slices.Delete(t.entries, 0, n), slices.Delete(t.encoded, 0, size)
}

// scan calls yield for the entries in [from, end), until yield returns false. Both dots have the same actor.
func (l *Log) scan(from, end causal.Dot, yield func(counter uint64, entry []byte) bool) error {
	t := &l.tail
	if t.after == (causal.Dot{}) {
		t.after = causal.Dot{Actor: from.Actor, Counter: l.logs.history.Seen().Get(from.Actor)}
	}
	if from.Actor != t.after.Actor || from.Counter <= t.after.Counter {
		return l.logs.batch.Scan(l.keyOf(from), l.keyOf(end), func(key, entry []byte) bool { return yield(storage.CounterOfChange(key), entry) })
	}
	rest := t.encoded
	for _, e := range t.entries {
		if e.counter >= end.Counter || e.counter >= from.Counter && !yield(e.counter, rest[:e.size]) {
			break
		}
		rest = rest[e.size:]
	}
	return nil
}
