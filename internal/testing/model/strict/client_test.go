package strict_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// This file runs the ops of package quorum. An op can't be copied, so the model keeps the events that led to each of its
// states, and replays them to take a further step.

// call is a client's request. Its number is also its request id, and the value that it writes.
type call struct {
	kind kind
	at   uint8 // the coordinator
	// after are the calls that have to begin before this one.
	after set
}

type kind uint8

const (
	get kind = iota
	put
	del
	// cas is a put with if_match and the context of the first value.
	cas
	// casAgain is a further attempt of the call before it, which is a cas.
	casAgain
	// create is a put with if_absent.
	create
)

var (
	key = replica.Key{Type: "strict", Bucket: "b", Key: "k"}
	now = time.Unix(1e9, 0).UTC()
)

func (r *run) describe(c uint8) string {
	return fmt.Sprintf("call %d (%s at %s)", c, [...]string{"get", "put", "delete", "cas", "cas again", "create"}[r.calls[c].kind], names[r.calls[c].at])
}

// request returns the call whose request id and value call c has.
func (r *run) request(c uint8) uint8 {
	if r.calls[c].kind == casAgain {
		return c - 1
	}
	return c
}

// opState is a state of the op that coordinates a call.
type opState struct {
	fingerprint string
	events      []replica.Event
}

// opInput is an event for an op: Begin if op is 0, else an answer, or Lost if body is 0.
type opInput struct {
	op, body   index
	seq        uint32
	call, view uint8
}

type opOutput struct {
	op      index // 0 if the op has ended
	sends   []index
	outcome outcome
}

func (r *run) stepClients(s *state, emit emit) {
	var begun set
	for c := range uint8(len(r.calls)) {
		if s.history[c].status != notBegun {
			begun |= of(c)
		}
	}
	for c := range uint8(len(r.calls)) {
		at := r.calls[c].at
		if !begun.has(c) && r.calls[c].after&^begun == 0 && r.role(s, at).IsOwner {
			emit(label{text: "$c begins", call: c}, func(n *state) { r.begin(n, c) })
		}
	}
}

func (r *run) begin(s *state, c uint8) {
	s.history[c] = outcome{status: open, after: s.history.answered()}
	r.stepOp(s, opInput{call: c, view: s.m[r.calls[c].at].view})
}

// answer gives an answer to the op that sent m. Body 0 says that no answer will come.
func (r *run) answer(s *state, m message, body index) {
	if s.ops[m.call] != 0 {
		r.stepOp(s, opInput{op: s.ops[m.call], body: body, seq: m.seq, call: m.call, view: m.view})
	}
}

func (r *run) stepOp(s *state, in opInput) {
	out := r.stepped.get(in, func() opOutput { return r.replay(in) })
	s.ops[in.call] = out.op
	if out.op == 0 {
		out.outcome.after = s.history[in.call].after
		s.history[in.call] = out.outcome
	}
	for _, m := range out.sends {
		s.send(m)
	}
}

// replay brings a new op into the state in.op, and gives it the event.
func (r *run) replay(in opInput) (out opOutput) {
	op, events := r.newOp(in.call, in.view), slices.Clone(r.ops.at(in.op).events)
	step := func(e replica.Event) quorum.Effects {
		if _, isTick := e.(replica.Tick); isTick {
			return op.Step(now.Add(time.Second), e)
		}
		return op.Step(now, e)
	}
	for _, e := range events {
		step(e)
	}
	queue := []replica.Event{replica.Answer{Seq: in.seq, Message: r.bodies.at(in.body)}}
	if in.op == 0 {
		queue[0] = replica.Begin{}
	} else if in.body == 0 {
		queue[0] = replica.Lost{Seq: in.seq, Sent: true}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		events = append(events, queue[0])
		fx := step(queue[0])
		for _, send := range fx.Sends {
			if _, ok := send.Message.(replica.Forward); ok {
				// The other owners refuse to confirm a read, so the reader does that itself.
				queue = append(queue, replica.Answer{Seq: send.Seq, Message: refused})
				continue
			}
			if a, ok := queue[0].(replica.Answer); ok && !r.keeps(refusalNeedsMajority) && isRefusal(a.Message) {
				queue = append(queue, replica.Answer{Seq: send.Seq, Message: replica.Accepted{}})
			}
			out.sends = append(out.sends, r.messages.add(message{
				body: r.bodies.add(send.Message), seq: send.Seq, call: in.call, to: memberOf(send.To), view: in.view,
			}))
		}
		if fx.Result != nil {
			out.outcome = r.outcomeOf(in.call, fx.Result)
			return out
		}
		// An offer is never overdue here. A lost connection has the same effect, and the budget bounds that.
		if !isOfferOpen(events) && !fx.Tick.IsZero() && fx.Tick.Before(now.Add(time.Second)) {
			queue = append(queue, replica.Tick{}) // the pause after being outbid ends at once
		}
	}
	out.op = r.ops.add(opState{fingerprint(op), events})
	return out
}

// isOfferOpen reports whether an op with these events has got an offer from its vnode, and since then at most Committed.
func isOfferOpen(events []replica.Event) bool {
	for _, e := range slices.Backward(events) {
		a, _ := e.(replica.Answer)
		if _, ok := a.Message.(replica.Committed); !ok {
			p, _ := a.Message.(replica.Proposed)
			return p.Offer.Ballot != 0
		}
	}
	return false
}

func isRefusal(m replica.Message) bool {
	p, ok := m.(replica.Proposed)
	return ok && p.Refusal != nil
}

// newOp returns the op for call c at a member that knows the given cluster state.
func (r *run) newOp(c, view uint8) quorum.Op {
	known, kind := r.agreed[view].ring, r.calls[c].kind
	v := quorum.View{
		Self: idOf[r.calls[c].at], Epoch: known.Epoch(), ReadAfter: time.Hour,
		Class: r.n, Quorums: replica.Quorums{N: r.owners(view), R: r.majority(view), W: r.majority(view), Linearizable: true},
	}
	for _, id := range known.Owners(part) {
		v.Owners = append(v.Owners, quorum.Candidate{ID: id, Up: id != idOf[memberB] || !r.avoidB.has(c)})
	}
	if kind == get {
		if !r.keeps(readNeedsMajority) {
			v.Quorums.R--
		}
		return quorum.NewRead(v, key)
	}
	w := replica.Write{Key: key, Request: causal.RequestID{15: 1 + r.request(c)}, Delete: kind == del, IfAbsent: kind == create}
	if kind != del {
		w.Value = []byte{r.request(c)}
	}
	if kind == cas || kind == casAgain {
		w.IfMatch, w.Context, w.Repeated = true, register.Context(r.first, r.n), kind == casAgain
	}
	return quorum.NewWrite(v, w, true)
}

func (r *run) outcomeOf(c uint8, result *quorum.Result) outcome {
	switch err := result.Err; {
	case err == nil && r.calls[c].kind == get:
		return r.found(result.Object)
	case err == nil:
		return outcome{status: succeeded, version: r.ballots.add(register.Version(result.Context))}
	case err.Kind == replica.KindPrecondition:
		return outcome{status: conditionFailed}
	case err.MaybeApplied:
		return outcome{status: open}
	}
	return outcome{status: notApplied}
}

// found returns the outcome of a read that answers with o.
func (r *run) found(o causal.Object) outcome {
	if !o.Live() {
		return outcome{status: succeeded, value: absent}
	}
	return outcome{status: succeeded, value: o.State().Value[0], version: r.ballots.add(o.State().State.Version)}
}
