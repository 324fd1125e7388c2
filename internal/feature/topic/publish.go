package topic

import (
	"math"
	"math/rand/v2"
	"slices"
)

// Batch holds consecutive messages from one publisher to one topic. Its bytes must not be modified
// once it is published.
type Batch struct {
	Topic    []byte
	Messages [][]byte
	// Publisher and Epoch keep a publisher's messages in order when it switches to another member. See
	// ringdv1.PublishRequest.
	Publisher, Epoch uint64
	// IsSharded is true if the messages are for a Redis shard channel (see ShardChannel).
	IsSharded bool
}

// Publish queues the messages of b for all matching subscribers, and returns the number of
// subscriptions that match. A queue group counts as one. It never waits for a subscriber or a
// member.
//
// A publisher that keeps its order by b.Epoch passes nil for acks. Any other must get its answer only
// after acks.Wait.
func (h *Hub) Publish(b Batch, acks *PendingAcks) (receivers int, _ error) {
	if err := Check(b.Topic, b.Messages...); err != nil {
		return 0, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.checkMayPublishLocked(); err != nil {
		return 0, err
	}
	h.mu.stats.Published += len(b.Messages)
	matches := h.mu.index.appendMatches(make([]*interest, 0, 8), &b)
	queues := queuesOf(matches)
	perChunk := MessagesMax
	receivers = len(queues)
	for _, in := range matches {
		if in.queue == "" {
			receivers += in.subscribers
		}
	}
	if len(queues) > 0 { // choose a queue subscriber for each message separately, unless that would exceed postsMax
		perChunk = 1 + len(b.Messages)*max(receivers, len(matches))/postsMax
	}
	for len(matches) > 0 && len(b.Messages) > 0 {
		h.routeLocked(b.cutChunk(perChunk), matches, queues, acks)
	}
	return receivers, nil
}

// routeLocked posts a chunk that was published here to this member's subscribers, and once to each
// other member that needs it.
func (h *Hub) routeLocked(r *messageChunk, matches []*interest, queues map[string][]*interest, acks *PendingAcks) {
	r.isOrdered = acks != nil
	// A nil target stands for this member.
	targets := make([]*deliveryLink, 0, 8)
	for _, in := range matches {
		if in.queue == "" && !slices.Contains(targets, in.link) {
			targets = append(targets, in.link)
		}
	}
	chosenFor := chooseMembers(queues)
	for o := range chosenFor {
		if !slices.Contains(targets, o) {
			targets = append(targets, o)
		}
	}
	for _, o := range targets {
		if o == nil {
			h.deliverLocked(r, chosenFor[o], chunkOrigin{confirmed: math.MaxUint64})
			continue
		}
		it := mailboxItem{chunk: r, queues: chosenFor[o]}
		if r.isOrdered {
			h.postOrderedLocked(o, it, acks)
		} else {
			h.postLocked(o.mailbox, it)
		}
	}
}

// chooseMembers picks, for each queue group, the member whose subscriber gets the next messages. It
// returns the queue names by the link to the chosen member.
func chooseMembers(queues map[string][]*interest) map[*deliveryLink][]string {
	if len(queues) == 0 {
		return nil
	}
	chosenFor := make(map[*deliveryLink][]string)
	for name, candidates := range queues {
		in, _ := choose(candidates)
		for _, c := range candidates { // mark all candidates at that member, since it picks the subscriber itself
			c.wasChosen = c.wasChosen || c.link == in.link
		}
		chosenFor[in.link] = append(chosenFor[in.link], name)
	}
	return chosenFor
}

// A chunkOrigin says how a chunk has come to this member.
type chunkOrigin struct {
	// source is nil if the chunk was published here.
	source *sourceMember
	// confirmed is the number of the latest subscription that the publishing member had confirmed.
	// Outside queue groups, later subscriptions are skipped to avoid duplicates and reordering: their
	// clients may already have received the chunk, or later messages, through an earlier subscription.
	confirmed uint64
	// isLate is true if the publisher may have got its answer before the chunk arrived.
	isLate bool
}

// deliverLocked delivers r to the local subscribers that are in no queue group, and to one
// subscriber of each given group.
func (h *Hub) deliverLocked(r *messageChunk, queues []string, from chunkOrigin) {
	matches := h.mu.index.appendMatches(make([]*interest, 0, 8), &r.Batch)
	matches = slices.DeleteFunc(matches, func(in *interest) bool { return in.link != nil })
	post := func(s *Subscription) { s.postChunkLocked(r, from) }
	if h.mu.epochs.isLate(r.Batch) {
		gap := h.gapLocked("a publisher has changed its member, and messages came out of order")
		h.mu.stats.Dropped += len(r.Messages)
		post = func(s *Subscription) { s.postGapLocked(gap) }
	}
	for _, in := range matches {
		if in.queue != "" {
			continue
		}
		for _, s := range in.subscriptions {
			if s.serial <= from.confirmed {
				post(s)
			}
		}
	}
	byQueue := queuesOf(matches)
	for _, name := range queues {
		// There is no candidate if the queue's last local subscriber has just left. The publisher's member
		// then sends a Gap to the remaining subscribers: see shrinkLocked.
		if candidates := byQueue[name]; candidates != nil {
			in, i := choose(candidates)
			post(in.subscriptions[i])
		}
	}
}

// postChunkLocked queues r for the subscriber, or a gap if newer messages may have overtaken r.
func (s *Subscription) postChunkLocked(r *messageChunk, from chunkOrigin) {
	h := s.hub
	if r.isOrdered {
		s.mailbox.sources.record(from.source)
	}
	if r.isOrdered && from.isLate && s.doubtsOrderLocked() {
		h.mu.stats.Dropped += len(r.Messages)
		s.postGapLocked(h.gapLocked(overtakenText))
		return
	}
	h.postLocked(s.mailbox, mailboxItem{chunk: r, to: s})
}

// queuesOf groups the given subscribers by queue name, omitting those that are in no queue.
func queuesOf(all []*interest) (queues map[string][]*interest) {
	for _, in := range all {
		if in.queue == "" {
			continue
		}
		if queues == nil {
			queues = make(map[string][]*interest)
		}
		queues[in.queue] = append(queues[in.queue], in)
	}
	return queues
}

// choose picks one of the candidates' subscribers at random. It returns the candidate, and the
// subscriber's index within it.
func choose(candidates []*interest) (*interest, int) {
	total := 0
	for _, in := range candidates {
		total += in.subscribers
	}
	i := rand.IntN(total)
	for i >= candidates[0].subscribers {
		i, candidates = i-candidates[0].subscribers, candidates[1:]
	}
	return candidates[0], i
}
