package quorum

import (
	"math"
	"slices"
	"time"

	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A read finds a write only if both have reached the same member. Two majorities of the owners
// always share one, but two quorums with fallbacks need not. So a sloppy quorum relies on
// fallbacks only as far as it has to: it includes every owner that is *in service*, until these
// fill the quorum by themselves.
//
// An owner is out of service if
//   - there is no connection to it,
//   - it answers no pings or its disk hangs, as the failure detector sees it,
//   - it answers that it is starting or stopping, has lost its data, or has a failing disk, or
//   - it refuses requests because of a move, and that move waits for a member that is down.
//
// An owner that is slow, overloaded or full, or whose move can go on, is in service. The request
// waits for it, follows the new ring, or fails.

// standInsMax returns how many members of a sloppy quorum may be others than owners in service.
func standInsMax(quorum, inService int) int { return max(quorum-inService, 0) }

// isOutOfService reports whether the refusal of the given owner shows it to be out of service.
func (v *View) isOutOfService(owner ring.MemberID, refusal *replica.Error) bool {
	switch refusal.Kind {
	case replica.KindUnavailable, replica.KindStorage, replica.KindCorrupt:
		return true
	case replica.KindNotOwner:
		return v.hasStalledMove(owner)
	}
	return false
}

// hasStalledMove reports whether the owner takes part in a move that waits for a member that is down.
// A fenced owner serves nothing until the new owner has all its data. An owner whose slot is being
// rebuilt takes no writes until the other owners know of that.
func (v *View) hasStalledMove(owner ring.MemberID) bool {
	if v.clusterState == nil {
		return false
	}
	moves := v.clusterState.Moves
	i := slices.IndexFunc(moves, func(m replica.Move) bool { return m.Partition == v.Partition })
	if i < 0 {
		return false
	}
	isDown := func(id ring.MemberID) bool { return id != v.Self && !v.peers.Up(id) }
	active := moves[i]
	if active.Rebuild {
		return active.To == owner && slices.ContainsFunc(v.clusterState.Ring.Owners(v.Partition), isDown)
	}
	return active.From == owner && isDown(active.To)
}

// silentAfter is how long an owner may leave a request and pings unanswered before it is out of
// service. It outlasts the pauses of a busy machine. It also leaves a forwarded write the time to
// wait twice within the default timeout: at the member that forwards it, and at a fallback.
const silentAfter = time.Second

// hasFailed asks the failure detector about an owner that has not answered a request.
func (v *View) hasFailed(now time.Time, id ring.MemberID, askedAt time.Time) bool {
	watcher, canWatch := v.peers.(liveness.OwnerWatcher)
	if !canWatch {
		return false
	}
	// The detector compares the owner with other members. The other owners may have failed too, so
	// compare it with this member. Compare this member with a fallback.
	reference := v.Self
	if i := slices.IndexFunc(v.Fallbacks, isUp); id == v.Self && i >= 0 {
		reference = v.Fallbacks[i].ID
	}
	return !watcher.KeepsWaiting(now, liveness.OwnerWait{
		For:       id,
		Owners:    []ring.MemberID{id, reference},
		Since:     askedAt,
		Deadline:  now.Add(math.MaxInt64), // a request that runs out of time says nothing about the owner
		ReadAfter: silentAfter,
	})
}

// nextWatch returns when to ask the failure detector next about an owner that is late from lateAt on.
func nextWatch(now, lateAt time.Time) time.Time {
	if now.Before(lateAt) {
		return lateAt
	}
	return now.Add(liveness.CheckEvery(silentAfter))
}

func isUp(c Candidate) bool { return c.Up }

// hasFallbacks reports whether the request is sloppy, and a fallback is up.
func (v *View) hasFallbacks() bool { return v.Quorums.Sloppy && slices.ContainsFunc(v.Fallbacks, isUp) }

// isWatched reports whether the fanout waits for a, and fallbacks could count if a failed.
func (f *fanout) isWatched(a *fanoutTarget) bool {
	return f.isSloppy && a.state == outstanding && !a.fallback && !a.isOut
}

// watch marks the owners that are late and have failed as out of service.
func (f *fanout) watch(now time.Time, v *View) {
	for i := range f.order {
		a := &f.order[i]
		if f.isWatched(a) && now.Sub(a.since) >= f.readAfter && v.hasFailed(now, a.id, a.since) {
			a.isOut = true
			a.replaced = true
		}
	}
}

// nextWatch returns when watch has to be called again, or zero.
func (f *fanout) nextWatch(now time.Time) (again time.Time) {
	for i := range f.order {
		if a := &f.order[i]; f.isWatched(a) {
			again = earliest(again, nextWatch(now, a.since.Add(f.readAfter)))
		}
	}
	return again
}

// inService counts the owners in service for which include returns true.
func (f *fanout) inService(include func(a *fanoutTarget) bool) (n int) {
	for i := range f.order {
		a := &f.order[i]
		n += boolToInt(!a.fallback && !a.isOut && include(a))
	}
	return n
}

// standInsMax returns how many of the needed answers may come from others than owners in service.
func (f *fanout) standInsMax() int {
	return standInsMax(f.need, f.inService(func(*fanoutTarget) bool { return true }))
}

// standInsMax returns how many of the needed acknowledgements may come from others than owners in service.
func (p *Put) standInsMax() int {
	inService := 0
	for slot, owner := range p.view.Owners {
		isOut := !owner.Up
		for _, s := range p.deliveries { // the last delivery to the owner decides
			if s.slot == slot && !s.fallback {
				isOut = s.isOut
			}
		}
		inService += boolToInt(!isOut)
	}
	return standInsMax(p.view.Quorums.W, inService)
}

// watchLateOwners marks the owners that have not acknowledged for SloppyAfter and have failed as
// out of service. It returns when it has to be called again, or zero.
func (p *Put) watchLateOwners(now time.Time) (again time.Time) {
	if p.stage != replicating || p.view.SloppyAfter == 0 || !p.view.hasFallbacks() {
		return again
	}
	for i := range p.deliveries {
		s := &p.deliveries[i]
		if s.fallback || s.isOut || s.ack != ackPending {
			continue
		}
		lateAt := s.since.Add(p.view.SloppyAfter)
		s.isOut = !now.Before(lateAt) && p.view.hasFailed(now, p.view.Owners[s.slot].ID, s.since)
		if !s.isOut {
			again = earliest(again, nextWatch(now, lateAt))
		}
	}
	return again
}
