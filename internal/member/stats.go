package member

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/version"
	"github.com/ringd/ringd/replica"
)

// stats has the metrics of a member.
type stats struct {
	registry *prometheus.Registry

	requests  *prometheus.HistogramVec // seconds, by operation and outcome
	hedges    prometheus.Counter
	repairs   prometheus.Counter
	refused   prometheus.Counter
	newActors prometheus.Counter
	// repeated and twins count attempts of requests with exactly-once delivery.
	repeated, twins prometheus.Counter
	ownDots         prometheus.Counter
	readFails       prometheus.Counter
	repair          *repairStats
}

func newStats() *stats {
	registry := prometheus.NewRegistry()
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Namespace: "ringd", Name: name, Help: help})
		registry.MustRegister(c)
		return c
	}
	s := &stats{
		registry: registry,
		requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: "ringd", Name: "request_seconds",
			Help: "Time that clients' requests took, by operation and outcome.",
			// From a cached read on the same host to the default timeout.
			Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5},
		}, []string{"op", "outcome"}),
		hedges:    counter("hedged_reads_total", "Reads that asked one owner more because another was slow."),
		repairs:   counter("read_repairs_total", "Owners that were repaired after a read."),
		refused:   counter("mailbox_refusals_total", "Messages refused because a mailbox was full."),
		repeated:  counter("once_repeated_total", "Attempts of requests of exactly-once delivery that were recognised where the request had been carried out."),
		twins:     counter("once_merged_total", "Attempts of such requests that two members had carried out, and that were merged into one."),
		newActors: counter("vnode_new_actors_total", "New actors that vnodes took because they could not prove that their counters were intact."),
		ownDots:   counter("vnode_own_dots_total", "Dots that came in as a vnode's own though it never gave them: data went back in time."),
		readFails: counter("vnode_read_failures_total", "Reads of the disk that failed, or found a bad record."),
	}
	s.repair = newRepairStats(registry)
	registry.MustRegister(s.requests, buildInfo(), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return s
}

// buildInfo returns the metric that tells the member's version.
func buildInfo() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: "ringd", Name: "build_info", Help: "Always 1. The label is the version of ringd.",
		ConstLabels: prometheus.Labels{"version": version.String()},
	}, func() float64 { return 1 })
}

// watchPeers registers metrics for the traffic between members, summed over all connections.
func (s *stats) watchPeers(stats func() []peer.Stats) {
	for _, c := range []struct {
		name, help string
		of         func(peer.Stats) uint64
	}{
		{"peer_sent_bytes_total", "Bytes sent to other members, as estimated before encoding.", func(p peer.Stats) uint64 { return p.BytesSent }},
		{"peer_sent_messages_total", "Requests and answers sent to other members.", func(p peer.Stats) uint64 { return p.MessagesSent }},
	} {
		s.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: "ringd", Name: c.name, Help: c.help}, func() float64 {
			sum := uint64(0)
			for _, p := range stats() {
				sum += c.of(p)
			}
			return float64(sum)
		}))
	}
}

// observe counts a request of a client.
func (s *stats) observe(op string, began time.Time, err error) {
	outcome := "ok"
	if err != nil {
		outcome = replica.KindOf(err).String()
	}
	s.requests.WithLabelValues(op, outcome).Observe(time.Since(began).Seconds())
}
