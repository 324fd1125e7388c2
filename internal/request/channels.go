package request

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/internal/request/checks"
)

// ChannelKind is the way in which a Redis client names topics: by channel, pattern or shard
// channel. Redis pub/sub needs the same grants as Topics.Publish and Topics.Subscribe, and skips
// the other stages of a request.
type ChannelKind = topic.PatternKind

// The channel kinds used by SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE, respectively.
const (
	Channel        = topic.Channel
	ChannelPattern = topic.Glob
	ShardChannel   = topic.ShardChannel
)

// PendingAcks lists published messages that have yet to reach their subscribers' members.
type PendingAcks = topic.PendingAcks

// PublishOn publishes one message, and returns the number of its subscribers in the cluster. The caller
// must answer its client only after acks.Wait. A refusal is not counted: see Session.CountPublishFailure.
func (s Session) PublishOn(
	ctx context.Context, channel, message string, isSharded bool, acks *PendingAcks,
) (receivers int, _ error) {
	t := ticketOf(s.User(), allTopics)
	t.Class = rateLimited.forAdmission()
	t.IsAttempt = true
	if refusal := s.core.pacer.Spend(WithCaller(ctx, s.caller), t, pacing.Size{Bytes: len(message)}); refusal != nil {
		return 0, refusal
	}
	return s.publishPaid(ctx, channel, message, isSharded, acks)
}

// publishPaid is PublishOn for a message whose work has been charged.
func (s Session) publishPaid(
	ctx context.Context, channel, message string, isSharded bool, acks *PendingAcks,
) (receivers int, _ error) {
	hub, err := s.hubFor(ctx, ringdv1.Topics_Publish_FullMethodName, checks.BucketRange(account.TopicsType, channel))
	if err != nil {
		return 0, err
	}
	b := topic.Batch{Topic: []byte(channel), Messages: [][]byte{[]byte(message)}, IsSharded: isSharded}
	return hub.Publish(b, acks)
}

// Subscribers returns the number of subscribers to the given channel across the cluster. The caller
// must be allowed to read the channel.
func (s Session) Subscribers(ctx context.Context, kind ChannelKind, channel string) (int, error) {
	hub, err := s.hubFor(ctx, ringdv1.Topics_Subscribe_FullMethodName, checks.BucketRange(account.TopicsType, channel))
	if err != nil {
		return 0, err
	}
	return hub.Subscribers(kind, channel), nil
}

// Channels returns the channels or patterns that have subscribers in the cluster, and that the
// caller may read. They are sorted.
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

// hubFor checks that the caller may use the RPC method on a range of topics, and returns the hub.
func (s Session) hubFor(ctx context.Context, method string, on account.Range) (*topic.Hub, error) {
	if err := s.caller.Check(ctx, byMethod[method].needs(nil, on)); err != nil {
		return nil, err
	}
	return s.core.hub()
}
