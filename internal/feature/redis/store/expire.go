package store

import (
	"context"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

// These constants limit how many expired keys are removed in one operation, and their total size.
// Other writes to the same keyset wait while the pages that hold those keys are loaded.
const (
	expiredKeysMax  = 1024
	expiredBytesMax = 2 << 20
)

// removeExpired deletes the keys in usage.Expired from the given keyset, in chunks. A chunk fails if
// its pages load too slowly, so each failure halves the chunk size. removeExpired gives up when a
// single key fails.
func (s *Store) removeExpired(ctx context.Context, id keyset.ID, usage *keyset.PageUsage) error {
	names, sizes := usage.Expired, usage.ExpiredBytes
	for keysMax := expiredKeysMax; len(names) > 0 && ctx.Err() == nil; {
		n := 0
		for bytes := 0; n < min(len(names), keysMax) && bytes < expiredBytesMax; n++ {
			bytes += sizes[n]
		}
		_, err := s.take(id, keyset.Step{Kind: keyset.StepKeep, Names: names[:n]}, clock.Now().Add(s.callTime()))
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
