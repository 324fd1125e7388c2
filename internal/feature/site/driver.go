package site

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/replica"
)

const (
	// gatherFor is the minimum time between two checks for changes. Changes within that time are
	// batched, which saves packets and fsyncs at the other site. An isolated write is not delayed.
	gatherFor = 40 * time.Millisecond
	// askWithin is the timeout of a request to a vnode.
	askWithin = 10 * time.Second
)

// sessionDriver is the worker that drives a pass.Session, the replication state machine.
type sessionDriver struct {
	conn  *connection
	inbox *eventQueue
	// onVerdict receives the results of a verification. It is nil unless this end runs one.
	onVerdict func(pass.VerifyResult)
	// changes signals d.changed when a partition is written to. It is nil unless this end sends writes.
	changes *feed.Notifier
	changed wakeSignal
	// deadlines holds the deadline of each unanswered request to a vnode.
	deadlines map[uint64]time.Time

	mu struct {
		sync.Mutex
		session *pass.Session
	}
}

func newSessionDriver(conn *connection, onVerdict func(pass.VerifyResult)) *sessionDriver {
	cluster := conn.s.config.Cluster
	t := conn.bucketType
	throttle := conn.newThrottle()
	c := pass.DefaultConfig()
	c.Self = cluster.Self()
	c.Cluster = typeOwners{cluster, t.Name}
	c.ClusterID = conn.clusterState.ClusterID
	c.Partitions = conn.clusterState.Ring.Partitions()
	c.Type = t.Name
	c.Cells = conn.cells
	c.CellCount = conn.cellCount()
	c.Retention = t.Feed.Retention
	c.Sends = conn.direction.Sends && !conn.verifies
	c.Receives = conn.direction.Receives && !conn.verifies
	c.Verifies = onVerdict != nil
	conn.configureAudits(&c)
	c.Throttle = throttle.wait
	c.PageBytes = throttle.pageBytes(c.PageBytes)
	d := &sessionDriver{
		conn:      conn,
		inbox:     conn.s.newEventQueue(),
		onVerdict: onVerdict,
		changed:   newWakeSignal(),
		deadlines: make(map[uint64]time.Time),
	}
	d.mu.session = pass.NewSession(clock.Now(), c)
	if c.Sends {
		d.changes = conn.s.config.Waits.NewNotifier(t.Name, d.changed.raise)
	}
	return d
}

func (d *sessionDriver) status() pass.Status {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.session.Status()
}

func (d *sessionDriver) take(message []byte) error {
	id, body, isAnswer, err := wire.ParseMessage(message)
	if err != nil {
		return err
	}
	return d.inbox.putMessage(d.conn.ctx, pass.Message{ID: id, IsAnswer: isAnswer, Body: body}, len(message))
}

func (d *sessionDriver) run() error {
	defer d.inbox.close()
	if d.changes != nil {
		defer d.changes.Close()
	}
	due := time.NewTimer(0)
	gathered := time.NewTimer(0)
	overdue := time.Tick(askWithin / 2)
	var changed wakeSignal // nil during the gatherFor delay
	for {
		select {
		case <-d.conn.ctx.Done():
			return d.conn.ctx.Err()
		case <-gathered.C:
			changed = d.changed
			continue
		case <-changed:
			changed = nil
			gathered.Reset(gatherFor)
			for _, p := range d.changes.Take() {
				d.inbox.put(pass.Changed{Partition: p})
			}
		case <-overdue:
			d.expireRequests()
		case <-d.inbox.filled:
		case <-due.C:
		}
		now := clock.Now()
		effects, verdict := d.step(now)
		if err := d.carryOut(now, effects); err != nil {
			return err
		}
		if !effects.Tick.IsZero() {
			due.Reset(effects.Tick.Sub(now))
		}
		if d.onVerdict != nil {
			d.onVerdict(verdict)
			if verdict.CellsLeft == 0 {
				return nil
			}
		}
	}
}

func (d *sessionDriver) step(now time.Time) (pass.Effects, pass.VerifyResult) {
	events := d.inbox.take()
	for _, e := range events {
		if answer, ok := e.(pass.Answered); ok {
			delete(d.deadlines, answer.ID)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.session.Step(now, events...), d.mu.session.Verdict()
}

func (d *sessionDriver) carryOut(now time.Time, effects pass.Effects) error {
	cluster := d.conn.s.config.Cluster
	// Read the ring's epoch before calling conn.check. If the bucket type is deleted and recreated
	// after the check, its vnodes reject the old epoch, so replicated keys never reach the new type.
	env := replica.Envelope{From: cluster.Self(), Epoch: cluster.State().Ring.Epoch(), Deadline: now.Add(askWithin)}
	if err := d.conn.check(); err != nil {
		return err
	}
	if d.changes != nil {
		for _, a := range effects.Anchors {
			d.changes.Watch(a.Partition, a.Owner)
		}
	}
	for _, ask := range effects.Asks {
		id := ask.ID
		env.To = ask.To
		env.Partition = ask.Partition
		env.Message = ask.Message
		d.deadlines[id] = env.Deadline
		cluster.Ask(env, func(answer replica.Message) { d.inbox.put(pass.Answered{ID: id, Message: answer}) })
	}
	for _, m := range effects.Sends {
		if m.IsAnswer {
			d.inbox.release(m.ID)
		}
		message, err := wire.AppendMessage(nil, m.ID, m.Body)
		if err == nil {
			err = d.conn.send(kindMessage, message)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// expireRequests fails the requests that vnodes have not answered in time, for example because their
// disk hangs.
func (d *sessionDriver) expireRequests() {
	now := clock.Now()
	for id, deadline := range d.deadlines {
		if now.After(deadline) {
			late := replica.Errorf(replica.KindUnavailable,
				"replicating between sites: a partition's owner has not answered within %v", askWithin)
			d.inbox.put(pass.Answered{ID: id, Message: replica.Failure{Err: late}})
		}
	}
}
