package topic

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// pageBytes is how much is taken out of a mailbox at once, unless one message is larger. It keeps a frame below
	// 32 KiB, above which gRPC takes a buffer of a megabyte.
	pageBytes = 31 << 10
	// These estimate the memory of a run, a message and an item, without the bytes of topics and messages.
	runOverhead, messageOverhead, itemOverhead = 128, 32, 80
	// These are about what the encoding of a run and of a message adds.
	runFraming, messageFraming = 24, 4
	// spareItemsMax bounds the room that an empty mailbox keeps.
	spareItemsMax = 320
)

// run is a Batch of at most one page. The mailboxes share it, so its memory counts once.
type run struct {
	Batch
	bytes, encodedBytes int
	holders             int       // the mailboxes that have it
	one                 [1][]byte // saves a single message an allocation
}

// cutRun takes as many of b's first messages as fit into a page, but at most so many.
func (b *Batch) cutRun(most int) *run {
	r, n := &run{Batch: *b, bytes: runOverhead + len(b.Topic), encodedBytes: runFraming + len(b.Topic)}, 0
	for _, m := range b.Messages {
		if n == most || n > 0 && r.encodedBytes+messageFraming+len(m) > pageBytes {
			break
		}
		n, r.bytes, r.encodedBytes = n+1, r.bytes+messageOverhead+len(m), r.encodedBytes+messageFraming+len(m)
	}
	// A part of b's slice would keep all its messages in memory.
	r.Messages, b.Messages = append(r.one[:0], b.Messages[:n]...), b.Messages[n:]
	return r
}

// item is a run or a notice.
type item struct {
	run *run
	// to is the subscription that gets the run. It is nil in the mailbox of an outlet.
	to *Subscription
	// queues are those for which the member of an outlet was chosen.
	queues []string
	notice *notice
}

// notice stands between the messages of a mailbox. It is never changed, so mailboxes may share it.
type notice struct {
	gap *Gap
	// These are only for outlets: see peerpb.Deliveries.
	confirmed, unusedStart, nextStart uint64
	shrunkQueue                       string
}

// ownBytes is the memory that the item shares with no other.
func (it item) ownBytes() int { return itemOverhead + 16*len(it.queues) }

func (it item) bytes() int {
	if it.run == nil {
		return it.ownBytes()
	}
	return it.ownBytes() + it.run.bytes
}

// mailbox has what waits for one subscriber, or for one other member. The hub's lock guards it.
type mailbox struct {
	items []item
	// isAdvanced says that items begins inside its array, which may be larger than its capacity tells.
	isAdvanced bool
	bytes      int
	// ready has an element if there may be items.
	ready chan struct{}
}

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
func (h *Hub) postLocked(m *mailbox, it item) {
	if m.bytes+it.bytes() > h.limits.mailboxBytes {
		h.dropLocked(m)
	}
	h.appendLocked(m, it)
	if !h.limits.waiting.Fits(0) {
		h.dropFullestLocked()
	}
}

func (h *Hub) appendLocked(m *mailbox, it item) {
	m.items = append(m.items, it)
	m.bytes += it.bytes()
	added := it.ownBytes()
	if it.run != nil {
		if it.run.holders++; it.run.holders == 1 {
			added += it.run.bytes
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
		if it.run != nil {
			if it.run.holders--; it.run.holders == 0 {
				freed += it.run.bytes
			}
		}
	}
	h.limits.waiting.Release(int64(freed))
	clear(m.items[:n])
	switch {
	case n < len(m.items):
		m.items, m.isAdvanced = m.items[n:], true
	case !m.isAdvanced && cap(m.items) <= spareItemsMax:
		m.items = m.items[:0]
	default:
		m.items, m.isAdvanced = nil, false
	}
}

// dropLocked replaces the items of a mailbox with a gap. A confirmation among them is kept.
func (h *Hub) dropLocked(m *mailbox) {
	instead := h.gapLocked("the subscriber was too slow")
	for _, it := range m.items {
		if it.run != nil {
			h.mu.stats.Dropped += len(it.run.Messages)
		} else {
			instead.confirmed = max(instead.confirmed, it.notice.confirmed)
		}
	}
	h.removeFirstLocked(m, len(m.items))
	h.appendLocked(m, item{notice: instead})
}

// dropFullestLocked frees a quarter of the room for all mailboxes, so that the cost of sorting is rare.
func (h *Hub) dropFullestLocked() {
	for _, m := range slices.SortedFunc(maps.Keys(h.mu.mailboxes), func(a, b *mailbox) int { return cmp.Compare(b.bytes, a.bytes) }) {
		if h.limits.waiting.Used() <= h.limits.waiting.Room()/4*3 {
			return
		}
		h.dropLocked(m)
	}
}

// takeLocked removes a page from a mailbox: perhaps a notice, which it returns, and then runs, which it lends to use.
func (h *Hub) takeLocked(m *mailbox, use func(runs []item)) (first notice) {
	from, to, bytes := 0, 0, 0
	if len(m.items) > 0 && m.items[0].run == nil {
		first, from, to = *m.items[0].notice, 1, 1
	}
	for ; to < len(m.items) && m.items[to].run != nil; to++ {
		if bytes += m.items[to].run.encodedBytes; to > 0 && bytes > pageBytes {
			break
		}
	}
	use(m.items[from:to])
	if h.removeFirstLocked(m, to); len(m.items) > 0 {
		signal(m.ready)
	}
	return first
}
