package topic

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// pageBytes limits the messages that are taken from a subscriber's queue at once, unless a single
	// message is larger. It keeps a frame below 32 KiB, above which gRPC allocates a 1 MiB buffer.
	pageBytes = 31 << 10
	// These estimate the memory of a messageChunk, a message and a mailboxItem, without the bytes
	// of topics and messages.
	chunkOverhead, messageOverhead, itemOverhead = 144, 32, 80
	// These estimate the encoding overhead, in bytes, of a messageChunk and of a message.
	chunkFraming, messageFraming = 24, 4
	// spareItemsMax bounds the slice capacity that an empty mailbox keeps.
	spareItemsMax = 320
)

// messageChunk is a part of a Batch that fits in pageBytes. Mailboxes share it, so its memory is counted
// once.
type messageChunk struct {
	Batch
	bytes, encodedBytes int
	holders             int       // number of mailboxes that refer to the chunk
	one                 [1][]byte // backing array that avoids an allocation for a single message
	isOrdered           bool      // see peerpb.Delivery.IsOrdered
}

// cutChunk removes the first messages from b, and returns them as a chunk. It takes as many as fit
// in pageBytes, up to the given maximum.
func (b *Batch) cutChunk(most int) *messageChunk {
	r := &messageChunk{Batch: *b, bytes: chunkOverhead + len(b.Topic), encodedBytes: chunkFraming + len(b.Topic)}
	n := 0
	for _, m := range b.Messages {
		exceedsPage := n > 0 && r.encodedBytes+messageFraming+len(m) > pageBytes
		if n == most || exceedsPage {
			break
		}
		n++
		r.bytes += messageOverhead + len(m)
		r.encodedBytes += messageFraming + len(m)
	}
	// Copy, because a subslice would keep all of b's messages in memory.
	r.Messages = append(r.one[:0], b.Messages[:n]...)
	b.Messages = b.Messages[n:]
	return r
}

// mailboxItem is an entry of a mailbox: a chunk of messages or a control message.
type mailboxItem struct {
	chunk *messageChunk
	// to is the subscription that receives the messages. It is nil if they are queued for another
	// member.
	to *Subscription
	// queues names the queue groups for which the receiving member must deliver the messages to one of
	// its subscribers.
	queues []string
	// awaitedUntil is peerpb.Delivery.AwaitedUntil.
	awaitedUntil int64
	control      *controlMessage
}

// controlMessage is a mailbox entry without published messages, such as a gap or a confirmation. It is
// immutable, so mailboxes may share it.
type controlMessage struct {
	gap *Gap
	// These fields are used only in messages to other members: see peerpb.Deliveries.
	confirmed, unusedStart, nextStart uint64
	shrunkQueue                       string
	dropped, overtaken                *topicSet
}

// ownBytes returns the memory that the item uses apart from its messages, which it may share with
// other items.
func (it mailboxItem) ownBytes() int { return itemOverhead + 16*len(it.queues) }

func (it mailboxItem) bytes() int {
	if it.chunk == nil {
		return it.ownBytes()
	}
	return it.ownBytes() + it.chunk.bytes
}

// mailbox queues the items for one subscriber, or for one other member. The hub's lock guards it.
type mailbox struct {
	items []mailboxItem
	// isAdvanced is true if m.items was resliced from the front, so that its backing array may be
	// larger than cap reports.
	isAdvanced bool
	bytes      int
	// ready is signaled when the mailbox may be non-empty.
	ready chan struct{}
	// removed counts the items that were taken or dropped. An item's position is its number, from 1.
	removed uint64
	// sources is used only for a subscriber.
	sources sourceHistory
	// isOfLink is true if the items are for another member.
	isOfLink bool
}

// end returns the position of the last item that was posted.
func (m *mailbox) end() uint64 { return m.removed + uint64(len(m.items)) }

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (h *Hub) openMailboxLocked() *mailbox {
	m := &mailbox{ready: make(chan struct{}, 1)}
	h.mu.mailboxes[m] = struct{}{}
	return m
}

func (h *Hub) closeMailboxLocked(m *mailbox) {
	h.removeFirstLocked(m, len(m.items))
	delete(h.mu.mailboxes, m)
}

// postLocked adds an item to a mailbox. It makes room by dropping older messages, and never waits.
func (h *Hub) postLocked(m *mailbox, it mailboxItem) {
	if m.bytes+it.bytes() > h.limits.mailboxBytes {
		h.dropLocked(m)
	}
	h.appendLocked(m, it)
	if !h.limits.waiting.Fits(0) {
		h.dropFullestLocked()
	}
}

func (h *Hub) appendLocked(m *mailbox, it mailboxItem) {
	m.items = append(m.items, it)
	m.bytes += it.bytes()
	added := it.ownBytes()
	if it.chunk != nil {
		it.chunk.holders++
		if it.chunk.holders == 1 {
			added += it.chunk.bytes
		}
	}
	h.limits.waiting.Add(int64(added))
	if len(m.items) == 1 {
		signal(m.ready)
	}
}

func (h *Hub) removeFirstLocked(m *mailbox, n int) {
	freed := 0
	for _, it := range m.items[:n] {
		m.bytes -= it.bytes()
		freed += it.ownBytes()
		if it.chunk != nil {
			it.chunk.holders--
			if it.chunk.holders == 0 {
				freed += it.chunk.bytes
			}
		}
	}
	h.limits.waiting.Release(int64(freed))
	m.removed += uint64(n)
	clear(m.items[:n])
	switch {
	case n < len(m.items):
		m.items = m.items[n:]
		m.isAdvanced = true
	case !m.isAdvanced && cap(m.items) <= spareItemsMax:
		m.items = m.items[:0]
	default:
		m.items = nil
		m.isAdvanced = false
	}
}

// dropLocked discards the contents of m, and queues a Gap in their place. A pending subscription
// confirmation is kept.
func (h *Hub) dropLocked(m *mailbox) {
	instead := h.gapLocked("the subscriber was too slow")
	for _, it := range m.items {
		if it.chunk != nil {
			h.mu.stats.Dropped += len(it.chunk.Messages)
		} else {
			instead.confirmed = max(instead.confirmed, it.control.confirmed)
		}
	}
	if m.isOfLink {
		instead.dropped = topicsOf(m.items)
	}
	h.removeFirstLocked(m, len(m.items))
	h.appendLocked(m, mailboxItem{control: instead})
}

// topicsOf returns the topics whose subscribers miss a message or a gap if the items of a link are dropped.
func topicsOf(items []mailboxItem) *topicSet {
	topics := new(topicSet)
	for _, it := range items {
		switch {
		case it.chunk != nil:
			topics.add(it.chunk.Topic)
		case it.control.shrunkQueue != "":
			topics.addAll()
		default:
			topics.merge(it.control.dropped)
			topics.merge(it.control.overtaken)
		}
	}
	return topics
}

// dropFullestLocked empties the fullest mailboxes until a quarter of the total capacity is free.
// Freeing that much at once keeps the sort rare.
func (h *Hub) dropFullestLocked() {
	for _, m := range slices.SortedFunc(maps.Keys(h.mu.mailboxes), func(a, b *mailbox) int {
		return cmp.Compare(b.bytes, a.bytes)
	}) {
		if h.limits.waiting.Used() <= h.limits.waiting.Capacity()/4*3 {
			return
		}
		h.dropLocked(m)
	}
}

// takeLocked removes one page from a mailbox: an optional control message, followed by chunks. It
// returns the control message, and passes the chunks to the callback, which must not keep the slice.
func (h *Hub) takeLocked(m *mailbox, use func(chunks []mailboxItem)) (first controlMessage) {
	from := 0
	to := 0
	bytes := 0
	if len(m.items) > 0 && m.items[0].chunk == nil {
		first = *m.items[0].control
		from = 1
		to = 1
	}
	for ; to < len(m.items) && m.items[to].chunk != nil; to++ {
		bytes += m.items[to].chunk.encodedBytes
		if to > 0 && bytes > pageBytes {
			break
		}
	}
	use(m.items[from:to])
	h.removeFirstLocked(m, to)
	if len(m.items) > 0 {
		signal(m.ready)
	}
	return first
}
