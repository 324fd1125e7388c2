package quorum

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// startRepairs begins read repair: it sends the merged object to the owners whose replicas are out
// of date. If repair is blocking, the client's answer waits until W owners store the object
// durably. An up-to-date owner counts immediately, because a vnode answers only with synced data.
func (g *Get) startRepairs(fx *Effects) {
	g.repair.blocking = g.view.Quorums.RepairBlocking && len(g.merged.Context) > 0
	g.repair.need = g.view.Quorums.W
	for i := range g.replies {
		if g.fan.order[i].state == answered {
			g.startRepair(i, fx)
		}
	}
	if !g.repair.blocking {
		g.answerMerged(fx)
	}
}

// startRepair sends owner i the merged object if its replica is out of date. Fallbacks are not repaired,
// since their hints are delivered anyway.
func (g *Get) startRepair(i int, fx *Effects) {
	if g.fan.order[i].fallback {
		return
	}
	if slices.Contains(g.repair.sent, g.fan.order[i].id) {
		return // the owner was sent the object before it answered the read, and must not count twice
	}
	r := &g.replies[i]
	switch {
	case r.whole:
		if _, outcome := causal.Receive(r.object, r.seen, g.merged); outcome != causal.Unchanged {
			g.sendRepair(i, fx)
			return
		}
		g.repair.got++
	case r.describes(g.merged.Context, g.merged.Digest()):
		g.repair.got++
	case r.bare || g.merged.Context.Dominates(r.context):
		g.sendRepair(i, fx)
	}
	// Otherwise the owner knows more than the merged object. A later read will find that.
}

func (g *Get) sendRepair(i int, fx *Effects) {
	seq := g.nextSeq()
	to := g.fan.order[i].id
	g.repair.sent = append(g.repair.sent, to)
	g.repair.seqs = append(g.repair.seqs, seq)
	g.repair.pending++
	fx.Repairs++
	fx.Sends = append(fx.Sends, replica.Send{Seq: seq, To: to, Message: replica.Store{
		Key: g.key, Object: causal.AppendObject(nil, g.merged),
	}})
}

func (g *Get) repaired(e replica.Answer, fx *Effects) {
	for i, seq := range g.repair.seqs {
		if seq != e.Seq || seq == 0 {
			continue
		}
		g.repair.seqs[i] = 0
		g.repair.pending--
		if a, ok := e.Message.(replica.StoreAnswer); ok && a.Durable {
			g.repair.got++
		}
		if f, ok := e.Message.(replica.Failure); ok {
			g.fan.lastErr = f.Err
		}
	}
}

// checkRepaired returns the object to the client once W owners have it, if repair is blocking. If too few
// owners answered the read, it sends the object to further owners.
func (g *Get) checkRepaired(fx *Effects) {
	if g.done || !g.repair.blocking {
		return
	}
	if g.repair.got >= g.repair.need {
		g.answerMerged(fx)
		return
	}
	for g.repair.got+g.repair.pending < g.repair.need {
		i := g.unrepaired()
		if i < 0 {
			g.finish(fx, Result{Err: unavailable(g.repair.need, g.repair.got, false, g.fan.lastErr)})
			return
		}
		g.sendRepair(i, fx)
	}
}

// unrepaired returns an owner that neither answered the read nor was sent the merged object, or -1
// if there is none.
func (g *Get) unrepaired() int {
next:
	for i := range g.fan.order {
		a := &g.fan.order[i]
		if a.state == answered || a.state == failed || a.fallback {
			continue
		}
		for _, id := range g.repair.sent {
			if id == a.id {
				continue next
			}
		}
		return i
	}
	return -1
}
