package store

import "github.com/ringd/ringd/replica"

var (
	errStopping  = replica.Errorf(replica.KindUnavailable, "the member is stopping")
	errSilent    = replica.Errorf(replica.KindUnavailable, "the key's owners have not answered in time")
	errAbandoned = replica.Errorf(replica.KindUnavailable, "command canceled: the client has hung up")
)
