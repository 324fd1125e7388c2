package topics

import (
	"context"
	"log/slog"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/ring"
)

// Config holds the dependencies of a Connector.
type Config struct {
	Self      ring.MemberID
	Node      *cluster.Node
	Peers     *peer.Transport
	Memory    memory.Limits
	TimeOfDay func() clock.Span
	// LossyChannels lists globs of channels whose subscribers are not warned of lost messages when a
	// member is unreachable. See topic.Config.Lossy.
	LossyChannels []string
	// HasFailed reports whether the member has had a fatal error.
	HasFailed func() bool
	Logger    *slog.Logger
}

// Connector connects a member's publish/subscribe hub to the hubs of the other members.
type Connector struct {
	config Config
	hub    *topic.Hub
	// earlierStarts is how many starts of the member were counted before this process began.
	earlierStarts uint64
}

// New returns a connector with a new hub. It reads the count of the member's earlier starts, so
// call it before config.Node starts.
func New(config Config) *Connector {
	c := &Connector{config: config, earlierStarts: config.Node.Starts()}
	c.hub = topic.NewHub(topic.Config{
		Memory: config.Memory, Logger: config.Logger, Starts: c.starts, Lossy: config.LossyChannels,
		IsIsolated: config.Node.IsIsolated, TimeOfDay: config.TimeOfDay,
		Dial: func(ctx context.Context, to ring.MemberID) (topic.DialedLink, error) {
			return config.Peers.DialTopics(ctx, to)
		},
	})
	return c
}

func (c *Connector) starts() (earlier, present uint64) {
	if !c.config.Node.Committed() {
		return c.earlierStarts, 0
	}
	return c.earlierStarts, c.config.Node.Starts()
}

// Hub returns the member's hub.
func (c *Connector) Hub() *topic.Hub { return c.hub }

// others returns the other members, except for those that are gone.
func (c *Connector) others() map[ring.MemberID]topic.Member {
	all := make(map[ring.MemberID]topic.Member)
	for id, other := range c.config.Node.State().Members {
		if id != c.config.Self && !other.Gone {
			all[id] = topic.Member{Name: other.Name, Starts: other.Starts}
		}
	}
	return all
}

// Follow updates the pub/sub hub's list of the other members.
func (c *Connector) Follow() { c.hub.SetMembers(c.others()) }

// toNotify returns the members to notify of a start or a stop. It omits members that are down,
// because waiting for them would only cause a delay.
func (c *Connector) toNotify(isUp func(ring.MemberID) bool) (ids []ring.MemberID) {
	for id := range c.others() {
		if isUp(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// AnnounceStart notifies the live members that this member is starting.
func (c *Connector) AnnounceStart(ctx context.Context) error {
	alive := c.config.Node.Alive() // rely on gossip, since the transport may not have connected yet
	c.hub.AnnounceStart(ctx, c.config.Self, c.toNotify(func(id ring.MemberID) bool { return alive[id] }))
	return nil
}

// AnnounceStop notifies the reachable members of a clean stop. It does nothing after a fatal error.
func (c *Connector) AnnounceStop(ctx context.Context) {
	if !c.config.HasFailed() {
		c.hub.AnnounceStop(ctx, c.config.Self, c.toNotify(c.config.Peers.Reachable))
	}
}

// Finish tells the other members that this process has delivered all of its published messages. It
// does nothing after a fatal error, because the member may then have committed transactions without
// publishing their messages.
func (c *Connector) Finish() {
	if !c.config.HasFailed() {
		c.hub.Finish()
	}
}

// Stop closes the hub, which ends all subscriptions.
func (c *Connector) Stop() error {
	c.hub.Close()
	return nil
}
