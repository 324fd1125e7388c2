package store

import (
	"strings"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/replica"
)

var (
	errStopping  = replica.Errorf(replica.KindUnavailable, "the member is stopping")
	errSilent    = replica.Errorf(replica.KindUnavailable, "the key's owners have not answered in time")
	errBusy      = replica.Errorf(replica.KindUnavailable, "other commands have held the key for too long")
	errAbandoned = replica.Errorf(replica.KindUnavailable, "the client has hung up")
)

func (s *Store) errTooLarge() error {
	agreed := s.member.State()
	w := group.World{BytesMax: agreed.Settings.ValueBytesMax, HasPages: agreed.Has(state.CapabilityRedisQueues)}
	return replica.Errorf(replica.KindInvalid, "%s", strings.TrimPrefix(string(w.TooLarge()), "ERR "))
}
