package client

import (
	"context"
	"slices"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

const (
	// topicSilenceMax is how long a subscription waits for a response. A member sends one every five seconds.
	topicSilenceMax = 15 * time.Second
	// subscriptionsPerConnMax limits the subscriptions on one connection. A member allows 512
	// concurrent calls per connection.
	subscriptionsPerConnMax = 500
)

// topicStream is a subscription at one member.
type topicStream struct {
	call    ringdv1.Topics_SubscribeClient
	member  *endpoint
	conn    *subscriptionConn
	ctx     context.Context
	cancel  context.CancelFunc
	silence *time.Timer // cancels the stream; it runs only during receive, so a slow reader keeps its stream
}

// open subscribes at the first member that accepts the subscription, and returns the first
// response. The stream outlives ctx.
func (s *Subscription) open(ctx context.Context) (stream *topicStream, first *ringdv1.SubscribeResponse, err *Error) {
	err = s.c.tryForTopics(ctx, func(e *endpoint) (err *Error) {
		stream = &topicStream{member: e, conn: s.c.subscriptionConns.acquire(e)}
		stream.ctx, stream.cancel = context.WithCancel(s.ctx)
		stream.silence = time.AfterFunc(topicSilenceMax, stream.cancel)
		defer context.AfterFunc(ctx, stream.cancel)()
		if first, err = stream.begin(s.request); err != nil {
			stream.close()
		}
		return err
	})
	return stream, first, err
}

func (t *topicStream) begin(r *ringdv1.SubscribeRequest) (*ringdv1.SubscribeResponse, *Error) {
	cc, err := failoverConn{c: t.member.c}.open(t.ctx, t.conn.endpoint, true)
	if err != nil {
		if t.ctx.Err() == nil {
			err = t.member.refused(err) // so the next subscription asks another member first
		}
		return nil, err
	}
	call, failure := ringdv1.NewTopicsClient(cc).Subscribe(t.ctx, r)
	t.call = call
	if failure != nil {
		return nil, t.failed(failure)
	}
	return t.receive()
}

func (t *topicStream) receive() (*ringdv1.SubscribeResponse, *Error) {
	t.silence.Reset(topicSilenceMax)
	r, failure := t.call.Recv()
	isSilent := !t.silence.Stop()
	switch {
	case failure == nil:
		return r, nil
	case isSilent:
		t.conn.reset() // otherwise other streams would keep the dead connection open
		return nil, t.member.refused(&Error{
			Code:    CodeUnavailable,
			Message: "the member has sent nothing for " + topicSilenceMax.String(),
		})
	}
	return nil, t.failed(failure)
}

func (t *topicStream) failed(failure error) *Error {
	err := t.conn.callFailed(t.ctx, failure)
	if err.MaybeApplied && !err.final() {
		err.Code = CodeUnavailable
	}
	err.MaybeApplied = false
	return err
}

func (t *topicStream) close() {
	t.silence.Stop()
	t.cancel()
	t.member.c.subscriptionConns.release(t.conn)
}

// subscriptionConn is a connection used only for subscriptions. On the connection for requests,
// messages would delay answers, and many subscriptions would use up the limit on concurrent calls.
type subscriptionConn struct {
	*endpoint
	streams int
}

// subscriptionConnPool holds a client's open subscription connections.
type subscriptionConnPool struct {
	mu struct {
		sync.Mutex
		all []*subscriptionConn
	}
}

// acquire returns a connection to the member of e that can take another stream.
func (pool *subscriptionConnPool) acquire(e *endpoint) *subscriptionConn {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	i := slices.IndexFunc(pool.mu.all, func(conn *subscriptionConn) bool {
		return conn.address == e.address && conn.expectedID == e.expectedID && conn.streams < subscriptionsPerConnMax
	})
	if i < 0 {
		i = len(pool.mu.all)
		pool.mu.all = append(pool.mu.all, &subscriptionConn{endpoint: newEndpoint(e.c, e.address, e.expectedID)})
	}
	pool.mu.all[i].streams++
	return pool.mu.all[i]
}

func (pool *subscriptionConnPool) release(conn *subscriptionConn) {
	pool.mu.Lock()
	conn.streams--
	isUnused := conn.streams == 0
	pool.mu.all = slices.DeleteFunc(pool.mu.all, func(conn *subscriptionConn) bool { return conn.streams == 0 })
	pool.mu.Unlock()
	if isUnused {
		conn.close()
	}
}
