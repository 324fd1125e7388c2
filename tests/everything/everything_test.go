package everything

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
)

func TestMain(m *testing.M) { proctest.Main(m) }

func TestEverything(t *testing.T) {
	programs := build(t)
	run := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
	run("upgrade under load", func(t *testing.T) { upgradeUnderLoad(t, programs) })
	run("Redis transactions of two releases", func(t *testing.T) { killDuringMultis(t, programs) })
	run("rebuilds during an upgrade", func(t *testing.T) { rebuildDuringUpgrade(t, programs) })
	run("joint writes end downgrades", func(t *testing.T) {
		jointWritesEndDowngrades(t, programs.of(t, released.Last).program("shop"), programs.present.program("shop"))
	})
	testSitesFrom(t, programs, released.Last)
	rolling := operation{name: "rolling upgrade", run: upgrade, beginsAt: released.Last}
	testOperations(t, programs, slices.Concat(operations, []operation{rolling}, operationsFrom(released.Last)))
}

// testOperations begins a subtest for each operation, and logs the table of their results at the end.
func testOperations(t *testing.T, programs programs, operations []operation) {
	results := table{operations: operations}
	t.Cleanup(func() { t.Logf("\n%s", &results) })
	// Each of these clusters uses all features at once. More of them would keep each other from answering in time.
	places := make(chan struct{}, 2*runtime.GOMAXPROCS(0))
	for _, op := range operations {
		t.Run(op.name, func(t *testing.T) {
			t.Parallel()
			places <- struct{}{}
			t.Cleanup(func() { <-places })
			w := newWorld(t, programs, op.beginsAt)
			w.mustAll("storing", usage.store)
			op.run(w)
			w.beginNewFeatures()
			for i, err := range w.all(usage.check) {
				if w.usages[i] == nil {
					continue
				}
				cell := cmp.Or(w.places[i].remark, "ok")
				if err != nil {
					cell = "FAILED"
					t.Errorf("%s: %v", features[i].name, err)
				}
				results.set(op.name, features[i].name, cell)
			}
		})
	}
}

// all carries out one step of every feature, side by side, and returns the errors in the order of the features.
func (w *world) all(step func(usage, context.Context) error) []error {
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*proctest.Within)
	defer cancel()
	errs := make([]error, len(features))
	var running sync.WaitGroup
	for i, u := range w.usages {
		if u != nil {
			running.Go(func() { errs[i] = step(u, ctx) })
		}
	}
	running.Wait()
	return errs
}

// mustAll is all for a step that ends the test if it fails for any feature.
func (w *world) mustAll(when string, step func(usage, context.Context) error) {
	w.t.Helper()
	errs := w.all(step)
	for i, err := range errs {
		if err != nil {
			w.t.Errorf("%s, %s: %v", features[i].name, when, err)
		}
	}
	if w.t.Failed() {
		w.t.FailNow()
	}
}

// table has the result of each feature after each operation.
type table struct {
	operations []operation
	cells      sync.Map // from the names of an operation and a feature
}

func (t *table) set(operation, feature, cell string) {
	t.cells.Store([2]string{operation, feature}, cell)
}

// String returns the table in Markdown. The cells of an operation that has not come to its end are empty.
func (t *table) String() string {
	var text strings.Builder
	columns := tabwriter.NewWriter(&text, 0, 0, 0, ' ', 0)
	line := func(cells []string) { fmt.Fprintf(columns, "| %s \t|\n", strings.Join(cells, " \t| ")) }
	head := []string{"after"}
	for _, f := range features {
		head = append(head, f.name)
	}
	line(head)
	line(slices.Repeat([]string{"---"}, len(head)))
	for _, op := range t.operations {
		cells := []string{op.name}
		for _, f := range features {
			cell, _ := t.cells.LoadOrStore([2]string{op.name, f.name}, "")
			cells = append(cells, cell.(string))
		}
		line(cells)
	}
	_ = columns.Flush() // a strings.Builder does not fail
	return text.String()
}
