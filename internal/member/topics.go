package member

import (
	"context"

	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/topic"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// topics is the part of a member that connects its hub of topics to the cluster.
type topics struct {
	*foundation
	hub *topic.Hub
}

func newTopics(f *foundation) *topics {
	return &topics{foundation: f, hub: topic.NewHub(topic.Config{
		Memory: f.limits, Logger: f.config.Logger,
		Dial: func(ctx context.Context, to ring.MemberID) (topic.DialedLink, error) {
			return f.peers.DialTopics(ctx, to)
		},
	})}
}

// forClients returns the hub, or why clients can't use it.
func (t *topics) forClients() (*topic.Hub, error) {
	switch {
	case t.config.WireMax < peer.TopicsSince:
		return nil, replica.Errorf(replica.KindUnavailable, "the member speaks an older version of the protocol between members, which has no topics")
	case !t.serving.Load() || t.broken.Load():
		return nil, errNotServing
	}
	return t.hub, nil
}

// follow tells the hub the other members. Those of older releases take no messages, so subscribers miss nothing there.
func (t *topics) follow() {
	names := make(map[ring.MemberID]string)
	for id, other := range t.node.State().Members {
		if id != t.dir.ID() && !other.Gone && other.WireVersion >= peer.TopicsSince {
			names[id] = other.Name
		}
	}
	t.hub.SetMembers(names)
}

func (t *topics) stop() error {
	t.hub.Close()
	return nil
}
