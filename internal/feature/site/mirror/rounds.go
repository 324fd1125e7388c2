package mirror

import (
	"context"
	"sync/atomic"
)

const (
	// roundKeys and roundBytes limit a round: the keys that are copied with one request to the source.
	roundKeys  = 256
	roundBytes = 1 << 20
	// roundsAtOnce is how many rounds are in flight for the change feed. All comparisons together
	// have as many.
	roundsAtOnce = 16
	// roundWorkersMin is how many keys each of many concurrent rounds writes at a time.
	roundWorkersMin = 8
	// windowBytes is the size of a Window.
	windowBytes = roundsAtOnce * roundBytes
)

// Window bounds the bytes that all mirrors of a member have in flight. The feed and each comparison
// always have one round outside of it, so a stalled link stops no other. The zero value is ready for
// use.
type Window struct{ used atomic.Int64 }

// reserve takes room for up to n rounds of the given size without waiting, and returns how many have
// got room. A nil Window has no limit.
func (w *Window) reserve(n, bytes int) (granted int, release func()) {
	if w == nil {
		return n, func() {}
	}
	for ; granted < n; granted++ {
		if w.used.Add(int64(bytes)) > windowBytes {
			w.used.Add(-int64(bytes))
			break
		}
	}
	return granted, func() { w.used.Add(-int64(granted * bytes)) }
}

// copyLimits says how fast keys are copied.
type copyLimits struct {
	// rounds is how many rounds are in flight, and bytes the size of each.
	rounds, bytes int
	// workers is how many keys of one round are read or written concurrently at the mirror.
	workers     int
	isThrottled bool
}

var feedLimits = copyLimits{rounds: roundsAtOnce, bytes: roundBytes, workers: keysAtOnce}

// comparisonLimits returns the limits for one section's comparison. If the link has a rate, all
// rounds together hold about a second of it, because new writes wait behind them on the line.
func (j *Job) comparisonLimits() copyLimits {
	const bytesMin = 64 << 10
	l := copyLimits{rounds: roundsAtOnce / sectionsAtOnce, bytes: roundBytes, workers: keysAtOnce, isThrottled: true}
	if rate := j.CopyRate; rate > 0 {
		l.bytes = int(min(max(rate/roundsAtOnce, bytesMin), roundBytes))
	}
	return l
}

// copyKeys copies the given keys from the source. Each key ends up with the state that its entry
// describes, or a newer one.
func (c *copier) copyKeys(ctx context.Context, entries []stampedKey, limits copyLimits) error {
	rounds, largest := splitIntoRounds(entries, limits.bytes)
	switch len(rounds) {
	case 0:
		return nil
	case 1:
		return c.copyRound(ctx, entries, limits)
	}
	further, release := c.Window.reserve(min(len(rounds), limits.rounds)-1, largest)
	defer release()
	limits.workers = max(limits.workers/(1+further), roundWorkersMin)
	return each(ctx, c.runtime(), 1+further, rounds, func(ctx context.Context, _ int, round []stampedKey) error {
		return c.copyRound(ctx, round, limits)
	})
}

// splitIntoRounds also returns the size of the largest round. Only a round with a single key exceeds
// bytesMax.
func splitIntoRounds(entries []stampedKey, bytesMax int) (rounds [][]stampedKey, largest int) {
	for len(entries) > 0 {
		n, bytes := 1, entries[0].bytes()
		for n < min(len(entries), roundKeys) && bytes+entries[n].bytes() <= bytesMax {
			bytes += entries[n].bytes()
			n++
		}
		rounds = append(rounds, entries[:n])
		largest = max(largest, bytes)
		entries = entries[n:]
	}
	return rounds, largest
}
