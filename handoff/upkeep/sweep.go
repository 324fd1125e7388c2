package upkeep

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// sweeping deletes keys whose values have all expired. Reads don't depend on it, because they never return
// expired values. The deletions are made like a client's, so all owners get them, and their tombstones are
// removed in the end.
type sweeping struct {
	due     time.Time // when the next sweep begins; zero before the first Look
	running bool
	// next is the partition at which the next sweep begins. It follows the last one that was swept, because a
	// sweep may end before it has reached all partitions.
	next ring.PartitionID
}

// Delete is an action: delete a key, as a client would.
type Delete struct{ Write replica.Write }

// deletesAtOnce is how many deletions are under way at a time. That is little compared with the requests
// of clients.
const deletesAtOnce = 16

// startSweep begins a sweep when one is due. The pause between two sweeps is between half and one and a half
// times Pace.Sweep, so that members which started together don't sweep together.
func (m *Machine) startSweep() {
	s := &m.sweeping
	if s.running || m.now.Before(s.due) {
		return
	}
	first := s.due.IsZero()
	s.due = m.now.Add(time.Duration((0.5 + m.config.Random()) * float64(m.config.Pace.Sweep)))
	if first {
		return
	}
	by, known := m.look.ExpiredBy()
	if !known {
		return
	}
	s.running = true
	left := m.config.Pages.SweepDeletes
	n := ring.PartitionID(m.ring().Partitions())
	each(1, partitions(m.ring()), func(_ ring.PartitionID, done func()) {
		p := s.next % n
		if left <= 0 || !m.sweeps(p) {
			if left > 0 {
				s.next = p + 1
			}
			done()
			return
		}
		s.next = p + 1
		t := &sweep{partition: p, by: by, left: left, tried: make(map[replica.Key]bool)}
		m.sweepPage(t, func() {
			left = t.left
			done()
		})
	}, func() { s.running = false })
}

// sweeps reports whether this member deletes the expired values of p. That is the job of the first owner that can be
// reached. If two members each believe that they are that owner, both delete, which does no harm.
func (m *Machine) sweeps(p ring.PartitionID) bool {
	for _, id := range m.ring().Owners(p) {
		if m.reaches(id) {
			return id == m.config.Self
		}
	}
	return false
}

// sweep is the search for expired keys in one partition.
type sweep struct {
	partition ring.PartitionID
	by        time.Time // values that expired up to then are deleted
	left      int       // how many more keys may be deleted
	failed    int       // keys that could not be deleted
	tried     map[replica.Key]bool
}

// sweepPage deletes one page of expired keys after the other.
func (m *Machine) sweepPage(s *sweep, then func()) {
	if s.left <= 0 || s.failed >= m.config.Pages.SweepFailures {
		then()
		return
	}
	// The answer begins with the keys that could not be deleted, so the limit leaves room for them.
	question := replica.Expired{By: s.by, Limit: s.failed + m.config.Pages.Sweep}
	askOwn(m, s.partition, question, func(a replica.ExpiredAnswer, _ bool) {
		var writes []replica.Write
		for i, k := range a.Keys {
			if s.tried[k] {
				continue
			}
			s.tried[k] = true
			t, _ := m.agreed().BucketType(k.Type)
			writes = append(writes, t.Sweep(k, a.Contexts[i]))
		}
		if len(writes) == 0 {
			then()
			return
		}
		s.left -= len(writes)
		each(deletesAtOnce, writes, func(w replica.Write, done func()) {
			m.do(Delete{Write: w}, func(d Done) {
				if d.Err != nil {
					s.failed++
				}
				done()
			})
		}, func() { m.sweepPage(s, then) })
	})
}
