package upkeep

import (
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// tombstoneGCState removes tombstones from this member's vnodes, once every owner has seen the deletions.
type tombstoneGCState struct {
	next    ring.PartitionID // the next partition to search
	due     time.Time        // when to search the next partition
	running map[ring.PartitionID]bool
	reaped  int64 // tombstones removed since the process started
	// kept holds, for each partition, the number of tombstones that its last search could not remove.
	kept    map[ring.PartitionID]replica.ReapAnswer
	orphans map[ring.PartitionID]*orphanSet
}

// deletesPerSearch is how many concurrent deletions of expired keys one tombstone GC search can
// keep up with. One more partition is searched concurrently for every deletesPerSearch deletions
// that the expiry sweep may have in flight. It is half the default of Pages.Reap.
const deletesPerSearch = 128

// startReaping searches the partitions in turn for removable tombstones, each once per Pace.Reap.
// Tombstones only become removable through anti-entropy, so the period is shortened to two
// anti-entropy intervals if that is less.
func (m *Machine) startReaping() {
	r, n := &m.reaping, ring.PartitionID(m.ring().Partitions())
	pass := m.config.Pace.Reap
	if comparisons := m.clusterState().Settings.AntiEntropyEvery; comparisons > 0 {
		pass = min(pass, max(2*comparisons, time.Second))
	}
	every := pass / time.Duration(n)
	if m.now.Sub(r.due) > pass {
		r.due = m.now // searches that were missed are not made up for
	}
	// Each expired key that is deleted leaves a tombstone at every owner, so scale tombstone GC with
	// the concurrency of the expiry sweep.
	atOnce := 1 + m.sweeping.window()/deletesPerSearch
	for len(r.running) < atOnce && !r.running[r.next%n] && !m.now.Before(handoff.RoundsOf(pass).Nearest(r.due)) {
		r.due = r.due.Add(every)
		p := r.next % n
		r.next = p + 1
		if m.ring().IsOwner(p, m.ring().Replicas(), m.config.Self) ||
			slices.Contains(m.antiEntropy.holders, m.config.Self) {
			r.running[p] = true
			m.reap(p, replica.Reap{Limit: m.config.Pages.Reap}, replica.ReapAnswer{})
		} else {
			delete(r.kept, p)
		}
	}
}

// keptBytes is the throttle's charge for examining a tombstone that can't be removed yet: its share
// of a storage block. Removed tombstones are not charged, because garbage collection must keep up
// with deletions.
const keptBytes = 1 << 10

// reap asks the local vnode of p to garbage-collect its tombstones, page by page.
func (m *Machine) reap(p ring.PartitionID, question replica.Reap, total replica.ReapAnswer) {
	askOwn(m, p, question, func(a replica.ReapAnswer, ok bool) {
		if !ok {
			delete(m.reaping.running, p)
			return
		}
		m.reaping.reaped += int64(a.Reaped)
		total.Kept += a.Kept
		total.Stuck += a.Stuck
		m.noteOrphans(p, a.Orphans)
		m.foldCounters(p, a.Uncompared, func() {
			if !a.Done {
				question.Started, question.After = true, a.Last
				read := min(a.Kept, question.Limit) // Kept also counts tombstones that were skipped unread, so cap it at one page
				m.charge(read*keptBytes, func() { m.reap(p, question, total) })
				return
			}
			m.reaping.kept[p] = total
			delete(m.reaping.running, p)
			m.giveUpOrphans(p)
			m.startReaping()
		})
	})
}
