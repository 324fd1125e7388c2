package topic

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/ring"
)

// Config connects a Hub to its member.
type Config struct {
	// Memory has the limits for waiting messages and for the interests of all members.
	Memory memory.Limits
	// Dial opens a link to a member, whose hub gets the other end in Serve. The link has to break when ctx ends.
	Dial   func(ctx context.Context, to ring.MemberID) (DialedLink, error)
	Logger *slog.Logger
}

// DialedLink is the end of a link at the member that has subscribers. A link keeps the order, and loses nothing unless it
// breaks.
type DialedLink interface {
	Send(*peerpb.Interests) error
	Recv() (*peerpb.Deliveries, error)
}

// AcceptedLink is the other end of a DialedLink.
type AcceptedLink interface {
	Send(*peerpb.Deliveries) error
	Recv() (*peerpb.Interests, error)
}

// Stats describes a Hub. The page docs/metrics.md explains the numbers.
type Stats struct {
	Published, Delivered, Dropped, Gaps                    int
	Subscriptions, Interests, WaitingBytes, MissingMembers int
}

// Hub has the subscriptions of one member, and knows what the other members subscribe to. It has no goroutine and no
// timer before its first subscription.
type Hub struct {
	config  Config
	limits  limits
	running sync.WaitGroup // the goroutines of sources
	closed  chan struct{}

	mu struct {
		sync.Mutex
		stats     Stats
		index     index
		mailboxes map[*mailbox]struct{}
		epochs    epochs

		// own has the interests of this member.
		own map[interestKey]*interest
		// serial is the number of the latest subscription.
		serial uint64
		// unconfirmed has the subscriptions that wait for other members, in the order of their numbers.
		unconfirmed []*Subscription
		// perUser counts the subscriptions of each user, and bytesPerUser adds up their patterns.
		perUser, bytesPerUser map[string]int

		// members has the names of the other members.
		members map[ring.MemberID]string
		// sources is nil while the hub needs no links. Otherwise it has all of members.
		sources map[ring.MemberID]*source
		// linger runs while there are sources but no subscriptions.
		linger   *time.Timer
		isClosed bool
	}
}

// NewHub returns a hub that knows no other members. The caller has to call Close.
func NewHub(config Config) *Hub {
	h := &Hub{config: config, limits: limitsFor(config.Memory), closed: make(chan struct{})}
	h.mu.index, h.mu.mailboxes = newIndex(h.limits.interests), make(map[*mailbox]struct{})
	h.mu.own, h.mu.perUser, h.mu.bytesPerUser = make(map[interestKey]*interest), make(map[string]int), make(map[string]int)
	return h
}

// Close ends the subscriptions, and the links that this member has dialed. Publishing to other members still works, so a
// stopping member can finish its requests. Close may be called again.
func (h *Hub) Close() {
	h.mu.Lock()
	if !h.mu.isClosed {
		h.mu.isClosed = true
		close(h.closed)
		h.closeSourcesLocked()
	}
	h.mu.Unlock()
	h.running.Wait()
}

// Stats returns the present numbers.
func (h *Hub) Stats() Stats {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.mu.stats
	s.Interests, s.WaitingBytes = h.mu.index.count, int(h.limits.waiting.Used())
	return s
}
