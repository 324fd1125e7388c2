package monitor

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/alarm"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/ring"
)

// readEvery is how often the monitor takes a snapshot of the member's measurements.
const readEvery = time.Second

// Member holds a Monitor's dependencies on the member that it watches.
type Member struct {
	// Read returns a new snapshot of the member's measurements. The monitor then fills in Events, Hot, Work
	// and Peer.Silent.
	Read func() *reading.Reading
	// Query passes a query to Monitor.Answer at another member.
	Query  func(ctx context.Context, id ring.MemberID, query []byte) ([]byte, error)
	Events *event.Bus
	Hot    *hot.Sampler
	// Warnings returns the warnings of the member's status.
	Warnings func() []string
}

// Monitor watches one member. It is safe for concurrent use.
type Monitor struct {
	config  Config
	member  Member
	log     *slog.Logger
	running sync.WaitGroup // probes and the webhook

	// These two fields are used only by Monitor.step.
	evaluator *alarm.Evaluator
	changes   changeReporter

	mu struct {
		sync.Mutex
		history history
		alarms  []alarm.Alarm // never changed in place
		// posted has the alarms that this member has posted to its webhook, or is posting.
		posted map[alarm.ID]alarm.Alarm
		// probes tracks the peers that are connected although gossip considers them dead.
		probes map[ring.MemberID]*probe
	}
}

// New returns a monitor. It raises no alarms and answers no queries until Start is called.
func New(config Config, member Member) *Monitor {
	m := &Monitor{
		config:    config,
		member:    member,
		log:       member.Events.Logger(),
		evaluator: alarm.NewEvaluator(config.Patience),
	}
	m.mu.posted = make(map[alarm.ID]alarm.Alarm)
	m.mu.probes = make(map[ring.MemberID]*probe)
	return m
}

// Start takes the first reading, after which the monitor answers queries. Call it once, when the
// member starts serving. It returns the monitoring loop, which runs until ctx ends.
func (m *Monitor) Start(ctx context.Context) (run func()) {
	m.step(ctx)
	return func() {
		defer m.running.Wait()
		if m.config.Webhook != "" {
			w := newWebhook(m)
			m.running.Go(func() { clock.Every(ctx, readEvery, func() { w.update(ctx) }) })
		}
		clock.Every(ctx, readEvery, func() { m.step(ctx) })
	}
}

// step measures the member once, updates the history and the alarms, and reports changes as events.
func (m *Monitor) step(ctx context.Context) {
	now := m.Read()
	if now.State == nil { // the member is stopping
		return
	}
	m.member.Hot.Adjust(now.Time)
	m.probe(ctx, now.Peers)
	m.changes.report(m.log, now)

	m.mu.Lock()
	before := m.mu.history.add(now)
	m.mu.Unlock()
	raised, cleared := m.evaluator.Step(now, before)
	m.mu.Lock()
	m.mu.alarms = m.evaluator.Raised()
	m.mu.Unlock()

	for _, a := range raised {
		event.AlarmRaised.Report(m.log, append(fieldsOf(a), "detail", a.DetailWithKeys(), "action", a.Rule.Action)...)
	}
	for _, a := range cleared {
		event.AlarmCleared.Report(m.log, append(fieldsOf(a), "lasted", now.Time.Sub(a.Since).Round(time.Second))...)
	}
}

func fieldsOf(a alarm.Alarm) []any {
	fields := []any{"alarm", a.Rule.Name, "severity", string(a.Rule.Severity)}
	if a.Member != "" {
		fields = append(fields, "about", a.Member)
	}
	return fields
}

// Read implements metrics.Source.
func (m *Monitor) Read() *reading.Reading {
	r := m.member.Read()
	r.Hot = m.member.Hot.Spot(r.Time)
	r.Work = m.member.Hot.Work(r.Time)
	r.Events, r.EventsDropped = m.member.Events.Counts()
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, p := range r.Peers {
		if probed := m.mu.probes[p.ID]; probed != nil {
			r.Peers[i].Silent = probed.silent
		}
	}
	return r
}

// Alarms implements metrics.Source. The caller must not change the result.
func (m *Monitor) Alarms() []alarm.Alarm {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.alarms
}
