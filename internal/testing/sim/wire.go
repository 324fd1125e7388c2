package sim

import (
	"time"

	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/replica"
)

// ask sends a message and calls then with each answer, as long as this process runs. If the
// receiving process is gone, the event is replica.Lost.
//
// A message to another member travels as the bytes of the real codec. So the receiver learns only
// what the wire has, and counts the remaining time from the moment at which it reads the message,
// which a pause delays.
func (m *member) ask(env replica.Envelope, seq uint32, then func(replica.Event)) {
	w := m.w
	from := m
	to := m.w.byID[env.To]
	senderIncarnation := m.incarnation
	w.check.message(env.Message)
	if to == from {
		from.receive(env, func(m replica.Message) {
			w.check.message(m)
			then(replica.Answer{Seq: seq, Message: m})
		})
		return
	}
	lost := func(sent bool) func() {
		return func() { from.unpaused(senderIncarnation, func() { then(replica.Lost{Seq: seq, Sent: sent}) }) }
	}
	if isLate := !env.Deadline.IsZero() && !w.now.Before(env.Deadline); isLate || !to.up {
		w.after(w.upTo(time.Millisecond), lost(false))
		return
	}
	request := w.encode(env)
	incarnation := to.incarnation
	starts := from.dir.Count
	answers, arrived := 0, 0
	w.net.carry(from, to, func() {
		_, isForward := env.Message.(replica.Forward)
		_, isTransaction := env.Message.(replica.Transact)
		arrived++
		if arrived > 1 && (isForward || isTransaction) {
			return // real streams never duplicate a message, and only forwarded writes rely on that
		}
		if !to.alive(incarnation) || to.heardStarts[from] > starts {
			w.after(w.upTo(time.Millisecond), lost(true))
			return
		}
		to.heardStarts[from] = starts
		to.unpaused(incarnation, func() {
			to.receive(to.decode(request, from), func(answer replica.Message) {
				w.check.message(answer)
				reply, clusterState := w.encode(replica.Envelope{Message: answer}), to.state
				w.net.carry(to, from, func() {
					if answers == 1 {
						return // the network may double it
					}
					answers++
					from.unpaused(senderIncarnation, func() {
						answer := from.decode(reply, to).Message
						if f, ok := answer.(replica.Failure); ok {
							from.learn(to, f, clusterState)
						}
						then(replica.Answer{Seq: seq, Message: answer})
					})
				}, lost(true))
			})
		})
	}, lost(true))
}

// encode returns the bytes that a stream would carry for env.
func (w *world) encode(env replica.Envelope) []byte {
	env.ID = 1 // a stream numbers the requests itself
	b, err := wire.AppendEnvelope(nil, env, w.now)
	if err != nil {
		w.check.violate("a member can't send its message: %v", err)
		return w.encode(replica.Envelope{
			Message: replica.Failure{Err: replica.Errorf(replica.KindInternal, "%v", err)},
		})
	}
	return b
}

// decode returns the envelope that m reads now.
func (m *member) decode(b []byte, from *member) replica.Envelope {
	env, err := wire.ParseEnvelope(b, m.w.now)
	if err != nil {
		m.w.check.violate("%s can't read a message of %s: %v", m.name, from.name, err)
		env.Message = replica.Failure{Err: replica.Errorf(replica.KindInternal, "%v", err)}
	}
	env.From, env.To = from.id, m.id
	return env
}
