package value

import "github.com/ringd/ringd/internal/feature/redis/paged"

// A ConsumerGroup is a consumer group of a stream. It is encoded as the fields Last and Read+1 in
// varints, followed by its key prefix as a length-prefixed string.
type ConsumerGroup struct {
	Name string
	// Last is the id up to which entries have been delivered.
	Last StreamID
	// Read is the number of entries ever added to the stream up to the last delivered id, or Unknown.
	// XINFO reports it as entries-read.
	Read int64

	prefix string
}

// A Consumer is a member of a consumer group. It is encoded as the fields Seen and Active+1 in
// varints, followed by its key prefix as a length-prefixed string.
type Consumer struct {
	Name string
	// Seen is when the consumer last asked for entries. Active is when it last received any, or
	// Unknown. Both are Unix milliseconds.
	Seen, Active int64

	prefix string
}

// A PendingEntry records a stream entry that a consumer has received but not acknowledged. It is
// encoded as the fields Time and Count in varints, followed by the consumer's key prefix as a
// length-prefixed string.
type PendingEntry struct {
	ID StreamID
	// Time is when the entry was last delivered, in Unix milliseconds. Count is the number of times it
	// was delivered.
	Time, Count int64

	owner string
}

// Unknown is the value of a stream counter or timestamp that is not known or was never set.
const Unknown = -1

func groupIn(item paged.Item) ConsumerGroup {
	r := paged.Decoder{Rest: item.Data}
	return ConsumerGroup{item.Key, StreamID{r.Number(), r.Number()}, int64(r.Number()) - 1, r.Text()}
}

func (g ConsumerGroup) consumerIn(item paged.Item) Consumer {
	r := paged.Decoder{Rest: item.Data}
	return Consumer{item.Key[len(g.prefix):], int64(r.Number()), int64(r.Number()) - 1, r.Text()}
}

func deliveryIn(item paged.Item) PendingEntry {
	r := paged.Decoder{Rest: item.Data}
	return PendingEntry{idIn(item.Key), int64(r.Number()), int64(r.Number()), r.Text()}
}

func wordsAndPrefix(prefix string, words ...uint64) string {
	return string(paged.AppendText(appendWords(make([]byte, 0, 48), words...), prefix))
}

// Groups returns the stream's consumer groups, sorted by name.
func (s Stream) Groups() StreamRange[ConsumerGroup] {
	return StreamRange[ConsumerGroup]{s.groups, 0, s.groups.Len(), groupIn}
}

// Group returns the named consumer group. If it is not found, the result is a new group that can be
// added with WithGroup.
func (s Stream) Group(name string) (_ ConsumerGroup, found bool) {
	if _, item, found := lookUp(s.groups, name); found {
		return groupIn(item), true
	}
	return ConsumerGroup{Name: name, Read: Unknown, prefix: string(appendWords(nil, s.serial+1))}, false
}

// WithGroup returns the stream with g added or updated. g must come from s.Group.
func (s Stream) WithGroup(g ConsumerGroup) Stream {
	before := s.groups.Len()
	s.groups = withItem(s.groups, g.Name, wordsAndPrefix(g.prefix, g.Last.Time, g.Last.Sequence, uint64(g.Read+1)))
	s.serial += uint64(s.groups.Len() - before)
	return s
}

// WithoutGroup returns a copy of s without consumer group g, its consumers and its pending entries.
func (s Stream) WithoutGroup(g ConsumerGroup) Stream {
	s.groups = withoutItem(s.groups, g.Name)
	for _, part := range [...]*paged.Seq{&s.consumers, &s.names, &s.pending, &s.owned} {
		*part = withoutPrefix(*part, g.prefix)
	}
	return s
}

// Consumers returns the consumers of g, sorted by name.
func (s Stream) Consumers(g ConsumerGroup) StreamRange[Consumer] {
	from, to := under(s.consumers, g.prefix)
	return StreamRange[Consumer]{s.consumers, from, to, g.consumerIn}
}

// Consumer returns the named consumer of g. If it is not found, the result is a new consumer that
// can be added with WithConsumer.
func (s Stream) Consumer(g ConsumerGroup, name string) (_ Consumer, found bool) {
	if _, item, found := lookUp(s.consumers, g.prefix+name); found {
		return g.consumerIn(item), true
	}
	return Consumer{Name: name, Active: Unknown, prefix: string(appendWords([]byte(g.prefix), s.serial+1))}, false
}

// WithConsumer returns the stream with c added or updated. c must come from s.Consumer.
func (s Stream) WithConsumer(g ConsumerGroup, c Consumer) Stream {
	s.consumers = withItem(s.consumers, g.prefix+c.Name, wordsAndPrefix(c.prefix, uint64(c.Seen), uint64(c.Active+1)))
	if s.consumers.Len() > s.names.Len() {
		s.names = withItem(s.names, c.prefix, c.Name)
		s.serial++
	}
	return s
}

// WithoutConsumer returns a copy of s without consumer c and its pending entries. The cost is
// linear in the number of contiguous ranges that those entries form in g's pending list. It stops
// early if mayContinue returns false.
func (s Stream) WithoutConsumer(g ConsumerGroup, c Consumer, mayContinue func() bool) Stream {
	position := func(i int) int { return s.pending.Seek(g.prefix + idIn(s.owned.At(i).Key).key()) }
	var forget func(from, to int) // removes the entries s.owned[from:to] from s.pending
	forget = func(from, to int) {
		if from == to || !mayContinue() {
			return
		}
		if first := position(from); to-from == 1 || position(to-1)-first == to-1-from {
			s.pending = s.pending.Cut(first, first+to-from)
			return
		}
		forget(from, (from+to)/2)
		forget((from+to)/2, to)
	}
	forget(under(s.owned, c.prefix))
	s.consumers = withoutItem(s.consumers, g.prefix+c.Name)
	s.names = withoutItem(s.names, c.prefix)
	s.owned = withoutPrefix(s.owned, c.prefix)
	return s
}

// Pending returns the unacknowledged entries of g with ids in [first, last].
func (s Stream) Pending(g ConsumerGroup, first, last StreamID) StreamRange[PendingEntry] {
	return runBetween(s.pending, g.prefix, first, last, deliveryIn)
}

// PendingAt is like Pending, but returns only the entries delivered to consumer c.
func (s Stream) PendingAt(g ConsumerGroup, c Consumer, first, last StreamID) StreamRange[PendingEntry] {
	return runBetween(s.owned, c.prefix, first, last, func(item paged.Item) PendingEntry {
		d, _ := s.Delivery(g, idIn(item.Key))
		return d
	})
}

// Delivery returns g's pending entry with the given id. If it is not found, only ID is set in the
// result.
func (s Stream) Delivery(g ConsumerGroup, id StreamID) (_ PendingEntry, found bool) {
	_, item, found := lookUp(s.pending, g.prefix+id.key())
	return deliveryIn(item), found
}

// Owner returns the name of the consumer to which d was delivered.
func (s Stream) Owner(d PendingEntry) string {
	_, item, _ := lookUp(s.names, d.owner)
	return item.Data
}

// WithDelivery returns the stream with d assigned to consumer c. d must come from s.Delivery,
// s.Pending or s.PendingAt.
func (s Stream) WithDelivery(g ConsumerGroup, c Consumer, d PendingEntry) Stream {
	key := d.ID.key()
	if d.owner != c.prefix {
		if d.owner != "" {
			s.owned = withoutItem(s.owned, d.owner+key)
		}
		s.owned = withItem(s.owned, c.prefix+key, "")
	}
	s.pending = withItem(s.pending, g.prefix+key, wordsAndPrefix(c.prefix, uint64(d.Time), uint64(d.Count)))
	return s
}

// WithoutDelivery returns a copy of s with id removed from g's pending entries, and reports whether
// id was pending.
func (s Stream) WithoutDelivery(g ConsumerGroup, id StreamID) (_ Stream, found bool) {
	i, item, found := lookUp(s.pending, g.prefix+id.key())
	if found {
		s.pending = s.pending.Remove(i)
		s.owned = withoutItem(s.owned, deliveryIn(item).owner+id.key())
	}
	return s, found
}
