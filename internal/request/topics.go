package request

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// heartbeatEvery is the longest time between two responses to a subscriber. Heartbeats let the
// client detect a dead member, keep proxies from closing the connection, and end an idle stream
// whose grant was revoked.
const heartbeatEvery = 5 * time.Second

// MessageBytesMax is the size of the largest message of a topic.
const MessageBytesMax = topic.MessageBytesMax

// WithTopics returns a copy of c that serves publish/subscribe topics. While hub() fails, topic
// requests fail with its error.
func (c Core) WithTopics(hub func() (*topic.Hub, error)) *Core {
	c.hub = hub
	return &c
}

func noHub() (*topic.Hub, error) {
	return nil, replica.Errorf(replica.KindUnavailable, "topics are not enabled on this member")
}

// Subscribe calls send() with the messages of all topics that match r.Pattern, until an error
// occurs or ctx ends. The callback must not modify the messages.
func (s Session) Subscribe(
	ctx context.Context, r *ringdv1.SubscribeRequest, send func(*ringdv1.SubscribeResponse) error,
) error {
	return inPages(ctx, s, byMethod[ringdv1.Topics_Subscribe_FullMethodName], r, ignoringContext(send))
}

func publishedTopic(r *ringdv1.PublishRequest) account.Range {
	return checks.BucketRange(account.TopicsType, string(r.GetTopic()))
}

func subscribedTopics(r *ringdv1.SubscribeRequest) account.Range {
	p, err := topic.ParsePattern(string(r.GetPattern()))
	if err != nil {
		return account.Range{Type: account.TopicsType}
	}
	return topicsOf(p)
}

// topicsOf returns the narrowest grant range that covers all topics matching p.
func topicsOf(p topic.Pattern) account.Range {
	on := account.Range{Type: account.TopicsType}
	if p.Prefix() != "" {
		on.Bucket = account.Bucket(p.Prefix())
		on.Prefix = p.HasWildcard()
	}
	return on
}

// queueReveals requires a queue subscriber to have a read grant for all topics that match its
// pattern. Otherwise the subscriber could be chosen for messages that it may not read, and nobody
// would get them.
func queueReveals(r *ringdv1.SubscribeRequest) string {
	if r.GetQueue() == "" {
		return ""
	}
	return "a queue"
}

func (c *Core) publish(ctx context.Context, r *ringdv1.PublishRequest) (*ringdv1.PublishResponse, error) {
	hub, err := c.hub()
	if err != nil {
		return nil, err
	}
	var acks topic.PendingAcks
	receivers, err := publishTo(ctx, hub, r, &acks)
	acks.Wait()
	return &ringdv1.PublishResponse{Receivers: receivers}, err
}

// allTopics is the range under which the work of publishing is counted.
var allTopics = account.Range{Type: account.TopicsType}

func publishAccesses(c *call, r *ringdv1.PublishRequest) error {
	c.addAccess(bucketAccess{on: allTopics, size: pacing.Size{Records: len(r.GetMessages()), Bytes: encodedSize(r)}})
	return nil
}

func batchPublishAccesses(c *call, r *ringdv1.BatchPublishRequest) error {
	messages := 0
	for _, one := range r.GetRequests() {
		messages += max(len(one.GetMessages()), 1)
	}
	if messages > topic.MessagesMax {
		return replica.Invalid("requests", "have %d messages: send at most %d at once", messages, topic.MessagesMax)
	}
	c.addAccess(bucketAccess{on: allTopics, size: pacing.Size{Records: messages, Bytes: encodedSize(r)}})
	return nil
}

type proxiedPublisherKey struct{}

// WithProxiedPublisher returns the context for a request of a publisher that has an epoch, but can't
// stay at one member.
func WithProxiedPublisher(ctx context.Context) context.Context {
	return context.WithValue(ctx, proxiedPublisherKey{}, true)
}

func publishTo(ctx context.Context, hub *topic.Hub, r *ringdv1.PublishRequest, acks *topic.PendingAcks) (uint32, error) {
	isProxied := ctx.Value(proxiedPublisherKey{}) != nil
	if r.Publisher != 0 && !isProxied { // it stays at one member, or raises its epoch
		acks = nil
	}
	receivers, err := hub.Publish(topic.Batch{
		Topic:     r.Topic,
		Messages:  r.Messages,
		Publisher: r.Publisher,
		Epoch:     r.Epoch,
	}, acks)
	return uint32(receivers), err
}

func (c *Core) batchPublish(
	ctx context.Context, r *ringdv1.BatchPublishRequest,
) (*ringdv1.BatchPublishResponse, error) {
	hub, err := c.hub()
	if err != nil {
		return nil, err
	}
	results := make([]*ringdv1.BatchPublishResponse_Result, len(r.Requests))
	memory := make([]ringdv1.BatchPublishResponse_Result, len(r.Requests))
	// Publishing needs only authorization, so check the grants here and skip the other stages of a
	// call.
	caller := CallerOf(ctx)
	op := byMethod[ringdv1.Topics_Publish_FullMethodName]
	writesAll := checks.May(ctx, account.Write, account.TopicsType, "")
	var acks topic.PendingAcks
	for i, one := range r.Requests {
		var err error
		results[i] = &memory[i]
		if !writesAll {
			err = caller.Check(ctx, op.Needs(one))
		}
		if err == nil {
			results[i].Receivers, err = publishTo(ctx, hub, one, &acks)
		}
		if err != nil {
			results[i].Error = Detail(err)
		}
	}
	acks.Wait()
	return &ringdv1.BatchPublishResponse{Results: results}, nil
}

func (c *Core) subscribe(
	ctx context.Context, r *ringdv1.SubscribeRequest, send pageSender[*ringdv1.SubscribeResponse],
) error {
	pattern, err := topic.ParsePattern(string(r.Pattern))
	if err != nil {
		return err
	}
	if err := pattern.CheckSubscribable(); err != nil {
		return err
	}
	hub, err := c.hub()
	if err != nil {
		return err
	}
	s, err := hub.Subscribe(ctx, pattern, r.Queue, checks.UserOf(ctx))
	if err != nil {
		return err
	}
	defer s.Close()
	heartbeat := time.NewTicker(heartbeatEvery)
	defer heartbeat.Stop()
	for isDue := true; err == nil; isDue, err = s.Wait(ctx, heartbeat.C) {
		out, err := readablePart(ctx, s.Take())
		// Send empty responses only as heartbeats. Otherwise their timing would reveal activity in topics
		// that the caller may not read.
		if err == nil && (isDue || out.Gap != nil || len(out.Topics) > 0) {
			err = send(ctx, out)
		}
		if err != nil {
			return err
		}
	}
	return err
}

// readablePart converts p to a response, omitting the topics that the caller may not read.
func readablePart(ctx context.Context, p topic.Page) (*ringdv1.SubscribeResponse, error) {
	out := new(ringdv1.SubscribeResponse)
	readsAll := checks.May(ctx, account.Read, account.TopicsType, "")
	if p.Gap != nil {
		out.Gap = &ringdv1.TopicGap{Reason: p.Gap.Reason, Ongoing: p.Gap.IsOngoing}
	}
	memory := make([]ringdv1.TopicMessages, len(p.Batches))
	out.Topics = make([]*ringdv1.TopicMessages, 0, len(p.Batches))
	for i, b := range p.Batches {
		mayRead := func() bool { return readsAll || checks.May(ctx, account.Read, account.TopicsType, string(b.Topic)) }
		isReadable := mayRead()
		if !isReadable {
			// The login may need renewing, for example after a password change. Renew it before dropping messages.
			if err := CallerOf(ctx).Check(ctx, guard.Request{Action: "Topics.Subscribe", AnyUser: true}); err != nil {
				return nil, err
			}
			isReadable = mayRead()
		}
		if isReadable {
			memory[i].Topic = b.Topic
			memory[i].Messages = b.Messages
			out.Topics = append(out.Topics, &memory[i])
		}
	}
	return out, nil
}
