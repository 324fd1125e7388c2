package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// siteLink is a link between two sites, for all shared types.
type siteLink struct {
	f     *federation
	sites [2]*world
	// isOneWay says that objects only go from the first site to the second.
	isOneWay bool
	// isSpare says that the link is only for mirrors.
	isSpare  bool
	delayMax time.Duration
	cutUntil time.Time
	conns    []*siteConn
}

// siteConn is a connection between one member of each site. It loses no message until it breaks.
type siteConn struct {
	link     *siteLink
	typeName string
	ends     [2]*siteConnEnd
	isBroken bool
}

// siteEndpoint is the process at one end of a connection between sites, with its view of the bucket
// type when the connection opened.
type siteEndpoint struct {
	m           *member
	incarnation int
	of          replica.BucketType
	// lostIn is as in state.History.
	lostIn ring.Epoch
}

// anyEndpoint returns an endpoint at a member that the seed chooses. It reports false if no member serves.
func (w *world) anyEndpoint(typeName string) (siteEndpoint, bool) {
	able := w.serving()
	if len(able) == 0 {
		return siteEndpoint{}, false
	}
	m := able[w.rng.IntN(len(able))]
	return siteEndpoint{m, m.incarnation, m.state.BucketTypes[typeName], m.state.Histories[typeName].LostIn}, true
}

// isGone reports whether the process has ended, or has learned that the type's home or history has changed.
func (t siteEndpoint) isGone() bool {
	clusterState, name := t.m.state, t.of.Name
	if !t.m.alive(t.incarnation) || clusterState.Histories[name].LostIn != t.lostIn {
		return true
	}
	return t.of.NeedsHome() && clusterState.BucketTypes[name].Sharing != t.of.Sharing
}

// linkTo returns the site's link with another, without types.
func (w *world) linkTo(other *world) state.Link {
	return state.Link{Site: other.site, ClusterID: other.raft.state.ClusterID, Partitions: other.config.Partitions}
}

// siteConnEnd drives a pass.Session.
type siteConnEnd struct {
	*siteConn
	siteEndpoint
	other   *siteConnEnd
	session *pass.Session
	anchors map[ring.PartitionID]ring.MemberID
	// tick is when the session is stepped next, and lastArrival when its last message arrives.
	tick, lastArrival time.Time
}

// pickLinks links the sites through a hub, as a mesh, or in a circle of links that go one way.
func (f *federation) pickLinks() {
	shape := [...]string{"hub", "hub", "mesh", "mesh", "circle"}[f.rng.IntN(5)]
	f.reach("sites: " + shape)
	order := f.rng.Perm(len(f.sites))
	for i := range order {
		isSpare := shape == "hub" && i == 0
		if isSpare && f.scenario != withMirrors {
			continue
		}
		pair := [2]*world{f.sites[order[i]], f.sites[order[(i+1)%len(order)]]}
		l := &siteLink{
			f:        f,
			sites:    pair,
			isOneWay: shape == "circle",
			isSpare:  isSpare,
			delayMax: 20 * time.Millisecond << f.rng.IntN(4),
		}
		f.log("link of %s and %s, in a %s", pair[0].site, pair[1].site, shape)
		f.links = append(f.links, l)
		if !isSpare {
			f.every(300*time.Millisecond, l.maintain)
		}
	}
}

// linkOf returns the link between two sites, or nil.
func (f *federation) linkOf(a, b *world) *siteLink {
	for _, l := range f.links {
		if l.sites == [2]*world{a, b} || l.sites == [2]*world{b, a} {
			return l
		}
	}
	return nil
}

// carries reports whether the link brings the merged types from one site to another.
func (l *siteLink) carries(from, to *world) bool {
	return l != nil && !l.isSpare && (l.sites == [2]*world{from, to} || !l.isOneWay)
}

func (l *siteLink) isCut() bool {
	if l == nil {
		return true
	}
	return l.f.now.Before(l.cutUntil) && !l.f.home().healed
}

// caughtUp returns a time before which all writes of a site have crossed the link. It is zero if no
// connection reports such a time.
func (l *siteLink) caughtUp(typeName string, from *world) time.Time {
	for _, ln := range l.conns {
		if ln.typeName != typeName || ln.hasEnded() {
			continue
		}
		if s := ln.ends[slices.Index(l.sites[:], from)].session.Status(); s.Cells > 0 && s.Unsettled == 0 {
			return cmp.Or(s.BehindSince, l.f.now)
		}
	}
	return time.Time{}
}

func (l *siteLink) cut(d time.Duration) {
	l.f.log("the link of %s and %s is cut for %v", l.sites[0].site, l.sites[1].site, d)
	l.cutUntil = l.f.now.Add(d)
	for _, ln := range l.conns {
		ln.isBroken = true
	}
}

// maintain replaces broken connections. Sometimes it opens a duplicate, as happens when members
// disagree about which of them are up.
func (l *siteLink) maintain() {
	w := l.sites[0]
	l.conns = slices.DeleteFunc(l.conns, func(ln *siteConn) bool {
		ln.isBroken = ln.hasEnded() || w.chance(2)
		return ln.isBroken
	})
	if l.isCut() {
		return
	}
	for _, name := range l.f.mergedTypes() {
		hasLine := slices.ContainsFunc(l.conns, func(ln *siteConn) bool { return ln.typeName == name })
		if l.f.isLinked(name) && (!hasLine || w.chance(1)) {
			if ln := l.open(name, false); ln != nil {
				l.conns = append(l.conns, ln)
			}
		}
	}
}

// open opens a connection between two members that the seed chooses. It returns nil if that fails.
func (l *siteLink) open(typeName string, verifies bool) *siteConn {
	f, ln := l.f, &siteConn{link: l, typeName: typeName}
	c := pass.DefaultConfig()
	c.Type, c.CellCount = typeName, max(l.sites[0].config.Partitions, l.sites[1].config.Partitions)
	c.Cells = f.cellsOf(typeName, c.CellCount)
	c.Retention = siteRetention
	c.CompareEvery = 40 * time.Second
	c.AdoptEvery = time.Second + f.upTo(3*time.Second)
	c.ProbeEvery = 10 * time.Second
	c.PageKeys = 1 << f.rng.IntN(6)
	c.PageBytes = 16 << f.rng.IntN(8)
	c.WindowBytes = 256 << f.rng.IntN(8)
	c.Throttle = func(time.Time, int) time.Duration {
		if l.sites[0].chance(30) {
			return f.upTo(2 * time.Second)
		}
		return 0
	}
	for i, w := range l.sites {
		at, ok := w.anyEndpoint(typeName)
		if !ok {
			return nil
		}
		e := &siteConnEnd{siteConn: ln, siteEndpoint: at, anchors: make(map[ring.PartitionID]ring.MemberID)}
		c.Self = at.m.id
		c.Cluster = e
		c.ClusterID = w.site
		c.Partitions = w.config.Partitions
		c.Sends = !verifies && (!l.isOneWay || i == 0)
		c.Receives = !verifies && (!l.isOneWay || i == 1)
		c.Verifies = verifies && i == 0
		e.session, ln.ends[i] = pass.NewSession(f.now, c), e
	}
	if !handshake(ln.ends[0].siteEndpoint, ln.ends[1].siteEndpoint,
		state.Direction{Sends: true, Receives: !l.isOneWay}) {
		return nil
	}
	for i, e := range ln.ends {
		e.other = ln.ends[1-i]
		e.m.later(0, func() { e.step() })
	}
	return ln
}

// cellsOf returns the cells, of count in all, that may have keys of a type.
func (f *federation) cellsOf(typeName string, count int) (cells []int) {
	isAnywhere := typeName == counterType && f.scenario == withFixedHome
	for i := range count {
		hasCounter := func(k replica.Key) bool { return f.hash(k)%count == i }
		isUsed := i%cellPeriod < usedCells
		if isAnywhere {
			isUsed = slices.ContainsFunc(siteCounters(), hasCounter)
		}
		if isUsed {
			cells = append(cells, i)
		}
	}
	return cells
}

func (f *federation) hash(k replica.Key) int {
	clusterState := f.home().raft.state
	t := clusterState.BucketTypes[k.Type]
	return t.Hash(clusterState.Ring, k.Bucket, t.Object(k))
}

// touched reports a change to the sessions that use m as the partition's anchor.
func (f *federation) touched(m *member, t replica.Touched) {
	if t.Type == mirroredType {
		f.mirrors.touchedAt[sitePartition{m.w, t.Partition}] = f.now
	}
	for _, l := range f.links {
		for _, ln := range l.conns {
			for _, e := range ln.ends {
				if e.m.w == m.w && ln.typeName == t.Type && e.anchors[t.Partition] == m.id {
					e.m.later(f.upTo(10*time.Millisecond), func() { e.step(pass.Changed{Partition: t.Partition}) })
				}
			}
		}
	}
}

func (ln *siteConn) hasEnded() bool {
	return ln.isBroken || ln.link.f.home().settled ||
		slices.ContainsFunc(ln.ends[:], func(e *siteConnEnd) bool { return e.isGone() })
}

// Owners implements pass.Cluster.
func (e *siteConnEnd) Owners(p ring.PartitionID) []ring.MemberID { return e.m.state.Ring.Owners(p) }

// Up implements pass.Cluster.
func (e *siteConnEnd) Up(id ring.MemberID) bool { return e.m.Up(id) }

func (e *siteConnEnd) step(events ...pass.Event) {
	if e.hasEnded() {
		return
	}
	f := e.link.f
	fx := e.session.Step(f.now, events...)
	for _, a := range fx.Anchors {
		e.anchors[a.Partition] = a.Owner
	}
	for _, ask := range fx.Asks {
		e.m.later(0, func() { e.ask(ask) })
	}
	for _, message := range fx.Sends {
		e.lastArrival = slices.MaxFunc([]time.Time{e.lastArrival, f.now.Add(f.upTo(e.link.delayMax))},
			time.Time.Compare)
		encoded := e.m.w.encode(replica.Envelope{Message: message.Body})
		e.other.m.later(e.lastArrival.Sub(f.now), func() {
			message.Body = e.other.m.decode(encoded, e.m).Message
			e.other.step(message)
		})
	}
	if !fx.Tick.IsZero() && fx.Tick != e.tick {
		e.tick = fx.Tick
		e.m.later(fx.Tick.Sub(f.now), func() { e.step() })
	}
}

func (e *siteConnEnd) ask(a pass.VnodeRequest) {
	m, isAnswered := e.m, false
	then := func(event replica.Event) {
		answer, ok := event.(replica.Answer)
		if !ok {
			answer.Message = replica.Failure{Err: replica.Errorf(replica.KindUnknown, "no answer")}
		}
		if !isAnswered {
			isAnswered = true
			e.observe(a, answer.Message)
			e.step(pass.Answered{ID: a.ID, Message: answer.Message})
		}
	}
	m.ask(replica.Envelope{
		From:      m.id,
		To:        a.To,
		Epoch:     m.state.Ring.Epoch(),
		Partition: a.Partition,
		Deadline:  m.w.now.Add(answerWithin),
		Message:   a.Message,
	}, 0, then)
	m.later(answerWithin, func() { then(replica.Lost{}) })
}

// observe counts the states of passes. Now and then it empties a store in the middle of one.
func (e *siteConnEnd) observe(a pass.VnodeRequest, answer replica.Message) {
	f, w := e.link.f, e.m.w
	switch answer := answer.(type) {
	case replica.ExportAnswer:
		if answer.LogTooShort {
			f.reach("sites: log too short")
		}
		_, isRange := a.Message.(replica.ExportRange)
		if isRange && w == f.fragile() && f.losesFragile && len(answer.Items) > 0 && w.chance(2) {
			f.after(0, f.emptyFragile)
		}
	case replica.TransferAnswer:
		page := a.Message.(replica.Import)
		if answer.Changed > 0 &&
			!slices.ContainsFunc(page.Items, func(i replica.Item) bool { return len(i.Object) > 0 }) {
			f.reach("sites: value dropped without a tombstone")
		}
	case replica.Failure:
		if answer.Err.Kind == replica.KindAborted {
			f.reach("sites: pass ended with an incarnation")
		}
	}
}
