package admission

import (
	"container/heap"
	"math/rand/v2"
	"slices"
	"time"
)

// member simulates a member with one core, in virtual time. Each request needs the core several times, and waits
// for disks and other members in between.
type member struct {
	gate *Gate[*request]
	now  time.Time
	rand *rand.Rand
	// perSecond is how many requests arrive in a second. pause is how long a request waits between two of its steps.
	perSecond float64
	pause     time.Duration
	// callersWait says that each caller sends its next request when the previous one has ended.
	callersWait bool

	events events
	ready  []*request // the requests that wait for the core, in order
	busy   bool

	waited time.Duration // the total wait for the core since the last call of measure
	steps  int

	stats
}

type stats struct {
	arrived, refused int
	took             []time.Duration // the latencies of the answered requests
	sumLimit, limits int
}

type request struct {
	class      Class
	came       time.Time
	ready      time.Time // when it began to wait for the core
	left       int       // the steps that remain
	refusedNow bool
}

const (
	stepsOf = 5
	// stepCost is the CPU time of one step of a request, and refuseCost that of a refusal.
	stepCost   = 20 * time.Microsecond
	refuseCost = 2 * time.Microsecond
	// capacity is how many requests per second the core can answer.
	capacity = float64(time.Second / (stepsOf * stepCost))
)

type event struct {
	at time.Time
	do func()
}

type events []event

func (e events) Len() int           { return len(e) }
func (e events) Less(i, j int) bool { return e[i].at.Before(e[j].at) }
func (e events) Swap(i, j int)      { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)        { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}

func newMember(c Config, seed uint64) *member {
	m := &member{
		gate: NewGate[*request](c), now: time.Unix(1_800_000_000, 0), rand: rand.New(rand.NewPCG(seed, 0)),
		pause: 200 * time.Microsecond,
	}
	m.after(0, m.arrive)
	m.after(0, m.measure)
	return m
}

func (m *member) after(d time.Duration, do func()) { heap.Push(&m.events, event{m.now.Add(d), do}) }

// run simulates the time d with perSecond arrivals a second, and returns the statistics of that time.
func (m *member) run(perSecond float64, d time.Duration) stats {
	m.perSecond, m.stats = perSecond, stats{}
	for end := m.now.Add(d); m.events[0].at.Before(end); {
		e := heap.Pop(&m.events).(event)
		m.now = e.at
		e.do()
	}
	slices.Sort(m.took)
	return m.stats
}

func (m *member) arrive() {
	m.after(time.Duration(m.rand.ExpFloat64()/m.perSecond*float64(time.Second)), m.arrive)
	m.call()
}

func (m *member) call() {
	m.arrived++
	r := &request{class: Class(m.rand.IntN(int(Classes))), came: m.now, left: stepsOf}
	m.settle(r, m.gate.Arrive(m.now, small(r.class), r))
}

func (m *member) settle(r *request, v Verdict) {
	switch v {
	case Waits:
	case Begins:
		m.runnable(r)
	default:
		m.refused++
		r.refusedNow = true
		m.runnable(r)
	}
}

func (m *member) next() {
	for s, ok := m.gate.Next(m.now); ok; s, ok = m.gate.Next(m.now) {
		m.settle(s.Request, s.Verdict)
	}
}

func (m *member) runnable(r *request) {
	r.ready = m.now
	m.ready = append(m.ready, r)
	m.work()
}

func (m *member) work() {
	if m.busy || len(m.ready) == 0 {
		return
	}
	m.busy = true
	r := m.ready[0]
	m.ready = m.ready[1:]
	m.waited += m.now.Sub(r.ready)
	m.steps++
	cost := stepCost
	if r.refusedNow {
		cost = refuseCost
	}
	m.after(cost, func() {
		m.busy = false
		r.left--
		switch {
		case r.refusedNow && m.callersWait:
			m.after(m.gate.RetryAfter(), m.call)
		case r.refusedNow:
		case r.left == 0:
			m.took = append(m.took, m.now.Sub(r.came))
			m.gate.Leave(r.class, 0)
			m.next()
			if m.callersWait {
				m.call()
			}
		default:
			m.after(m.pause, func() { m.runnable(r) })
		}
		m.work()
	})
}

func (m *member) measure() {
	m.after(50*time.Millisecond, m.measure)
	delay := time.Duration(0)
	if m.steps > 0 {
		delay = m.waited / time.Duration(m.steps)
	}
	m.waited, m.steps = 0, 0
	m.gate.Measure(delay)
	m.sumLimit += m.gate.Load().Limit
	m.limits++
	m.next()
}

func (s *stats) p99() time.Duration { return s.took[len(s.took)*99/100] }
