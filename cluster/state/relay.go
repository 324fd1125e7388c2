package state

import (
	"time"

	"github.com/ringd/ringd/replica/crdt"
)

// RelayLagMax is the lag reported for a site from which nothing has arrived yet.
const RelayLagMax = 100 * 365 * 24 * time.Hour

// RelayLag returns how far this site lags behind the sites from which it receives bucketType,
// ignoring the cluster with the given id. In a chain of sites A -> B -> C, B reports this lag to C,
// so that C keeps its tombstones until B has relayed A's older writes. The result is 0 for types
// that resolve conflicts without tombstones.
func (s *State) RelayLag(bucketType, to string, now time.Time) (lag time.Duration) {
	if t := s.BucketTypes[bucketType]; !t.LastWriteWins && t.Data.Kind == crdt.None {
		return 0
	}
	for _, l := range s.Links {
		if t := l.Types[bucketType]; t.Direction.Receives && l.ClusterID != to {
			lag = max(lag, now.Sub(t.Progress.Incoming.CaughtUp))
		}
	}
	return min(lag, RelayLagMax)
}
