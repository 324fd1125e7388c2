package nemesis

import (
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"time"
)

// calmMin and calmMax limit the time between two faults of a nemesis, holdMin and holdMax the time
// that a fault lasts. That is long enough for members to notice each fault, and short enough for
// several in a minute.
const (
	calmMin, calmMax = 1 * time.Second, 5 * time.Second
	holdMin, holdMax = 2 * time.Second, 12 * time.Second
	// tail is the time without faults at the end of a run, so that members come back under load.
	tail = 3 * time.Second
	// atLeast is the shortest run that contains a fault.
	atLeast = 2 * tail
)

// Step is one planned fault. Its effect depends on Seed and on the members that exist by then.
type Step struct {
	At   time.Duration
	For  time.Duration
	Seed uint64
}

// Schedule returns when a nemesis breaks something, as a function of its arguments. Steps don't
// overlap and end before total. Each nemesis of a mix has a schedule of its own, so that faults of
// different kinds overlap.
func Schedule(seed uint64, name string, total time.Duration) []Step {
	rng := rand.New(rand.NewPCG(seed, hash(name)))
	var steps []Step
	for at := between(rng, calmMin, calmMax); ; at += between(rng, calmMin, calmMax) {
		s := Step{At: at, For: between(rng, holdMin, holdMax), Seed: rng.Uint64()}
		if len(steps) == 0 && total >= atLeast && s.At+s.For > total-tail {
			s.At = min(s.At, (total-tail)/3)
			s.For = total - tail - s.At
		}
		if s.At+s.For > total-tail {
			return steps
		}
		steps = append(steps, s)
		at = s.At + s.For
	}
}

// schedule returns the steps of n in a run.
func (n *Nemesis) schedule(seed uint64, total time.Duration) []Step {
	if n.For != 0 {
		at := time.Duration(n.At * float64(total))
		return []Step{{At: at, For: min(n.For, total-tail-at), Seed: seed}}
	}
	var steps []Step
	for group := range slices.Chunk(Schedule(seed, n.Name, total), 1+n.Skips) {
		steps = append(steps, group[0])
	}
	return steps
}

func between(rng *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(rng.Int64N(int64(most-least))).Round(time.Millisecond)
}

func hash(name string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name))
	return h.Sum64()
}
