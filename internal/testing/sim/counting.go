package sim

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

const (
	counterType = "counters"
	counters    = 3
	// plainCounter is the counter whose increments are not exactly-once. Each is sent only once instead.
	plainCounter = 2
	// countEvery is about how often each counter is incremented, and countReadEvery how often
	// it is read.
	countEvery     = 500 * time.Millisecond
	countReadEvery = time.Second
	// onceWindow is short, so that records are summed up while a run lasts.
	onceWindow = 10 * time.Second
)

// incrementCounts counts the increments of one counter. Each increment adds 1 and must count at most once.
type incrementCounts struct {
	// A begun increment may count, and an acknowledged one must. An unknown one was given up without an outcome.
	begun, acknowledged, unknown int
}

// runCounting increments the counters. An exactly-once increment keeps its request id, and is
// retried until it is acknowledged or expires. Sometimes it goes to two members at once.
func (w *world) runCounting() {
	w.counted = make([]incrementCounts, counters)
	for i := range w.counted {
		var count, read func()
		count = func() {
			if !w.healed {
				w.count(i)
				w.after(w.upTo(2*countEvery), count)
			}
		}
		read = func() {
			if !w.healed {
				w.readCounter(i)
				w.after(w.upTo(2*countReadEvery), read)
			}
		}
		w.after(w.upTo(countEvery), count)
		w.after(w.upTo(countReadEvery), read)
	}
}

func counterKey(i int) replica.Key {
	return replica.Key{Type: counterType, Bucket: bucket, Key: string(crdt.AppendObject(nil, counterName(i)))}
}

func counterName(i int) string { return fmt.Sprint("n", i) }

// increment is one request, over all its attempts.
type increment struct {
	w       *world
	counter int
	id      causal.RequestID
	waiting int
	over    bool
}

func (w *world) count(i int) {
	w.counted[i].begun++
	if i == plainCounter {
		w.countPlainly(&w.counted[i])
		return
	}
	in := &increment{w: w, counter: i, id: w.newRequestID()}
	in.attempt()
	if w.rng.IntN(4) == 0 {
		in.attempt()
	}
}

func (w *world) countPlainly(counts *incrementCounts) {
	write := replica.Write{
		Key:     counterKey(plainCounter),
		Change:  crdt.Increment,
		Value:   crdt.AppendDelta(nil, 1),
		Options: majority,
	}
	w.sendWrite(write, func(r quorum.Result) {
		switch {
		case r.Err == nil:
			counts.acknowledged++
		case isRefusal(r.Err):
			counts.begun--
		default:
			counts.unknown++
		}
	})
}

// attempt sends the increment to a member. The answer may be lost.
func (in *increment) attempt() {
	in.waiting++
	k := counterKey(in.counter)
	k.Key += string(crdt.Record(in.id).Append(nil))
	write := replica.Write{
		Key: k, Change: crdt.Assign, Value: crdt.AppendDelta(nil, 1), Request: in.id, Once: true,
		Options: majority,
	}
	in.w.attemptWrite(write, func(r quorum.Result) {
		in.waiting--
		in.answered(r.Err)
	})
}

func (in *increment) answered(err *replica.Error) {
	w, counts := in.w, &in.w.counted[in.counter]
	if in.over {
		return
	}
	switch {
	case err == nil:
		in.over = true
		counts.acknowledged++
		w.reach("increment counted once")
	case err.Kind == replica.KindInvalid, w.settled:
		// The request has expired. An earlier attempt may or may not count.
		in.over = true
		counts.unknown++
		w.reach("increment that expired")
	default:
		if in.waiting == 0 {
			w.reach("increment tried again")
			pause := 300 * time.Millisecond
			if w.rng.IntN(20) == 0 {
				pause = 2 * onceWindow
			}
			w.after(w.upTo(pause), in.attempt)
		}
	}
}

// readCounter checks a majority read of counter i. The sum must include all increments acknowledged
// before the read began, and can't exceed those begun before it ended.
func (w *world) readCounter(i int) {
	serving := w.serving()
	if len(serving) == 0 {
		return
	}
	least := w.counted[i].acknowledged
	m := serving[w.rng.IntN(len(serving))]
	m.sumUp(i, func(sum int64, err error) {
		if err != nil || w.recovered {
			return
		}
		w.reach("counter read")
		if most := w.counted[i].begun; sum < int64(least) || sum > int64(most) {
			w.check.violate("counter %d is read as %d at %v, with %d increments acknowledged before, and %d begun",
				i, sum, w.now.Sub(begin), least, most)
		}
	})
}

// recordsPerPage is small, so that increment records get folded into the sum between two pages of a
// read.
const recordsPerPage = 40

// latestDivisor makes reads ask for fewer of a counter's latest increments, so that owners often send
// subtotals, and often differ in them.
const latestDivisor = 16

// pagedReadsEvery selects the runs in which members always read all pages of a counter, as they do while
// an owner runs release 0.8.
const pagedReadsEvery = 3

// sumUp reads a counter.
func (m *member) sumUp(i int, done func(sum int64, err error)) {
	timeout := opTimeout
	if m.w.healed {
		timeout = time.Minute // small answers take many rounds
	}
	r := &counterRead{m: m, key: counterKey(i), deadline: m.w.now.Add(timeout), done: done}
	first := quorum.ReadLatest
	if m.w.config.Seed%pagedReadsEvery == 0 {
		first = quorum.ReadFirstPage
	}
	r.do(first, nil)
}

// counterRead drives one quorum.CounterRead.
type counterRead struct {
	m        *member
	key      replica.Key
	deadline time.Time
	after    string
	read     quorum.CounterRead
	done     func(sum int64, err error)
}

// do carries out a step, unless the step before it failed with err.
func (r *counterRead) do(step quorum.CounterStep, err error) {
	v := r.m.view(r.key, majority, r.deadline)
	launch := func(op quorum.Op, then func(quorum.Result)) {
		r.m.launch(op, v, func(found quorum.Result) {
			if found.Err != nil {
				r.done(0, found.Err)
				return
			}
			then(found)
		})
	}
	switch {
	case err != nil || step == quorum.CounterComplete:
		var plain crdt.Sum
		if err == nil && r.read.Plain != nil {
			plain, err = crdt.SumOf(r.read.Plain.Object.Siblings)
		}
		r.done(r.read.Records.Value()+plain.Value(), err)
	case step == quorum.ReadLatest:
		ask := r.read.Latest(r.key)
		ask.Limit /= latestDivisor
		launch(quorum.NewPartsPage(v, ask), func(found quorum.Result) {
			if found.Parts.Omitted != (crdt.Subtotal{}) {
				r.m.reach("counter read with a subtotal")
			}
			r.do(r.read.AddLatest(found.Parts))
		})
	case step == quorum.ReadFolded:
		r.m.reach("counter read in several pages")
		k := r.key
		k.Key += string(crdt.Folded().Append(nil))
		launch(quorum.NewGet(v, k), func(found quorum.Result) { r.do(r.read.AddFolded(found.Object)) })
	default:
		if step == quorum.ReadFirstPage && r.after != "" {
			r.m.reach("counter read again, as records were summed up between its pages")
			r.after = ""
		}
		launch(quorum.NewPartsPage(v, replica.Parts{
			Key:   r.key,
			After: r.after,
			Limit: recordsPerPage,
		}), func(found quorum.Result) {
			r.after = found.Parts.Through
			r.do(r.read.AddPage(found.Parts))
		})
	}
}

// finalCounts checks the final value of every counter against its acknowledged increments.
func (w *world) finalCounts() {
	for i, counts := range w.counted {
		p := w.raft.state.Partition(counterKey(i))
		for _, id := range w.raft.state.Ring.Owners(p) {
			answered := false
			w.byID[id].sumUp(i, func(sum int64, err error) {
				answered = true
				if err != nil || sum < int64(counts.acknowledged) || sum > int64(counts.acknowledged+counts.unknown) {
					w.check.violate("counter %d is %d in the end, %v: %d increments were acknowledged, and of %d nobody can tell",
						i, sum, err, counts.acknowledged, counts.unknown)
				}
			})
			w.drain()
			if !answered {
				w.check.violate("counter %d can't be read in the end", i)
			}
		}
	}
}
