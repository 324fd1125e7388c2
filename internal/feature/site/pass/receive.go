package pass

import (
	"cmp"

	"github.com/ringd/ringd/replica"
)

// receive handles a request from the other site.
func (s *Session) receive(m Message) {
	s.received++
	reply := func(answer replica.Message) {
		s.received--
		if f, ok := answer.(replica.Failure); ok {
			answer = replica.Failure{Err: f.Err} // strip the cluster state, which contains this cluster's secrets
		}
		s.fx.Sends = append(s.fx.Sends, Message{ID: m.ID, IsAnswer: true, Body: answer})
	}
	c, err := s.admit(m.Body)
	if err != nil {
		reply(replica.Failure{Err: err})
		return
	}
	switch request := m.Body.(type) {
	case replica.Import:
		c.store(request, reply)
	case replica.AdoptGoal:
		c.adopt(request, reply)
	case replica.Revert:
		c.revert(request, reply)
	case replica.ListCell:
		// The receiving site gets ListCell only during a comparison, so one must be in progress.
		c.divergence.isAwaited = c.divergence.isAwaited || s.config.Counts
		c.p.list(request, reply)
	default:
		c.p.askAnchor(request, reply)
	}
}

// admit returns the cell (subset of the keys) that m refers to, or an error if the other site may
// not make that request.
func (s *Session) admit(m replica.Message) (*cell, *replica.Error) {
	var id replica.Cell
	isAllowed := false
	switch m := m.(type) {
	case replica.Import:
		id, isAllowed = m.Cell, s.config.Receives
	case replica.AdoptGoal:
		id, isAllowed = m.Cell, s.config.Receives
	case replica.ListCell:
		id, isAllowed = m.Cell, true
	case replica.ExportRange:
		id, isAllowed = m.Cell, s.config.Role == Sender
	case replica.Revert:
		id, isAllowed = m.Cell, s.config.Role == Receiver
	}
	switch c := s.byIndex[id.Index]; {
	case !isAllowed || c == nil || c.id != id:
		return nil, replica.Errorf(replica.KindInvalid, "request %T for cell %d is not allowed on this connection",
			m, id.Index)
	case s.received > receivedMax:
		return nil, replica.Errorf(replica.KindOverloaded, "more than %d requests of the other site are in flight",
			receivedMax)
	default:
		return c, nil
	}
}

// store sends a page of objects from the other site to all local owners that are up. It replies
// once ownersNeeded of them, including the one that records progress (c.p.anchor), have stored the
// page. Anti-entropy copies it to the rest.
func (c *cell) store(page replica.Import, reply func(replica.Message)) {
	up, needed, refusal := c.p.reachable()
	if refusal != nil {
		reply(replica.Failure{Err: refusal})
		return
	}
	c.echoes.add(page.SourceIncarnation, page.Items)
	waiting := len(up)
	hasAnchor := false
	isAnswered := false
	decide := func() {
		waiting--
		switch {
		case isAnswered:
		case hasAnchor && needed <= 0:
			isAnswered = true
			c.s.totals.ReceivedKeys += int64(len(page.Items))
			reply(replica.TransferAnswer{})
		case waiting == 0:
			reply(replica.Failure{Err: refusal})
		}
	}
	refused := func(err *replica.Error) {
		refusal = cmp.Or(refusal, err)
		decide()
	}
	for _, id := range up {
		m, isAnchor := page, id == c.p.anchor
		if !isAnchor {
			m.Incarnation = 0 // skip the restart check, which only the owner that records progress needs
		}
		c.p.ask(id, m, expect(refused, func(replica.TransferAnswer) {
			needed--
			hasAnchor = hasAnchor || isAnchor
			decide()
		}))
	}
}
