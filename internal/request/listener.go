package request

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// Listener holds the subscriptions of one Redis client. Wait may run concurrently with the other
// methods, which must be called one at a time.
type Listener struct {
	session   Session
	inner     *topic.Listener
	heartbeat *time.Ticker
	// isCheckDue makes the next Take check the grants of all subscriptions, also of those without messages.
	isCheckDue atomic.Bool
}

// ChannelMessages are consecutive messages of a channel, and the subscription that they match. Nobody
// may change their bytes.
type ChannelMessages struct {
	Kind     ChannelKind
	Pattern  string
	Channel  []byte
	Payloads [][]byte
}

// Listen returns a listener without subscriptions. The caller has to close it.
func (s Session) Listen() (*Listener, error) {
	hub, err := s.core.hub()
	if err != nil {
		return nil, err
	}
	return &Listener{session: s, inner: hub.Listen(), heartbeat: time.NewTicker(heartbeatEvery)}, nil
}

// Close ends the subscriptions. Call it once.
func (l *Listener) Close() {
	l.heartbeat.Stop()
	l.inner.Close()
}

// MoveTo switches the listener to the session s, whose grants apply from now on.
func (l *Listener) MoveTo(s Session) { l.session = s }

// Add subscribes to the given channels or patterns, either all or none. It returns once the other
// members know of the subscriptions.
func (l *Listener) Add(ctx context.Context, kind ChannelKind, names []string) error {
	var patterns []topic.Pattern
	for _, name := range names {
		p, err := kind.Parse(name)
		if err == nil {
			err = cmp.Or(l.check(ctx, p), p.CheckSubscribable())
		}
		if err != nil {
			return err
		}
		patterns = append(patterns, p)
	}
	return l.inner.Add(ctx, l.session.User(), patterns...)
}

// Remove unsubscribes l from the given names. It skips names to which l is not subscribed.
func (l *Listener) Remove(kind ChannelKind, names []string) {
	for _, name := range names {
		l.inner.Remove(kind, name)
	}
}

// Wait blocks until the caller should call Take. It returns an error when ctx ends or the member
// stops.
func (l *Listener) Wait(ctx context.Context) error {
	isTick, err := l.inner.Wait(ctx, l.heartbeat.C)
	if isTick {
		l.isCheckDue.Store(true)
	}
	return err
}

// Take calls send() with the messages of the next page, except those that the caller may not read.
// It returns an error if messages may have been missed, or if the caller has lost the grant for a
// subscription.
func (l *Listener) Take(ctx context.Context, send func(ChannelMessages) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if l.isCheckDue.Swap(false) {
		for p := range l.inner.Patterns() {
			if err := l.check(ctx, p); err != nil {
				return err
			}
		}
	}
	gap, page := l.inner.Take()
	if gap != nil {
		return replica.Errorf(replica.KindUnavailable, "messages may have been missed: %s", gap.Reason)
	}
	for _, heard := range page {
		if err := l.pass(ctx, heard, send); err != nil {
			return err
		}
	}
	return nil
}

func (l *Listener) pass(ctx context.Context, heard topic.Match, send func(ChannelMessages) error) error {
	if err := l.check(ctx, *heard.Pattern); err != nil {
		return err
	}
	if !l.session.caller.May(account.Need{
		Action: account.Read,
		Range:  checks.BucketRange(account.TopicsType, string(heard.Topic)),
	}) {
		return nil
	}
	return send(ChannelMessages{heard.Pattern.Kind(), heard.Pattern.String(), heard.Topic, heard.Messages})
}

func (l *Listener) check(ctx context.Context, p topic.Pattern) error {
	_, err := l.session.hubFor(ctx, ringdv1.Topics_Subscribe_FullMethodName, topicsOf(p))
	return err
}
