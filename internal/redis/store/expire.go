package store

import (
	"context"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
)

// One step removes at most so many expired keys, and ends after so many bytes of them. The group's writes wait while the runner loads
// their pages.
const (
	expiredKeysMax  = 1024
	expiredBytesMax = 2 << 20
)

// removeExpired has the runner remove the expired keys of a census. A step fails if its pages take too long, so each failure halves
// the further steps. The error is that of a step with one key.
func (s *Store) removeExpired(ctx context.Context, id group.ID, census *group.Census) error {
	names, sizes := census.Expired, census.ExpiredBytes
	for keysMax := expiredKeysMax; len(names) > 0 && ctx.Err() == nil; {
		n := 0
		for bytes := 0; n < min(len(names), keysMax) && bytes < expiredBytesMax; n++ {
			bytes += sizes[n]
		}
		_, err := s.take(id, group.Step{Kind: group.StepKeep, Names: names[:n]}, clock.Now().Add(s.callTime()))
		switch {
		case err == nil:
			names, sizes = names[n:], sizes[n:]
		case n == 1:
			return err
		default:
			keysMax = n / 2
		}
	}
	return nil
}
