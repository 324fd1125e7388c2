package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRecoveryTrials(t *testing.T) {
	c := recoveryConfig{dataset: dataset{megabytes: []int{5, 50}}, only: comparedBuilds, jobs: []string{"leave"}}
	var got []string
	for _, trial := range c.trials() {
		for _, job := range trial.jobs {
			got = append(got, fmt.Sprintf("%d %s %s", trial.megabytes, trial.build, job.name))
		}
	}
	want := []string{"5 baseline join", "5 baseline leave", "5 ringd join", "5 ringd leave", "50 ringd join", "50 ringd leave"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestRecoveryResults(t *testing.T) {
	results := newRecoveryResults(&recoveryConfig{dataset: dataset{megabytes: []int{5, 50}, progress: io.Discard}})
	add := func(row jobRow, each time.Duration) {
		used := []memberCost{{cpu: each, read: 1, written: 3, peak: 7}, {cpu: each, read: 1, written: 3, scans: 8, peak: 5}}
		results.add(row, jobSample{took: time.Second, used: used, tables: 9})
	}
	add(jobRow{5, "crash", baseline}, 4*time.Second)
	add(jobRow{5, "crash", base}, time.Second)
	add(jobRow{50, "crash", base}, 3*time.Second)
	wantRows(t, results.String(),
		"| 5 MB | crash | ringd | 1 s | 0, 8 | 7 B | 2 B | 6 B | 2 s | 0.25 | - | 9 | - | - |",
		"| 50 MB | crash | ringd | 1 s | 0, 8 | 7 B | 2 B | 6 B | 6 s | - | 3 | 9 | - | - |",
	)
}

func TestRecoveryWrongFlags(t *testing.T) {
	for _, args := range [][]string{{"--jobs", "reboot"}, {"--only", "etcd"}, {"--megabytes", "0"}, {"--within", "0"}, {"--rate", "-1"}, {"--load-only"}} {
		cmd := recoveryCommand()
		cmd.SetArgs(args)
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), args[0]) {
			t.Errorf("%q: %v", args, err)
		}
	}
}
