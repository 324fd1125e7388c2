package connlimit

import (
	"net/netip"
	"slices"
)

// reserveDivisor makes the last sixteenth of each limit a reserve for users who have few connections.
const reserveDivisor = 16

// UseAs is Use for a request of the given user, who is empty without accounts. The connection
// belongs to the user of its latest request.
//
// Of the reserve, a user gets another connection only while the free ones outnumber that user's own. An administrator
// is never refused: beyond the limits, the connection stays Unused, so newer ones can displace it.
func (l *Limiter) UseAs(from netip.AddrPort, kind Kind, user string, isAdministrator func() bool) bool {
	admitted := l.tryToUse(from, kind, user, user != "")
	if !admitted && user != "" && isAdministrator() {
		l.tryToUse(from, kind, user, false)
		return true
	}
	if !admitted {
		l.refuse(kind, from.Addr())
	}
	return admitted
}

// hasShareLocked reports whether c's user may have another connection of the given kind.
func (l *Limiter) hasShareLocked(c *conn, kind Kind) bool {
	free := l.config.Most[kind] - l.mu.byKind[kind].Len()
	reserve := max(l.config.Most[kind]/reserveDivisor, 1)
	return free > reserve || l.mu.byUser[userKind{c.user, kind}] < free
}

// userKind stands for one user's connections of one kind.
type userKind struct {
	user string
	kind Kind
}

// Users returns the users who have connections. Some of those may already be closed.
func (l *Limiter) Users() (all []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key := range l.mu.byUser {
		if key.user != "" {
			all = append(all, key.user)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// CloseUser closes the connections of a user.
func (l *Limiter) CloseUser(user string) {
	var own []*conn
	l.mu.Lock()
	for _, c := range l.mu.conns {
		if c.user == user {
			own = append(own, c)
			l.removeLocked(c)
		}
	}
	l.mu.Unlock()
	for _, c := range own {
		_ = c.Close()
	}
}
