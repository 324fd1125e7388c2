package strict

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/txn/turns"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// callTakes is how long each read or write of a cluster takes, in the time of a synctest bubble.
const callTakes = time.Millisecond

// A cluster is one member's queues, over strict keys that have a single owner.
type cluster struct {
	writers, readers     turns.Queues[replica.Key, *Queued]
	reads, locks, shared atomic.Int64
	// hung is a key whose reads get no answer. afterRead is called after each key's read.
	hung      replica.Key
	afterRead func(replica.Key)

	mu struct {
		sync.Mutex
		objects map[replica.Key]causal.Object
	}
}

func (c *cluster) write(w replica.Write) quorum.Result {
	const class = 1
	c.mu.Lock()
	defer c.mu.Unlock()
	owner := register.Owner{Known: causal.Known{Object: c.mu.objects[w.Key]}, Class: class}
	p, m := register.Proposer{Incarnation: 1, Now: time.Now(), OnceWindow: time.Hour, OnceMax: 10}, replica.Propose{Write: w}
	d := owner.Propose(p, m)
	if d.Campaign != 0 {
		owner.Object = d.Register
		p.Campaign = d.Campaign
		m.Won = replica.Campaign{Ballot: d.Campaign, Incarnation: p.Incarnation}
		d = owner.Propose(p, m)
	}
	c.mu.objects[w.Key] = d.Register
	return quorum.Result{Step: d.Step, Context: register.Context(d.Version, class), Err: d.Refusal}
}

func (c *cluster) read(k replica.Key, bytesMax int) quorum.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := quorum.Result{Object: c.mu.objects[k]}
	if s := r.Object.State(); s != nil && bytesMax > 0 && len(s.Value) > bytesMax {
		head := *s
		head.Value = nil
		head.Apart = true
		r.Object.Siblings = []causal.Sibling{head}
		r.Unread = len(s.Value)
	}
	return r
}

// A host is the QueueingMember of one request.
type host struct {
	*cluster
	deadline time.Time
	hasLeft  bool
}

func (*host) Now() time.Time                             { return time.Now() }
func (*host) TimeReached() time.Time                     { return time.Now() }
func (*host) Random() uint64                             { return rand.Uint64() }
func (*host) Repeat(replica.Write, time.Duration) func() { return func() {} }
func (h *host) Queues() (writers, readers Queue)         { return &h.writers, &h.readers }
func (h *host) Deadline() time.Time                      { return h.deadline }
func (h *host) HasLeft() bool                            { return h.hasLeft }
func (h *host) CountShared(n int)                        { h.shared.Add(int64(n)) }

// JointView has no bucket types, so no transaction can use a joint write.
func (h *host) JointView() quorum.JointView {
	return quorum.JointView{Latest: func() *state.State { return &state.State{Ring: new(ring.Ring)} }}
}

func (h *host) Run(quorum.Op) quorum.Result { panic("a joint write without three owners") }
func (h *host) CommitJointly(quorum.JointPlan, []replica.JointTransaction, bool) quorum.Result {
	return h.Run(nil)
}

func (h *host) AllowJointWrites() {}
func (h *host) CountJoint(int)    {}

func (h *host) Detached(deadline time.Time) (Member, func()) {
	return &host{cluster: h.cluster, deadline: deadline}, func() {}
}

func (h *host) Pause(d time.Duration) bool {
	time.Sleep(d)
	return time.Now().Before(h.deadline)
}

func (h *host) AwaitKeys(keys []replica.Key) (func(), bool) {
	return h.writers.AwaitAlone(keys, h.deadline)
}

func (h *host) Post(writes []replica.Write) {
	for _, w := range writes {
		h.write(w)
	}
}

func (h *host) Write(writes []replica.Write) (results []quorum.Result) {
	time.Sleep(callTakes)
	for _, w := range writes {
		if w.Step != nil && w.Step.Kind == replica.StepLock {
			h.locks.Add(1)
		}
		results = append(results, h.write(w))
	}
	return results
}

func (h *host) Read(keys []replica.Key, bytesMax int) (results []quorum.Result) {
	time.Sleep(callTakes)
	h.reads.Add(1)
	for _, k := range keys {
		r := h.read(k, bytesMax)
		if k == h.hung {
			time.Sleep(time.Until(h.deadline))
			r = quorum.Result{Err: replica.Errorf(replica.KindUnavailable, "no answer")}
		}
		if h.afterRead != nil {
			h.afterRead(k)
		}
		results = append(results, r)
	}
	return results
}
