package txn

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// member implements strict.Member for one actor.
type member struct {
	actor  int
	ask    func([]call) []quorum.Result
	post   func(call)
	pauses int // that the request has time for
	now    time.Time
	drawn  uint64
	// repeated has the write that is posted in each pause, if there is one.
	repeated []replica.Write
}

func (m *member) Now() time.Time         { return m.now }
func (m *member) TimeReached() time.Time { return timeOfDay }

func (m *member) Random() uint64 {
	m.drawn++
	return uint64(100*m.actor) + m.drawn
}

// Pause takes so long that the next wait asks the primaries, and that an attempt renews its lease.
func (m *member) Pause(d time.Duration) bool {
	if d > 0 {
		m.pauses, m.now = m.pauses-1, m.now.Add(txn.Lease)
		if m.pauses >= 0 {
			m.Post(m.repeated)
		}
	}
	return m.pauses >= 0
}

func (m *member) AwaitKeys([]replica.Key) (func(), bool) { return func() {}, true }

func (m *member) Write(writes []replica.Write) []quorum.Result {
	var calls []call
	for _, w := range writes {
		calls = append(calls, call{actor: m.actor, Write: w})
	}
	return m.ask(calls)
}

func (m *member) Post(writes []replica.Write) {
	for _, w := range writes {
		m.post(call{actor: m.actor, Write: w})
	}
}

func (m *member) Repeat(w replica.Write, _ time.Duration) (stop func()) {
	m.repeated = []replica.Write{w}
	return func() { m.repeated = nil }
}

func (m *member) Read(keys []replica.Key, _ int) []quorum.Result {
	var calls []call
	for _, k := range keys {
		calls = append(calls, call{m.actor, true, replica.Write{Key: k}})
	}
	return m.ask(calls)
}

// A round has the ids of calls that are made side by side, or of their results.
type round [keysMax]id

// A point is how far an actor gets with the results of its earlier rounds.
type point struct {
	results []round
	// posted are the calls that it has posted since the last round.
	posted []id
	// calls is the next round. It is empty if the actor has ended with result and err.
	calls  round
	result strict.Result
	err    error
}

// An arrival says that an actor at a point has got the results of its round.
type arrival struct {
	actor   int
	from    id // 0 at the beginning
	results round
}

// blocked is the panic that ends a replay.
type blocked struct{}

// pointAfter returns the point that follows.
func (m *model) pointAfter(at arrival) id {
	return m.points.idOf(at, func() *point {
		p := new(point)
		if at.from != 0 {
			p.results = append(slices.Clone(m.points.at(at.from).results), at.results)
		}
		m.replay(at.actor, p)
		return p
	})
}

// replay runs an actor from its beginning, until it makes calls for which p has no results.
func (m *model) replay(actor int, p *point) {
	defer func() {
		if r := recover(); r != nil && r != (blocked{}) {
			panic(r)
		}
	}()
	left := p.results
	host := &member{actor: actor, pauses: m.actors[actor].pauses, now: timeOfDay}
	host.post = func(c call) {
		if len(left) == 0 {
			p.posted = append(p.posted, m.callID(c))
		}
	}
	host.ask = func(calls []call) (results []quorum.Result) {
		if len(left) == 0 {
			for i, c := range calls {
				p.calls[i] = m.callID(c)
			}
			panic(blocked{})
		}
		for i := range calls {
			results = append(results, m.results.at(left[0][i]))
		}
		left = left[1:]
		return results
	}
	p.result, p.err = m.bug.run(m.actors[actor], host)
}
