package member

import (
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// errGateway answers messages that are meant for a vnode. A gateway has no vnodes. No ring names it as an
// owner, and it is never a fallback.
var errGateway = replica.Errorf(replica.KindNotOwner, "this member is a gateway: it keeps nothing")

func (m *Member) isGateway() bool { return m.config.Role == state.RoleGateway }

// openGateway makes a gateway ready to coordinate requests. A gateway has no store and no vnodes, and begins
// no repairs by itself. It has a keeper only so that a person can compare other members through it (ringctl
// verify).
func (m *Member) openGateway() {
	m.coord = m.newCoordinator()
	m.keeper = m.newKeeper(nil)
	m.handler.coord.Store(m.coord)
}
