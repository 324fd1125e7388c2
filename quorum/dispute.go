package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// An owner *refutes* a value if its seen vector covers the value, and its record says nothing of it.
// Usually the value was deleted, and no tombstone is left. But a disk that has silently lost the
// record looks the same. So if only one owner refutes a value that another member has, that owner's
// answer is *disputed*, and the read asks the remaining owners:
//
//   - If one of them knows of the deletion too, the dispute is over.
//   - If a majority has answered besides the disputed owner, it is *outvoted*: the read ignores its
//     seen vector. Any majority knows of each deletion that a majority has acknowledged.
//   - Otherwise the read asks the disputed owner again, for a *verified* answer. The vnode gives
//     that only after it has compared its records with its Merkle trees.
//
// An outvoted owner is asked for a verified answer too, so that it finds its loss. The read does
// not wait for that answer.

// disputes lists the owners whose answers a merge has found disputed, as indexes into fanout.order.
type disputes struct {
	outvoted, open []int
}

// judge looks for disputes among the replicas of one key, before they are merged. There must be one
// replica for each member of f that has answered, in order. judge removes the seen vector of an
// outvoted owner.
func (d *disputes) judge(v *View, f *fanout, all []causal.Known) {
	refuters := soleRefuters(all)
	for _, n := range refuters {
		switch i := f.nthAnswered(n); {
		case f.order[i].isVerified:
		case len(refuters) == 1 && f.isOutvoted(v, i): // of two owners, each may be needed to outvote the other
			all[n].Seen = nil
			d.outvoted = withIndex(d.outvoted, i)
		default:
			d.open = withIndex(d.open, i)
		}
	}
}

func withIndex(set []int, i int) []int {
	if slices.Contains(set, i) {
		return set
	}
	return append(set, i)
}

// soleRefuters returns the indexes of the replicas that refute a value which no other replica knows
// to be gone. Beside a value, a counter's tombstone counts too: it takes its amount off that value.
func soleRefuters(all []causal.Known) (refuters []int) {
	if !slices.ContainsFunc(all, func(k causal.Known) bool { return k.Object.Live() }) {
		return nil
	}
	for i := range all {
		siblings := all[i].Object.Siblings
		for j := range siblings {
			if siblings[j].Tombstone && !crdt.IsRemoval(siblings[j]) {
				continue
			}
			if n, ok := soleRefuter(all, siblings[j].Dot); ok {
				refuters = withIndex(refuters, n)
			}
		}
	}
	return refuters
}

func soleRefuter(all []causal.Known, value causal.Dot) (n int, ok bool) {
	isGoneAt := func(k causal.Known) bool {
		return !k.Object.HasDot(value) && (k.Seen.Covers(value) || k.Object.Context.Covers(value))
	}
	n = slices.IndexFunc(all, isGoneAt)
	if n < 0 || all[n].Object.Context.Covers(value) {
		return 0, false
	}
	return n, !slices.ContainsFunc(all[n+1:], isGoneAt)
}

// nthAnswered returns the index in f.order of the member that has n members with answers before it.
func (f *fanout) nthAnswered(n int) int {
	return slices.IndexFunc(f.order, func(a fanoutTarget) bool {
		n -= boolToInt(a.state == answered)
		return n < 0
	})
}

// isOutvoted reports whether a majority of the owners has answered besides the disputed owner i.
// Fallbacks don't count. A non-owner's own copy meets no dispute, because its read needs only one answer.
func (f *fanout) isOutvoted(v *View, i int) bool {
	disputed := f.order[i].id
	others, _ := f.counting(func(a *fanoutTarget) bool {
		return a.state == answered && a.id != disputed
	})
	return others > len(v.Owners)/2 && disputed != v.Source
}

// askAboutDispute returns whom to ask about the disputed owner i: first the remaining owners that
// are up, and then i itself. It returns nothing while it waits for the remaining owners.
func (f *fanout) askAboutDispute(now time.Time, v *View, i int) (toAsk []int) {
	toAsk, isWaiting := f.askRemainingOwners(now, v)
	if isWaiting {
		return toAsk
	}
	f.order[i].isVerified = true
	return append(toAsk, i)
}

// askRemainingOwners returns the owners that are up and were not asked yet. The result isWaiting
// says whether an owner's answer is still worth waiting for, which it is for at most readAfter.
func (f *fanout) askRemainingOwners(now time.Time, v *View) (toAsk []int, isWaiting bool) {
	for j := range f.order {
		switch a := &f.order[j]; {
		case a.fallback || !v.isUp(a.id):
		case a.state == idle:
			toAsk = append(toAsk, j)
		case a.state == outstanding && !a.replaced:
			isWaiting = true
		}
	}
	if f.verifyAt.IsZero() {
		f.verifyAt = now.Add(f.readAfter)
	}
	return toAsk, now.Before(f.verifyAt) && (isWaiting || len(toAsk) > 0)
}

// lacksVerifiedAnswer reports whether a disputed owner has neither given its verified answer nor
// been outvoted. The other answers may then show a deleted value, however many they are.
func (f *fanout) lacksVerifiedAnswer(v *View) bool {
	for i := range f.order {
		if a := &f.order[i]; a.isVerified && a.state != answered && !f.isOutvoted(v, i) {
			return true
		}
	}
	return false
}

// hasMetDispute reports whether the read has had to ask about a dispute.
func (f *fanout) hasMetDispute() bool { return !f.verifyAt.IsZero() }

// isStillVerifying reports whether member i has refused a request for a verified answer only
// because it has further records to compare. The caller then repeats the request.
func (f *fanout) isStillVerifying(now time.Time, i int, refusal *replica.Error) bool {
	a := &f.order[i]
	if !a.isVerified || refusal.RetryAfter != replica.AskAgain {
		return false
	}
	a.since = now // the owner is not slow, so no fallback may take its place
	return true
}
