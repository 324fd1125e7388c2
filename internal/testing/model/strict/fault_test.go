package strict_test

import (
	"cmp"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

func (r *run) stepFaults(s *state, emit emit) {
	for m := range members {
		if s.m[m].mem != s.m[m].dur {
			emit(label{text: "$1 syncs", who: m}, func(n *state) { r.sync(n, m) })
		}
		if !r.faulty.has(m) {
			continue
		}
		if s.left.crashes > 0 {
			emit(label{text: "$1 crashes", who: m}, func(n *state) {
				spend(&n.left.crashes)
				r.restart(n, m)
			})
		}
		if role := r.role(s, m); s.left.wipes > 0 && role.IsOwner {
			emit(label{text: "$1 loses its store", who: m}, func(n *state) {
				spend(&n.left.wipes)
				n.m[m].dur = disk{status: r.statuses.add(vnode.LostSlotStatus(role)), incomplete: true}
				r.restart(n, m)
			})
		}
		if s.left.damages > 0 && s.m[m].mem.object != 0 && s.m[m].mem == s.m[m].dur {
			emit(label{text: "$1 restores its corrupt record", who: m}, func(n *state) {
				spend(&n.left.damages)
				r.restore(n, m)
			})
		}
	}
}

// restart drops what a member has not synced, and ends its ops. Their requests to other members are still in progress.
func (r *run) restart(s *state, who uint8) {
	v := &s.m[who]
	shared := v.shared
	if v.mem, v.volatile = v.dur, (volatile{}); !r.keeps(sharedTermForOneIncarnation) {
		v.shared = shared
	}
	v.incarnation++
	for c, call := range r.calls {
		if call.at == who {
			s.ops[c] = 0
		}
	}
	for _, i := range s.underWay() {
		if m := r.messages.at(i); m.isHeld && m.to == who {
			s.remove(i)
		}
	}
}

// restore replaces a member's record by running handoff.Restore in one step. The member does not restart, so its ops go on.
// The other owners must not be lazy.
func (r *run) restore(s *state, who uint8) {
	v := &s.m[who]
	op := handoff.NewStrictRestore(idOf[who], part, key, r.agreed[v.view].ring.Owners(part))
	for sends := op.Step(now, replica.Begin{}).Sends; len(sends) > 0; sends = sends[1:] {
		var answer replica.Message = replica.RestoreAnswer{}
		if m, ok := sends[0].Message.(replica.Restore); ok && m.KeepsRecord {
			answer = replica.RestoreAnswer{Unrestored: &replica.Head{Bad: true}}
		} else if ok {
			v.mem.object, v.mem.seen = 0, r.seens.add(causal.Ballots{Promised: r.seens.at(v.mem.seen).Promised})
			v.incarnation, v.campaign = v.incarnation+1, 0
			r.outdatePeers(v)
			if m.Object != nil {
				r.receive(&v.mem, r.objects.add(decode(m.Object)))
			}
		} else {
			to := memberOf(sends[0].To)
			out := r.handle(s, message{body: r.bodies.add(sends[0].Message), to: to, view: v.view})
			if answer = r.bodies.at(cmp.Or(out.now, out.afterSync)); r.keeps(restoreEndsTerm) {
				s.m[to].mem.object = out.object
			}
		}
		sends = append(sends, op.Step(now, replica.Answer{Seq: sends[0].Seq, Message: answer}).Sends...)
	}
}
