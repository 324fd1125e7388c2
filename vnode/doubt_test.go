package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode"
)

// TestWrongClockDestroysNothing has a row for each thing that a vnode does because a time has come. A row prepares the
// vnode, and returns a function that reports whether the thing has been done. Then the clock is set far ahead.
func TestWrongClockDestroysNothing(t *testing.T) {
	const ahead = 100 * 24 * time.Hour
	expiring := func(b *bench, w *replica.Write) { w.Expiry = b.now.Add(time.Hour).UnixMilli() }
	rows := map[string]func(b *bench) (isDone func() bool){
		"a strict value expires": func(b *bench) func() bool {
			m := proposal("v")
			expiring(b, &m.Write)
			b.lead(m)
			return func() bool {
				m := proposal("w")
				m.Write.IfAbsent = true
				return b.lead(m).Refusal == nil
			}
		},
		"a counter begins at zero": func(b *bench) func() bool {
			w := replica.Write{Key: counterPart(crdt.Part{}), Change: crdt.Increment, Value: crdt.AppendDelta(nil, 1)}
			expiring(b, &w)
			b.do(replica.Coordinate{Write: w})
			return func() bool {
				b.do(replica.Coordinate{Write: w})
				return b.total().Int64() == 1
			}
		},
		"a key is not listed": func(b *bench) func() bool {
			m := set("k", "v")
			expiring(b, &m.Write)
			b.do(m)
			return func() bool {
				return !b.do(replica.List{Type: "default", Bucket: "b"}).(replica.ListAnswer).Entries[0].Live
			}
		},
		"a key is swept": func(b *bench) func() bool {
			m := set("k", "v")
			expiring(b, &m.Write)
			b.do(m)
			return func() bool { return len(b.do(replica.Expired{Limit: 1}).(replica.ExpiredAnswer).Keys) > 0 }
		},
		"a feed lets go of a tombstone": func(b *bench) func() bool {
			b.write("k")
			b.erase("k")
			return func() bool {
				b.exchanged(b.status().Seen, other, third)
				return b.reapAll(1).Reaped > 0
			}
		},
		"a change log is trimmed": func(b *bench) func() bool {
			b.write("k")
			before, _ := b.logRecords()
			return func() bool {
				b.reapAll(1)
				after, _ := b.logRecords()
				return len(after) < len(before)
			}
		},
		"a position expires": func(b *bench) func() bool {
			r := b.readerFromNow("default")
			return func() bool {
				f, _ := b.send(r.ask(b)).(replica.Failure)
				return f.Err != nil && f.Err.Kind == replica.KindPrecondition
			}
		},
		"request ids are closed": func(b *bench) func() bool {
			requestTime := b.now
			return func() bool {
				return b.do(replica.BeginSession{}).(replica.StatusAnswer).Closed >= requestTime.UnixMilli()
			}
		},
	}
	clocks := map[string]vnode.Clock{"in doubt": {Doubt: ahead}, "known to be ahead": {Behind: -ahead}}
	for name, prepare := range rows {
		for kind, clock := range clocks {
			t.Run(name+"/"+kind, func(t *testing.T) {
				b := newFeedOwner(t)
				isDone := prepare(b)
				b.step(clock)
				b.now = b.now.Add(ahead)
				b.equal("done by the wrong clock", isDone(), false)
				b.step(vnode.Clock{})
				b.equal("done when the time has come", isDone(), true)
			})
		}
	}
}

// A position that was given out in doubt could outlast the tombstones that its reader needs.
func TestNoPositionIsGivenOutInDoubt(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	b.step(vnode.Clock{Behind: retention, Doubt: retention})
	b.refuses(replica.KindUnavailable, r.ask(b))
	b.step(vnode.Clock{})
	r.wants(b)
}
