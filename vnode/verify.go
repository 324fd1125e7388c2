package vnode

import (
	"errors"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/tree"
	"github.com/ringd/ringd/vnode/internal/view"
)

// A write that the seen vector covers, and that the vnode does not hold, counts as deleted. If the
// disk has silently lost the record, that conclusion would delete the other owners' copies. So
// before it can harm a copy, the vnode *verifies* its records: a scan compares them with the roots
// of the Merkle trees. See "Absent is not deleted" in DESIGN.md.

// verify returns nil if the vnode has verified its records since it started. Otherwise it scans a
// few pages. If more are left, it has them scanned in the background, and refuses the current
// request with replica.AskAgain. It does the same if it finds a loss.
func (p *partition) verify() error {
	if p.trees.IsVerified() {
		return nil
	}
	return p.x.runJob(p.id, "verify", func() error {
		err := p.actOnLoss(p.trees.Verify())
		if refusal, ok := errors.AsType[*replica.Error](err); ok && refusal.RetryAfter == replica.AskAgain {
			p.notice(NoticeUnverified, "")
		}
		return err
	})
}

// absenceGuard decides when a vnode has to verify its records before it takes a missing value for
// deleted.
//
// Invariant: a bucket is exempt only if the vnode has dropped it since it started.
type absenceGuard struct {
	view      *view.View
	ownership *ownership       // read-only
	history   *history.History // read-only
	trees     *tree.Trees      // read-only
	// verify returns nil once the records are verified. The vnode supplies it, because only the vnode
	// can act on a loss.
	verify func() error

	// droppedBuckets are the latest buckets that the vnode has dropped since it started (see verifyIf).
	droppedBuckets []replica.Key
}

// droppedBucketsMax bounds absenceGuard.droppedBuckets. To forget a bucket costs at most one scan.
const droppedBucketsMax = 64

// verifyIf is like verify, but only if isNeeded is set, and only for the bucket of k. A bucket that
// the vnode has dropped since it started needs no scan: whatever it lacked then is deleted now.
func (a *absenceGuard) verifyIf(isNeeded bool, k replica.Key) error {
	k.Key = ""
	if !isNeeded || slices.Contains(a.droppedBuckets, k) {
		return nil
	}
	return a.verify()
}

// rememberDrop records that the vnode drops the bucket of k.
func (a *absenceGuard) rememberDrop(k replica.Key) {
	k.Key = ""
	if slices.Contains(a.droppedBuckets, k) {
		return
	}
	if len(a.droppedBuckets) == droppedBucketsMax {
		a.droppedBuckets = slices.Delete(a.droppedBuckets, 0, 1)
	}
	a.droppedBuckets = append(a.droppedBuckets, k)
}

// verifyMerge returns nil if the vnode may merge incoming into have, its object of k. A merge drops
// the incoming values that the vnode refutes. If it stores anything else, the new context says that
// these values were replaced, and every other owner would believe it.
func (a *absenceGuard) verifyMerge(k replica.Key, have, incoming causal.Object) error {
	if a.trees.IsVerified() || a.ownership.slot.isCopy {
		return nil
	}
	seen := a.history.Known(k)
	if !mayHaveLost(seen, have, incoming) {
		return nil
	}
	_, outcome := mergeRule(a.view, k)(have, seen, incoming)
	return a.verifyIf(outcome != causal.Unchanged, k)
}

// mayHaveLost is like refutes. But beside a value, it also considers a counter's tombstone, without
// which the removed amount would count again.
func mayHaveLost(known causal.Vector, o, other causal.Object) bool {
	if !o.Live() && !other.Live() {
		return false
	}
	return slices.ContainsFunc(other.Siblings, func(s causal.Sibling) bool {
		return (!s.Tombstone || crdt.IsRemoval(s)) && known.Covers(s.Dot) && !o.Context.Covers(s.Dot)
	})
}

// refutes reports whether a vnode seems to have deleted a value without keeping a tombstone, while
// another replica's object (other) still has the value. The value's dot is then covered by the
// vnode's version vector (known), but not by the causal context of the vnode's own object (o).
func refutes(known causal.Vector, o, other causal.Object) bool {
	return slices.ContainsFunc(other.Siblings, func(s causal.Sibling) bool {
		return !s.Tombstone && known.Covers(s.Dot) && !o.Context.Covers(s.Dot)
	})
}
