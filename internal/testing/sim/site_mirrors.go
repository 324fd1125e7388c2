package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	mirroredType = "mirrored"
	// mirroredRetention lets positions expire during the longer network partitions.
	mirroredRetention = 12 * time.Second
	// followsFor is how long the mirrors must report being caught up before they are checked. A mirror
	// may follow an owner that missed a write, and repair needs this time to deliver it.
	followsFor = 10 * time.Second
)

// mirrorDriver runs the copiers of mirroredType. It also plays the operator who links mirrors, and who
// decides what to do when a mirror stops.
type mirrorDriver struct {
	f       *federation
	checker *mirrorChecker
	// sources maps each mirror to the site from which it copies. A new home keeps its link for a while,
	// though no connection opens.
	sources   map[*world]*world
	conns     []*mirrorConn
	touchedAt map[sitePartition]time.Time
	// failures has the error with which the last copier of each site has ended, until the operator has looked at it.
	failures map[*world]error
	// behindAt is when unsettled last found something to wait for.
	behindAt time.Time
}

type sitePartition struct {
	site *world
	p    ring.PartitionID
}

// mirrorConn is a connection between a copier and its source.
type mirrorConn struct {
	link           *siteLink
	copier, source *mirrorJobHost
	status         pass.Status
	isBroken       bool
}

func (f *federation) runMirrors() {
	first := f.sites[0]
	second := f.sites[1]
	third := f.sites[2]
	ms := &mirrorDriver{
		f: f, sources: map[*world]*world{second: first, third: f.sites[f.rng.IntN(2)]},
		touchedAt: make(map[sitePartition]time.Time), failures: make(map[*world]error),
	}
	f.mirrors, ms.checker = ms, f.runMirrorChecker()
	f.every(300*time.Millisecond, ms.maintainConns)
	for _, w := range f.sites {
		f.every(2*time.Second, func() { ms.lookAfter(w) })
	}
}

// maintainConns replaces the connections that have ended. Sometimes it opens a second one.
func (ms *mirrorDriver) maintainConns() {
	ms.conns = slices.DeleteFunc(ms.conns, func(ln *mirrorConn) bool {
		if ln.hasEnded() || ln.copier.m.w.chance(1) {
			ln.end()
		}
		return ln.isBroken
	})
	for _, w := range ms.f.sites {
		source := ms.sources[w]
		if source != nil && !ms.f.linkOf(w, source).isCut() && (ms.connOf(w) == nil || w.chance(1)) {
			ms.open(w, source)
		}
	}
}

// hasLink reports whether w has a source, or is the source of another site.
func (ms *mirrorDriver) hasLink(w *world) bool {
	follows := func(mirror *world) bool { return ms.sources[mirror] == w }
	return ms.sources[w] != nil || slices.ContainsFunc(ms.f.sites, follows)
}

func (ms *mirrorDriver) connOf(w *world) *mirrorConn {
	for _, ln := range ms.conns {
		if ln.copier.m.w == w && !ln.hasEnded() {
			return ln
		}
	}
	return nil
}

func (ms *mirrorDriver) open(w, source *world) {
	f := ms.f
	ln := &mirrorConn{link: f.linkOf(w, source), copier: w.anyJobHost(source), source: source.anyJobHost(w)}
	if ln.copier == nil || ln.source == nil ||
		!handshake(ln.copier.siteEndpoint, ln.source.siteEndpoint, state.Direction{Receives: true}) {
		return
	}
	ms.conns = append(ms.conns, ln)
	f.log("%s copies from %s", ln.copier.m.name, ln.source.m.name)
	serve := ln.source.process.Serve(ln.source.job)
	exchange := func(r *mirrorpb.Request, reply func(*mirrorpb.Answer)) {
		ln.carry(ln.source, func() {
			serve(r, func(a *mirrorpb.Answer) { ln.carry(ln.copier, func() { reply(a) }) })
		})
	}
	ln.copier.process.Copy(ln.copier.job, exchange, func(s pass.Status) { ln.status = s }, func(err error) {
		if !ln.isBroken {
			f.log("the copier at %s fails: %.200v", ln.copier.m.name, err)
			ln.isBroken = true
			ms.failures[w] = err
		}
	})
}

// carry has a message arrive at one end. Messages may overtake each other, because both ends handle
// them concurrently anyway.
func (ln *mirrorConn) carry(to *mirrorJobHost, arrive func()) {
	to.Later(ln.link.f.upTo(ln.link.delayMax), func() {
		if !ln.hasEnded() {
			arrive()
		}
	})
}

func (ln *mirrorConn) hasEnded() bool {
	return ln.isBroken || ln.link.isCut() || ln.copier.isGone() || ln.source.isGone() ||
		ln.link.f.mirrors.sources[ln.copier.m.w] != ln.source.m.w
}

func (ln *mirrorConn) end() {
	ln.isBroken = true
	ln.copier.process.End()
	ln.source.process.End()
}

func (ms *mirrorDriver) closeConns() {
	for _, ln := range ms.conns {
		ln.end()
	}
}

// lookAfter does what the status of a site asks of its operator.
func (ms *mirrorDriver) lookAfter(w *world) {
	h, failure := ms.f.homes, ms.failures[w]
	delete(ms.failures, w)
	own := h.typeAt(w).Sharing
	source := ms.sources[w]
	latest := h.latest()
	switch {
	case h.goal != nil || h.typeAt(latest).Sharing.HomeElsewhere:
	case w == latest:
		if source != nil && ms.sources[source] == w {
			delete(ms.sources, w) // the link has changed its direction
		}
	case own.Handover.Stage == replica.HandoverDeposed:
		h.demote(w)
		ms.checker.release(w)
	case source == nil,
		source != latest && (ms.sources[source] != latest || w.chance(10)):
		ms.link(w, latest)
	case replica.KindOf(failure) == replica.KindPrecondition:
		ms.command(w, source, func(at *mirrorJobHost) {
			at.process.HasStopped(at.job, func(hasStopped bool, err error) {
				if hasStopped {
					ms.choose(at)
				} else if err == nil && source != latest {
					ms.link(w, latest)
				}
			})
		})
	}
}

// link gives a mirror another source. The operator has been told that this replaces its keys.
func (ms *mirrorDriver) link(w, source *world) {
	ms.f.log("site %s is linked with its new source %s", w.site, source.site)
	ms.sources[w] = source
	ms.checker.release(w)
}

// choose resolves a stopped mirror at random: it either promotes the mirror, or makes it follow its
// source again.
func (ms *mirrorDriver) choose(at *mirrorJobHost) {
	f, w := ms.f, at.m.w
	if f.rng.IntN(2) == 0 {
		f.reach("sites: stopped mirror promoted")
		f.homes.aimAt(w)
		return
	}
	f.reach("sites: stopped mirror follows")
	f.log("site %s is told to follow its source", w.site)
	ms.checker.release(w)
	if err := w.raft.apply(state.Command{NoteLoss: &state.NoteLoss{Types: []string{mirroredType}}}); err != nil {
		w.check.violate("site %s can't follow its source: %v", w.site, err)
	}
	at.m.adopt(w.raft.state)
	at.process.Resume(at.job)
}

// command calls begin with a job about the link of w with another site. The job ends after a while.
// Command reports false if no member serves.
func (ms *mirrorDriver) command(w, other *world, begin func(*mirrorJobHost)) bool {
	at := w.anyJobHost(other)
	if at == nil || at.of.Sharing != ms.f.homes.typeAt(w).Sharing {
		return false
	}
	ms.f.after(answerWithin, at.process.End)
	begin(at)
	return true
}

// noteSource fills in what a promotion of w has to know of its source, and then calls done.
func (ms *mirrorDriver) noteSource(w *world, others []home.Site, done func(error)) {
	source := ms.sources[w]
	i := slices.IndexFunc(others, func(s home.Site) bool { return source != nil && s.Name == source.site })
	if i < 0 {
		done(nil)
		return
	}
	other := &others[i]
	other.IsSource = true
	if !ms.command(w, source, func(at *mirrorJobHost) {
		at.process.HasStopped(at.job, func(hasStopped bool, err error) {
			if hasStopped || err != nil || other.Sharing.DemotedAt == 0 {
				other.HasDiverged = hasStopped
				done(err)
				return
			}
			at.process.HasTakenOver(at.job, other.Sharing.DemotedAt, func(hasTakenOver bool, err error) {
				other.IsCopied = hasTakenOver
				done(err)
			})
		})
	}) {
		done(replica.Errorf(replica.KindUnavailable, "no member serves"))
	}
}

// unsettled returns "" once all mirrors have said for a while that they lack nothing.
func (ms *mirrorDriver) unsettled() string {
	for _, w := range ms.f.sites {
		ln := ms.connOf(w)
		if w != ms.f.homes.latest() &&
			(ln == nil || ln.status.Cells == 0 || ln.status.Copying+ln.status.Unsettled > 0) {
			ms.behindAt = ms.f.now
			return fmt.Sprintf("the mirror at site %s does not follow: %v", w.site, ms.failures[w])
		}
	}
	if ms.behindAt.IsZero() {
		ms.behindAt = ms.f.now
	}
	if ms.f.now.Sub(ms.behindAt) < followsFor {
		return "the mirrors follow only for a short while"
	}
	return ""
}
