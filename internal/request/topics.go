package request

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/topic"
	"github.com/ringd/ringd/replica"
)

// heartbeatEvery is the longest time between two responses to a subscriber. So the client notices a member that is gone,
// proxies keep the connection, and an idle subscriber loses its stream together with its grant.
const heartbeatEvery = 5 * time.Second

// MessageBytesMax is the size of the largest message of a topic.
const MessageBytesMax = topic.MessageBytesMax

// WithTopics returns a core that serves topics. While hub returns an error, their requests fail with it.
func (c Core) WithTopics(hub func() (*topic.Hub, error)) *Core {
	c.hub = hub
	return &c
}

func noHub() (*topic.Hub, error) {
	return nil, replica.Errorf(replica.KindUnavailable, "the member serves no topics")
}

// Subscribe passes the messages of a pattern to send, until an error occurs or ctx ends. Send must not change them.
func (s Session) Subscribe(ctx context.Context, r *ringdv1.SubscribeRequest, send func(*ringdv1.SubscribeResponse) error) error {
	return inPages(ctx, s, ringdv1.Topics_Subscribe_FullMethodName, r, ignoringContext(send))
}

func publishedTopic(r *ringdv1.PublishRequest) account.Range {
	return bucketRange(account.TopicsType, string(r.GetTopic()))
}

// subscribedTopics returns the smallest range that has all topics of a pattern.
func subscribedTopics(r *ringdv1.SubscribeRequest) account.Range {
	on := account.Range{Type: account.TopicsType}
	if p, err := topic.ParsePattern(string(r.GetPattern())); err == nil && p.Prefix() != "" {
		on.Bucket, on.Prefix = account.Bucket(p.Prefix()), p.HasStar()
	}
	return on
}

// queueReveals makes a subscriber in a queue need the whole range. It would otherwise be chosen for messages that it may
// not read, and nobody would get them.
func queueReveals(r *ringdv1.SubscribeRequest) string {
	if r.GetQueue() == "" {
		return ""
	}
	return "a queue"
}

func (c *Core) publish(_ context.Context, r *ringdv1.PublishRequest) (*ringdv1.PublishResponse, error) {
	hub, err := c.hub()
	if err != nil {
		return nil, err
	}
	receivers, err := hub.Publish(topic.Batch{Topic: r.Topic, Messages: r.Messages, Publisher: r.Publisher, Epoch: r.Epoch})
	return &ringdv1.PublishResponse{Receivers: uint32(receivers)}, err
}

func (c *Core) batchPublish(ctx context.Context, r *ringdv1.BatchPublishRequest) (*ringdv1.BatchPublishResponse, error) {
	if _, err := c.hub(); err != nil {
		return nil, err
	}
	messages := 0
	for _, one := range r.Requests {
		messages += max(len(one.GetMessages()), 1)
	}
	if messages > topic.MessagesMax {
		return nil, replica.Invalid("requests", "have %d messages: send at most %d at once", messages, topic.MessagesMax)
	}
	session, results := c.Open(CallerOf(ctx)), make([]*ringdv1.BatchPublishResponse_Result, len(r.Requests))
	for i, one := range r.Requests {
		answer, err := As[*ringdv1.PublishResponse](session.Do(ctx, one))
		if results[i] = (&ringdv1.BatchPublishResponse_Result{Receivers: answer.GetReceivers()}); err != nil {
			results[i].Error = Detail(err)
		}
	}
	return &ringdv1.BatchPublishResponse{Results: results}, nil
}

func (c *Core) subscribe(ctx context.Context, r *ringdv1.SubscribeRequest, send sender[*ringdv1.SubscribeResponse]) error {
	pattern, err := topic.ParsePattern(string(r.Pattern))
	if err != nil {
		return err
	}
	hub, err := c.hub()
	if err != nil {
		return err
	}
	s, err := hub.Subscribe(ctx, pattern, r.Queue, userOf(ctx))
	if err != nil {
		return err
	}
	defer s.Close()
	heartbeat := time.NewTicker(heartbeatEvery)
	defer heartbeat.Stop()
	for isDue := true; err == nil; isDue, err = s.Wait(ctx, heartbeat.C) {
		// An empty response at any other time would tell when a topic that the caller may not read has messages.
		if out := readablePart(ctx, s.Take()); isDue || out.Gap != nil || len(out.Topics) > 0 {
			if err := send(ctx, out); err != nil {
				return err
			}
		}
	}
	return err
}

// readablePart translates a page, without the topics that the caller may not read.
func readablePart(ctx context.Context, p topic.Page) *ringdv1.SubscribeResponse {
	out, caller := new(ringdv1.SubscribeResponse), CallerOf(ctx)
	if p.Gap != nil {
		out.Gap = &ringdv1.TopicGap{Reason: p.Gap.Reason, Ongoing: p.Gap.IsOngoing}
	}
	for _, b := range p.Batches {
		if caller.May(account.Need{Action: account.Read, Range: bucketRange(account.TopicsType, string(b.Topic))}) {
			out.Topics = append(out.Topics, &ringdv1.TopicMessages{Topic: b.Topic, Messages: b.Messages})
		}
	}
	return out
}
