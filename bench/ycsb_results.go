package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringd/ringd/bench/internal/figures"
)

func (c *ycsbConfig) legend() string {
	return fmt.Sprintf("%d MB in records of %d bytes, and %d callers (%d in E). CPU time (µs) and disk reads are for one operation, "+
		"and count all servers until they are idle. Anonymous and mapped memory are the peaks of one server. "+
		"Files are those of all servers. The page cache is not limited: the table has the share of the files that it held "+
		"before and after each phase. A store's second table has the medians of the rounds, and their quartiles.\n\n", c.megabytes, loadedValueBytes, c.workers, c.scanWorkers)
}

// results returns the phases that have ended, and the failure of the trial if there was one.
func (t *ycsbTrial) results(failure error) string {
	table := figures.Table{Head: []string{
		"phase", "seconds", "per second", "p99, ms", "errors", "µs", "client's µs", "idle after",
		"anonymous", "mapped", "files", "in page cache", "disk reads",
	}}
	for _, s := range t.samples {
		table.Add(s.cells()...)
	}
	text := fmt.Sprintf("### %s\n\n%s.\n\n%s\n%s\n", t.kind.Name, t.kind.Setup, table.String(), t.medians())
	if failure != nil {
		text += fmt.Sprintf("**Failed:** %v\n\n", failure)
	}
	return text
}

// medians returns a table with a row for each workload of which a round has ended.
func (t *ycsbTrial) medians() string {
	table := figures.Table{Head: []string{"workload", "rounds", "per second", "µs", "p99, ms"}}
	for _, letter := range t.config.workloads {
		phase := strings.ToUpper(letter)
		var rates, micros []float64
		p99ByKind := map[string][]float64{}
		for _, s := range t.samples {
			if s.phase != phase {
				continue
			}
			rates = append(rates, s.report.PerSecond)
			micros = append(micros, summary(s.report, s.used.serverCPU).micros)
			for _, kind := range s.report.Kinds {
				p99ByKind[kind.Kind] = append(p99ByKind[kind.Kind], kind.P99)
			}
		}
		if len(rates) == 0 {
			continue
		}
		var tails []string
		for _, kind := range slices.Sorted(maps.Keys(p99ByKind)) {
			tails = append(tails, kind+" "+figures.Of(p99ByKind[kind]).String())
		}
		table.Add(phase, strconv.Itoa(len(rates)), figures.Of(rates).String(), figures.Of(micros).String(), strings.Join(tails, ", "))
	}
	return table.String()
}

func (s ycsbSample) cells() []string {
	var tails []string
	for _, kind := range s.report.Kinds {
		tails = append(tails, kind.Kind+" "+figures.Number(kind.P99))
	}
	servers := summary(s.report, s.used.serverCPU)
	failures := "0"
	if servers.failed > 0 {
		failures = fmt.Sprintf("%d (%s)", servers.failed, servers.why)
	}
	idleAfter := seconds(s.settling)
	if !s.isIdle {
		idleAfter = "more than " + idleAfter
	}
	return []string{
		s.phase,
		figures.Number(s.report.Seconds),
		figures.Number(s.report.PerSecond),
		cmp.Or(strings.Join(tails, ", "), "-"),
		failures,
		figures.Number(servers.micros),
		figures.Number(summary(s.report, s.used.clientCPU).micros),
		idleAfter,
		figures.Bytes(s.used.anonymousBytes),
		figures.Bytes(s.used.mappedBytes),
		figures.Bytes(s.after.bytes),
		fmt.Sprintf("%s, %s", s.before, s.after),
		figures.Bytes(s.used.diskBytes / int(max(s.report.Operations, 1))),
	}
}
