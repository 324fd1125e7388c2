package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// A vnode normally skips a write if it already stores a sibling with the same request id. For a
// put, that is not always right, because an import reuses the id whenever it imports the same
// value. That value may have expired since, or may have been deleted while this owner was down. So
// the owner reads the key from a majority, and skips the put only if a client would still find the
// value. Otherwise it writes the value again, as an owner without the sibling would.

// ifRepeated returns what this member's vnode does if it has an earlier attempt of the write.
func (p *Put) ifRepeated() replica.IfRepeated {
	w := &p.coordinate.Write
	// If the write has a condition but Conditional is false, the quorum read found an earlier attempt
	// of the write and skipped the condition check.
	isUnchecked := w.HasCondition() && !p.coordinate.Conditional
	if w.Once || w.Delete || w.Change != crdt.Put || w.Parts() > 1 || isUnchecked {
		return replica.SkipRepeated
	}
	if _, isOwner := p.ownSlot(); !isOwner {
		return replica.WriteRepeated // skip the majority read: a fallback coordinates only if no owner is available
	}
	return replica.ReportRepeated
}

// checkRepeated starts a majority read of the key, after the local vnode has answered delivery i by
// reporting an earlier attempt of the write. The read may use at most half of the remaining time,
// because the put continues even if the read fails.
func (p *Put) checkRepeated(now time.Time, i int, fx *Effects) {
	p.deliveries[i].ack = ackFailed
	v := p.view
	v.Quorums.R = len(v.Owners)/2 + 1
	v.Quorums.Sloppy = false
	v.Quorums.RepairBlocking = false
	v.Copies = nil
	if !v.Deadline.IsZero() {
		v.Deadline = now.Add(v.Deadline.Sub(now) / 2)
	}
	if v.ReadAfter > 0 {
		v.Deadline = earliest(v.Deadline, now.Add(v.ReadAfter*time.Duration(len(v.Owners))))
	}
	p.stage = checking
	p.check = NewGet(v, p.write.Key)
	p.stepCheck(now, replica.Begin{}, fx)
}

// stepCheck advances the read that checkRepeated has started. When the read ends, the write is sent
// to the vnode again.
func (p *Put) stepCheck(now time.Time, e replica.Event, fx *Effects) {
	*fx = checkRepeatedSeqs.addTo(p.check.Step(now, checkRepeatedSeqs.subtractFrom(e)))
	found := fx.Result
	fx.Result = nil
	fx.Finished = false
	if found == nil {
		return
	}
	p.coordinate.IfRepeated = replica.WriteRepeated
	switch {
	case found.Err != nil:
	case found.Object.IsExactlyOnce(p.write.Request), p.isStillThere(found.Object, now):
		p.coordinate.IfRepeated = replica.SkipRepeated
	case len(found.Object.Siblings) > 0:
		// The vnode also has to replace the earlier attempts that only other owners have.
		p.coordinate.Known = causal.AppendObject(nil, found.Object)
	}
	p.begin(now, fx)
}

// isStillThere reports whether a read of o shows the value of an earlier attempt. An expiring value
// does not count if this write has no expiry.
func (p *Put) isStillThere(o causal.Object, now time.Time) bool {
	if p.view.Quorums.LastWriteWins {
		o = p.view.shown(o, now)
	}
	return slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool {
		if s.Request != p.write.Request {
			return false
		}
		if s.Expiry == 0 {
			return true
		}
		return p.write.Expiry != 0 && !s.Expired(p.view.timeReached(now))
	})
}
