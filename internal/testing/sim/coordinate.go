package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// quorumDriver drives one quorum.Op at this member, until the process ends.
type quorumDriver struct {
	m           *member
	incarnation int
	op          quorum.Op
	view        quorum.View
	isJoint     bool // the op is that of a joint write, and has no view
	finished    bool
	tick        int // numbers the timers; only the latest one fires
	done        func(quorum.Result)
	// prepared has the requests for promises that the op has sent.
	prepared []replica.Send
}

// launch begins op, which was made with v.
func (m *member) launch(op quorum.Op, v quorum.View, done func(quorum.Result)) {
	f := &quorumDriver{m: m, incarnation: m.incarnation, op: op, view: v, done: done}
	f.step(replica.Begin{})
}

func (f *quorumDriver) step(e replica.Event) {
	if f.finished || !f.m.alive(f.incarnation) {
		return
	}
	if a, ok := e.(replica.Answer); ok {
		if stored, ok := a.Message.(replica.StoreAnswer); ok && stored.LacksValue {
			f.m.reach("owner that lacked a value which was left out")
		}
		if read, ok := a.Message.(replica.ReadAnswer); ok && read.OmitsSeen {
			f.m.reach("seen vector left out")
		}
	}
	if f.view.Quorums.Linearizable {
		f.observeStrict(e)
	}
	fx := f.op.Step(f.m.w.now, e)
	f.finished = fx.Finished
	if fx.Hedged {
		f.m.reach("hedged read")
	}
	if fx.Epoch.Compare(f.view.Epoch) > 0 && !f.isJoint {
		if f.view.Quorums.Linearizable {
			f.m.reach("strict: write went on with new owners")
		} else {
			f.m.reach("request went on with new owners")
		}
	}
	if fx.Repairs > 0 {
		f.m.reach("read repair")
	}
	if !fx.Tick.IsZero() && !f.finished {
		f.tick++
		due := f.tick
		f.m.later(max(0, fx.Tick.Sub(f.m.w.now)), func() {
			if due == f.tick {
				f.step(replica.Tick{MayHedge: true})
			}
		})
	}
	if fx.Result != nil {
		f.done(*fx.Result)
	}
	for _, s := range fx.Sends {
		f.observe(s)
		if _, ok := s.Message.(replica.Prepare); ok {
			f.prepared = append(f.prepared, s)
		}
		partition := f.view.Partition
		if s.Partition != nil {
			partition = *s.Partition
		}
		f.m.ask(replica.Envelope{
			ID:        uint64(s.Seq),
			From:      f.m.id,
			To:        s.To,
			Epoch:     cmp.Or(fx.Epoch, f.view.Epoch),
			Partition: partition,
			Fallback:  s.Fallback,
			Deadline:  cmp.Or(fx.Deadline, f.view.Deadline),
			Message:   s.Message,
		}, s.Seq, f.step)
	}
}

// observe records which member coordinates a write.
func (f *quorumDriver) observe(s replica.Send) {
	if f.isJoint {
		f.m.observeJoint(s)
	}
	switch m := s.Message.(type) {
	case replica.Coordinate:
		if s.Fallback {
			f.m.reach("coordinated by a fallback")
		}
	case replica.Heads:
		f.m.reach("owners asked how large a key is")
	case replica.Propose:
		if m.Write.Confirm && m.Write.Return == replica.ReturnBody && m.Above == 0 && m.Won.Ballot == 0 {
			f.m.reach("strict: read confirmed by the leader")
		}
		if m.Won.Ballot != 0 && m.Latest.Ballots().Accepted == m.Won.Ballot+1 {
			f.m.reach("strict: offer accepted")
		}
	case replica.Accept:
		if k := f.m.w.strictKey(m.Key); k != nil { // otherwise it is a key of a ledger
			k.checkProposal(m.Object)
		}
	case replica.Forward:
		if f.view.Quorums.Linearizable {
			return
		}
		if m.Write.HandedOver {
			f.m.reach("write to a large key handed over")
			return
		}
		if slices.ContainsFunc(f.view.Owners, func(c quorum.Candidate) bool { return c.ID == f.m.id }) {
			f.m.reach("own vnode refused, another coordinates")
		}
	}
}

// learn simulates how cluster states spread. The last argument is the state of the member that
// refused a message with f. A stale-ring refusal carries that state; otherwise m has to fetch it.
func (m *member) learn(from *member, f replica.Failure, clusterState *state.State) {
	switch {
	case f.Err.Kind == replica.KindStaleRing:
		m.reach("stale ring refused")
		m.adopt(clusterState)
	case clusterState.Ring.Epoch().Compare(m.state.Ring.Epoch()) > 0:
		m.catchUp(from)
	}
}

// receive handles a message that has arrived at m.
func (m *member) receive(env replica.Envelope, reply func(replica.Message)) {
	if !m.serving() {
		reply(replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "the member is starting")})
		return
	}
	if _, ok := env.Message.(replica.Ping); ok {
		reply(m.answerPing())
		return
	}
	switch env.Message.(type) {
	case replica.MemberScan, replica.Ranges:
		m.gather(env, reply)
		return
	}
	if wait, ok := env.Message.(replica.AwaitChanges); ok {
		m.waits().await(env.From, wait, reply)
		return
	}
	if t, ok := env.Message.(replica.Transact); ok {
		m.transactForwarded(t, env.Deadline, reply)
		return
	}
	if offer, ok := env.Message.(replica.JointOffer); ok {
		reply = m.w.checkingAcceptance(offer, reply)
	}
	forward, ok := env.Message.(replica.Forward)
	if !ok {
		executor := vnode.ExecutorOf(&env, len(m.executors))
		m.submit(ring.PartitionID(executor), vnode.Request{Envelope: env, Reply: reply, Arrived: m.w.now})
		return
	}
	if k := m.w.strictKey(forward.Write.Key); k != nil {
		k.noteDeadline(forward.Write.Request, env.Deadline)
	}
	m.write(forward.Write, env.Deadline, true, func(r quorum.Result) { reply(r.AnswerToForward()) })
}

// write carries out a put or delete, or has another member do so. Forwarded says that another member sent it.
func (m *member) write(w replica.Write, deadline time.Time, forwarded bool, done func(quorum.Result)) {
	if !m.knows(w.Key.Type) {
		done(quorum.Result{Err: replica.Errorf(replica.KindUnavailable, "the bucket type is not known here")})
		return
	}
	v := m.view(w.Key, w.Options, deadline)
	if w.Since != 0 {
		m.reach("strict write handed on")
	}
	m.launch(quorum.NewWrite(v, w, forwarded), v, done)
}

// view returns what a request for key k that begins at m needs to know.
func (m *member) view(k replica.Key, o replica.Options, deadline time.Time) quorum.View {
	return m.viewOf(k.Type, m.state.Partition(k), o, deadline)
}

// viewOf is like view, for all keys of a bucket type in a partition.
func (m *member) viewOf(typeName string, p ring.PartitionID, o replica.Options, deadline time.Time) quorum.View {
	t := m.state.BucketTypes[typeName]
	v, err := quorum.NewView(quorum.ViewConfig{
		Self: m.id, Agreed: m.state, Type: t, Partition: p, Fallbacks: quorum.Fallbacks(m.state, p, t.N), Peers: m,
		Now: m.w.now, Deadline: deadline, Latest: func() *state.State { return m.state },
	}, o)
	if err != nil {
		panic(err) // clients only use options that the bucket type allows
	}
	return v
}

// Latency implements quorum.Peers.
func (m *member) Latency(time.Time, ring.MemberID) (mean, p95 time.Duration) {
	return m.w.upTo(time.Millisecond), 7500 * time.Microsecond
}

// peerStatus is a member's cached belief about whether another member is up.
type peerStatus struct {
	up    bool
	until time.Time
}

// peerStatusMax is the longest time for which a peerStatus is cached.
const peerStatusMax = 2 * time.Second

// Up implements quorum.Peers. Its answer may be out of date, and is sometimes wrong.
func (m *member) Up(id ring.MemberID) bool {
	if m.deaf > 0 {
		return false
	}
	other := m.w.byID[id]
	r := m.peerStatuses[other]
	if m.w.healed || !m.w.now.Before(r.until) {
		r = peerStatus{other.up && m.w.net.connected(m, other), m.w.now.Add(m.w.upTo(peerStatusMax))}
		if m.w.chance(3) {
			r.up = !r.up
		}
		m.peerStatuses[other] = r
	}
	return r.up
}
