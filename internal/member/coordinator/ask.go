package coordinator

import (
	"errors"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/executor"
)

// Ask sends env to a vnode of any member, including this one. It passes the outcome to then(),
// which must not block. The outcome is a replica.Answer or a replica.Lost, with seq as its sequence
// number.
func (c *Coordinator) Ask(env replica.Envelope, seq uint32, then func(replica.Event, replica.Spent)) {
	c.askFor(stepFunc(then), env, seq)
}

// answerReceiver receives the answer to a message, or notice that the message was lost. opDriver
// implements it directly, which saves allocating a callback.
type answerReceiver interface {
	step(replica.Event, replica.Spent)
}

type stepFunc func(replica.Event, replica.Spent)

func (f stepFunc) step(e replica.Event, spent replica.Spent) { f(e, spent) }

// askFor is like Ask, but passes the outcome to an answerReceiver.
func (c *Coordinator) askFor(asker answerReceiver, env replica.Envelope, seq uint32) {
	if env.To == c.self {
		c.AskLocal(env, func(answer replica.Envelope) {
			asker.step(replica.Answer{Seq: seq, Message: answer.Message}, answer.Spent)
		})
		return
	}
	// The callback must not refer to env. That would move env to the heap, and keep the message in
	// memory until the answer.
	to := env.To
	sent := clock.Now()
	isTimed := isRequest(env.Message)
	kind := requestKindOf(env.Message)
	if kind != otherRequest {
		c.latency.asked(sent, to)
	}
	c.peers.Send(env, func(answer replica.Envelope, err error) {
		now := clock.Now()
		if isTimed {
			c.latency.observe(now, to, now.Sub(sent), kind, err == nil)
		}
		if err != nil {
			lost := replica.Lost{
				Seq:         seq,
				Sent:        peer.MayHaveArrived(err),
				IsQueueFull: errors.Is(err, peer.ErrQueueFull),
			}
			asker.step(lost, replica.Spent{})
			return
		}
		c.silence.heard(to)
		if failure, ok := answer.Message.(replica.Failure); ok {
			c.Learn(to, answer.Epoch, failure)
		}
		asker.step(replica.Answer{Seq: seq, Message: answer.Message}, answer.Spent)
	})
}

// isRequest reports whether m is part of a client's request. Only the latency of such messages
// tells how fast a member answers clients.
func isRequest(m replica.Message) bool {
	switch m.(type) {
	case replica.Read, replica.Reads, replica.Store, replica.Forward, replica.List, replica.Prepare, replica.Accept,
		replica.JointOffer:
		return true
	}
	return false
}

func requestKindOf(m replica.Message) requestKind {
	switch m.(type) {
	case replica.Read:
		return singleRead
	case replica.Reads:
		return batchRead
	}
	return otherRequest
}

// AskLocal passes a message to this member's own vnode, and calls reply with the answer.
func (c *Coordinator) AskLocal(env replica.Envelope, reply executor.Reply) {
	if c.pool == nil {
		reply(c.refusal(env, errGateway))
		return
	}
	switch m := env.Message.(type) {
	case replica.Ping:
		reply(c.answerPing(env))
		return
	case replica.MemberScan, replica.Ranges:
		c.gather(env, reply)
		return
	case replica.Reads:
		c.readMany(env, m, reply)
		return
	}
	c.submit(env, reply)
}

// submit passes a message to the executor of its partition.
func (c *Coordinator) submit(env replica.Envelope, reply executor.Reply) {
	err := c.pool.Submit(env, reply)
	if err == nil {
		return
	}
	kind := replica.KindUnavailable
	if errors.Is(err, executor.ErrFull) {
		kind = replica.KindOverloaded
		c.metrics.MailboxRefusals.Inc()
	}
	e := replica.Errorf(kind, "member %v: %v", c.self, err)
	e.RetryAfter = retryAfter
	reply(c.refusal(env, e))
}

// refusal returns the answer with which this member refuses env.
func (c *Coordinator) refusal(env replica.Envelope, e *replica.Error) replica.Envelope {
	return replica.Envelope{
		ID:        env.ID,
		From:      c.self,
		To:        env.From,
		Epoch:     env.Epoch,
		Partition: env.Partition,
		Message:   replica.Failure{Err: e},
	}
}

// errGateway is a gateway's answer to any message that is meant for a vnode. A gateway has no
// vnodes, so it is never an owner or a fallback.
var errGateway = replica.Errorf(replica.KindNotOwner, "this member is a gateway: it stores no data")

// retryAfter is how long the sender of a message should wait if the vnode's mailbox was full. A
// vnode empties its mailbox in about that time.
const retryAfter = 100 * time.Millisecond
