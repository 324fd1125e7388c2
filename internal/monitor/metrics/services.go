package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
)

var (
	callOpts = prometheus.HistogramOpts{
		Name: "ringd_service_call_seconds", Buckets: reading.Bounds[:],
		Help: "Time of the calls that this member has run, with their wait in the entity's queue. The outcome \"failed\" is an error of the handler.",
	}
	callsOpts = prometheus.Opts{
		Name: "ringd_service_calls_under_way",
		Help: "Calls that wait or run at this member.",
	}
	entitiesOpts = prometheus.Opts{Name: "ringd_service_entities", Help: "Entities in this member's memory."}
	loadsOpts    = prometheus.Opts{
		Name: "ringd_service_loads_total",
		Help: "Times that an entity has taken its state from the store.",
	}
	conflictsOpts = prometheus.Opts{
		Name: "ringd_service_conflicts_total",
		Help: "Times that an entity has found that another copy of it had changed its state.",
	}
	panicsOpts = prometheus.Opts{Name: "ringd_service_panics_total", Help: "Panics of handlers."}
	timersOpts = prometheus.Opts{
		Name: "ringd_service_timers_total",
		Help: "Timers that were due. The outcome is \"failed\" if the handler has failed, or the entity could not be woken up.",
	}
	messagesOpts = prometheus.Opts{
		Name: "ringd_service_messages_total",
		Help: "Messages that the service's entities have sent. The outcome is \"ok\" for each delivered message, and \"failed\" for each failed attempt.",
	}
	deliveriesOpts = prometheus.Opts{
		Name: "ringd_service_deliveries_pending",
		Help: "Pairs of a sender at this member and a receiver, for which the member is delivering messages.",
	}
	messageAgeOpts = prometheus.Opts{
		Name: "ringd_service_oldest_message_seconds",
		Help: "Age of the oldest message that this member is delivering.",
	}
)

// serviceFamilies returns the metrics for services and feeds. A member has series only for the
// services that it runs.
func serviceFamilies() []*Family {
	direct := func(o prometheus.Opts, kind string, labels ...string) *Family {
		return &Family{Name: o.Name, Type: kind, Help: o.Help, Labels: labels}
	}
	return section("Services and feeds", always,
		histogram(callOpts, "service", "outcome"),
		direct(callsOpts, typeGauge, "service"), direct(entitiesOpts, typeGauge, "service"),
		direct(loadsOpts, typeCounter, "service"), direct(conflictsOpts, typeCounter, "service"),
		direct(panicsOpts, typeCounter, "service"), direct(timersOpts, typeCounter, "service", "outcome"),
		direct(messagesOpts, typeCounter, "service", "outcome"),
		direct(deliveriesOpts, typeGauge, "service"), direct(messageAgeOpts, typeGauge, "service"),
		labelled("service_problems", "service,alarm",
			"Entities with late timers or messages, a stuck handler or repeated failures, by the name of the alarm. A member counts up to 1,000 of each.",
			func(s *scrape, emit emitFunc) {
				for _, p := range s.Services {
					emit(float64(p.Count), p.Service, p.Kind.String())
				}
			}),
		plain("feed_readers", "Streams of change feeds that this member serves.", func(s *scrape) int {
			return s.FeedReaders
		}),
		counted("feed_changes_total", "Changes that this member has read for the readers of feeds.",
			func(s *Set) *Counter { return &s.FeedChanges }),
	)
}

// serviceMetrics has the metrics of all services.
type serviceMetrics struct {
	callTimes                        *prometheus.HistogramVec
	deliveries, messageAge           *prometheus.GaugeVec
	calls, entities                  *prometheus.GaugeVec
	loads, conflicts, panics, timers *prometheus.CounterVec
	messages                         *prometheus.CounterVec
}

func newServiceMetrics() serviceMetrics {
	byService, byOutcome := []string{"service"}, []string{"service", "outcome"}
	return serviceMetrics{
		callTimes:  prometheus.NewHistogramVec(callOpts, byOutcome),
		calls:      prometheus.NewGaugeVec(prometheus.GaugeOpts(callsOpts), byService),
		entities:   prometheus.NewGaugeVec(prometheus.GaugeOpts(entitiesOpts), byService),
		loads:      prometheus.NewCounterVec(prometheus.CounterOpts(loadsOpts), byService),
		conflicts:  prometheus.NewCounterVec(prometheus.CounterOpts(conflictsOpts), byService),
		panics:     prometheus.NewCounterVec(prometheus.CounterOpts(panicsOpts), byService),
		timers:     prometheus.NewCounterVec(prometheus.CounterOpts(timersOpts), byOutcome),
		messages:   prometheus.NewCounterVec(prometheus.CounterOpts(messagesOpts), byOutcome),
		deliveries: prometheus.NewGaugeVec(prometheus.GaugeOpts(deliveriesOpts), byService),
		messageAge: prometheus.NewGaugeVec(prometheus.GaugeOpts(messageAgeOpts), byService),
	}
}

func (s serviceMetrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{
		s.callTimes, s.calls, s.entities, s.loads, s.conflicts, s.panics, s.timers, s.messages, s.deliveries, s.messageAge,
	}
}

// Service has the metrics of one service. See serviceFamilies for their meanings.
type Service struct {
	Calls, Entities          prometheus.Gauge
	Deliveries, MessageAge   prometheus.Gauge
	Loads, Conflicts, Panics prometheus.Counter
	Delivered, Undelivered   prometheus.Counter

	callTimes              prometheus.ObserverVec
	succeeded              prometheus.Observer
	timersOK, timersFailed prometheus.Counter
}

// Service returns the metrics of the named service, and creates their time series if necessary.
func (s *Set) Service(name string) *Service {
	all := &s.services
	return &Service{
		Calls:        all.calls.WithLabelValues(name),
		Entities:     all.entities.WithLabelValues(name),
		Deliveries:   all.deliveries.WithLabelValues(name),
		MessageAge:   all.messageAge.WithLabelValues(name),
		Loads:        all.loads.WithLabelValues(name),
		Conflicts:    all.conflicts.WithLabelValues(name),
		Panics:       all.panics.WithLabelValues(name),
		Delivered:    all.messages.WithLabelValues(name, "ok"),
		Undelivered:  all.messages.WithLabelValues(name, "failed"),
		callTimes:    all.callTimes.MustCurryWith(prometheus.Labels{"service": name}),
		succeeded:    all.callTimes.WithLabelValues(name, "ok"),
		timersOK:     all.timers.WithLabelValues(name, "ok"),
		timersFailed: all.timers.WithLabelValues(name, "failed"),
	}
}

// ObserveCall records the duration of a call. The parameter failed is true if the handler returned
// an error, and err is any other error.
func (s *Service) ObserveCall(took time.Duration, failed bool, err error) {
	switch {
	case err != nil:
		s.callTimes.WithLabelValues(replica.KindOf(err).String()).Observe(took.Seconds())
	case failed:
		s.callTimes.WithLabelValues("failed").Observe(took.Seconds())
	default:
		s.succeeded.Observe(took.Seconds())
	}
}

// ObserveTimer counts a service's timer that was due. ok is false if the timer failed, or if its
// entity could not be woken up.
func (s *Service) ObserveTimer(ok bool) {
	if ok {
		s.timersOK.Inc()
	} else {
		s.timersFailed.Inc()
	}
}
