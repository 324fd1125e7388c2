package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// restMax is the longest time for which clients leave a deleted strict key alone, so that its owners forget it.
	restMax = 40 * time.Second
	// rushClients is how many clients contend for a strict key during a rush.
	rushClients = 3
	// lastingStrictKeys is how many strict keys are used throughout a run. Further ones are added for a few calls each.
	lastingStrictKeys = 4
)

// strictKey is a key of a strict bucket type, and what the clients have seen of it.
type strictKey struct {
	w   *world
	key replica.Key
	n   int // the key's initial n, which is also its class
	// calls is the history of the key, in the order in which the calls began.
	calls []*strictCall
	// proposals has, for each ballot, the state that was proposed with it.
	proposals map[causal.Ballot]proposal
	// isOnlyOffered has the ballots of joint writes that no owner is known to have accepted.
	isOnlyOffered map[causal.Ballot]bool
	// isExempt is true from a recovery that went back to former owners of the key until the cluster has settled.
	isExempt bool
	// restsUntil is the time before which clients don't choose the key.
	restsUntil time.Time
	// isForgotten is true if an owner has removed the key's record since the last write.
	isForgotten bool
	// hasRecord has the owners that had a record of the key at the last look.
	hasRecord map[*member]bool
}

// pickStrictKeys chooses the strict keys of the run, and their n.
func (w *world) pickStrictKeys() {
	if w.config.Workloads == WithoutStrict {
		return
	}
	least := 1
	if w.loses() {
		least = 2 // one replica does not survive a lost disk
	}
	most := w.config.Replicas
	for i, n := range [lastingStrictKeys]int{most, most, 3, least + w.rng.IntN(max(1, most-least))} {
		n = min(n, most)
		if w.hasJoints() {
			n = most
		}
		w.addStrictKey(replica.Key{Type: fmt.Sprint("strict", n), Bucket: bucket, Key: fmt.Sprint("s", i)}, n)
	}
}

func (w *world) addStrictKey(key replica.Key, n int) *strictKey {
	k := &strictKey{
		w:             w,
		n:             n,
		key:           key,
		proposals:     make(map[causal.Ballot]proposal),
		isOnlyOffered: make(map[causal.Ballot]bool),
		hasRecord:     make(map[*member]bool),
	}
	w.strictKeys = append(w.strictKeys, k)
	return k
}

// addNeighbours adds three keys with the owners of k, one after the other within the given time.
// Clients contend for the first write of each. One of these writes wins a shared term, so that the
// later ones are offered.
func (k *strictKey) addNeighbours(within time.Duration) {
	w, most := k.w, lastingStrictKeys+6
	if w.config.Workloads.HasOnlyStrict() {
		most = lastingStrictKeys + 30
	}
	for range 3 {
		w.after(w.upTo(within), func() {
			if w.healed || len(w.strictKeys) >= most {
				return
			}
			key := k.key
			for i := 0; i == 0 || w.raft.state.Partition(key) != k.partition(); i++ {
				key.Key = fmt.Sprintf("s%d.%d", len(w.strictKeys), i)
			}
			added := w.addStrictKey(key, k.n)
			added.isExempt, added.restsUntil = k.isExempt, begin.Add(w.config.Length)
			for range rushClients {
				w.newStrictClient().create(added)
			}
		})
	}
}

// strictKey returns the strict key k, or nil if k is not strict.
func (w *world) strictKey(k replica.Key) *strictKey {
	if i := slices.IndexFunc(w.strictKeys, func(s *strictKey) bool { return s.key == k }); i >= 0 {
		return w.strictKeys[i]
	}
	return nil
}

func (k *strictKey) partition() ring.PartitionID { return k.w.raft.state.Partition(k.key) }

// owners returns the owners of the key in the committed ring.
func (k *strictKey) owners() []*member {
	var owners []*member
	for _, id := range k.ownersIn(k.w.raft.state.Ring) {
		owners = append(owners, k.w.byID[id])
	}
	return owners
}

// ownersIn returns the owners of the key in a ring.
func (k *strictKey) ownersIn(r *ring.Ring) []ring.MemberID {
	return r.FirstOwners(k.partition(), replica.ClassesOf(r).Slots(k.n))
}

// runStrict starts the clients of strict keys that work until faults end.
func (w *world) runStrict() {
	if len(w.strictKeys) == 0 {
		return
	}
	clients := 2
	if w.config.Workloads.HasOnlyStrict() {
		clients = 4
	}
	for range clients {
		w.newStrictClient().work(w.awakeKey, 4*time.Second, begin.Add(w.config.Length))
	}
	w.after(w.upTo(w.config.Length/2), func() { w.strictKeys[2].addNeighbours(time.Second) }) // that key has n=3
	w.watchStrictRecords()
	if w.hasBatches() {
		w.runCrowds()
	}
}

// awakeKey picks a random strict key that clients are not leaving idle. The first key is never
// idle.
func (w *world) awakeKey() *strictKey {
	if k := w.strictKeys[w.rng.IntN(lastingStrictKeys)]; !w.now.Before(k.restsUntil) {
		return k
	}
	return w.strictKeys[0]
}

// mayRest sometimes makes clients leave a deleted key idle, so that its owners can forget it.
func (k *strictKey) mayRest() {
	if w := k.w; k != w.strictKeys[0] && w.chance(25) {
		k.restsUntil = w.now.Add(w.upTo(restMax))
	}
}

// rush has further clients contend for the key for a while, and for new keys of the same owners.
func (k *strictKey) rush(length time.Duration) {
	if k.n == 2 || k.n == 3 || k.w.config.RaiseTo > 0 {
		k.addNeighbours(length)
	}
	for range rushClients {
		k.w.newStrictClient().work(func() *strictKey { return k }, 200*time.Millisecond, k.w.now.Add(length))
	}
}

// watchStrictRecords looks at the owners' disks every second, to count the records that they forget.
func (w *world) watchStrictRecords() {
	if w.healed {
		return
	}
	for _, k := range w.strictKeys {
		had := k.hasRecord
		k.hasRecord = make(map[*member]bool)
		for _, m := range k.owners() {
			k.hasRecord[m] = m.hasRecord(k)
			if had[m] && !k.hasRecord[m] && w.now.Before(k.restsUntil) && !w.check.loses {
				k.isForgotten = true
				w.reach("strict: record forgotten")
			}
		}
	}
	w.after(time.Second, w.watchStrictRecords)
}

// noteStrictOwners counts the strict keys whose partitions got other owners with the present ring.
func (w *world) noteStrictOwners() {
	for _, k := range w.strictKeys {
		if r := w.raft.state.Ring; len(k.calls) > 0 && r.OwnersChanged(k.partition()) == r.Epoch() {
			w.reach("strict: owners changed")
		}
	}
}

// noteStrictRebuilt counts the strict keys that a finished rebuild has brought to their new owner.
func (w *world) noteStrictRebuilt(move replica.Move) {
	for _, k := range w.strictKeys {
		if k.partition() == move.Partition && slices.Contains(k.owners(), w.byID[move.To]) {
			w.reach("strict: rebuilt")
		}
	}
}

// exemptStrictKeys is called before a recovery goes back to the ring known. If a later ring gave a
// strict key other owners, the former owners lack the writes since then, and may replace them. The
// history of such a key is checked up to now, and begins anew once the cluster has settled. Its
// ballots must still be unique, and its owners must still agree in the end. All other keys have to
// stay linearizable. Transactions spread the loss, so all their keys are exempt together.
func (w *world) exemptStrictKeys(known *ring.Ring) {
	isLost := func(k *strictKey) bool {
		differs := func(r *ring.Ring) bool {
			return r.Epoch().Compare(known.Epoch()) > 0 && !slices.Equal(k.ownersIn(r), k.ownersIn(known))
		}
		isLost := differs(w.raft.state.Ring)
		for _, r := range w.raft.rings {
			isLost = isLost || differs(r)
		}
		return isLost
	}
	w.checkOrder()
	for i, k := range w.strictKeys {
		if isLost(k) ||
			(k.isTransactional() && slices.ContainsFunc(w.strictKeys[:lastingStrictKeys], isLost)) {
			w.reach("strict: excused by a recovery")
			k.checkHistory()
			k.isExempt = true
			if i < lastingStrictKeys {
				k.rush(w.upTo(windowMax / 2))
			}
		}
	}
}
