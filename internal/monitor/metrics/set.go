// Package metrics defines the Prometheus metrics of a member. The page docs/metrics.md is generated from it.
//
// There are two kinds of metrics. The member adds to the counters and histograms of a [Set] as
// things happen. All other metrics are computed from a reading.Reading at each scrape.
//
// Every label has a fixed set of values, except for those that name a member, a service, or a group
// of readers with its bucket type. No label has the name of a key, a bucket or a client.
package metrics

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/ringd/ringd/internal/monitor/alarm"
	"github.com/ringd/ringd/internal/monitor/reading"
)

// Counter is a count that can be read back. The zero value is ready for use.
type Counter struct{ atomic.Int64 }

// Inc adds one.
func (c *Counter) Inc() { c.Add(1) }

// Set has the counters and histograms of one member. The help texts in [Families] describe them. It
// is safe for concurrent use.
type Set struct {
	ReadBytes, WrittenBytes                                          Counter
	SharedReads, Stragglers                                          Counter
	Forwarded, HedgedReads, ReadRepairs                              Counter
	FallbackMessages, MessagesLost                                   Counter
	OnceRepeated, OnceMerged, Campaigns                              Counter
	MailboxRefusals, NewActors, OwnDots, ReadFailures, TreeScans     Counter
	HintsStored, HintsRefused, HintsDropped                          Counter
	HintsDelivered, HintBytesDelivered                               Counter
	Sessions, SessionsFailed, KeysDiffered                           Counter
	ObjectsSent, BytesSent, BytesCompared                            Counter
	Reaped, Expired, RecordsCorrupt, RecordsRestored                 Counter
	MovesHandedOver, MovesFailed, MovedObjects, MovedBytes           Counter
	LockWaits, SharedTransactionReads, KeysSettled                   Counter
	JointTransactions                                                Counter
	FeedChanges                                                      Counter
	RedisWrites, RedisRepeats, RedisTransactions, RedisSharedCommits Counter
	RedisWaits, RedisSettled                                         Counter

	histograms
	services serviceMetrics
}

// NewSet returns a set in which nothing is counted yet.
func NewSet() *Set {
	s := &Set{services: newServiceMetrics()}
	s.histograms.init()
	return s
}

// Source provides the state of a member.
type Source interface {
	// Read returns a new snapshot of the member's measurements.
	Read() *reading.Reading
	// Alarms returns the alarms that the member has raised.
	Alarms() []alarm.Alarm
}

// Registry returns a registry with all metrics of the set, of the source, and of the Go runtime and the process.
func (s *Set) Registry(source Source) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(s.Collector(source), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// Collector returns one collector for all metrics of the set and of the source.
func (s *Set) Collector(source Source) prometheus.Collector {
	return multiCollector(append(s.services.collectors(), s.requests, s.waits, s.commits,
		s.siblings, collector{s, source}))
}

// multiCollector is a collector that consists of others.
type multiCollector []prometheus.Collector

// Describe implements prometheus.Collector.
func (all multiCollector) Describe(to chan<- *prometheus.Desc) {
	for _, c := range all {
		c.Describe(to)
	}
}

// Collect implements prometheus.Collector.
func (all multiCollector) Collect(to chan<- prometheus.Metric) {
	for _, c := range all {
		c.Collect(to)
	}
}

// collector computes the families that are not histograms.
type collector struct {
	set    *Set
	source Source
}

// Describe implements prometheus.Collector.
func (c collector) Describe(to chan<- *prometheus.Desc) {
	for _, f := range Families() {
		if f.series != nil {
			to <- f.desc
		}
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	now := &scrape{Reading: c.source.Read(), Set: c.set, alarms: c.source.Alarms()}
	for _, f := range Families() {
		if f.series == nil || !f.needs(now.Reading) {
			continue
		}
		valueType := prometheus.GaugeValue
		if f.Type == typeCounter {
			valueType = prometheus.CounterValue
		}
		f.series(now, func(value float64, labels ...string) {
			m, err := prometheus.NewConstMetric(f.desc, valueType, value, labels...)
			if err != nil {
				m = prometheus.NewInvalidMetric(f.desc, err)
			}
			to <- m
		})
	}
}
