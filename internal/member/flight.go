package member

import (
	"errors"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/executor"
)

// flight runs one quorum.Op: it carries out the op's effects, and passes the answers to the op, until the op
// has finished. The client may get its result long before that. Later answers still go to the op.
type flight struct {
	c         *coordinator
	partition ring.PartitionID
	epoch     ring.Epoch
	deadline  time.Time

	mu struct {
		sync.Mutex
		op quorum.Op
		// deliver gets the result. It is nil afterwards, so that a slow owner does not keep the request in memory.
		deliver  func(quorum.Result)
		timer    *time.Timer
		tick     time.Time
		finished bool
	}
}

// launch begins op, which was made with v. It calls deliver with the result, from any goroutine. The
// callback must not block.
func (c *coordinator) launch(op quorum.Op, v quorum.View, deliver func(quorum.Result)) *flight {
	f := &flight{c: c, partition: v.Partition, epoch: v.Epoch, deadline: v.Deadline}
	f.mu.op, f.mu.deliver = op, deliver
	f.step(replica.Begin{})
	return f
}

func (f *flight) step(e replica.Event) {
	f.mu.Lock()
	if f.mu.finished {
		f.mu.Unlock()
		return
	}
	fx := f.mu.op.Step(clock.Now(), e)
	if fx.Finished {
		f.mu.finished = true
		if f.mu.timer != nil {
			f.mu.timer.Stop()
		}
	} else {
		f.scheduleLocked(fx.Tick)
	}
	deliver := f.mu.deliver
	if fx.Result != nil {
		f.mu.deliver = nil
	}
	f.mu.Unlock()

	if fx.Result != nil && deliver != nil {
		deliver(*fx.Result)
	}
	if fx.Hedged {
		f.c.hedges.take()
		f.c.stats.hedges.Inc()
	}
	f.c.stats.repairs.Add(float64(fx.Repairs))
	for _, s := range fx.Sends {
		f.send(s)
	}
}

func (f *flight) scheduleLocked(at time.Time) {
	if at.IsZero() || at.Equal(f.mu.tick) {
		return
	}
	f.mu.tick = at
	if f.mu.timer == nil {
		f.mu.timer = time.AfterFunc(time.Until(at), f.tick)
		return
	}
	f.mu.timer.Reset(time.Until(at))
}

func (f *flight) tick() {
	f.mu.Lock()
	f.mu.tick = time.Time{}
	f.mu.Unlock()
	f.step(replica.Tick{MayHedge: f.c.hedges.has()})
}

// send sends one message. Its outcome becomes an event for step, which may be called from another goroutine
// or before send returns.
func (f *flight) send(s replica.Send) {
	f.c.ask(replica.Envelope{
		From: f.c.self, To: s.To, Epoch: f.epoch, Partition: f.partition, Fallback: s.Fallback,
		Deadline: f.deadline, Message: s.Message,
	}, s.Seq, f.step)
}

// ask sends a message to a vnode of any member, this one included. It reports the outcome to the callback, as an
// event with the number seq. The callback must not block.
func (c *coordinator) ask(env replica.Envelope, seq uint32, then func(replica.Event)) {
	if env.To == c.self {
		c.local(env, func(answer replica.Envelope) { then(replica.Answer{Seq: seq, Message: answer.Message}) })
		return
	}
	sent := clock.Now()
	_, isRead := env.Message.(replica.Read)
	c.peers.Send(env, func(answer replica.Envelope, err error) {
		now := clock.Now()
		if isRequest(env.Message) {
			c.latency.observe(now, env.To, now.Sub(sent), isRead, err == nil)
		}
		if err != nil {
			then(replica.Lost{Seq: seq, Sent: peer.MayHaveArrived(err)})
			return
		}
		if failure, ok := answer.Message.(replica.Failure); ok {
			c.learn(env.To, answer.Epoch, failure)
		}
		then(replica.Answer{Seq: seq, Message: answer.Message})
	})
}

// isRequest reports whether m is part of a client's request. Only the latency of such messages tells how fast
// a member answers clients.
func isRequest(m replica.Message) bool {
	switch m.(type) {
	case replica.Read, replica.Store, replica.Forward, replica.List:
		return true
	}
	return false
}

// local passes a message to this member's own vnode.
func (c *coordinator) local(env replica.Envelope, reply executor.Reply) {
	if c.pool == nil {
		reply(answerTo(env, replica.Failure{Err: errGateway}))
		return
	}
	err := c.pool.Submit(env, reply)
	if err == nil {
		return
	}
	kind := replica.KindUnavailable
	if errors.Is(err, executor.ErrFull) {
		kind = replica.KindOverloaded
		c.stats.refused.Inc()
	}
	e := replica.Errorf(kind, "member %v: %v", c.self, err)
	e.RetryAfter = retryAfter
	reply(replica.Envelope{
		ID: env.ID, From: c.self, To: env.From, Epoch: env.Epoch, Partition: env.Partition,
		Message: replica.Failure{Err: e},
	})
}

// retryAfter is how long the sender of a message should wait if a mailbox was full. A full mailbox is worked
// off in about that time.
const retryAfter = 100 * time.Millisecond
