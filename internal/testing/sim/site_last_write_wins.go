package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// lwwType is shared, and has last-write-wins.
const lwwType = "newest"

// lwwKey is a key of lwwType. Several sites write it a few times within some seconds, and then never again.
type lwwKey struct {
	f   *federation
	key replica.Key
	// writes holds the writes that were not refused.
	writes []*lwwWrite
}

type lwwWrite struct {
	siteWrite
	// shows is what a read finds in the end if the write wins. That is nothing after a deletion or an expiry.
	shows []string
}

func (f *federation) runNewest() {
	f.reach("sites: last-write-wins")
	f.every(time.Second, func() {
		if f.home().healed {
			return
		}
		n := &lwwKey{f: f, key: f.newKey(lwwType)}
		f.checkers = append(f.checkers, n)
		for range 2 + f.rng.IntN(2) {
			f.after(f.upTo(4*time.Second), func() { n.put(f.anySite()) })
		}
	})
}

// put writes a value that stays, expires, or is deleted at the same site.
func (n *lwwKey) put(w *world) {
	value := fmt.Sprint(w.site, n.f.values.operations)
	write := replica.Write{Key: n.key, Value: []byte(value), Options: majority}
	switch w.rng.IntN(3) {
	case 0:
		write.Expiry = w.now.Add(w.upTo(2 * time.Second)).UnixMilli()
		n.send(w, write)
		return
	case 1:
		w.after(w.upTo(time.Second), func() {
			w.get(n.key, func(read quorum.Result) {
				if read.Err == nil && len(n.shown(read.Object)) > 0 {
					n.send(w, replica.Write{Key: n.key, Delete: true, Context: read.Context, Options: majority})
				}
			})
		})
	}
	n.send(w, write, value)
}

func (n *lwwKey) send(w *world, write replica.Write, shows ...string) {
	sent := &lwwWrite{siteWrite{at: w, began: w.now}, shows}
	n.writes = append(n.writes, sent)
	n.f.values.operations++
	w.sendWrite(write, func(r quorum.Result) {
		w.log("client at %s writes %s := %q, expiring: %v: %v, %v",
			w.site, n.key.Key, write.Value, write.Expiry != 0, r.Context, r.Err)
		switch {
		case r.Err == nil:
			sent.ended, sent.context = w.now, r.Context.Dots()
		case isRefusal(r.Err):
			n.writes = slices.DeleteFunc(n.writes, func(other *lwwWrite) bool { return other == sent })
		default:
			n.f.values.unknown++
		}
	})
}

func (n *lwwKey) shown(o causal.Object) []string {
	return valuesOf(causal.Fold(o, causal.FoldOptions{LastWriteWins: true, Now: n.f.now.UnixMilli()}))
}

func (n *lwwKey) notePutBack(w *world) {
	for _, write := range n.writes {
		write.notePutBack(w, n.key)
	}
}

// final checks that each site shows the outcome of a write after which no other was begun and acknowledged.
func (n *lwwKey) final(w *world) {
	var last *lwwWrite
	for _, write := range n.writes {
		if !write.ended.IsZero() && write.mustLast() {
			last = write
		}
	}
	if last == nil {
		return
	}
	w.finalGet(n.key, func(o causal.Object) {
		if got := n.shown(o); !slices.ContainsFunc(n.writes, func(write *lwwWrite) bool {
			// Timestamps have milliseconds.
			return (write.ended.IsZero() || last.began.Sub(write.ended) <= time.Millisecond) &&
				slices.Equal(got, write.shows)
		}) {
			w.check.violateKey(n.key.Key, "the last write does not win at site %s: it shows %q instead of %q",
				w.site, got, last.shows)
		}
	})
}
