package upkeep

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// hintedHandoffState finds the hints that this member keeps for owners which could not be reached, and delivers them.
type hintedHandoffState struct {
	// noted is the set of partitions that may have received hints since they were last counted.
	noted map[ring.PartitionID]bool
	// counted holds the latest hint counts of the partitions that have hints.
	counted map[ring.PartitionID]replica.HintCountAnswer
	// ready is the queue of replica slots whose hints will be delivered once another transfer may
	// start.
	ready      []ring.Slot
	isReady    map[ring.Slot]bool // the slots in the queue above, as a set
	delivering map[ring.Slot]bool
	counting   bool
	due        time.Time
	// True once every partition was queued for counting, to find hints stored before this process started.
	begun bool
}

func newHintedHandoffState() hintedHandoffState {
	return hintedHandoffState{
		noted: make(map[ring.PartitionID]bool), counted: make(map[ring.PartitionID]replica.HintCountAnswer),
		isReady: make(map[ring.Slot]bool), delivering: make(map[ring.Slot]bool),
	}
}

// askHints asks this member's vnode of p how many hints it keeps for each replica slot.
func (m *Machine) askHints(p ring.PartitionID, then func(replica.HintCountAnswer, bool)) {
	m.do(Ask{To: m.config.Self, Partition: p, Fallback: true, Message: replica.HintCount{}}, func(d Done) {
		a, ok := d.Answer.(replica.HintCountAnswer)
		then(a, ok)
	})
}

// startDeliveries counts the hints from time to time, and delivers them to owners that can be reached.
func (m *Machine) startDeliveries() {
	h := &m.hints
	if !h.begun {
		h.begun = true
		for _, p := range partitions(m.ring()) {
			h.noted[p] = true
		}
	}
	next := m.now.Add(m.clusterState().Settings.HintEvery)
	if next.Before(h.due) {
		h.due = next // the setting was lowered
	}
	if !h.counting && !m.now.Before(h.due) {
		h.counting = true
		h.due = next
		maybe := maps.Clone(h.noted)
		for p := range h.counted {
			maybe[p] = true
		}
		each(1, slices.Sorted(maps.Keys(maybe)), func(p ring.PartitionID, done func()) {
			m.recount(p, func(found []ring.Slot) {
				for _, slot := range found {
					if !h.isReady[slot] {
						h.ready = append(h.ready, slot)
						h.isReady[slot] = true
					}
				}
				done()
			})
		}, func() { h.counting = false })
	}
	for len(h.ready) > 0 && m.hasCapacityFor(handoff.KindHints) {
		slot := h.ready[0]
		h.ready = h.ready[1:]
		delete(h.isReady, slot)
		if owner := m.ownerFor(slot); !h.delivering[slot] && m.reaches(owner) {
			m.deliver(slot, owner)
		}
	}
}

// recount counts the hints for partition p, and passes the replica slots that have any to the
// callback.
func (m *Machine) recount(p ring.PartitionID, then func([]ring.Slot)) {
	h := &m.hints
	// The count may miss a hint that is stored from now on, but storing that hint adds p to h.noted
	// again.
	delete(h.noted, p)
	m.askHints(p, func(a replica.HintCountAnswer, ok bool) {
		if !ok {
			h.noted[p] = true
			then(nil)
			return
		}
		var found []ring.Slot
		for index, n := range a.Count {
			if n > 0 {
				found = append(found, ring.Slot{Partition: p, Index: index})
			}
		}
		delete(h.counted, p)
		if len(found) > 0 {
			h.counted[p] = a
		}
		then(found)
	})
}

// deliver sends the hints for a replica slot to its owner.
func (m *Machine) deliver(slot ring.Slot, owner ring.MemberID) {
	m.hints.delivering[slot] = true
	op := handoff.NewDelivery(m.config.Self, slot.Partition, slot.Index, owner, m.config.Sending)
	m.transfer(slot.Partition, op, func(error) {
		delete(m.hints.delivering, slot)
		// Any remaining hints are delivered after the next periodic count.
		m.recount(slot.Partition, func([]ring.Slot) {})
	})
}
