package client

import (
	"context"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
)

// Message is a message that was published to a topic, or a notice that messages may have been
// missed (see [Gap]).
type Message struct {
	Topic string
	Data  []byte
	// Gap is nil for a message. Otherwise the other fields are empty.
	Gap *Gap
}

// Gap says that a subscriber may have missed messages. The program should then reload any state
// that it maintains from the messages.
type Gap struct {
	// Reason is a human-readable explanation of the gap.
	Reason string
	// Ongoing is true if a member can't be reached. Messages may be missed until a Gap with Ongoing
	// set to false arrives.
	Ongoing bool
}

// SubscribeOption is an option of [Client.Subscribe].
type SubscribeOption func(*Subscription)

// InQueue adds the subscriber to the named queue group. Each message is delivered to only one
// subscriber of the group.
func InQueue(name string) SubscribeOption {
	return func(s *Subscription) { s.request.Queue, s.isInQueue = name, true }
}

var topicQuoter = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// QuoteTopic returns the pattern that matches only the given topic. Use it for names that come from users.
func QuoteTopic(topic string) string { return topicQuoter.Replace(topic) }

// Subscription receives messages. It has to be closed.
type Subscription struct {
	c       *Client
	request *ringdv1.SubscribeRequest
	// isInQueue is true with the option InQueue.
	isInQueue bool
	ctx       context.Context // canceled by Close
	cancel    context.CancelFunc
	// responses is closed when the subscription has ended. s.err is set before that.
	responses chan *ringdv1.SubscribeResponse
	err       *Error

	// The unread rest of the response that Next is consuming.
	topic    string
	messages [][]byte
	topics   []*ringdv1.TopicMessages
}

// Subscribe subscribes to the topics that match a pattern, in which * stands for any bytes. Every
// message published after Subscribe returns is either delivered or reported as a gap. Ctx bounds
// only this call.
//
// If the member that serves the subscription fails, the subscription reports a [Gap] with Ongoing
// set, reconnects to another member, and then reports a second Gap.
func (c *Client) Subscribe(ctx context.Context, pattern string, opts ...SubscribeOption) (*Subscription, error) {
	s := &Subscription{
		c:         c,
		request:   &ringdv1.SubscribeRequest{Pattern: []byte(pattern)},
		responses: make(chan *ringdv1.SubscribeResponse),
	}
	for _, o := range opts {
		o(s)
	}
	if s.isInQueue && s.request.Queue == "" {
		return nil, invalid("queue", "is empty: name the queue, or leave InQueue out to get every message")
	}
	if err := checkMessage(s.request); err != nil {
		return nil, s.annotate(ctx, err)
	}
	if !c.topicTasks.Enter() {
		return nil, s.annotate(ctx, &Error{Code: CodeUnavailable})
	}
	s.ctx, s.cancel = context.WithCancel(c.ctx)
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	opening, abort := context.WithCancel(ctx)
	defer abort()
	defer context.AfterFunc(c.ctx, abort)()
	stream, first, err := s.open(opening)
	if err != nil {
		s.cancel()
		c.topicTasks.Leave()
		return nil, s.annotate(ctx, err)
	}
	go func() {
		defer c.topicTasks.Leave()
		defer close(s.responses)
		s.err = s.run(stream, first)
	}()
	return s, nil
}

func (s *Subscription) annotate(ctx context.Context, err *Error) *Error {
	err.Op = "subscribe"
	err.Key = string(s.request.Pattern)
	err.cause = s.c.interruption(ctx)
	return err
}

// Next waits for the next message or gap. If ctx ends first, the subscription continues. Any other
// error ends the subscription, such as [ErrDenied] or [ErrClosed]. Only one goroutine may call Next
// at a time.
func (s *Subscription) Next(ctx context.Context) (Message, error) {
	for len(s.messages) == 0 {
		if len(s.topics) > 0 {
			s.topic = string(s.topics[0].Topic)
			s.messages = s.topics[0].Messages
			s.topics = s.topics[1:]
			continue
		}
		select {
		case r, ok := <-s.responses:
			if !ok {
				return Message{}, s.err
			}
			s.topics = r.Topics
			if r.Gap != nil {
				return Message{Gap: &Gap{Reason: r.Gap.Reason, Ongoing: r.Gap.Ongoing}}, nil
			}
		case <-ctx.Done():
			return Message{}, s.annotate(ctx, &Error{Code: CodeUnavailable, Message: "no message has arrived"})
		}
	}
	m := Message{Topic: s.topic, Data: s.messages[0]}
	s.messages = s.messages[1:]
	return m, nil
}

// Close ends the subscription. It may be called from any goroutine, and more than once.
func (s *Subscription) Close() { s.cancel() }

// resubscribeAfter is the delay before resubscribing. It prevents a busy loop if a member ends
// every stream immediately.
const resubscribeAfter = 20 * time.Millisecond

// run forwards responses to Next, and resubscribes whenever the stream fails. It returns the error
// that ended the subscription.
func (s *Subscription) run(stream *topicStream, r *ringdv1.SubscribeResponse) (err *Error) {
	for err == nil {
		for err == nil && s.deliver(r) {
			r, err = stream.receive()
		}
		stream.close()
		if err == nil || (err.final() && err.rejection == nil) {
			break
		}
		s.deliver(&ringdv1.SubscribeResponse{
			Gap: &ringdv1.TopicGap{Reason: "the subscription has lost its member: " + err.Error(), Ongoing: true},
		})
		if !clock.Sleep(s.ctx, resubscribeAfter) {
			break
		}
		stream, r, err = s.open(s.ctx)
		// open does not wait for an embedded member, but a gateway that joins again will serve.
		for round := 0; err != nil && err.starting() && clock.Sleep(s.ctx, jitter(round)); round++ {
			stream, r, err = s.open(s.ctx)
		}
		if err == nil && r.Gap == nil {
			r.Gap = &ringdv1.TopicGap{Reason: "the subscription had no member until now"}
		}
	}
	if s.ctx.Err() != nil {
		return &Error{Code: CodeUnavailable, Op: "subscribe", Key: string(s.request.Pattern), cause: ErrClosed}
	}
	return s.annotate(s.ctx, err)
}

// deliver waits until Next takes r. It returns false if the subscription is closed.
func (s *Subscription) deliver(r *ringdv1.SubscribeResponse) bool {
	if s.ctx.Err() == nil && (r.Gap != nil || len(r.Topics) > 0) {
		select {
		case s.responses <- r:
		case <-s.ctx.Done():
		}
	}
	return s.ctx.Err() == nil
}
