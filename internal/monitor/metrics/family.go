package metrics

import (
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringd/ringd/internal/monitor/alarm"
	"github.com/ringd/ringd/internal/monitor/reading"
)

// Family describes a metric with all its series.
type Family struct {
	// Section is the heading under which docs/metrics.md lists the family.
	Section string
	Name    string
	// Type is "counter", "gauge" or "histogram".
	Type   string
	Help   string
	Labels []string

	desc *prometheus.Desc
	// needs reports whether a reading has the data required to compute this metric.
	needs func(*reading.Reading) bool
	// series calls emit for each series. It is nil if the family has a collector of its own, as histograms do.
	series func(s *scrape, emit emitFunc)
}

const (
	typeCounter   = "counter"
	typeGauge     = "gauge"
	typeHistogram = "histogram"
)

// scrape holds the inputs from which the families are computed in one Prometheus scrape.
type scrape struct {
	*reading.Reading
	*Set
	alarms []alarm.Alarm
}

// emitFunc is a callback that receives the value of one time series. The labels are the values for
// Family.Labels.
type emitFunc func(value float64, labels ...string)

// Families returns all families whose names begin with "ringd_", in the order of docs/metrics.md.
var Families = sync.OnceValue(func() []*Family {
	return slices.Concat(requestFamilies(), serviceFamilies(), groupFamilies(), topicFamilies(), transactionFamilies(),
		redisStoreFamilies(), siteFamilies(), backupFamilies(), storageFamilies(), usageFamilies(),
		repairFamilies(), clusterFamilies(), processFamilies())
})

// These predicates are used as Family.needs. They decide when a metric is exported.
func always(*reading.Reading) bool         { return true }
func whileServing(r *reading.Reading) bool { return r.State != nil }
func withStorage(r *reading.Reading) bool  { return r.Storage != nil }

func section(heading string, needs func(*reading.Reading) bool, families ...*Family) []*Family {
	for _, f := range families {
		f.Section, f.needs = heading, needs
	}
	return families
}

// labelled returns a metric family with the given comma-separated label names. Following Prometheus
// conventions, it is a counter if name ends in "_total", and otherwise a gauge.
func labelled(name, labels, help string, series func(*scrape, emitFunc)) *Family {
	f := &Family{Name: "ringd_" + name, Type: typeGauge, Help: help, series: series}
	if strings.HasSuffix(name, "_total") {
		f.Type = typeCounter
	}
	if labels != "" {
		f.Labels = strings.Split(labels, ",")
	}
	f.desc = prometheus.NewDesc(f.Name, help, f.Labels, nil)
	return f
}

// plain returns a metric family without labels.
func plain[N int | int64 | uint32 | uint64 | float64](name, help string, value func(*scrape) N) *Family {
	return labelled(name, "", help, func(s *scrape, emit emitFunc) { emit(float64(value(s))) })
}

// counted returns a metric family that exports one Counter of a Set.
func counted(name, help string, of func(*Set) *Counter) *Family {
	return plain(name, help, func(s *scrape) int64 { return of(s.Set).Load() })
}

func histogram(opts prometheus.HistogramOpts, labels ...string) *Family {
	return &Family{Name: opts.Name, Type: typeHistogram, Help: opts.Help, Labels: labels}
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
