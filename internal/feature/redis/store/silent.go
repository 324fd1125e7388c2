package store

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// silentFor is how long an unresponsive owner stays at the end of the order in which owners are
// tried. Waiting for its connection to time out would take much longer.
const silentFor = 2 * time.Second

// silentOwners holds the owners on which the failure detector has recently given up. It is safe for concurrent use.
type silentOwners struct {
	until sync.Map // maps ring.MemberID to the time.Time at which the entry expires
}

func (s *silentOwners) add(owner ring.MemberID) { s.until.Store(owner, clock.Now().Add(silentFor)) }

func (s *silentOwners) remove(owner ring.MemberID) { s.until.Delete(owner) }

func (s *silentOwners) has(owner ring.MemberID) bool {
	until, ok := s.until.Load(owner)
	return ok && clock.Now().Before(until.(time.Time))
}
