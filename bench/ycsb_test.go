package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
)

// ycsbFake is a cluster and its store. A get or a put takes a millisecond.
type ycsbFake struct {
	load.ScanStore
	values sync.Map
}

func (f *ycsbFake) Pids() []int { return nil }

func (f *ycsbFake) Open(context.Context, string) (load.Store, error) { return f, nil }

func (f *ycsbFake) Close() error { return nil }

func (f *ycsbFake) Get(_ context.Context, key string) ([]byte, error) {
	time.Sleep(time.Millisecond)
	value, ok := f.values.Load(key)
	if !ok {
		return nil, load.ErrMissing
	}
	return value.([]byte), nil
}

func (f *ycsbFake) Put(context.Context, string, []byte) error {
	time.Sleep(time.Millisecond)
	return nil
}

func (f *ycsbFake) Insert(_ context.Context, items []load.Item) error {
	for _, item := range items {
		f.values.Store(item.Key, item.Value)
	}
	return nil
}

// Scan returns a value that was never written.
func (f *ycsbFake) Scan(_ context.Context, start string, _ int) ([]load.Item, error) {
	return []load.Item{{Key: start}}, nil
}

// A store that fails keeps its earlier rows, frees the disk, and does not stop the next store.
func TestYCSBGoesOnAfterFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ycsbConfig{workloads: []string{"a", "c", "e"}, megabytes: 3, workers: 2, scanWorkers: 1, rounds: 2, time: 100 * time.Millisecond, progress: io.Discard}
		c.dir = t.TempDir()
		c.out = filepath.Join(c.dir, "results")
		var kinds []stores.Kind
		for _, name := range []string{"first", "second"} {
			kinds = append(kinds, stores.Kind{
				Name:    name,
				Missing: func() error { return nil },
				Start: func(_ context.Context, dir string) (stores.Cluster, error) {
					return new(ycsbFake), os.Mkdir(filepath.Join(dir, "data"), 0o700)
				},
			})
		}
		if err := c.compare(t.Context(), kinds); !errors.As(err, new(*load.WrongValue)) {
			t.Errorf("%v, want a wrong value", err)
		}
		results, err := os.ReadFile(c.out)
		if err != nil {
			t.Fatal(err)
		}
		wantRows(t, string(results),
			"| A | 0.1 | 2,000 | get 1, put 1 | 0 |",
			"| C | 0.1 | 2,000 | get 1 | 0 |",
			"| C | 2 | 2,000 |",
			"**Failed:** first: E: wrong value",
			"**Failed:** second: E: wrong value",
		)
		if left, _ := filepath.Glob(filepath.Join(c.dir, "*", "data")); len(left) > 0 {
			t.Errorf("%q are left", left)
		}
	})
}

func TestYCSBTakesTheMedianOfEachFigure(t *testing.T) {
	trial := ycsbTrial{config: &ycsbConfig{workloads: []string{"a", "b"}}}
	add := func(phase string, perSecond, p99 float64, cpu time.Duration) {
		get := load.KindReport{Kind: "get", Latency: load.Latency{P99: p99}}
		report := load.Report{Operations: 1, PerSecond: perSecond, Kinds: []load.KindReport{get}}
		trial.samples = append(trial.samples, ycsbSample{phase: phase, report: report, used: ycsbUsage{serverCPU: cpu}})
	}
	add("warm-up", 1, 99, time.Second)
	add("A", 900, 4, 10*time.Microsecond)
	add("A", 100, 9, 20*time.Microsecond)
	add("A", 200, 3, 70*time.Microsecond)
	add("B", 500, 5, 50*time.Microsecond)
	wantRows(t, trial.results(nil),
		"| A | 3 | 200 (100 to 900) | 20 (10 to 70) | get 4 (3 to 9) |",
		"| B | 1 | 500 | 50 | get 5 |",
	)
}

func TestYCSBWrongFlags(t *testing.T) {
	for _, args := range [][]string{
		{"--only", "redis"},
		{"--workloads", "g"},
		{"--megabytes", "0"},
		{"--memory-mib", "100"},
		{"--workers", "5000"},
		{"--scan-workers", "0"},
		{"--rounds", "0"},
		{"--time", "0"},
		{"--mongod", filepath.Join(t.TempDir(), "none"), "--only", "mongodb"},
	} {
		cmd := ycsbCommand()
		cmd.SetArgs(args)
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.Execute(); err == nil || !strings.HasPrefix(err.Error(), args[0]) {
			t.Errorf("%q: %v, want an error that names the flag", args, err)
		}
	}
}
