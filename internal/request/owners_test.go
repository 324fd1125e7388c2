package request

import (
	"context"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

// owners is a cluster of three owners in one goroutine, with real vnodes and real ops of package quorum. Nothing repairs
// an owner but the requests of a test. As a Member, it is the owner with the index at.
type owners struct {
	*instantMember
	t      *testing.T
	now    time.Time
	vnodes [3]*vnode.Executor
	disks  [3]*simstore.Store
	at     int
	// away is the owner that is cut off from the others, or nobody.
	away int
	// isUnnoticed says that the members take each other for up, in spite of the cut.
	isUnnoticed bool
	// losesReads says that the reads of single keys don't reach other owners, although writes do.
	losesReads bool
	// reads counts the reads that owners were sent.
	reads int
	// partsSent counts the parts in the owners' answers.
	partsSent int
	busy      chan struct{} // has an element while an op runs
}

const (
	nobody       = -1
	ownersLeaves = 4 // of each hash tree
)

var ownerIDs = []ring.MemberID{{1}, {2}, {3}}

// newOwners returns a cluster whose default bucket type has the given data type. It also has the given types.
func newOwners(t *testing.T, data replica.DataType, types ...replica.BucketType) *owners {
	m := &owners{instantMember: newInstant(), t: t, now: time.Now(), away: nobody, busy: make(chan struct{}, 1)}
	slots := make([][]ring.MemberID, 8)
	for p := range slots {
		slots[p] = ownerIDs
	}
	m.state.Ring = must(must(ring.New(ring.Config{Seed: 1, Partitions: len(slots), Replicas: 3})).WithSlots(ring.Epoch{Generation: 1, Number: 1}, slots))
	m.state.Members = map[ring.MemberID]state.Member{ownerIDs[0]: {Name: "m1", WireVersion: 11, Capabilities: state.ReleaseCapabilities}}
	m.changeType(func(t *replica.BucketType) { t.Data = data })
	for _, t := range types {
		m.state.BucketTypes[t.Name] = t
	}
	actors := uint64(1000)
	for i, id := range ownerIDs {
		c := vnode.DefaultConfig()
		c.Self, c.Ring, c.StartCount, c.Proven, c.BucketTypes, c.Leaves = id, m.state.Ring, 1, true, m.state.BucketTypes, ownersLeaves
		c.Random = func() uint64 { actors++; return actors }
		m.vnodes[i], m.disks[i] = vnode.NewExecutor(c), simstore.New()
	}
	return m
}

func (m *owners) bucketType() replica.BucketType {
	return m.state.BucketTypes[replica.DefaultBucketType]
}

func (m *owners) changeType(change func(*replica.BucketType)) {
	t := m.bucketType()
	change(&t)
	m.state.BucketTypes[t.Name] = t
}

func (m *owners) setTTL(ttl time.Duration) {
	m.changeType(func(t *replica.BucketType) { t.DefaultTTL = ttl })
}

func (m *owners) reaches(i int) bool { return i == m.at || i != m.away && m.at != m.away }

func (m *owners) Up(id ring.MemberID) bool { return m.isUnnoticed || m.reaches(int(id[0])-1) }

func (*owners) Latency(time.Time, ring.MemberID) (mean, p95 time.Duration) { return 0, 0 }

func (m *owners) TimeOfDay() clock.Span { return clock.Exactly(m.now) }

func (m *owners) Get(_ context.Context, g replica.Get) (quorum.Result, error) {
	return m.run(g.Key.Type, g.Options, func(v quorum.View) quorum.Op { return quorum.NewRead(v, g.Key) })
}

func (m *owners) Write(_ context.Context, w replica.Write) (quorum.Result, error) {
	return m.run(w.Key.Type, w.Options, func(v quorum.View) quorum.Op { return quorum.NewWrite(v, w, false) })
}

func (m *owners) Parts(_ context.Context, ask replica.Parts, o replica.Options) (quorum.Parts, error) {
	r, err := m.run(replica.DefaultBucketType, o, func(v quorum.View) quorum.Op { return quorum.NewPartsPage(v, ask) })
	return r.Parts, err
}

// run steps an op to its end. All keys are in partition 0. Time passes only while the op waits for an owner that is away.
func (m *owners) run(bucketType string, o replica.Options, newOp func(quorum.View) quorum.Op) (result quorum.Result, err error) {
	m.busy <- struct{}{}
	defer func() { <-m.busy }()
	m.now = m.now.Add(time.Millisecond)
	v, err := quorum.NewView(quorum.ViewConfig{Self: ownerIDs[m.at], Agreed: m.state, Type: m.state.BucketTypes[bucketType], Peers: m, Now: m.now}, o)
	if err != nil {
		return result, err
	}
	op := newOp(v)
	m.drive(func(e replica.Event) ([]replica.Send, time.Time, bool) {
		fx := op.Step(m.now, e)
		if fx.Result != nil {
			result = *fx.Result
		}
		return fx.Sends, fx.Tick, fx.Result != nil
	})
	if result.Err != nil {
		return result, result.Err
	}
	return result, nil
}

// drive passes events to step, and delivers its sends, until it is done.
func (m *owners) drive(step func(replica.Event) (sends []replica.Send, tick time.Time, isDone bool)) {
	for events := []replica.Event{replica.Begin{}}; ; {
		sends, tick, isDone := step(events[0])
		events = events[1:]
		for _, s := range sends {
			_, isRead := s.Message.(replica.Read)
			switch to := int(s.To[0]) - 1; {
			case isRead && m.losesReads && to != m.at:
				events = append(events, replica.Lost{Seq: s.Seq})
			case m.reaches(to):
				for _, answer := range m.ask(to, s.Message) {
					events = append(events, replica.Answer{Seq: s.Seq, Message: answer})
				}
			case !m.isUnnoticed:
				events = append(events, replica.Lost{Seq: s.Seq})
			}
		}
		if isDone {
			return
		}
		if len(events) == 0 {
			m.now, events = tick, append(events, replica.Tick{})
		}
	}
}

// ask returns the answers of an owner's vnode.
func (m *owners) ask(i int, question replica.Message) (answers []replica.Message) {
	if _, ok := question.(replica.Read); ok {
		m.reads++
	}
	var e vnode.Event = vnode.Request{Envelope: replica.Envelope{From: ownerIDs[m.at], To: ownerIDs[i], Epoch: m.state.Ring.Epoch(), Message: question}}
	for {
		fx := m.vnodes[i].Step(m.now, []vnode.Event{e}, m.disks[i])
		for _, a := range fx.Answers {
			answers = append(answers, a.Envelope.Message)
			if page, ok := a.Envelope.Message.(replica.PartsAnswer); ok {
				m.partsSent += len(page.Names)
			}
		}
		if fx.Batch == nil {
			return answers
		}
		must(m.disks[i].Apply(fx.Batch))
		m.disks[i].Sync()
		e = vnode.Synced{Batch: fx.ID}
	}
}

// sweep deletes what has expired at the owner m.at, as its upkeep would.
func (m *owners) sweep() {
	expired := m.ask(m.at, replica.Expired{By: m.now, Limit: 100})[0].(replica.ExpiredAnswer)
	for i, k := range expired.Keys {
		// The deletion is refused if the owner is stale or cut off.
		_, _ = m.Write(m.t.Context(), m.bucketType().Sweep(k, expired.Contexts[i]))
	}
}

// drop removes the keys of a bucket without tombstones, at the owners that m.at reaches.
func (m *owners) drop(bucket string) {
	m.complete(handoff.NewDrop(handoff.DropConfig{
		Type: replica.DefaultBucketType, Bucket: bucket, Owners: ownerIDs, Up: m.Up, Session: exchangeOf(0, 0),
	}))
}

// compare has the owner m.at exchange its keys with the owners that it reaches.
func (m *owners) compare() {
	for i := range ownerIDs {
		if i != m.at && m.reaches(i) {
			m.complete(handoff.NewSession(exchangeOf(m.at, i)))
		}
	}
}

func exchangeOf(self, peer int) handoff.SessionConfig {
	return handoff.SessionConfig{
		Self: ownerIDs[self], SelfSlot: self, Peer: ownerIDs[peer], PeerSlot: peer, Replicas: len(ownerIDs), Leaves: ownersLeaves,
		Sending: handoff.Sending{Throttle: unthrottled{}},
	}
}

func (m *owners) complete(op handoff.Op) {
	m.drive(func(e replica.Event) ([]replica.Send, time.Time, bool) {
		fx := op.Step(m.now, e)
		if fx.Err != nil {
			m.t.Fatal(fx.Err)
		}
		return fx.Sends, fx.Tick, fx.Finished
	})
}

// unthrottled is a handoff.Throttle without a limit.
type unthrottled struct{}

func (unthrottled) Take(time.Time, int) time.Duration { return 0 }
