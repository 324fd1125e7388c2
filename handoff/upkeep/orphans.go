package upkeep

import (
	"hash/fnv"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// The first owner of a partition gives up the orphans that its tombstones name: it adds them to its
// seen vector. That covers all earlier writes of their actors too, so it first has to get those that
// the cluster still has. handoff/DESIGN.md says why each step is needed.

// orphanSet holds the orphans that the tombstones of one partition name.
type orphanSet struct {
	// due are given up from the time at on. later were found since, and wait for the next turn.
	due, later causal.Vector
	at         time.Time
	isRunning  bool
}

// noteOrphans records the orphans that a search for tombstones has found.
func (m *Machine) noteOrphans(p ring.PartitionID, orphans causal.Vector) {
	if len(orphans) == 0 {
		return
	}
	if set := m.reaping.orphans[p]; set != nil {
		set.later = set.later.Join(orphans)
		return
	}
	m.reaping.orphans[p] = &orphanSet{due: orphans, at: m.now.Add(m.config.Pace.Orphans)}
}

// giveUpOrphans begins to give up the orphans of p that are due. After a failure, the next call starts over.
func (m *Machine) giveUpOrphans(p ring.PartitionID) {
	set, clusterState := m.reaping.orphans[p], m.clusterState()
	if set == nil || set.isRunning || m.now.Before(set.at) {
		return
	}
	if !clusterState.Ring.IsOwner(p, 1, m.config.Self) {
		delete(m.reaping.orphans, p)
		return
	}
	isDown := func(id ring.MemberID) bool { return !m.reaches(id) }
	if !clusterState.Has(state.CapabilityOrphans) || slices.ContainsFunc(storageMembers(clusterState), isDown) {
		return
	}
	set.isRunning = true
	g := &givingUp{m: m, partition: p, state: clusterState, set: set}
	g.run(
		// Most of the writes have only seemed to be orphans. They must get no mark.
		g.dropCovered, g.findNoStrays, g.compareAll, g.dropCovered,
		g.mark, g.compareAll, g.findNoStrays, g.compareAll, g.cover,
	)
}

// givingUp is one attempt to give up orphans. Each of its steps reports whether the next may follow.
type givingUp struct {
	m         *Machine
	partition ring.PartitionID
	state     *state.State // at the beginning
	set       *orphanSet
	// incarnation is that of the member's vnode before the mark. The vnode takes nothing from an earlier one.
	incarnation uint64
	// seen is the vnode's seen vector before the mark.
	seen causal.Vector
}

func (g *givingUp) run(steps ...func(then func(ok bool))) {
	steps[0](func(ok bool) {
		if ok && len(steps) > 1 {
			g.run(steps[1:]...)
			return
		}
		g.set.isRunning = false
		if ok || len(g.set.due) == 0 {
			delete(g.m.reaping.orphans, g.partition)
			g.m.noteOrphans(g.partition, g.set.later)
		}
	})
}

// dropCovered forgets the writes that the vnode's seen vector has come to cover.
func (g *givingUp) dropCovered(then func(bool)) {
	askOwn(g.m, g.partition, replica.Status{}, func(a replica.StatusAnswer, ok bool) {
		g.incarnation = a.Incarnation
		g.seen = a.Seen
		g.set.due = slices.DeleteFunc(g.set.due.Clone(), func(e causal.Entry) bool { return a.Seen.Covers(causal.Dot(e)) })
		then(ok && len(g.set.due) > 0)
	})
}

// membersAtOnce is how many members are asked for strays at the same time.
const membersAtOnce = 16

// findNoStrays succeeds if no member has writes of the partition that the owners may lack.
func (g *givingUp) findNoStrays(then func(bool)) {
	question := replica.FindStrays{Members: hashOfMembers(g.state)}
	hasNone := true
	each(membersAtOnce, storageMembers(g.state), func(id ring.MemberID, done func()) {
		ask(g.m, id, g.partition, question, func(a replica.FindStraysAnswer, ok bool) {
			hasNone = hasNone && ok && !a.Any
			done()
		})
	}, func() { then(hasNone) })
}

// compareAll succeeds if the vnode has agreed with each other owner and each copy, in a new session.
// A session fails if a side is incomplete, or knows of other owners than g.state.
func (g *givingUp) compareAll(then func(bool)) {
	m, p, r := g.m, g.partition, g.state.Ring
	peers := slices.Concat(r.Owners(p), CopyHolders(g.state))
	slices.SortFunc(peers, ring.MemberID.Compare)
	haveAgreed := true
	each(1, slices.Compact(peers), func(peer ring.MemberID, done func()) {
		if peer == m.config.Self || !haveAgreed {
			done()
			return
		}
		x := handoff.NewConcurrentSession(handoff.SessionConfig{
			Partition:     p,
			Self:          m.config.Self,
			Peer:          peer,
			PeerSlot:      slotOf(r, p, peer),
			Replicas:      r.Replicas(),
			FirstReplicas: r.FirstReplicas(),
			Leaves:        m.leaves(),
			SecondLook:    m.config.SecondLook,
			Sending:       m.config.Sending,
		})
		m.do(Transfer{Partition: p, Op: x, Epoch: r.Epoch()}, func(d Done) {
			haveAgreed = d.Err == nil && x.Agreed()
			done()
		})
	}, func() { then(haveAgreed && m.ring().OwnersChanged(p) == r.OwnersChanged(p)) })
}

func (g *givingUp) mark(then func(bool)) {
	g.addSeen(replica.ClassesOf(g.state.Ring).MarksOf(g.set.due, g.seen), then)
}

func (g *givingUp) cover(then func(bool)) { g.addSeen(g.set.due, then) }

func (g *givingUp) addSeen(v causal.Vector, then func(bool)) {
	add := replica.AddSeen{From: g.m.config.Self, Incarnation: g.incarnation, Seen: v}
	askOwn(g.m, g.partition, add, func(_ replica.AddSeenAnswer, ok bool) { then(ok) })
}

// storageMembers returns the members that may have data, in order. It includes those that are leaving.
func storageMembers(clusterState *state.State) []ring.MemberID {
	return slices.DeleteFunc(membersOf(clusterState), func(id ring.MemberID) bool {
		return clusterState.Members[id].Role != state.RoleStorage
	})
}

// hashOfMembers returns replica.FindStrays.Members.
func hashOfMembers(clusterState *state.State) uint64 {
	h := fnv.New64a()
	for _, id := range storageMembers(clusterState) {
		h.Write(id[:])
	}
	return h.Sum64()
}
