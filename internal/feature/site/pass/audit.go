package pass

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

// Role tells whether a site is the sender or the receiver of a one-way link. It is zero for a
// two-way link.
type Role uint8

// The roles.
const (
	Sender Role = iota + 1
	Receiver
)

// Findings describes the keys with writes that exist only at the receiving site of a one-way link.
type Findings struct {
	// ByEffect counts the keys by their replica.Effect. Foreign counts the keys with writes of
	// third sites, which are kept when the receiver's own writes are discarded.
	ByEffect [replica.EffectDeletes + 1]int
	Foreign  int
	// Examples are some of the keys, deleted ones first.
	Examples []replica.Divergence
}

func (f *Findings) add(keys []replica.Divergence) {
	for _, d := range keys {
		f.ByEffect[d.Effect]++
		if d.IsForeign {
			f.Foreign++
		}
	}
	all := slices.Concat(f.Examples, keys) // copy, because the session's caller may still read the old slice
	slices.SortStableFunc(all, func(a, b replica.Divergence) int { return cmp.Compare(b.Effect, a.Effect) })
	f.Examples = all[:min(len(all), examplesMax)]
}

func (f *Findings) keys() int {
	return f.ByEffect[replica.EffectAdds] + f.ByEffect[replica.EffectChanges] + f.ByEffect[replica.EffectDeletes]
}

// divergenceAudit finds the writes that only the receiving site has. Wherever the sites differ, it
// passes the sender's objects to the receiver's owners, which distinguish local writes from writes
// still in flight. Either end can run it.
type divergenceAudit struct {
	comparison
	isDryRun bool
	// held holds version vectors of the writes that the receiver had before the sender's objects
	// were read. Later writes may have come from the sender, so the audit skips their keys (see
	// replica.Revert.Held). It is nil until a page of keys differs between the sites.
	held  replica.CellVectors
	found *Findings
}

// audit queues a divergenceAudit of the keys in c. The audit adds its results to *found.
func (c *cell) audit(isDryRun bool, found *Findings, ended func(*replica.Error)) {
	a := &divergenceAudit{isDryRun: isDryRun, found: found}
	isWanted := func() bool { return c.s.verdict.Err == nil }
	a.comparison = comparison{cell: c, isWanted: isWanted, differs: a.examinePage, ended: ended}
	c.s.toCompare = append(c.s.toCompare, &a.comparison)
}

func (a *divergenceAudit) examinePage(ours, theirs replica.ListCellAnswer) {
	received := theirs
	if a.s.config.Role == Receiver {
		received = ours
	}
	if a.held != nil {
		a.examineRange(a.from, received)
		return
	}
	a.askReceiver(replica.Revert{Cell: a.id, DryRun: true}, func(answer replica.RevertAnswer) {
		a.held = answer.Known
		a.examineRange(a.from, received)
	})
}

// examineRange audits the keys from the given key to the end of the receiver's page.
func (a *divergenceAudit) examineRange(from replica.Key, received replica.ListCellAnswer) {
	config := &a.s.config
	ask := replica.ExportRange{
		Cell:     a.id,
		From:     from,
		To:       received.Next,
		Theirs:   received.Entries,
		BytesMax: config.PageBytes,
	}
	a.askSender(ask, func(page replica.ExportAnswer) {
		var wait time.Duration
		if config.Throttle != nil && config.Mend != MendDryRun {
			// A dry run is not throttled: an operator waits for it before changing a link.
			wait = config.Throttle(a.s.now, sizeOf(page.Items))
		}
		revert := replica.Revert{
			Cell:   a.id,
			Items:  page.Items,
			Known:  page.Known,
			Held:   a.held,
			Listed: received.Entries,
			DryRun: a.isDryRun,
		}
		a.askReceiver(revert, func(answer replica.RevertAnswer) {
			a.found.add(answer.Keys)
			a.s.after(wait, func() {
				if page.Done {
					a.continueAt(received.Next)
				} else if !a.giveUp() {
					a.examineRange(page.Next, received)
				}
			})
		})
	})
}

func (a *divergenceAudit) askSender(m replica.ExportRange, then func(replica.ExportAnswer)) {
	if a.s.config.Role == Sender {
		a.p.askAnchor(m, expect(a.end, then))
		return
	}
	a.s.send(m, expect(func(err *replica.Error) {
		if err.Kind == replica.KindInvalid {
			err = errOldSender
		}
		a.end(err)
	}, then))
}

var errOldSender = replica.Errorf(replica.KindPrecondition,
	"can't find the writes that only the receiving site has, because the sending site runs too old a release: upgrade it")

func (a *divergenceAudit) askReceiver(m replica.Revert, then func(replica.RevertAnswer)) {
	if a.s.config.Role == Receiver {
		a.revert(m, expect(a.end, then))
	} else {
		a.s.send(m, expect(a.endThere, then))
	}
}
