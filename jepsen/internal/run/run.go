package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/liveness"
	"github.com/ringd/ringd/jepsen/internal/nemesis"
	"github.com/ringd/ringd/jepsen/internal/workload"
)

const (
	// setupWithin limits the time until clients can begin.
	setupWithin = 3 * time.Minute
	// opTimeout is the time limit of one operation. Members answer sooner, if only to say that they
	// can't serve it.
	opTimeout = 3 * time.Second
)

// Longest returns how long the run may take, healing and final reads included.
func (c Config) Longest() time.Duration {
	return setupWithin + c.Time + nemesis.HealWithin + 4*c.Whole + time.Minute
}

// Run makes a run and reports its progress on out. The run's directory holds the result, too. An error
// means that the result could not be kept there.
func Run(ctx context.Context, config Config, page Page, out io.Writer) (Result, error) {
	r := Result{Dir: config.Dir, Info: Info{Config: config, Began: time.Now()}}
	if err := config.Validate(config.Network == ""); err != nil {
		return r, err
	}
	var err error
	r.Versions, err = config.versions()
	if err != nil {
		return r, err
	}
	if err := os.MkdirAll(filepath.Dir(config.Dir), 0o755); err != nil {
		return r, err
	}
	if err := os.Mkdir(config.Dir, 0o755); err != nil {
		return r, fmt.Errorf("creating the directory of the run: %w", err)
	}
	if err := writeJSON(filepath.Join(config.Dir, infoFile), r.Info); err != nil {
		return r, err
	}
	h := &harness{config: config, out: out}
	h.reset()
	r.Verdict, err = h.run(ctx)
	if err != nil {
		r.Verdict.Outcome = Broken
		r.Verdict.Why = err.Error()
	}
	if ctx.Err() != nil {
		r.Verdict.Outcome = Interrupted
		r.Verdict.Why = "it was interrupted"
	}
	r.Verdict.Took = time.Since(r.Began)
	r.History, err = history.Read(config.Dir)
	if err != nil {
		return r, err
	}
	if r.Verdict.Outcome == Pass && !config.Keep {
		err = os.RemoveAll(filepath.Join(config.Dir, dataDir))
	}
	err = errors.Join(err, r.write(page))
	fmt.Fprint(out, r.Text())
	return r, err
}

// harness is the state of a run in progress.
type harness struct {
	config   Config
	out      io.Writer
	began    atomic.Int64 // Unix time in nanoseconds
	workload workload.Workload
	nemeses  []*nemesis.Nemesis
	cluster  *cluster.Cluster
	record   *history.Recorder
	skipped  atomic.Int64

	mu sync.Mutex // guards out
}

func (h *harness) reset()               { h.began.Store(time.Now().UnixNano()) }
func (h *harness) since() time.Duration { return time.Duration(time.Now().UnixNano() - h.began.Load()) }

func (h *harness) say(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	fmt.Fprintf(h.out, "%7.1fs  %s\n", h.since().Seconds(), fmt.Sprintf(format, args...))
}

// run makes the run. It returns an error if there is nothing to judge.
func (h *harness) run(ctx context.Context) (v Verdict, err error) {
	h.workload, err = workloadNamed(h.config.Workload)
	if err != nil {
		return v, err
	}
	v.Property = h.workload.Property()
	h.nemeses, err = nemesis.Parse(h.config.Nemesis)
	if err != nil {
		return v, err
	}
	h.record, err = history.Record(h.config.Dir, h.config.PerSecond, h.since)
	if err != nil {
		return v, err
	}
	defer func() { err = errors.Join(err, h.record.Close()) }()
	c := cluster.DefaultConfig()
	c.Program = h.config.Ringd
	c.Members = h.config.Members
	c.Since = h.since
	c.Data = filepath.Join(h.config.Dir, dataDir)
	c.Logs = filepath.Join(h.config.Dir, logsDir)
	for _, n := range h.nemeses {
		if n.Replicas != 0 {
			c.Replicas = n.Replicas
		}
		if n.Prepare != nil {
			c.Hooks = append(c.Hooks, n.Prepare)
		}
	}
	c.IsSlow = nemesis.AreSlow(h.nemeses)
	c.Hooks = append(c.Hooks, func(_ context.Context, m *cluster.Member) (undo func() error, err error) {
		m.Args = append(m.Args, workload.Args(h.workload, m.RedisAddr())...)
		return nil, nil
	})
	if h.config.Network != "" {
		c.Network = hosts.Join(h.config.Network)
		defer func() { err = errors.Join(err, c.Network.Close()) }()
	}
	h.cluster = cluster.New(c)
	defer func() { err = errors.Join(err, h.cluster.Close()) }()

	if w, ok := h.workload.(io.Closer); ok {
		defer func() { err = errors.Join(err, w.Close()) }()
	}

	setup, cancel := context.WithTimeout(ctx, setupWithin)
	defer cancel()
	h.say("starting %d members", c.Members)
	if err := h.cluster.Start(setup); err != nil {
		return v, err
	}
	if err := h.workload.Setup(setup, h.session(-1)); err != nil {
		return v, fmt.Errorf("setting up workload %s: %w", h.workload.Name(), err)
	}
	h.reset()
	counting, stop := context.WithCancel(ctx)
	defer stop()
	counts := h.cluster.Count(counting, "ringd_once_repeated_total", "ringd_once_merged_total",
		"ringd_transaction_shared_reads_total", "ringd_redis_shared_commits_total", "ringd_transaction_joint_total")
	seen := append(h.load(ctx), h.end(ctx)...)
	stop()
	totals := <-counts
	for _, text := range h.cluster.Died() {
		seen = append(seen, history.Anomaly{Property: "members run", Text: text})
	}
	seen = append(seen, panics(c.Logs)...)
	for i := range seen {
		seen[i].Cluster = true
	}
	kept := h.record.History()
	if ctx.Err() == nil {
		h.say("checking")
		seen = append(h.config.check(h.workload, h.nemeses, kept), seen...)
	}
	property := v.Property
	v = judge(kept, seen, len(h.nemeses) > 0)
	v.Property = property
	v.Skipped = int(h.skipped.Load())
	v.Repeated = totals[0]
	v.Merged = totals[1]
	v.SharedReads = totals[2]
	v.SharedCommits = totals[3]
	v.Joint = totals[4]
	v.Summary = summary(h.workload, kept)
	return v, nil
}

// check judges a history by the workload's property, and by the rules of liveness.
func (c Config) check(w workload.Workload, nemeses []*nemesis.Nemesis, h history.History) []history.Anomaly {
	conditions := workload.Conditions{
		Time:        c.Time,
		IsPatient:   nemesis.AreHarmless(nemeses),
		IsCongested: nemesis.AreSlow(nemeses) && c.Clients > 1,
	}
	return append(w.Check(h), workload.CheckLiveness(h, conditions)...)
}

// summary returns the workload's figures, if it has any.
func summary(w workload.Workload, h history.History) []string {
	if s, ok := w.(workload.Summarizer); ok {
		return s.Summarize(h)
	}
	return nil
}

// session returns the session of a client. -1 stands for the harness itself.
func (h *harness) session(client int) *workload.Session {
	s := &workload.Session{
		Client: client, Rand: rand.New(rand.NewPCG(h.config.Seed, uint64(client))),
		Members: h.cluster.Clients, Record: h.record, History: h.record.History, Timeout: opTimeout,
		Processes: workload.Processes{
			Count: h.config.Clients, AddHost: h.cluster.AddClientHost, Dir: filepath.Join(h.config.Dir, logsDir),
			Began: time.Unix(0, h.began.Load()), Add: h.record.Add, Ringctl: h.config.Ringctl,
		},
	}
	if nemesis.AreHarmless(h.nemeses) {
		return s.Patient()
	}
	return s
}

// load has clients work and nemeses break things for the run's time.
func (h *harness) load(ctx context.Context) (found []history.Anomaly) {
	h.say("%d clients work for %v, under %s", h.config.Clients, h.config.Time, h.config.Nemesis)
	ctx, cancel := context.WithTimeout(ctx, h.config.Time)
	defer cancel()
	var clients sync.WaitGroup
	for i := range h.config.Clients {
		clients.Go(func() { h.workload.Run(ctx, h.session(i)) })
	}
	err := nemesis.Run(ctx, h.cluster, h.nemeses, h.config.Seed, h.config.Time, h.since, h)
	clients.Wait()
	for _, e := range flattenErrors(err) {
		h.say("! %v", e)
		found = append(found, history.Anomaly{Property: "faults heal", Text: e.Error()})
	}
	return found
}

// flattenErrors flattens joined errors into a list.
func flattenErrors(err error) []error {
	if err == nil {
		return nil
	}
	var list []error
	if many, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range many.Unwrap() {
			list = append(list, flattenErrors(e)...)
		}
		return list
	}
	return []error{err}
}

// end waits until the cluster is whole, and then has the workload read everything.
func (h *harness) end(ctx context.Context) (found []history.Anomaly) {
	if ctx.Err() != nil {
		return nil
	}
	bad := func(property string, err error) {
		h.say("! %s: %v", property, err)
		found = append(found, history.Anomaly{Property: property, Text: err.Error()})
	}
	h.say("waiting until nothing is left of the faults")
	rng := rand.New(rand.NewPCG(h.config.Seed, 1))
	whole, cancel := context.WithTimeout(ctx, h.config.Whole)
	defer cancel()
	// If a member does not come back, that is reported, and the others are still read.
	if err := errors.Join(h.cluster.Abort(whole, rng), h.cluster.WaitWhole(whole)); err != nil {
		bad("the cluster gets whole", err)
	}
	h.say("reading what is there")
	final, cancel := context.WithTimeout(ctx, h.config.Whole)
	defer cancel()
	if err := h.workload.Final(final, h.session(-1)); err != nil {
		bad("all can be read in the end", err)
	}
	if len(found) > 0 {
		return found
	}
	gone, cancel := context.WithTimeout(ctx, h.config.Whole)
	defer cancel()
	if err := h.cluster.WaitGone(gone); err != nil {
		bad("removed members end", err)
	}
	quiet, cancel := context.WithTimeout(ctx, h.config.Whole)
	defer cancel()
	if _, ok := h.workload.(workload.FinalWriter); ok {
		if err := h.cluster.WaitWhole(quiet); err != nil {
			bad("the cluster gets whole", err)
		}
	}
	wrong, err := h.cluster.Quiet(quiet)
	if err != nil {
		bad("owners can be compared", err)
	}
	if err := h.cluster.WaitReleased(quiet); err != nil {
		bad("no key stays held", err)
	}
	for _, w := range wrong {
		bad("owners agree", errors.New(w))
	}
	return found
}

// panics returns the panics in the members' logs.
func panics(logs string) (found []history.Anomaly) {
	files, _ := filepath.Glob(filepath.Join(logs, "*.log"))
	for _, path := range files {
		raw, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		for _, sign := range []string{"panic: ", "fatal error: ", "WARNING: DATA RACE"} {
			if _, rest, ok := strings.Cut("\n"+string(raw), "\n"+sign); ok {
				line, _, _ := strings.Cut(rest, "\n")
				found = append(found, history.Anomaly{
					Property: "members don't panic",
					Text:     fmt.Sprintf("%s: %s%s", filepath.Base(path), sign, line),
				})
			}
		}
	}
	return found
}

// Begun implements nemesis.Log.
func (h *harness) Begun(f history.Fault) { h.say("%s %v %s", f.Name, f.Members, f.Detail) }

// Healed implements nemesis.Log.
func (h *harness) Healed(f history.Fault) {
	h.record.Fault(f)
	h.say("%s is over: %v %s", f.Name, f.Members, f.Detail)
}

// Outage implements nemesis.Log.
func (h *harness) Outage(o liveness.Outage) { h.record.Outage(o) }

// Skipped implements nemesis.Log.
func (h *harness) Skipped(name string, why error) {
	h.skipped.Add(1)
	h.say("%s did not come about: %v", name, why)
}

// Check judges the history of an earlier run again, and writes the new verdict. Anomalies of the
// cluster as a whole are kept, because the history does not show them.
func Check(dir string, page Page) (Result, error) {
	r, err := Read(dir)
	if err != nil {
		return r, err
	}
	w, err := workloadNamed(r.Config.Workload)
	if err != nil {
		return r, err
	}
	nemeses, err := nemesis.Parse(r.Config.Nemesis)
	if err != nil {
		return r, err
	}
	anomalies := r.Config.check(w, nemeses, r.History)
	for _, a := range r.Verdict.Anomalies {
		if a.Cluster {
			anomalies = append(anomalies, a)
		}
	}
	v := judge(r.History, anomalies, r.Config.Nemesis != "none")
	v.Property = w.Property()
	v.Skipped = r.Verdict.Skipped
	v.Took = r.Verdict.Took
	v.Repeated = r.Verdict.Repeated
	v.Merged = r.Verdict.Merged
	v.SharedReads = r.Verdict.SharedReads
	v.SharedCommits = r.Verdict.SharedCommits
	v.Joint = r.Verdict.Joint
	v.Summary = summary(w, r.History)
	r.Verdict = v
	return r, r.write(page)
}
