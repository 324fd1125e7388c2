package topic

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/ring"
)

// Config connects a Hub to its member.
type Config struct {
	// Memory holds the memory limits for queued messages, and for the index of all members'
	// subscriptions.
	Memory memory.Limits
	// Dial opens a stream to the given member. That member passes its end of the stream to Hub.Serve.
	// The stream must be closed when ctx ends.
	Dial func(ctx context.Context, to ring.MemberID) (DialedLink, error)
	// Starts returns how many starts of this member the cluster had recorded before this process began,
	// and the number of the current start. The latter is 0 until the cluster has recorded it.
	Starts func() (earlier, present uint64)
	// TimeOfDay returns the cluster's time.
	TimeOfDay func() clock.Span
	// IsIsolated reports whether the cluster may remove this member without its knowledge. It may be nil.
	IsIsolated func() bool
	// Lossy lists globs that select the subscriptions which tolerate lost messages. If a Listener
	// subscribes to a pattern that matches one of the globs, it gets no Gap (notice of missed
	// messages) for that pattern when a member is unreachable.
	Lossy  []string
	Logger *slog.Logger
}

// DialedLink is the subscribing member's end of a stream to another member: it sends subscriptions,
// and receives messages. The stream preserves order, and loses nothing unless it breaks.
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

// Hub is the publish/subscribe broker of one member. It holds the local subscriptions, and tracks
// what the other members subscribe to. It starts no goroutine or timer until it has a subscription,
// or another member invites it to connect.
type Hub struct {
	config  Config
	limits  limits
	running sync.WaitGroup // the goroutines that maintain the links to other members
	closed  chan struct{}

	mu struct {
		sync.Mutex
		stats         Stats
		index         interestIndex
		mailboxes     map[*mailbox]struct{}
		deliveryLinks map[*deliveryLink]struct{}
		epochs        publisherEpochs

		// own holds the local subscriptions, grouped by pattern and queue.
		own map[interestKey]*interest
		// serial is the sequence number of the latest subscription. Other members confirm subscriptions by
		// this number. It starts at 1, so that even a link without subscriptions gets a confirmation.
		serial uint64
		// unconfirmed lists the subscriptions that other members have yet to confirm, oldest first.
		unconfirmed []*Subscription
		// perUser counts the subscriptions of each user, and bytesPerUser adds up the memory of their patterns.
		perUser, bytesPerUser map[string]int

		// members holds the other members of the cluster, as set by SetMembers.
		members map[ring.MemberID]Member
		// sources holds the state of the link to each other member, while there are local subscriptions.
		sources    map[ring.MemberID]*sourceMember
		exemptions map[ring.MemberID]*gapExemption
		// linger is the timer that closes the links to other members some time after the last subscription
		// has ended.
		linger *time.Timer
		// isClosed is set by Close, and isFinished by Finish.
		isClosed, isFinished bool
	}
}

// NewHub returns a hub that knows no other members. The caller has to call Close.
func NewHub(config Config) *Hub {
	h := &Hub{config: config, limits: limitsFor(config.Memory), closed: make(chan struct{})}
	h.mu.index = newInterestIndex(h.limits.interests)
	h.mu.mailboxes = make(map[*mailbox]struct{})
	h.mu.own = make(map[interestKey]*interest)
	h.mu.perUser = make(map[string]int)
	h.mu.bytesPerUser = make(map[string]int)
	h.mu.deliveryLinks = make(map[*deliveryLink]struct{})
	h.mu.sources = make(map[ring.MemberID]*sourceMember)
	h.mu.exemptions = make(map[ring.MemberID]*gapExemption)
	h.mu.serial = 1
	return h
}

// Close ends the subscriptions, and the links that this member has dialed. Publishing to other
// members works until Finish, so a stopping member can finish its requests. Close may be called
// again.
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

// Stats returns the current statistics.
func (h *Hub) Stats() Stats {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.mu.stats
	s.Interests = h.mu.index.count
	s.WaitingBytes = int(h.limits.waiting.Used())
	return s
}
