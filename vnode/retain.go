package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
)

// A reader of a change feed may go on at an owner that joined after a key was deleted. That owner has to know of the
// deletion. So a vnode *retains* the tombstones of a type with a feed: it keeps them in the hash tree, like values, and
// exchanges and moves bring them to every owner.

// retainSteps is how often in a feed's retention the vnode lets go of tombstones.
const retainSteps = 8

// retainedSince returns the time from which on the tombstones of a type with a feed are retained. It is at least twice
// the retention ago: a position may be as old as the retention, and the deletion may have reached the reader's owner
// late. The time advances in steps, so that all owners change their hash trees at about the same time.
//
// With last-write-wins, a tombstone also decides against the older writes that a linked site has yet to send. So it stays
// until these have arrived, and for one retention more, which covers clocks that differ.
func (x *Executor) retainedSince(bucketType string) time.Time {
	t := x.types[bucketType]
	reached := x.timeReached().Add(-t.feed.Retention)
	if heard, isLinked := x.config.HeardUpTo[bucketType]; isLinked && t.lastWriteWins && heard.Before(reached) {
		reached = heard
	}
	return reached.Truncate(t.feed.Retention / retainSteps).Add(-t.feed.Retention)
}

// maySweep reports whether a value of a bucket type may be deleted that has expired at the given Unix milliseconds. The part
// of a data type waits for the writes that linked sites made before that time: one of them may have prolonged the part, or
// has to expire with it.
func (x *Executor) maySweep(bucketType string, expiry int64) bool {
	heard, isLinked := x.config.HeardUpTo[bucketType]
	return !isLinked || !x.types[bucketType].hasParts || expiry <= heard.UnixMilli()
}

// isForgettable reports whether the hash tree can do without an entry for the object of k.
func (p *partition) isForgettable(k replica.Key, o causal.Object, seen causal.Vector) bool {
	return o.Forgettable(seen) && !p.isRetained(k, o)
}

// isRetained reports whether o has a tombstone that the feed of k's type, another site or a counter's sum may need.
func (p *partition) isRetained(k replica.Key, o causal.Object) bool {
	t := p.x.types[k.Type]
	// A counter's tombstone says how much was removed. A site that was away may send that amount again, at any time, as a
	// part of a concurrent increment.
	if t.isShared && slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool { return s.Tombstone && s.ValueSize > 0 }) {
		return true
	}
	return t.isCounter && crdt.HasRemoval(o) || p.hasRecentTombstone(k, o)
}

// hasRecentTombstone reports whether k's type has a feed, and o a tombstone of the time since retainedSince.
func (p *partition) hasRecentTombstone(k replica.Key, o causal.Object) bool {
	if !p.x.types[k.Type].feed.IsOn() {
		return false
	}
	since := p.x.retainedSince(k.Type)
	return slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool { return s.Tombstone && !s.Time.Time().Before(since) })
}

// feedReap is what reap found when it last visited the tombstones of a bucket type with a feed.
type feedReap struct {
	// since is what retainedSince returned then.
	since time.Time
	// kept and stuck are counted as in replica.ReapAnswer. A round that skips the type reports them again.
	kept, stuck int
	// isSkipped says that the present round leaves the type out.
	isSkipped bool
}

// tendFeeds begins a round of reap. It trims the change logs, and finds the bucket types that the round can leave out,
// because none of their tombstones has been let go since the last round. There may be very many of these tombstones.
func (p *partition) tendFeeds() error {
	last := p.feedReaps
	p.feedReaps = make(map[string]*feedReap)
	for _, name := range p.x.types.withFeeds() {
		feed := p.x.types[name].feed
		if err := p.trimChangeLog(name, feed); err != nil {
			return err
		}
		if !feed.IsOn() || p.x.types[name].isCounter { // reap also adds up the increments of counters
			continue
		}
		since := p.x.retainedSince(name)
		if r := last[name]; r != nil && r.since.Equal(since) {
			p.feedReaps[name], r.isSkipped = r, true
		} else {
			p.feedReaps[name] = &feedReap{since: since}
		}
	}
	return nil
}

// afterType returns a key that sorts after all keys of a bucket type, and before those of the next type.
func afterType(bucketType string) replica.Key { return replica.Key{Type: bucketType + "\x00"} }
