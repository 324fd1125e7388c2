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
)

// run is a Batch of at most one page. The mailboxes share it, so its memory counts once.
type run struct {
	Batch
	bytes   int
	holders int // the mailboxes that have it
}

// firstRun returns as many of b's first messages as fit into a page, but at most so many.
func firstRun(b Batch, most int) *run {
	r := &run{Batch: b, bytes: runOverhead + len(b.Topic)}
	for i, m := range b.Messages {
		if i == most || i > 0 && r.bytes+messageOverhead+len(m) > pageBytes {
			r.Messages = b.Messages[:i]
			break
		}
		r.bytes += messageOverhead + len(m)
	}
	r.Messages = slices.Clone(r.Messages) // a part of the slice would keep all messages of b in memory
	return r
}

// item is a run or a notice.
type item struct {
	run *run
	// queues are those for which the member of an outlet was chosen.
	queues []string
	notice *notice
}

// notice stands between the messages of a mailbox. It is never changed, so mailboxes may share it.
type notice struct {
	gap *Gap
	// These are only for outlets: see peerpb.Deliveries.
	confirmed   uint64
	shrunkQueue string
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
	bytes int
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
	if h.mu.stats.WaitingBytes > h.limits.waitingBytes {
		h.dropFullestLocked()
	}
}

func (h *Hub) appendLocked(m *mailbox, it item) {
	m.items = append(m.items, it)
	m.bytes += it.bytes()
	h.mu.stats.WaitingBytes += it.ownBytes()
	if it.run != nil {
		if it.run.holders++; it.run.holders == 1 {
			h.mu.stats.WaitingBytes += it.run.bytes
		}
	}
	if len(m.items) == 1 {
		signal(m.ready)
	}
}

func (h *Hub) removeFirstLocked(m *mailbox, n int) {
	for _, it := range m.items[:n] {
		m.bytes -= it.bytes()
		h.mu.stats.WaitingBytes -= it.ownBytes()
		if it.run != nil {
			if it.run.holders--; it.run.holders == 0 {
				h.mu.stats.WaitingBytes -= it.run.bytes
			}
		}
	}
	clear(m.items[:n])
	if m.items = m.items[n:]; len(m.items) == 0 {
		m.items = nil // an idle mailbox keeps no memory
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

// dropFullestLocked frees a quarter of the common memory, so that the cost of sorting is rare.
func (h *Hub) dropFullestLocked() {
	for _, m := range slices.SortedFunc(maps.Keys(h.mu.mailboxes), func(a, b *mailbox) int { return cmp.Compare(b.bytes, a.bytes) }) {
		if h.mu.stats.WaitingBytes <= h.limits.waitingBytes/4*3 {
			return
		}
		h.dropLocked(m)
	}
}

// takeLocked removes a page from a mailbox: perhaps a notice, which it returns, and then runs, which it passes to each.
func (h *Hub) takeLocked(m *mailbox, each func(item)) (first notice) {
	n, bytes := 0, 0
	for _, it := range m.items {
		if bytes += it.bytes(); n > 0 && (it.run == nil || bytes > pageBytes) {
			signal(m.ready)
			break
		}
		if n++; it.run == nil {
			first = *it.notice
		} else {
			each(it)
		}
	}
	h.removeFirstLocked(m, n)
	return first
}
