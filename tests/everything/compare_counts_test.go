//go:build nightly

package everything

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// measure is something that a comparison counts. More is always worse.
type measure struct {
	name string
	// series matches the members' series that add up to the count. Clients may add to it.
	series *regexp.Regexp
	// noise is how far the counts of the same program may differ, beyond growthMax.
	noise float64
}

// growthMax is the factor by which a count may grow, apart from its noise.
const growthMax = 1.5

var (
	// failures are the errors that reach a program, and the changes that don't reach a feed's reader.
	failures = &measure{name: "failed", noise: clients}
	// refusals include those that a client hides by a retry.
	refusals = &measure{name: "refused", noise: 4 * clients, series: regexp.MustCompile(
		`^ringd_(requests|connections)_refused_total|^ringd_admission_total.*verdict="(queue full|waited|rate)|^ringd_request_seconds_count.*outcome="(unavailable|overloaded)"`)}
	admissionWaits = &measure{name: "admission waits", noise: 4 * clients, series: regexp.MustCompile(`^ringd_admission_wait_seconds_count`)}
	// turns are the writes of a burst that begin only after another has been answered.
	turns         = &measure{name: "turns", noise: burstClients / 4}
	vnodeMessages = &measure{name: "vnode messages", noise: 200, series: regexp.MustCompile(`^ringd_vnode_messages_total`)}
	peerBytes     = &measure{name: "bytes between members", noise: 40e3, series: regexp.MustCompile(`^ringd_peer_sent_bytes_total`)}
	// writtenBytes leaves out flushes and compactions, which come at any time.
	writtenBytes = &measure{name: "bytes written", noise: 20e3, series: regexp.MustCompile(`^ringd_store_written_bytes_total{by="wal"}`)}
	scans        = &measure{name: "scans", noise: 1, series: regexp.MustCompile(`^ringd_vnode_tree_scans_total`)}
	alarms       = &measure{name: "alarms", series: regexp.MustCompile(`^ringd_alarm_active`)}

	measures = []*measure{failures, refusals, admissionWaits, turns, vnodeMessages, peerBytes, writtenBytes, scans, alarms}
	// costs are the measures that grow with the work that succeeds.
	costs = []*measure{vnodeMessages, peerBytes, writtenBytes}
)

// speedAlarms matches the alarms that compare a time with a limit. A busy machine raises them at either side.
var speedAlarms = regexp.MustCompile(`alarm="(requests_slow|disk_slow|queue_saturated)"`)

func (m *measure) hasGrown(before, after float64) bool { return after > growthMax*before+m.noise }

// metrics has the value of each series, summed over a cluster's members.
type metrics map[string]float64

func (w *world) scrape(ctx context.Context, web *http.Client) (metrics, error) {
	sums := metrics{}
	for _, m := range w.Members {
		text, err := webRequest{url: "https://" + m.At.HTTP + "/metrics"}.send(ctx, web)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(text) {
			if !strings.HasPrefix(line, "ringd_") {
				continue
			}
			space := strings.LastIndexByte(line, ' ')
			value, err := strconv.ParseFloat(strings.TrimSpace(line[space:]), 64)
			if err != nil {
				return nil, fmt.Errorf("the metrics of %s: %w", m.Name, err)
			}
			sums[line[:space]] += value
		}
	}
	return sums, nil
}

// tally has the counts of one side in one step. Several goroutines may add to it.
type tally struct {
	mu     sync.Mutex
	counts map[*measure]float64
	// examples has one error or series that has added to each count.
	examples map[*measure]string
	ignored  []*measure
}

func newTally() *tally {
	return &tally{counts: map[*measure]float64{}, examples: map[*measure]string{}}
}

func (t *tally) add(m *measure, n float64, example string) {
	if n <= 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[m] += n
	t.examples[m] = example
}

// ignore leaves measures out of the step's verdict.
func (t *tally) ignore(measures ...*measure) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ignored = append(t.ignored, measures...)
}

// addErrors counts the errors that are not nil as failures.
func (t *tally) addErrors(errs ...error) {
	for _, err := range errs {
		if err != nil {
			t.add(failures, 1, err.Error())
		}
	}
}

// addMetrics counts how far the series have risen.
func (t *tally) addMetrics(from, to metrics) {
	for series, value := range to {
		if value <= from[series] || speedAlarms.MatchString(series) {
			continue
		}
		for _, m := range measures {
			if m.series != nil && m.series.MatchString(series) {
				t.add(m, value-from[series], series)
			}
		}
	}
}
