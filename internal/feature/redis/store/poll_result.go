package store

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica/causal"
)

// pollBatchMax bounds how many keysets are read concurrently for blocked clients.
const pollBatchMax = 256

// A pollResult is the result of a quorum read of a key on which clients are blocked.
type pollResult struct {
	// The fields began and ended bracket the read. At some moment between them, the key's keyset had the
	// version recorded below.
	began, ended time.Time
	version      causal.Ballot
	// supply is how many blocked clients the key could serve (see command.Execution.Supply). err is set
	// if the read failed, and also if the key has expired or has an uncommitted write.
	supply int
	err    error
}

func (s pollResult) isEmpty() bool { return s.supply == 0 && s.err == nil }

// poll evaluates wait conditions by quorum reads. It reads their keysets concurrently, each once.
func (s *Store) poll(conditions []command.WaitCondition, deadline time.Time) []pollResult {
	type keysetRead struct {
		indexes []int // indexes into conditions
		found   storedValue
		err     error
	}
	reads := make(map[keyset.ID]*keysetRead, len(conditions))
	for i, condition := range conditions {
		id := keyset.Of(condition.Key)
		if reads[id] == nil {
			reads[id] = new(keysetRead)
		}
		reads[id].indexes = append(reads[id].indexes, i)
	}
	var running sync.WaitGroup
	running.Add(len(reads))
	l, began := s.loops.pick(), clock.Now()
	l.do(func() {
		for id, r := range reads {
			l.read(ReadRequest{Key: id.Key(), Deadline: deadline, Done: func(found quorum.Result, err error) {
				r.found = storedIn(found.Object)
				r.err = err
				running.Done()
			}})
		}
	})
	running.Wait()

	results, ended := make([]pollResult, len(conditions)), clock.Now()
	world, clockErr := s.world()
	for id, r := range reads {
		g, decodeErr := s.decode(id, r.found, nil)
		for _, i := range r.indexes {
			seen := pollResult{
				began:   began,
				ended:   ended,
				version: r.found.version(),
				err:     cmp.Or(r.err, decodeErr, clockErr),
			}
			if seen.err == nil {
				seen.supply, seen.err = supplyIn(id, g, world, conditions[i])
			}
			results[i] = seen
		}
	}
	return results
}

// supplyIn returns how many waiters with the given condition a keyset could serve. It may block.
func supplyIn(id keyset.ID, g *keyset.Keyset, world keyset.Environment, condition command.WaitCondition) (int, error) {
	draft := keyset.Draft{Environment: world, Keysets: keyset.Only(id, g)}
	return draft.Execution(id.DB).Supply(condition)
}

// An emptyInterval summarizes consecutive polls that found a key empty in the same version of its
// keyset. The zero value means that the key was not empty.
type emptyInterval struct {
	version causal.Ballot
	// The key was empty throughout [from, until]: from the end of the first poll to the start of the
	// last.
	from, until time.Time
}

func (e emptyInterval) after(seen pollResult) emptyInterval {
	switch {
	case !seen.isEmpty():
		return emptyInterval{}
	case seen.version != e.version || seen.ended.Sub(e.until) > keyset.BatchLife:
		// Start a new interval. After a long gap between polls, even an equal version proves
		// nothing: the keyset could have been created and deleted in between.
		return emptyInterval{seen.version, seen.ended, seen.began}
	}
	return emptyInterval{e.version, e.from, seen.began}
}

// wereEmptyTogether reports whether all keys were empty at one common moment after the given time.
// For a single key, one poll proves that. Several keys are read at different moments, so each needs
// two polls, and the intervals between those polls must overlap.
func wereEmptyTogether(keys []emptyInterval, after time.Time) bool {
	until := slices.MinFunc(keys, func(a, b emptyInterval) int { return a.until.Compare(b.until) }).until
	beginsTooLate := func(e emptyInterval) bool { return e.from.After(until) }
	return until.After(after) && (len(keys) == 1 || !slices.ContainsFunc(keys, beginsTooLate))
}
