package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
)

func TestSummary(t *testing.T) {
	report := load.Report{Operations: 1000, PerSecond: 500, Kinds: []load.KindReport{
		{Operations: 900, Latency: load.Latency{P99: 2}},
		{Operations: 100, Latency: load.Latency{P99: 9}, Refused: 2, Unknown: 1, Errors: []load.Errors{{Code: "overloaded", Count: 3}}},
	}}
	got := summary(report, 100*time.Millisecond)
	want := sample{perSecond: 500, micros: 100, p99: 2, failed: 3, why: "overloaded"}
	if got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got.perCPU() != 10_000 {
		t.Errorf("%v operations per second of processor time, want 10,000", got.perCPU())
	}
}

func TestPeersResults(t *testing.T) {
	all := []*contender{
		{Kind: stores.Kind{Name: "fsync", Limit: true}}, {Kind: stores.Kind{Name: "ringd"}}, {Kind: stores.Kind{Name: "etcd"}},
	}
	at := turn{act: acts[0], size: 100, workers: 64}
	rounds := []round{
		{at: {"ringd": {perSecond: 300, micros: 100}, "etcd": {perSecond: 100, micros: 250}, "fsync": {perSecond: 7}}},
		{at: {"ringd": {perSecond: 100, micros: 100}, "etcd": {perSecond: 50, micros: 200, failed: 4, why: "Timeout"}, "fsync": {perSecond: 7}}},
	}
	got := peersResults(all, rounds, waiting{"ringd": {0.01, 0.03}, "etcd": {0.5}})
	for _, want := range []string{
		"| 100 B | 64      | put       | 2.5 (2 to 3) |",
		"| 100 B | 64      | put       | 2.25 (2 to 2.5) |",
		"turn: ringd 2% (at most 3%), etcd 50% (at most 50%).",
		"etcd 4 (Timeout)",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

// Each fixed rate is measured once for each size, whatever the numbers of workers are.
func TestFixedRates(t *testing.T) {
	c := peersConfig{sizes: []int{100}, workers: []int{8, 64}, rates: []int{2000}, time: time.Second}
	var got []string
	for _, at := range c.turns() {
		if run := c.load(at); run.Rate > 0 {
			got = append(got, fmt.Sprint(at.name(), ": ", run.Rate, " ", run.Mix == halves.Mix))
		}
	}
	if want := []string{"50/50 at 2000/s: 2000 true"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
