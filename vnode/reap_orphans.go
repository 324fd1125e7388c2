package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/history"
)

// This file has the vnode's share in giving up orphans (see replica.Classes.MarksOf). Package handoff/upkeep
// takes the steps.

// addOrphans adds the entries that seen does not cover to the answer. The context is that of a
// tombstone or of a counter's increment. Classes with a shared bucket type are left out, because
// another site may have their lost writes.
func (gc *tombstoneGC) addOrphans(answer *replica.ReapAnswer, class int, context, seen causal.Vector) {
	for _, e := range context {
		isOrphan := !seen.Covers(causal.Dot(e)) && !history.IsReserved(e)
		if isOrphan && !answer.Orphans.Covers(causal.Dot(e)) && !gc.isShared(class, replica.ClassOf(e.Actor)) {
			answer.Orphans = answer.Orphans.With(causal.Dot(e))
		}
	}
}

// isShared reports whether one of the classes has a bucket type that is or was replicated between sites.
func (gc *tombstoneGC) isShared(classes ...int) bool {
	for _, t := range gc.view.Types {
		if t.IsShared && slices.Contains(classes, t.Class) {
			return true
		}
	}
	return false
}

// salvagePageWithin is far longer than a salvage takes to send one page.
const salvagePageWithin = time.Hour

func (p *partition) salvaging() error {
	p.salvagesUntil = p.view.Now.Add(salvagePageWithin)
	p.answerNow(replica.SalvagingAnswer{})
	return nil
}

// findStrays answers whether the member may have writes of the partition that no owner has.
func (p *partition) findStrays(m replica.FindStrays) error {
	totals, err := p.hints.Totals()
	if err != nil {
		return err
	}
	leftovers, err := p.ownership.findLeftovers()
	if err != nil {
		return err
	}
	hasSurplus, err := p.hasSurplus()
	if err != nil {
		return err
	}
	hasHints := slices.Max(totals.Count) > 0
	isArriving := p.ownership.role().Gets // the vnode may have kept the data of an earlier slot
	isSalvaging := p.view.Now.Before(p.salvagesUntil)
	p.answerAfterAll(replica.FindStraysAnswer{
		Any:      hasHints || leftovers.Any || hasSurplus || isArriving || isSalvaging || m.Members != p.x.config.Members,
		HasHints: hasHints,
	})
	return nil
}
