package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/internal/load"
)

// jobRow names a row of the results.
type jobRow struct {
	megabytes  int
	job, build string
}

// recoveryResults has the table of the command recovery.
type recoveryResults struct {
	config *recoveryConfig
	table  figures.Table
	cpu    map[jobRow]time.Duration
}

func newRecoveryResults(c *recoveryConfig) *recoveryResults {
	r := &recoveryResults{config: c, cpu: make(map[jobRow]time.Duration)}
	r.table.Head = []string{
		"data", "job", "build", "time", "scans by member", "peak memory",
		"read", "written", "CPU time", "to the baseline", "to the first size",
		"tables", "p99 of gets / puts", "failed requests",
	}
	return r
}

// add adds a row to the table, and prints it immediately.
func (r *recoveryResults) add(row jobRow, s jobSample) {
	var scans []string
	for _, member := range s.used {
		scans = append(scans, fmt.Sprint(member.scans))
	}
	total := totalCost(s.used)
	cells := []string{
		fmt.Sprint(row.megabytes, " MB"), row.job, row.build, seconds(s.took),
		strings.Join(scans, ", "), figures.Bytes(total.peak),
	}
	cells = append(cells, r.costCells(row, total)...)
	cells = append(cells, fmt.Sprint(s.tables))
	cells = append(cells, requestCells(s.requests)...)
	r.cpu[row] = total.cpu
	if len(r.table.Rows) == 0 {
		fmt.Fprintln(r.config.progress, strings.Join(r.table.Head, " | "))
	}
	fmt.Fprintln(r.config.progress, strings.Join(cells, " | "))
	r.table.Add(cells...)
}

func (r *recoveryResults) costCells(row jobRow, total memberCost) []string {
	ofBaseline := r.cpu[jobRow{row.megabytes, row.job, baseline}]
	ofFirstSize := r.cpu[jobRow{r.config.megabytes[0], row.job, row.build}]
	return []string{
		figures.Bytes(total.read), figures.Bytes(total.written), seconds(total.cpu),
		ratioCell(total.cpu.Seconds(), ofBaseline.Seconds()), ratioCell(total.cpu.Seconds(), ofFirstSize.Seconds()),
	}
}

// ratioCell returns a/b, or a dash if one of them was not measured.
func ratioCell(a, b float64) string { return figures.Ratios([]float64{a}, []float64{b}).String() }

// String returns the table in Markdown.
func (r *recoveryResults) String() string {
	c := r.config
	text := heading("Recovery") +
		fmt.Sprintf("Three members with --memory %s, %d partitions, and values of %d random bytes. The baseline is %s. Each row is a single run.\n",
			c.cluster.Memory, c.cluster.Partitions, loadedValueBytes, c.baseline)
	return text + "\nWithout requests:\n\n" + r.table.String()
}

func requestCells(report load.Report) []string {
	if report.Operations == 0 {
		return []string{"-", "-"}
	}
	p99 := fmt.Sprintf("%.0f / %.0f ms", p99Of(report, load.Get), p99Of(report, load.Put))
	return []string{p99, fmt.Sprint(summary(report, 0).failed)}
}
