package upkeep

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// intentCleanup removes the intents (locks) and commit records that transactions have left at keys which no
// request touches. It visits only partitions whose vnodes have reported such keys.
// replica/txn/DESIGN.md has the reasons.
type intentCleanup struct {
	// watched maps each partition with leftover transaction state to the key after which its cleanup
	// resumes.
	watched map[ring.PartitionID]replica.Key
	running bool
	due     time.Time
}

// Settle is an action: finish the committed transactions at the given keys, and remove the intents
// (locks) of transactions that are decided or abandoned. It fails if any transaction state remains.
// Only one Settle runs at a time.
type Settle struct{ Keys []replica.Key }

// Confirm is an action: make the local vnode the leader of a strict key, and have a majority accept
// the key's current state.
type Confirm struct{ Key replica.Key }

const (
	// settleAfter is how long a key must have held transaction state before its first reachable owner
	// tries to clean it up. Each subsequent owner waits that much longer, and so finds work only if the
	// earlier owners lack the key or have failed.
	settleAfter = time.Second
	// settleEvery is the pause between two passes that clean up leftover transaction state.
	settleEvery = settleAfter / 2
	// settlePageMin and settlePageMax bound the number of keys in one Settle action. The first page is
	// small, because its keys may belong to a large transaction that is still running. The size doubles
	// after each successful page.
	settlePageMin, settlePageMax = 16, 256
	// confirmsAtOnce is the number of concurrent Confirm actions. It is large enough for them to share
	// fsyncs.
	confirmsAtOnce = 64
)

// startSettling cleans up leftover transaction state in the partitions that have reported any, one
// at a time.
func (m *Machine) startSettling() {
	s := &m.settling
	if s.running || len(s.watched) == 0 || m.now.Before(s.due) {
		return
	}
	s.running = true
	each(1, slices.Sorted(maps.Keys(s.watched)), func(p ring.PartitionID, done func()) {
		m.settlePage(p, settlePageMin, done)
	}, func() {
		s.running = false
		s.due = m.now.Add(settleEvery)
	})
}

// settlePage cleans up the transaction state in partition p page by page, until a page fails. The
// next pass resumes after that page, so that a failing page can't block the later keys.
func (m *Machine) settlePage(p ring.PartitionID, limit int, then func()) {
	watched := m.settling.watched
	question := replica.Unsettled{
		For:   settleAfter * time.Duration(1+m.ownersBefore(p)),
		After: watched[p],
		Limit: limit,
	}
	delete(watched, p) // not after the answer, which could erase a newer report from the vnode
	askOwn(m, p, question, func(a replica.UnsettledAnswer, _ bool) {
		if !a.IsClear {
			watched[p] = a.Next
		}
		m.settle(p, question, a.Keys, func(ok bool) {
			if ok && a.Next != (replica.Key{}) {
				m.settlePage(p, min(2*limit, settlePageMax), then)
			} else {
				then()
			}
		})
	})
}

// settle resolves the transaction intents (locks) at the given keys, which the local vnode of p has
// listed.
//
// A Settle acts on the states that Paxos has chosen for the keys. The vnode may have missed such a
// state, or may have an intent that was never chosen. The vnode then still lists the key, so a
// Confirm is used to bring the vnode into agreement with the other owners.
func (m *Machine) settle(p ring.PartitionID, question replica.Unsettled, keys []replica.Key, then func(ok bool)) {
	if len(keys) == 0 {
		then(true)
		return
	}
	m.do(Settle{Keys: keys}, func(d Done) {
		if d.Err != nil {
			then(false)
			return
		}
		askOwn(m, p, question, func(again replica.UnsettledAnswer, ok bool) {
			left := slices.DeleteFunc(again.Keys, func(k replica.Key) bool { return !slices.Contains(keys, k) })
			each(confirmsAtOnce, left, func(k replica.Key, done func()) {
				m.do(Confirm{Key: k}, func(d Done) {
					ok = ok && d.Err == nil
					done()
				})
			}, func() { then(ok) })
		})
	})
}

// ownersBefore returns the number of reachable owners of p that precede this member in slot order.
func (m *Machine) ownersBefore(p ring.PartitionID) (n int) {
	for _, id := range m.ring().Owners(p) {
		if id == m.config.Self {
			break
		}
		if m.reaches(id) {
			n++
		}
	}
	return n
}
