package cluster

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/gossip"
	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

const (
	// reportEvery is how often a member tells the others which version of the cluster state its log has reached.
	reportEvery = 5 * time.Second
	// behindAfter is how long a member's log may stay at one version, while others have a newer
	// one, before the member counts as behind. It spans several reports, as gossip may lose some.
	behindAfter = time.Minute
	// hangsAfter is how long a write to the log may take before a leader steps down. Even a busy disk
	// needs far less.
	hangsAfter = 10 * time.Second
)

// logLagMonitor is the part of a Node that finds the members whose raft logs are stuck.
type logLagMonitor struct {
	*nodeBase
	peers     *peerDirectory
	consensus *consensus

	// behind holds the members whose raft logs lagged at the last check.
	behind atomic.Pointer[logStalls]
}

func (w *logLagMonitor) start() { w.running.Go(w.watchLogs) }

// logStalls lists the members whose logs have not reached the newest version of the cluster state.
type logStalls map[ring.MemberID]logStall

// logStall describes a log that lags: the version at which it is stuck, and since when it has lagged there.
type logStall struct {
	version uint64
	since   time.Time
}

// next returns the members whose raft logs lag at the time now, given s, the result of the previous
// check. The map versions has the cluster state version that each member's log has reached, and
// served is the version that this member uses. If a lagging member has advanced since the previous
// check, its stall is timed anew.
func (s logStalls) next(now time.Time, served uint64, versions map[ring.MemberID]uint64) logStalls {
	newest := served
	for _, version := range versions {
		newest = max(newest, version)
	}
	out := make(logStalls)
	for id, version := range versions {
		if version >= newest {
			continue
		}
		out[id] = logStall{version, now}
		if before, ok := s[id]; ok && before.version == version {
			out[id] = before
		}
	}
	return out
}

// watchLogs runs until the node stops. It gossips the version that this member's log has reached,
// records which members lag, and disconnects raft while a write to the log hangs.
//
// A non-voter gossips its version only while its own log is stuck. Otherwise each change of the
// state would make every member gossip to every other member.
func (w *logLagMonitor) watchLogs() {
	g := w.peers.gossip.Load()
	var reported *uint64
	var behind logStalls
	every := reportEvery
	if h := w.config.heartbeat; h > 0 {
		every = h
	}
	for clock.Sleep(w.ctx, clock.UntilTick(every)) {
		if l := w.consensus.raft.Load(); l != nil {
			l.PauseWhileHanging(cmp.Or(w.config.hangsAfter, hangsAfter))
		}
		versions := g.Versions()
		own, takesPart := w.consensus.logVersion()
		if takesPart {
			versions[w.id] = own
		}
		next := behind.next(clock.Now(), w.State().Version, versions)
		w.behind.Store(&next)
		last, lagged := behind[w.id]
		behind = next
		var report *uint64
		isStuck := lagged && next[w.id] == last
		if takesPart && (isStuck || raftlog.Votes(w.consensus.roles()[w.id])) {
			report = &own
		}
		beginsOrEnds := (report == nil) != (reported == nil)
		if beginsOrEnds || (report != nil && *report != *reported) {
			reported = report
			g.Update(func(m *gossip.Meta) { m.Version = report })
		}
	}
}

// logVersion returns the cluster state version that this member's raft log has reached. It returns
// false at a gateway, which has no log.
func (cs *consensus) logVersion() (uint64, bool) {
	if s := cs.logged.Load(); s != nil {
		return s.Version, true
	}
	return 0, cs.raft.Load() != nil
}

// Behind returns the members whose logs have been stuck at an old version for a minute or more,
// each with the time for which it has been stuck.
func (n *Node) Behind() map[ring.MemberID]time.Duration {
	out := make(map[ring.MemberID]time.Duration)
	if all := n.lag.behind.Load(); all != nil {
		for id, s := range *all {
			if d := clock.Now().Sub(s.since); d >= behindAfter {
				out[id] = d
			}
		}
	}
	return out
}
