package peer

// Two members use one direct connection for the requests of both, so that an answer and a request
// share a write. Either member dials when it has no connection. The member with the lower id offers
// its connection in the hello. The other member switches to that connection, and closes its own if
// it has one. So it does not matter who dials first, or whether both dial at once.

// mayShare reports whether this member agrees to requests in both directions of s. A member with
// TLS may allow plain connections, but it does not share them.
func (s *session) mayShare() bool {
	return s.direct && s.t.config.Share && (s.t.config.TLS == nil || s.proof != nil)
}

// offer makes s, a shared connection that the peer has dialed, available for this member's
// requests.
func (ln *requestLane) offer(s *session) {
	ln.mu.Lock()
	ln.mu.offered = s
	ln.mu.Unlock()
	ln.changed.notify()
}

// withdraw undoes ln.offer(s) once the session s has ended, so that the session's buffers can be
// freed.
func (ln *requestLane) withdraw(s *session) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.mu.offered == s {
		ln.mu.offered = nil
	}
}

// borrow returns the latest shared session that the peer has dialed, to replace the session own, or
// nil if it is missing or unusable. The two sessions must lead to the same peer process, so that
// requests reach only the process that this member found at the peer's address.
func (ln *requestLane) borrow(own *session) *session {
	ln.mu.Lock()
	s := ln.mu.offered
	ln.mu.Unlock()
	if s == nil || s.process != own.process || s.ctx.Err() != nil || s.outdated() {
		return nil
	}
	return s
}
