package command

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/benching"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/load"
	"github.com/ringd/ringd/internal/load/plot"
)

// benchRun is one run of bench, from the first key to the last.
type benchRun struct {
	*app
	flags     benchFlags
	client    *client.Client
	generator *load.Generator
}

// measurement is the outcome in JSON; docs/benchmarks.md tells its fields.
type measurement struct {
	Workload     string `json:"workload,omitempty"`
	Mix          string `json:"mix"`
	Distribution string `json:"distribution"`
	Keys         int    `json:"keys"`
	ValueSize    string `json:"value_size"`
	Workers      int    `json:"workers"`
	Batch        int    `json:"batch"`
	BucketType   string `json:"bucket_type"`
	Bucket       string `json:"bucket"`
	load.Report
	Members []memberCPU `json:"members"`
	// CPUPerOperation is absent if the CPU time of a member is not known.
	CPUPerOperation float64 `json:"cpu_us_per_operation,omitempty"`
}

// memberCPU is the CPU time that a member used while the cluster was measured.
type memberCPU struct {
	Name string `json:"name"`
	// Seconds is nil if the member's metrics can't be read from here.
	Seconds *float64 `json:"cpu_seconds"`
}

var errInterrupted = exit.New(exit.Failed, "", "interrupted")

// measure loads the keys, warms up, measures and prints. It draws the progress on drawn, unless that is nil.
func (b *benchRun) measure(ctx context.Context, drawn *os.File) error {
	f := &b.flags
	err := b.watch("loading keys", func() error { return b.generator.Load(ctx, f.run.Workers) })
	switch {
	case ctx.Err() != nil:
		return errInterrupted
	case err != nil:
		return fmt.Errorf("loading the keys: %w", err)
	}
	if f.warmUp > 0 {
		warm := f.run
		warm.Duration, warm.Count = f.warmUp, 0
		err := b.watch("warming up", func() error {
			_, err := b.generator.Run(ctx, warm)
			return err
		})
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return errInterrupted
		}
	}
	status, err := b.client.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return err
	}
	var report load.Report
	before := benching.CPU(ctx, b.client, status.GetMembers())
	if err := b.watch("measuring", func() (err error) {
		report, err = b.generator.Run(ctx, f.run)
		return err
	}); err != nil {
		return err
	}
	after := benching.CPU(context.WithoutCancel(ctx), b.client, status.GetMembers())
	out := b.measurement(report)
	out.addCPU(status.GetMembers(), before, after)
	err = b.printMeasurement(out)
	if err == nil && drawn != nil {
		err = plot.Write(drawn, "ringctl bench: "+out.title(), report)
	}
	switch {
	case err != nil:
		return err
	case !report.Complete:
		return errInterrupted
	case report.Operations == 0:
		return exit.New(exit.Failed, `"ringctl status" shows who is up`, "no operation succeeded")
	}
	return nil
}

// clean deletes the keys. It does so after an interruption, too.
func (b *benchRun) clean(ctx context.Context) error {
	bucket := printing.Name(b.flags.bucket)
	if b.flags.keep {
		fmt.Fprintf(b.Err, "note: the keys are in bucket %s\n", bucket)
		return nil
	}
	if ctx.Err() != nil {
		fmt.Fprintf(b.Err, "note: deleting the keys; a second Ctrl-C leaves them in bucket %s\n", bucket)
	}
	err := b.watch("deleting keys", func() error {
		ctx := context.WithoutCancel(ctx)
		if err := b.generator.Clean(ctx, max(b.flags.run.Workers, cleanersLeast)); err != nil {
			return err
		}
		return b.cleanLate(ctx)
	})
	if err != nil {
		return exit.New(exit.Of(err).Code, fmt.Sprintf("\"ringctl bucket delete %s --bucket-type %s\" deletes them", bucket, b.flags.bucketType), "some keys are left: %v", err)
	}
	return nil
}

// cleanersLeast is how many workers delete keys, at least. There may be fewer workers that measure, but deleting
// should be quick.
const cleanersLeast = 64

// cleanLate deletes keys that came back. The client may have sent a put to a second member, and that member may
// carry it out after the key was deleted. The put is then a new write.
func (b *benchRun) cleanLate(ctx context.Context) error {
	bucket := b.client.BucketType(b.flags.bucketType).Bucket(b.flags.bucket)
	for range lookAgainMax {
		found := false
		for key, err := range bucket.Keys(ctx) {
			if err != nil {
				return err
			}
			found = true
			if _, err := bucket.Delete(ctx, key); err != nil {
				return err
			}
		}
		if !found {
			return nil
		}
	}
	return fmt.Errorf("others write to the bucket")
}

// lookAgainMax is how often to look for keys that came back.
const lookAgainMax = 5

// watch runs do, and meanwhile shows how many operations the generator has done.
func (b *benchRun) watch(what string, do func() error) error {
	if !b.flags.quiet {
		text := func() string {
			p := b.generator.Progress()
			s := what
			if p.PerSecond > 0 {
				s += fmt.Sprintf(", %.0f/s, p99 %v", p.PerSecond, p.P99)
			}
			if p.Failed > 0 {
				s += fmt.Sprintf(", %d failed", p.Failed)
			}
			return s
		}
		shown := progress.Show(b.Err, b.ErrTerminal, text, func() (int64, int64) {
			p := b.generator.Progress()
			return p.Done, p.Total
		})
		defer shown.Close()
	}
	return do()
}

func (b *benchRun) measurement(r load.Report) *measurement {
	f := &b.flags
	return &measurement{
		Workload: f.workload, Mix: f.run.Mix.String(), Distribution: string(f.run.Choice), Keys: f.data.Keys, ValueSize: f.valueSize,
		Workers: f.run.Workers, Batch: f.run.Batch, BucketType: f.bucketType, Bucket: f.bucket, Report: r,
	}
}

func (m *measurement) addCPU(members []*ringdv1.Member, before, after map[string]float64) {
	sum, known := 0.0, true
	for _, member := range members {
		name := member.GetName()
		from, ok := before[name]
		to, still := after[name]
		one := memberCPU{Name: name}
		if ok && still && to >= from { // a process that was started anew counts from 0
			used := math.Round((to-from)*100) / 100
			one.Seconds = &used
			sum += used
		} else {
			known = false
		}
		m.Members = append(m.Members, one)
	}
	if known && m.Operations > 0 {
		m.CPUPerOperation = math.Round(sum/float64(m.Operations)*1e7) / 10
	}
}

func (a *app) printMeasurement(m *measurement) error {
	if a.json() {
		return printing.JSON(a.Out, m)
	}
	return m.print(a.Out)
}

func (m *measurement) title() string {
	s := fmt.Sprintf("%s, %s, %d keys of %s B, %d workers", m.Mix, m.Distribution, m.Keys, m.ValueSize, m.Workers)
	if m.Workload != "" {
		s = "workload " + m.Workload + ": " + s
	}
	if m.Batch > 1 {
		s += fmt.Sprintf(", batches of %d", m.Batch)
	}
	if m.OpenLoop != nil {
		s += fmt.Sprintf(", %v due per second", m.OpenLoop.Rate)
	}
	return s
}

func (m *measurement) print(w io.Writer) error {
	fmt.Fprintln(w, m.title())
	var rows [][]string
	number := func(v int64) string { return strconv.FormatInt(v, 10) }
	ms := func(v float64) string { return strconv.FormatFloat(v, 'f', 2, 64) }
	for _, k := range m.Kinds {
		rows = append(rows, []string{
			k.Kind, number(k.Operations), fmt.Sprintf("%.0f", k.PerSecond), ms(k.P50), ms(k.P99), ms(k.P999), ms(k.Max),
			number(k.Refused), number(k.Unknown),
		})
	}
	printing.Table(w, []string{"operation", "done>", "per second>", "p50 ms>", "p99 ms>", "p99.9 ms>", "max ms>", "refused>", "unknown>"}, rows)
	for _, k := range m.Kinds {
		for _, e := range k.Errors {
			fmt.Fprintf(w, "failed: %d %ss with %s\n", e.Count, k.Kind, e.Code)
		}
		if k.Missing > 0 {
			fmt.Fprintf(w, "missing: %d %ss found no value where one was written\n", k.Missing, k.Kind)
		}
	}
	if o := m.OpenLoop; o != nil && o.Late+o.Unstarted > 0 {
		fmt.Fprintf(w, "held up: %d operations began after they were due, as all workers were busy; %d were due and never began\n", o.Late, o.Unstarted)
	}
	var cpu []string
	for _, member := range m.Members {
		used := "unknown"
		if member.Seconds != nil {
			used = fmt.Sprintf("%.1f s", *member.Seconds)
		}
		cpu = append(cpu, printing.Name(member.Name)+" "+used)
	}
	if m.CPUPerOperation > 0 {
		cpu = append(cpu, fmt.Sprintf("%.0f µs per operation", m.CPUPerOperation))
	}
	fmt.Fprintln(w, "members' CPU:", strings.Join(cpu, ", "))
	_, err := fmt.Fprintf(w, "%d operations in %.1f s, %.0f/s\n", m.Operations, m.Seconds, m.PerSecond)
	return err
}
