package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// Faults at random members and times rarely hit a strict key while its owners disagree. The faults
// in this file aim at such a key, and add clients that contend for it.

// strictShare returns the chance, in percent, that a fault aims at strict keys.
func (w *world) strictShare() int {
	if w.config.Workloads.HasOnlyStrict() {
		return 70
	}
	return 20
}

// pickStrictFaults adds kinds of fault to a run with strict keys.
func (w *world) pickStrictFaults() {
	if w.config.Workloads == WithoutStrict || w.config.Workloads == WithSites {
		return
	}
	for _, f := range []Fault{FaultDuel, FaultVoter} {
		if w.chance(w.strictShare() / 2) {
			w.faults.kinds = append(w.faults.kinds, f)
		}
	}
	if w.config.Workloads.HasOnlyStrict() && !w.loses() && w.chance(50) {
		w.faults.kinds = append(w.faults.kinds, losesOneDisk[w.rng.IntN(len(losesOneDisk))])
	}
}

// injectStrictFault injects FaultDuel or FaultVoter.
func (w *world) injectStrictFault(f Fault) {
	length := w.upTo(windowMax)
	w.awakeKey().duel(length, false)
	if f == FaultVoter {
		w.faults.voterCrashes++
		w.after(length, func() { w.faults.voterCrashes-- })
	}
}

// duel cuts the first owner of the key off from the owners after it, but leaves it a bare majority.
// So these owners miss its writes, and the second owner campaigns against it. With isSplit, that
// majority is cut off from all other members. The other owners then stay behind, and a member that
// rebuilds a slot reaches only them.
func (k *strictKey) duel(length time.Duration, isSplit bool) {
	w, owners := k.w, k.owners()
	w.log("a duel for %s at %s", k.key.Key, owners[0].name)
	var reconnects []func()
	near, far := owners[:1], owners[1:1+(len(owners)-1)/2]
	if isSplit {
		near = slices.Concat(near, owners[1+len(far):])
		far = w.where(func(m *member) bool { return !slices.Contains(near, m) })
	}
	for _, a := range near {
		for _, b := range far {
			reconnects = append(reconnects, w.net.cut(a, b), w.net.cut(b, a))
		}
	}
	w.after(length, func() {
		for _, do := range reconnects {
			if !w.healed { // heal has restored all links
				do()
			}
		}
	})
	k.rush(length)
}

// loseLeader injects f, which is one of losesOneDisk, at the first owner of a strict key during a
// duel. If that owner is removed and still runs, it does not hear of its removal for a while, and
// goes on leading the key.
func (w *world) loseLeader(f Fault) {
	k := w.awakeKey()
	m := k.owners()[0]
	k.duel(lagAtRemoval, w.chance(50))
	w.after(w.upTo(time.Second), func() {
		if !m.up || w.healed {
			return
		}
		if f == FaultRemoved {
			m.ignorantUntil = w.now.Add(lagAtRemoval)
		}
		w.loseData(f, m)
	})
}

// rushMovingKey sometimes starts a duel for a strict key whose partition is about to get other owners.
func (w *world) rushMovingKey() {
	for _, k := range w.strictKeys[:min(len(w.strictKeys), lastingStrictKeys)] {
		isMoving := slices.ContainsFunc(w.raft.state.Active(), func(m replica.Move) bool {
			return m.Partition == k.partition()
		})
		if isMoving && !w.now.Before(k.restsUntil) && w.chance(w.strictShare()/2) {
			k.duel(w.upTo(windowMax/2), false)
			return
		}
	}
}

// observeStrict counts what happens to a request for a strict key, and injects FaultVoter.
func (f *quorumDriver) observeStrict(e replica.Event) {
	w := f.m.w
	a, _ := e.(replica.Answer)
	switch m := a.Message.(type) {
	case replica.Outbid:
		w.reach("strict: outbid")
		if m.Closed != 0 {
			w.reach("strict: offer refused")
		}
	case replica.ReadAnswer:
		if closed := causal.BallotsOf(m.Seen, f.view.Class).Promised; closed != 0 && !register.IsShared(closed+1) {
			w.reach("strict: terms closed")
		}
	case replica.Promise:
		i := slices.IndexFunc(f.prepared, func(s replica.Send) bool { return s.Seq == a.Seq })
		if w.faults.voterCrashes > 0 && w.chance(30) {
			// The coordinator counts on the promise, and proposes only after the owner is back.
			w.reach("strict: crash after a promise")
			f.m.pausedUntil = latest(f.m.pausedUntil, w.now.Add(w.upTo(opTimeout)))
			w.byID[f.prepared[i].To].bounce(0)
		}
	case replica.Proposed:
		if m.Offer.Ballot != 0 && w.faults.voterCrashes > 0 && w.chance(50) {
			w.reach("strict: crash after an offer")
			f.m.bounce(w.upTo(w.config.DelayMax))
		} else if w.faults.voterCrashes > 0 && w.chance(5) {
			// Other owners may have the state before the leader has synced it.
			w.reach("strict: crash after a proposal")
			f.m.bounce(w.upTo(w.config.DelayMax))
		}
	}
}

// bounce has the member lose power after a delay, and start again at once.
func (m *member) bounce(delay time.Duration) {
	m.w.after(delay, func() {
		if m.serving() && !m.w.healed {
			m.crash()
			m.start()
		}
	})
}
