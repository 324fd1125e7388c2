package upkeep

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// dataLossTracker finds the vnodes of this member that lack data, and starts anti-entropy sessions with all
// other owners until each of these vnodes has all of its data. A vnode lacks data if it lost some,
// before or after the last start, or if it was given a replica slot without the slot's data.
type dataLossTracker struct {
	// lacking has the partitions whose vnodes lack data.
	lacking map[ring.PartitionID]*incompleteVnode
	// unchecked is the set of partitions whose Merkle trees have not yet been checked after a data
	// loss. The trees may lack entries for the surviving data, so this member starts no anti-entropy
	// session for these partitions.
	unchecked map[ring.PartitionID]bool
	// asked is true once every vnode has been polled for data loss. Until then, any of them may lack
	// data.
	asked  bool
	asking bool
	due    time.Time
	// settled is true if every vnode has reported complete data, and none has reported a loss or
	// failure since. Polling then stops until the ring changes from the epoch recorded below.
	settled bool
	epoch   ring.Epoch
}

// incompleteVnode describes a vnode that lacks data.
type incompleteVnode struct {
	loss replica.Loss
	// lacksValues is true if large values may be missing. isChecked is true once a CheckTree, which
	// detects the missing values, has succeeded.
	lacksValues, isChecked bool
	// hasSuspects is true if the vnode needs a handoff.SuspectCheck, and isCheckingSuspects while one
	// is running. The next check may begin at suspectsDue.
	hasSuspects, isCheckingSuspects bool
	suspectsDue                     time.Time
	// due says when the next anti-entropy session with each other owner may begin.
	due map[ring.MemberID]time.Time
}

// lossCheckRetries is how often the check after a loss retries a page. A change of the ring or a slow
// disk must not end that check, because the Merkle trees count as rebuilt once it has ended.
const lossCheckRetries = 5

// findLosses asks the member's vnodes whether they lack data, repeatedly until all are complete,
// and checks the Merkle trees of those that do. The trees are checked even if the vnode has got its
// data in the meantime, from an anti-entropy session that another owner began.
func (m *Machine) findLosses() {
	l := &m.losses
	isCurrent := l.settled && l.epoch == m.ring().Epoch()
	if l.asking || m.now.Before(l.due) || isCurrent {
		return
	}
	l.settled = true
	l.epoch = m.ring().Epoch()
	l.asking = true
	l.due = m.now.Add(m.config.Pace.Losses)
	each(1, partitions(m.ring()), func(p ring.PartitionID, done func()) {
		m.askLoss(p, done)
	}, func() {
		l.asked = true
		each(1, slices.Sorted(maps.Keys(l.unchecked)), func(p ring.PartitionID, done func()) {
			m.checkTree(CheckTree{Partition: p, retries: lossCheckRetries, Then: func(_ TreeReport, err error) {
				delete(l.unchecked, p) // even after an error, since p gets no anti-entropy session while unchecked
				if err != nil {
					m.reportAbandonedCheck(p, err)
				}
				lacks := l.lacking[p]
				if lacks != nil {
					lacks.isChecked = err == nil
				}
				if lacks != nil && lacks.lacksValues && len(l.unchecked) > 0 {
					m.askLoss(p, done) // update this vnode now, instead of after all other partitions are checked
				} else {
					done()
				}
			}})
		}, func() { l.asking = false })
	})
}

// reportAbandonedCheck reports that the check of p has failed, unless the member no longer owns p.
func (m *Machine) reportAbandonedCheck(p ring.PartitionID, err error) {
	_, isOwner := m.ring().SlotOf(p, m.config.Self)
	if isOwner && m.config.OnCheckAbandoned != nil {
		m.config.OnCheckAbandoned(p, err)
	}
}

// askLoss asks the member's vnode of p whether it lacks data. If the vnode does not answer, its last answer stands.
func (m *Machine) askLoss(p ring.PartitionID, done func()) {
	if _, owner := m.ring().SlotOf(p, m.config.Self); !owner {
		delete(m.losses.lacking, p)
		done()
		return
	}
	var question replica.LossStatus
	if lacks := m.losses.lacking[p]; lacks != nil {
		question.HasTrees = !m.losses.unchecked[p]
		question.HasValues = lacks.lacksValues && lacks.isChecked && !m.hasCorruption(p)
	}
	askOwn(m, p, question, func(a replica.LossAnswer, ok bool) {
		isComplete := a.Loss == replica.LossNone && !a.LacksValues
		if !ok || !isComplete {
			m.losses.settled = false
		}
		switch lacks := m.losses.lacking[p]; {
		case !ok:
		case isComplete:
			delete(m.losses.lacking, p)
		case lacks == nil:
			m.losses.lacking[p] = &incompleteVnode{
				loss:        a.Loss,
				lacksValues: a.LacksValues,
				hasSuspects: a.HasSuspects,
				due:         make(map[ring.MemberID]time.Time),
			}
			m.losses.unchecked[p] = true
		default:
			lacks.loss = a.Loss
			lacks.lacksValues = a.LacksValues
			lacks.hasSuspects = a.HasSuspects
			if a.Loss == replica.LossNone && !lacks.isChecked {
				m.losses.unchecked[p] = true
			}
		}
		done()
	})
}

// startSuspectChecks starts a handoff.SuspectCheck for each vnode in which the loss of corrupt disk
// blocks may have exposed old versions of objects.
func (m *Machine) startSuspectChecks() {
	for _, p := range m.lackingPartitions() {
		lacks := m.losses.lacking[p]
		isDue := lacks.hasSuspects && !lacks.isCheckingSuspects && !m.now.Before(lacks.suspectsDue)
		if !isDue || !m.hasCapacityFor(handoff.KindRestore) {
			continue
		}
		check := handoff.NewSuspectCheck(handoff.SuspectConfig{
			Partition:    p,
			Self:         m.config.Self,
			Reachable:    slices.DeleteFunc(m.otherOwners(p), func(id ring.MemberID) bool { return !m.reaches(id) }),
			Ring:         m.ring(),
			BucketTypes:  m.clusterState().BucketTypes,
			DeletedTypes: m.clusterState().DeletedTypes,
			Throttle:     m.config.Sending.Throttle,
		})
		lacks.isCheckingSuspects = true
		m.transfer(p, check, func(err error) {
			lacks.isCheckingSuspects = false
			lacks.hasSuspects = err != nil
			lacks.suspectsDue = m.now.Add(m.config.Pace.Refill)
		})
	}
}

// lackingPartitions returns the partitions whose vnodes lack data, in order.
func (m *Machine) lackingPartitions() []ring.PartitionID {
	var all []ring.PartitionID
	for p := range m.losses.lacking {
		all = append(all, p)
	}
	slices.Sort(all)
	return all
}

// nextRefill returns an anti-entropy session that can give a vnode data that it lacks. It returns
// false if none is due.
func (m *Machine) nextRefill() (handoff.Pair, bool) {
	for _, p := range m.lackingPartitions() {
		lacks := m.losses.lacking[p]
		if m.losses.unchecked[p] || lacks.hasSuspects || m.antiEntropy.inProgress[p] ||
			!m.ring().IsOwner(p, m.ring().Replicas(), m.config.Self) {
			continue
		}
		for _, id := range m.otherOwners(p) {
			if m.reaches(id) && !m.now.Before(lacks.due[id]) {
				return handoff.Pair{Partition: p, Peer: id}, true
			}
		}
	}
	return handoff.Pair{}, false
}

// refilled records that an anti-entropy session has ended. If the local vnode still lacks data, it
// schedules the next session with that peer.
func (m *Machine) refilled(pair handoff.Pair, succeeded bool) {
	lacks := m.losses.lacking[pair.Partition]
	if lacks == nil {
		return
	}
	if !succeeded {
		lacks.due[pair.Peer] = m.now.Add(m.config.Pace.Refill)
		return
	}
	lacks.due[pair.Peer] = m.now.Add(m.config.Pace.Stuck)
}
