package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/bench/internal/figures"
)

// Ratios are taken within pairs, and no median hides a single stall or failure.
func TestLatencyRows(t *testing.T) {
	var table figures.Table
	addLatencyRows(&table, "pauses", map[string][]latencySample{
		baseline: {{gets: 10}, {gets: 20}, {gets: 80}},
		base:     {{gets: 5, stalls: 1}, {gets: 60}, {gets: 40, failed: 2}},
	})
	ringd, ratios := table.Rows[1], table.Rows[2]
	if ringd[2] != "40" || !slices.Equal(ringd[8:], []string{"1", "2"}) || !strings.HasPrefix(ratios[2], "0.5") {
		t.Errorf("got %q", table.Rows)
	}
}
