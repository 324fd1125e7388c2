package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// Fault is a kind of failure that a run can inject.
type Fault string

// The kinds of fault, and how often they occur. The kinds in losesDisk destroy one copy of some
// keys. A run picks at most one of them, because three replicas are not promised to survive more.
const (
	FaultLoss       Fault = "loss"        // messages are lost
	FaultDuplicate  Fault = "duplicate"   // messages come twice
	FaultReorder    Fault = "reorder"     // messages overtake each other
	FaultDelay      Fault = "delay"       // messages take long
	FaultOneWay     Fault = "one way"     // a member hears others, and they don't hear it, or the other way round
	FaultPartition  Fault = "partition"   // members fall into two halves
	FaultOwners     Fault = "owners"      // all owners of a partition are cut off from the other members
	FaultDeaf       Fault = "deaf"        // a member believes that all others are down, although messages arrive
	FaultFlapping   Fault = "flapping"    // a link comes and goes
	FaultCrash      Fault = "crash"       // one member loses power
	FaultMoment     Fault = "moment"      // power fails as soon as a member reaches a state listed in moments
	FaultBlackout   Fault = "blackout"    // all members lose power
	FaultStop       Fault = "stop"        // a member stops cleanly and restarts
	FaultPause      Fault = "pause"       // a member freezes for a while without noticing
	FaultSlowDisk   Fault = "slow disk"   // syncs take long
	FaultReadError  Fault = "read error"  // disk reads fail for a while
	FaultSyncError  Fault = "sync error"  // one sync fails
	FaultApplyError Fault = "apply error" // the store refuses one batch
	FaultFullDisk   Fault = "full disk"   // there is no free space for writes, or for deletes either, for a while
	FaultNoLeader   Fault = "no leader"   // nothing is agreed on for a while
	FaultLag        Fault = "lag"         // one member hears nothing of the log for a while
	FaultRecovery   Fault = "recovery"    // an operator starts a new log from the state of some members
	FaultTopology   Fault = "topology"    // members join, leave, change weights; moves are cancelled
	FaultEmptied    Fault = "emptied"     // a store is emptied, and its member notices at the next start
	FaultDamaged    Fault = "damaged"     // stored bits are flipped
	FaultWiped      Fault = "wiped"       // a directory is wiped: a new member takes its place
	FaultRestored   Fault = "restored"    // a data directory is replaced by an older copy
	FaultRemoved    Fault = "removed"     // a member is removed while it still runs
	FaultBlocks     Fault = "blocks"      // several members lose blocks of their stores at once, in different partitions
	FaultDuel       Fault = "duel"        // two owners of a busy strict key can't reach each other, so both try to lead it
	FaultVoter      Fault = "voter"       // during a duel, owners lose power just after a promise or a proposal, and are back at once
	// An owner of a ledger takes writes while it can't reach the other owners, and new readers begin.
	FaultStray      Fault = "stray"
	faultsMin             = 3
	faultsMax             = 7
	faultsWithin          = 50 * time.Second
	perWindow             = 8 * time.Second // the mean interval between two faults of a kind
	windowMax             = 4 * time.Second
	topologyEvery         = 4 * time.Second
	losesDiskChance       = 40 // percent of runs
	topologyChance        = 75
	recoveryChance        = 15
	momentChance          = 50
	strayChance           = 70 // percent of runs with feeds
)

var (
	commonFaults = []Fault{
		FaultLoss, FaultDuplicate, FaultReorder, FaultDelay, FaultOneWay, FaultPartition,
		FaultOwners, FaultDeaf, FaultFlapping, FaultCrash,
		FaultBlackout, FaultStop, FaultPause, FaultSlowDisk, FaultReadError, FaultSyncError,
		FaultApplyError, FaultFullDisk, FaultNoLeader, FaultLag,
	}
	losesOneDisk = []Fault{FaultEmptied, FaultDamaged, FaultWiped, FaultRestored, FaultRemoved}
	losesDisk    = append(slices.Clone(losesOneDisk), FaultBlocks)
)

// faultState is the state of fault injection in a run.
type faultState struct {
	kinds     []Fault
	readsFail map[*member]bool
	// undo holds the function that ends each active fault, by serial number.
	undo   map[int]func()
	number int
	// awaited is the entry of moments that triggers the next crash.
	awaited string
	// voterCrashes is the number of active FaultVoter faults.
	voterCrashes int
}

// pickFaults chooses the kinds of fault that a run has.
func (w *world) pickFaults() {
	w.faults = faultState{readsFail: make(map[*member]bool), undo: make(map[int]func())}
	if len(w.config.Faults) > 0 {
		w.faults.kinds = w.config.Faults
		return
	}
	n := faultsMin + w.rng.IntN(faultsMax-faultsMin+1)
	for _, i := range w.rng.Perm(len(commonFaults))[:n] {
		w.faults.kinds = append(w.faults.kinds, commonFaults[i])
	}
	// While slots move, and once the keys have different owners, transactions take locks.
	if w.rng.IntN(100) < topologyChance && (!w.hasJoints() || w.chance(50)) {
		w.faults.kinds = append(w.faults.kinds, FaultTopology)
	}
	if w.rng.IntN(100) < momentChance {
		w.faults.kinds = append(w.faults.kinds, FaultMoment)
	}
	if w.rng.IntN(100) < losesDiskChance {
		kind := losesOneDisk[w.rng.IntN(len(losesOneDisk))]
		if w.hasIndexes() && w.chance(50) {
			kind = FaultDamaged // for the drops of these runs
		}
		w.faults.kinds = append(w.faults.kinds, kind)
	}
	if w.mayLoseBlocks() && !w.loses() {
		w.faults.kinds = append(w.faults.kinds, FaultBlocks)
	}
	// A recovery may go back to a single replica, which does not survive a lost disk.
	if w.rng.IntN(100) < recoveryChance && (w.config.Replicas > 1 || !w.loses()) {
		w.faults.kinds = append(w.faults.kinds, FaultRecovery)
	}
	w.pickStrictFaults()
	if w.hasFeeds() && w.chance(strayChance) {
		w.faults.kinds = append(w.faults.kinds, FaultStray)
	}
}

// loses reports whether the run destroys a member's data.
func (w *world) loses() bool {
	return slices.ContainsFunc(w.faults.kinds, func(f Fault) bool { return slices.Contains(losesDisk, f) })
}

func (w *world) scheduleFaults() {
	w.log("faults: %q", w.faults.kinds)
	for _, f := range w.faults.kinds {
		times := int(faultsWithin / perWindow)
		switch {
		case f == FaultTopology:
			times = int(faultsWithin / topologyEvery)
		case f == FaultRecovery, slices.Contains(losesDisk, f):
			times = 1
		}
		for range times {
			w.after(w.upTo(faultsWithin), func() { w.injectUnlessHealed(f) })
		}
	}
}

// window schedules undo, which ends a fault. It runs after a random delay, or when the run heals all faults.
func (w *world) window(undo func()) {
	w.faults.number++
	number := w.faults.number
	w.faults.undo[number] = undo
	w.after(w.upTo(windowMax), func() { w.close(number) })
}

func (w *world) close(number int) {
	if undo, ok := w.faults.undo[number]; ok {
		delete(w.faults.undo, number)
		undo()
	}
}

// injectFault injects fault f at a random running member.
func (w *world) injectFault(f Fault) {
	up := w.where(func(m *member) bool { return m.up })
	if w.config.Workloads == ManyMembers { // most members own none of the busy keys
		s := w.raft.state
		p := s.Partition(key(keyName(w.rng.IntN(w.config.Keys))))
		up = slices.DeleteFunc(up, func(m *member) bool { return !s.Ring.IsOwner(p, w.replicas(), m.id) })
	}
	if len(up) == 0 {
		return
	}
	m := up[w.rng.IntN(len(up))]
	w.log("fault: %s, %s", f, m.name)
	w.reach("fault: " + string(f))
	n := w.net
	switch f {
	case FaultLoss:
		n.loss += 10
		w.window(func() { n.loss -= 10 })
	case FaultDuplicate:
		n.duplicate += 20
		w.window(func() { n.duplicate -= 20 })
	case FaultReorder:
		n.reorder++
		w.window(func() { n.reorder-- })
	case FaultDelay:
		n.delayMax += 60 * time.Millisecond
		w.window(func() { n.delayMax -= 60 * time.Millisecond })
	case FaultOneWay, FaultPartition, FaultOwners:
		w.isolate(f, m)
	case FaultDeaf:
		m.deaf++
		w.window(func() { m.deaf-- })
	case FaultFlapping:
		w.flap(m, up[w.rng.IntN(len(up))], 20)
	case FaultCrash:
		m.crash()
		w.restart(m)
	case FaultMoment:
		w.faults.awaited = moments[w.rng.IntN(len(moments))]
	case FaultBlackout:
		for _, m := range up {
			m.crash()
			w.restart(m)
		}
	case FaultStop:
		m.stop()
		w.restart(m)
	case FaultPause:
		m.pausedUntil = w.now.Add(w.upTo(2 * time.Second))
	case FaultNoLeader:
		w.raft.outUntil = w.now.Add(w.upTo(windowMax))
	case FaultLag:
		m.lagUntil = w.now.Add(w.upTo(windowMax))
	case FaultTopology:
		w.changeTopology()
		w.rushMovingKey()
	case FaultDuel, FaultVoter:
		w.injectStrictFault(f)
	case FaultStray:
		w.feeds.ledgers[w.rng.IntN(3)/2].stray() // mostly the ledger that is not strict
	case FaultRecovery:
		w.loseLeaders(m)
	case FaultBlocks:
		w.injectBlockLoss(up)
	case FaultEmptied, FaultDamaged, FaultWiped, FaultRestored, FaultRemoved:
		if f == FaultDamaged && len(w.dropWorkloads) > 0 && w.chance(70) {
			w.dropWorkloads[0].toDamage = m
			return
		}
		if len(w.strictKeys) > 0 && w.chance(w.strictShare()) {
			w.loseLeader(f)
			return
		}
		if w.rng.IntN(2) == 0 {
			w.loseData(f, m)
			return
		}
		// Cut a random member off first, so that it misses the latest writes.
		w.isolate(f, up[w.rng.IntN(len(up))])
		w.after(w.upTo(windowMax/2), func() {
			if m.up && !w.healed {
				w.loseData(f, m)
			}
		})
	default:
		w.injectDiskFault(f, m)
	}
}

func (w *world) injectDiskFault(f Fault, m *member) {
	switch f {
	case FaultSlowDisk:
		m.slow++
		w.window(func() { m.slow-- })
	case FaultReadError:
		w.failReads(m)
	case FaultSyncError:
		m.disk.FailNextSync(errDisk)
	case FaultApplyError:
		m.disk.FailNextApply(errDisk)
	case FaultFullDisk:
		m.setFreeSpace(vnode.RoomReserve + vnode.RoomLevel(w.rng.IntN(2)))
		w.window(func() { m.setFreeSpace(vnode.RoomEnough) })
	}
}

// loseData injects f, which is one of losesOneDisk, at m.
func (w *world) loseData(f Fault, m *member) {
	switch f {
	case FaultEmptied:
		m.crash()
		m.empty()
		w.restart(m)
	case FaultDamaged:
		m.crash()
		m.corruptDisk()
		w.restart(m)
	case FaultWiped:
		m.crash()
		m.dead = true
		w.reach("wiped disk")
		w.lagSome()
		w.replaceLater(m)
	case FaultRestored:
		w.restore(m)
	case FaultRemoved:
		// The operator wrongly believes that the member is gone.
		w.reach("member removed that still runs")
		w.lagSome()
		m.lagUntil = w.now.Add(lagAtRemoval)
		w.replaceLater(m)
	}
}

// lagAtRemoval is roughly the time needed to agree on a rebuild and carry it out.
const lagAtRemoval = 7 * time.Second

// lagSome keeps the log from some members while a slot is rebuilt. They go on coordinating with the old ring.
func (w *world) lagSome() {
	for _, m := range w.members {
		if w.rng.IntN(2) == 0 {
			m.lagUntil = w.now.Add(w.upTo(lagAtRemoval))
		}
	}
}

// failReads makes reads of a random part of m's store fail for a while.
func (w *world) failReads(m *member) {
	disk, salt := m.disk, byte(w.rng.IntN(8))
	disk.FailReads(func(key []byte) bool { return len(key) > 4 && key[4]%8 == salt }, errDisk)
	w.faults.readsFail[m] = true
	w.window(func() { disk.FailReads(nil, nil) })
}

// restore brings a member up on a copy of its directory from before its last start.
func (w *world) restore(m *member) {
	if m.former.disk == nil || m.former.dir.Count >= m.dir.Count || m.booting {
		w.after(w.upTo(time.Second), func() {
			if !w.healed && m.up && !m.dead {
				// There is no copy from an earlier start yet. A restart makes one.
				m.stop()
				w.restart(m)
				w.after(2*time.Second, func() { w.restoreNow(m) })
			}
		})
		return
	}
	w.restoreNow(m)
}

func (w *world) restoreNow(m *member) {
	if w.healed || !m.serving() || m.former.dir.Count >= m.dir.Count {
		return
	}
	if m.dir.Nonce != "" {
		// Wait until the log has counted this start. Until then, no other member can know of it.
		w.after(w.upTo(time.Second), func() { w.restoreNow(m) })
		return
	}
	old := m.former
	m.crash()
	m.restored = true
	m.disk = old.disk.Crash(0)
	m.dir = old.dir
	m.state = old.state
	w.reach("restored disk")
	w.log("%s is restored from before its last start", m.name)
	w.startRestored(m)
}

// startRestored starts m once it can reach a member that knows of its last start. Without such a
// member, m could not detect that its directory is old.
func (w *world) startRestored(m *member) {
	w.after(w.upTo(400*time.Millisecond), func() {
		if _, in := w.raft.state.Members[m.id]; !in || w.settled {
			m.out = true
			return
		}
		last := m.dir.Count
		if m.dir.Nonce != "" {
			last++ // that start may have been counted
		}
		knows := w.where(func(o *member) bool {
			return o.up && w.net.connected(m, o) && o.state.Members[m.id].Starts > last
		})
		if len(knows) == 0 && w.healed && w.raft.state.Ring.Epoch().Generation > 1 {
			// The recovery forgot m's last start, so no member could refuse the copy. The operator does not use it.
			m.dead = true
			w.replaceLater(m)
			return
		}
		if len(knows) == 0 {
			w.startRestored(m)
			return
		}
		m.start()
		w.replaceLater(m)
	})
}

// isolate isolates a group of members for a while. The group is m alone, except for FaultPartition and FaultOwners.
func (w *world) isolate(f Fault, m *member) {
	side := map[*member]bool{m: true}
	switch f {
	case FaultPartition:
		for _, other := range w.members {
			side[other] = side[other] || w.rng.IntN(2) == 0
		}
	case FaultOwners:
		clear(side)
		for _, id := range w.raft.state.Ring.Owners(ring.PartitionID(w.rng.IntN(w.config.Partitions))) {
			side[w.byID[id]] = true
		}
	}
	inward, outward := true, true
	if f == FaultOneWay {
		inward = w.rng.IntN(2) == 0
		outward = !inward
	}
	var reconnects []func()
	for _, a := range w.members {
		for _, b := range w.members {
			if !side[a] || side[b] {
				continue
			}
			if outward {
				reconnects = append(reconnects, w.net.cut(a, b))
			}
			if inward {
				reconnects = append(reconnects, w.net.cut(b, a))
			}
		}
	}
	w.window(func() {
		for _, do := range reconnects {
			do()
		}
	})
}

// flap breaks and restores the link between two members the given number of times.
func (w *world) flap(a, b *member, times int) {
	if a == b || times == 0 || w.healed {
		return
	}
	there, back := w.net.cut(a, b), w.net.cut(b, a)
	w.after(w.upTo(150*time.Millisecond), func() {
		there()
		back()
		w.after(w.upTo(150*time.Millisecond), func() { w.flap(a, b, times-1) })
	})
}

// restart starts m again after a while.
func (w *world) restart(m *member) {
	w.after(w.upTo(time.Second), func() {
		if !m.restored {
			m.start()
		}
	})
}
