package vnode

import (
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/storage"
)

// tailBytesMax bounds the entries in a changeTail. That is more than a hundred with short keys.
const tailBytesMax = 4 << 10

// changeTail is a copy of the last entries of a change log. A reader that has caught up asks for a few entries at a time,
// and a scan of the store for them would cost more than all the rest of its page.
type changeTail struct {
	// after is a dot. The tail has every later entry of that dot's actor. It is zero until a reader comes, and the tail stays
	// empty until then.
	after   causal.Dot
	entries []tailEntry
	encoded []byte // of the entries, one after the other
}

type tailEntry struct {
	counter uint64
	size    int
}

// add takes the log's next entry.
func (t *changeTail) add(d causal.Dot, entry []byte) {
	if d.Actor != t.after.Actor {
		*t = changeTail{}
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

// scanLog calls yield for the entries in [from, end), which have one actor, until yield returns false.
func (p *partition) scanLog(l *changeLog, from, end causal.Dot, yield func(counter uint64, entry []byte) bool) error {
	t := &l.tail
	if t.after == (causal.Dot{}) {
		t.after = causal.Dot{Actor: from.Actor, Counter: p.history.Seen().Get(from.Actor)}
	}
	if from.Actor != t.after.Actor || from.Counter <= t.after.Counter {
		return p.batch.Scan(l.keyOf(from), l.keyOf(end), func(key, entry []byte) bool { return yield(storage.CounterOfChange(key), entry) })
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
