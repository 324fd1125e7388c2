package vnode

import (
	"errors"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// A write that the seen vector covers, and that the vnode does not hold, counts as deleted. If the
// disk has silently lost the record, that conclusion would delete the other owners' copies. So
// before it can harm a copy, the vnode *verifies* its records: a scan compares them with the roots
// of the Merkle trees. See "Absent is not deleted" in DESIGN.md.

// droppedBucketsMax bounds partition.droppedBuckets. To forget a bucket costs at most one scan.
const droppedBucketsMax = 64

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

// verifyIf is like verify, but only if isNeeded is set, and only for the bucket of k. A bucket that
// the vnode has dropped since it started needs no scan: whatever it lacked then is deleted now.
func (p *partition) verifyIf(isNeeded bool, k replica.Key) error {
	k.Key = ""
	if !isNeeded || slices.Contains(p.droppedBuckets, k) {
		return nil
	}
	return p.verify()
}

// rememberDrop records that the vnode drops the bucket of k.
func (p *partition) rememberDrop(k replica.Key) {
	k.Key = ""
	if slices.Contains(p.droppedBuckets, k) {
		return
	}
	if len(p.droppedBuckets) == droppedBucketsMax {
		p.droppedBuckets = slices.Delete(p.droppedBuckets, 0, 1)
	}
	p.droppedBuckets = append(p.droppedBuckets, k)
}

// verifyMerge returns nil if the vnode may merge incoming into have, its object of k. A merge drops
// the incoming values that the vnode refutes. If it stores anything else, the new context says that
// these values were replaced, and every other owner would believe it.
func (p *partition) verifyMerge(k replica.Key, have, incoming causal.Object) error {
	if p.trees.IsVerified() || p.ownership.slot.isCopy {
		return nil
	}
	seen := p.history.Known(k)
	if !mayHaveLost(seen, have, incoming) {
		return nil
	}
	_, outcome := p.mergeRule(k)(have, seen, incoming)
	return p.verifyIf(outcome != causal.Unchanged, k)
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
