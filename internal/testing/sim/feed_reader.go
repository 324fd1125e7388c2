package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// pageTimeout leaves a request for changes the time to ask a second owner.
	pageTimeout = 3 * time.Second
	// pollMax is the longest pause between two pages. napMax is the longest time for which a reader is away.
	pollMax = 2 * time.Second
	napMax  = 25 * time.Second
)

// feedReader follows the change feed of one partition, through any member. It checks that it is
// never told an older state of a key after a newer one.
type feedReader struct {
	w                *world
	name             string
	typeName, bucket string // bucket is empty for all buckets
	collection       string // as in replica.Changes
	partition        ring.PartitionID
	now              tailState
	// restless is the chance, in percent, that the reader asks for a random owner, as if its source seemed to be down.
	restless int
	// isBrief is true if the reader polls rarely once it has caught up, and never rewinds.
	isBrief bool
	// waits is true if the reader is woken by a hub. Other readers ask at random times, through any member.
	waits bool
	readerWaitState

	// feed is the ID of the feed that the reader's positions belong to.
	feed uint64
	checkpoint
	// saved is an earlier checkpoint, to which the reader may go back.
	saved *checkpoint
	// newest holds the newest state of each key that the reader has ever received, even before it
	// rewound. Its context is the join of all contexts received.
	newest map[replica.Key]causal.Object
	// versions has the highest version that the reader was ever told of each strict key.
	versions map[replica.Key]causal.Ballot
	// replaced holds the writes that the reader has received and that a later state lacked.
	replaced map[keyRequest]bool
}

// keyRequest names a client's write to one key, whichever dots it gets.
type keyRequest struct {
	key     replica.Key
	request causal.RequestID
}

// checkpoint is a position, and what a reader knows when it is there.
type checkpoint struct {
	position replica.Position
	view     map[replica.Key]string // see describeValues
}

// tailState describes a reader that begins at the present position. It is zero for a reader that begins at the start.
type tailState struct {
	// isWanted is true until the reader has obtained the current position. since is when it did.
	isWanted bool
	since    time.Time
	// born has the time of each key's first write.
	born map[replica.Key]time.Time
}

// follow starts a reader, at once or later.
func (w *world) follow(r *feedReader) {
	r.waits = r.waits || w.chance(30)
	r.restless = []int{0, 10, 60}[w.rng.IntN(3)]
	w.followAfter(w.upTo(faultsWithin>>w.rng.IntN(4)), r)
}

func (w *world) followAfter(delay time.Duration, r *feedReader) {
	w.feeds.readers = append(w.feeds.readers, r)
	r.w, r.name = w, fmt.Sprint("cr", len(w.feeds.readers))
	r.feed = w.feed().ID
	r.view = make(map[replica.Key]string)
	r.newest = make(map[replica.Key]causal.Object)
	r.versions = make(map[replica.Key]causal.Ballot)
	r.replaced = make(map[keyRequest]bool)
	if r.waits {
		w.after(delay, r.keepStream)
	} else {
		w.after(delay, r.next)
	}
}

func (r *feedReader) follows(typeName, bucket, collection string) bool {
	return typeName == r.typeName && (r.bucket == "" || r.bucket == bucket) &&
		(r.collection == "" || r.collection == collection)
}

func (r *feedReader) followsKey(k replica.Key) bool {
	return r.follows(k.Type, k.Bucket, ring.Collection(k.Key, separator)+separator)
}

// isOwed reports whether the reader has to be told the final state of k.
func (r *feedReader) isOwed(k replica.Key) bool {
	return r.followsKey(k) && (r.now.since.IsZero() || r.now.born[k].After(r.now.since))
}

// next asks for a page, until the cluster has settled.
func (r *feedReader) next() {
	w := r.w
	if w.settled {
		return
	}
	switch {
	case r.now.isWanted, r.isBrief:
	case w.chance(10):
		r.saved = &checkpoint{r.position, maps.Clone(r.view)}
	case r.saved != nil && w.chance(4):
		w.reach("feed: reader that went back")
		w.log("%s goes back", r.name)
		r.checkpoint = checkpoint{r.saved.position, maps.Clone(r.saved.view)}
	}
	ask := r.ask()
	w.requestWithin(pageTimeout, r.typeName, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		v := m.viewOf(r.typeName, r.partition, quorum.ChangesOptions, deadline)
		m.readPage(v, ask, answer)
	}, r.take)
}

// readPage reads a page of a feed. As a member's front end does, it refuses a position of another feed.
func (m *member) readPage(v quorum.View, ask replica.Changes, answer func(quorum.Result)) {
	if m.hasOtherFeed(ask.Type, ask.Feed) {
		answer(quorum.Result{Err: replica.ReasonPositionRefused.Errorf("%s has another feed", m.name)})
		return
	}
	m.launch(quorum.NewChanges(v, ask), v, answer)
}

// hasOtherFeed reports whether m knows of a feed of the bucket type that does not have the given ID.
func (m *member) hasOtherFeed(typeName string, id uint64) bool {
	feed := m.state.BucketTypes[typeName].Feed
	return feed.IsOn() && feed.ID != id
}

func (r *feedReader) ask() replica.Changes {
	w := r.w
	ask := replica.Changes{
		Type:       r.typeName,
		Bucket:     r.bucket,
		Collection: r.collection,
		Feed:       r.feed,
		From:       r.position,
		Now:        r.now.isWanted,
	}
	if w.chance(r.restless) {
		owners := w.raft.state.Ring.Owners(r.partition)
		ask.From.Owner = owners[w.rng.IntN(len(owners))]
	}
	return ask
}

// take handles the result of a page request, and schedules the next request.
func (r *feedReader) take(result quorum.Result) {
	w, pause := r.w, pollMax
	r.takeResult(result)
	switch isBehind := r.position.Pass.IsUnderWay(); {
	case w.chance(3):
		pause = napMax
	case result.Err != nil:
	case isBehind && (r.isBrief || !w.chance(30)):
		pause = 20 * time.Millisecond
	case r.isBrief:
		pause = napMax / 2
	}
	w.after(w.upTo(pause), r.next)
}

func (r *feedReader) takeResult(result quorum.Result) {
	switch w := r.w; {
	case result.Err == nil:
		r.takePage(*result.Changes)
	case replica.ReasonOf(result.Err) == replica.ReasonPositionRefused:
		w.reach("feed: position expired")
		w.log("%s begins again: %v", r.name, result.Err)
		r.feed = cmp.Or(w.raft.state.BucketTypes[r.typeName].Feed.ID, r.feed)
		r.checkpoint = checkpoint{view: make(map[replica.Key]string)}
		r.saved = nil
		r.now = tailState{}
	default:
		w.log("%s gets no page: %v", r.name, result.Err)
	}
}

func (r *feedReader) takePage(page quorum.Changes) {
	w, before := r.w, r.position
	var err error
	r.position, err = replica.DecodePosition(replica.AppendPosition(nil, page.Next))
	if err != nil {
		w.check.violate("%s can't decode its position %+v: %v", r.name, page.Next, err)
	}
	if r.now.isWanted {
		r.now.isWanted, r.now.since = false, w.now
		w.reach("feed: read from now")
	}
	source := w.byID[page.Next.Owner].name
	w.log("%s has %d changes from %s: told %x, last %v, pass %v",
		r.name, len(page.Changes), source, page.Next.Told, page.Next.Last, page.Next.Pass)
	switch isNewSource := before.Owner != page.Next.Owner; {
	case before.Pass.Scans && isNewSource:
		w.reach("feed: source changed during a scan")
	case before.At != 0 && !before.Pass.Scans && page.Next.Pass.Scans:
		w.reach("feed: reader that fell back to a scan")
	case before.At != 0 && isNewSource:
		w.reach("feed: source changed")
	}
	for _, c := range page.Changes {
		values := describeValues(c.Object)
		w.log("%s is told %s by %s: [%s] %x", r.name, c.Key.Key, source, values, c.Object.Context)
		if values == "" && r.view[c.Key] != "" {
			w.reach("feed: deletion told")
		}
		if !r.followsKey(c.Key) {
			w.check.violate("%s is told %q, which it does not follow", r.name, c.Key)
		} else if r.collection != "" {
			w.reach("feed: change of a collection told")
		}
		r.checkOrder(c.Key, c.Object)
		r.view[c.Key] = values
	}
}

// checkOrder checks that o has no value that is older than a state which the reader was told
// before. If o lacks a value that is still there, the check fails when the reader is told that
// value again.
func (r *feedReader) checkOrder(k replica.Key, o causal.Object) {
	newest, highest := r.newest[k], r.versions[k]
	for _, s := range o.Siblings {
		isDotReplaced := newest.Context.Covers(s.Dot) && !newest.HasDot(s.Dot)
		isRequestReplaced := r.replaced[keyRequest{k, s.Request}] && !r.w.check.retried[string(s.Value)]
		isOlder := isDotReplaced || isRequestReplaced
		if s.State != nil {
			isOlder = s.State.Version < highest || (s.State.Version == highest && !newest.Live())
			r.versions[k] = max(highest, s.State.Version)
		}
		if isOlder && !s.Tombstone && !r.w.recovered {
			r.w.check.violateKey(k.Key, "%s is told an older state after a newer one: [%s] after [%s]",
				r.name, describeValues(o), describeValues(newest))
		}
	}
	for _, s := range newest.Siblings {
		if _, isThere := o.HasRequest(s.Request); !isThere {
			r.replaced[keyRequest{k, s.Request}] = true
		}
	}
	o.Context = o.Context.Join(newest.Context)
	r.newest[k] = o
}

// describeValues returns the values of o, each with its dot, or with its version if the key is strict.
func describeValues(o causal.Object) string {
	var values []string
	for _, s := range o.Siblings {
		switch {
		case s.Tombstone:
		case s.State != nil:
			values = append(values, fmt.Sprintf("%q as %#x", s.Value, s.State.Version))
		default:
			values = append(values, fmt.Sprintf("%q as %v", s.Value, s.Dot))
		}
	}
	slices.Sort(values)
	return strings.Join(values, ", ")
}
