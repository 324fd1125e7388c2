package member

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringd/ringd/internal/admission"
)

// admitterStats are the metrics of an admitter.
type admitterStats struct {
	registry *prometheus.Registry
	delay    prometheus.Gauge
	// verdicts and waits cache the elements of two metric vectors, so that a request need not look them up by
	// label.
	verdicts [admission.Classes][admission.Verdicts]prometheus.Counter
	waits    [admission.Classes]prometheus.Observer
}

func newAdmitterStats(registry *prometheus.Registry) *admitterStats {
	s := &admitterStats{
		registry: registry,
		delay: prometheus.NewGauge(prometheus.GaugeOpts{
			Namespace: "ringd", Name: "admission_lag_seconds",
			Help: "How long work waited for its turn lately, on average. The limit of requests falls while it is above 10 ms.",
		}),
	}
	verdicts := prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: "ringd", Name: "admission_total",
		Help: "Clients' requests, by class and by whether they began, or why they were refused.",
	}, []string{"class", "verdict"})
	waits := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: "ringd", Name: "admission_wait_seconds",
		Help:    "Time that requests which did not begin at once waited until they began or were refused, by class.",
		Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25},
	}, []string{"class"})
	registry.MustRegister(s.delay, verdicts, waits)
	for c := range admission.Classes {
		s.waits[c] = waits.WithLabelValues(c.String())
		for v := admission.Begins; v < admission.Verdicts; v++ {
			s.verdicts[c][v] = verdicts.WithLabelValues(c.String(), v.String())
		}
	}
	return s
}

func (s *admitterStats) count(c admission.Class, v admission.Verdict, waited time.Duration) {
	s.verdicts[c][v].Inc()
	if waited > 0 {
		s.waits[c].Observe(waited.Seconds())
	}
}

// watch registers metrics for the present load.
func (s *admitterStats) watch(load func() admission.Load) {
	gauge := func(name, help string, labels prometheus.Labels, of func(admission.Load) int) {
		s.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "ringd", Name: name, Help: help, ConstLabels: labels},
			func() float64 { return float64(of(load())) }))
	}
	gauge("admission_limit", "How many clients' requests may be under way now.", nil, func(l admission.Load) int { return l.Limit })
	for c := range admission.Classes {
		labels := prometheus.Labels{"class": c.String()}
		gauge("admission_under_way", "Clients' requests that are being carried out, by class.", labels, func(l admission.Load) int { return l.UnderWay[c] })
		gauge("admission_waiting", "Clients' requests that wait to begin, by class.", labels, func(l admission.Load) int { return l.Waiting[c] })
	}
}
