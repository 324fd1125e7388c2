package request

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/topic"
)

// ChannelKind says how Redis' clients name topics. Their requests follow the rules of Topics.Publish and Topics.Subscribe. Of
// the stages of a request, only the check of the grant applies.
type ChannelKind = topic.Kind

// The kinds of SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE.
const (
	Channel        = topic.Channel
	ChannelPattern = topic.Glob
	ShardChannel   = topic.ShardChannel
)

// PublishOn publishes one message, and returns the number of its subscribers in the cluster.
func (s Session) PublishOn(ctx context.Context, channel, message string, isSharded bool) (receivers int, _ error) {
	hub, err := s.hubFor(ctx, ringdv1.Topics_Publish_FullMethodName, bucketRange(account.TopicsType, channel))
	if err != nil {
		return 0, err
	}
	return hub.Publish(topic.Batch{Topic: []byte(channel), Messages: [][]byte{[]byte(message)}, IsSharded: isSharded})
}

// Subscribers returns how many subscribers in the cluster name a channel, which the caller must be allowed to read.
func (s Session) Subscribers(ctx context.Context, kind ChannelKind, channel string) (int, error) {
	hub, err := s.hubFor(ctx, ringdv1.Topics_Subscribe_FullMethodName, bucketRange(account.TopicsType, channel))
	if err != nil {
		return 0, err
	}
	return hub.Subscribers(kind, channel), nil
}

// Channels returns the channels or patterns that have subscribers in the cluster, and that the caller may read. They are sorted.
func (s Session) Channels(ctx context.Context, kind ChannelKind) ([]string, error) {
	hub, err := s.hubFor(ctx, ringdv1.Topics_Subscribe_FullMethodName, account.Range{Type: account.TopicsType})
	if err != nil {
		return nil, err
	}
	var names []string
	for _, p := range hub.Patterns(kind) {
		switch {
		case !s.caller.May(account.Need{Action: account.Read, Range: topicsOf(p)}):
		case kind == ChannelPattern:
			names = append(names, p.String())
		default:
			names = append(names, p.Prefix())
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// hubFor returns the hub, if the rule of a method lets the caller use some topics.
func (s Session) hubFor(ctx context.Context, method string, on account.Range) (*topic.Hub, error) {
	if err := s.caller.Check(ctx, byMethod[method].needs(nil, on)); err != nil {
		return nil, err
	}
	return s.core.hub()
}
