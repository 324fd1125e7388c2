package topic

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/internal/base/memory"
)

// interestKey is the pattern and queue name that a group of subscribers (an interest) has in
// common.
type interestKey struct {
	kind           PatternKind
	pattern, queue string
}

// bytes estimates the memory that an index entry with this key uses. BenchmarkInterests measures it.
func (k interestKey) bytes() int { return 360 + 2*len(k.pattern) + len(k.queue) }

// interest stands for the subscribers of one member that have the same pattern and queue.
type interest struct {
	pattern Pattern
	queue   string
	// link is the link to the subscribers' member. It is nil for local subscribers, which are listed
	// in subscriptions.
	link          *deliveryLink
	subscriptions []*Subscription
	subscribers   int
	// wasChosen is true if a message published here may have been routed to one of these queue
	// subscribers.
	wasChosen bool
	// listIndexes holds this entry's positions in the two lists of interestIndex that contain it: by
	// pattern, and by queue.
	listIndexes [2]int
}

func (in *interest) key() interestKey { return in.pattern.key(in.queue) }

// interestIndex finds the subscribers, local and remote, whose patterns match a topic. It tests
// only the patterns whose literal prefix matches.
type interestIndex struct {
	byTopic, byPrefix, byQueue interestsByName
	// perLength counts the entries of byPrefix by prefix length. The slice lengths lists these lengths
	// in ascending order.
	perLength    map[int]int
	lengths      []int
	count, bytes int
	// limit is the memory limit that the index's size is charged to.
	limit *memory.Limit
}

type interestsByName map[string][]*interest

// ofPattern and ofQueue are the indexes into interest.listIndexes.
const ofPattern, ofQueue = 0, 1

// change adds the given entry to the list m[name] if the last argument is 1, and removes it if that
// argument is -1.
func (m interestsByName) change(name string, in *interest, list, by int) {
	all := m[name]
	switch last, at := len(all)-1, in.listIndexes[list]; {
	case by > 0:
		m[name] = append(all, in)
		in.listIndexes[list] = len(all)
	case last == 0:
		delete(m, name)
	default:
		all[at], all[last].listIndexes[list] = all[last], at
		m[name] = slices.Delete(all, last, last+1)
	}
}

func newInterestIndex(limit *memory.Limit) interestIndex {
	return interestIndex{
		limit:     limit,
		byTopic:   make(interestsByName),
		byPrefix:  make(interestsByName),
		byQueue:   make(interestsByName),
		perLength: make(map[int]int),
	}
}

func (x *interestIndex) add(in *interest) {
	x.change(in, 1)
	x.limit.Add(int64(in.key().bytes()))
}

func (x *interestIndex) remove(in *interest) {
	x.change(in, -1)
	x.limit.Release(int64(in.key().bytes()))
}

func (x *interestIndex) change(in *interest, by int) {
	x.count += by
	x.bytes += by * in.key().bytes()
	if in.queue != "" {
		x.byQueue.change(in.queue, in, ofQueue, by)
	}
	prefix := in.pattern.Prefix()
	if !in.pattern.HasWildcard() {
		x.byTopic.change(prefix, in, ofPattern, by)
		return
	}
	x.byPrefix.change(prefix, in, ofPattern, by)
	x.perLength[len(prefix)] += by
	if x.perLength[len(prefix)] == 0 {
		delete(x.perLength, len(prefix))
	}
	if len(x.lengths) != len(x.perLength) {
		x.lengths = slices.Sorted(maps.Keys(x.perLength))
	}
}

// appendMatches appends the index entries whose patterns match the topic of b.
func (x *interestIndex) appendMatches(to []*interest, b *Batch) []*interest {
	topic := string(b.Topic)
	for _, in := range x.byTopic[topic] {
		if b.IsSharded == (in.pattern.kind == ShardChannel) {
			to = append(to, in)
		}
	}
	if b.IsSharded {
		return to
	}
	for _, n := range x.lengths {
		if n > len(topic) {
			break
		}
		for _, in := range x.byPrefix[topic[:n]] {
			if in.pattern.matches(topic) {
				to = append(to, in)
			}
		}
	}
	return to
}
