//go:build nightly

package backups

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/clockshift"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/seaweed"
	"github.com/ringd/ringd/internal/testing/wait"
)

const (
	members, partitions = 3, 8
	// bucket has the keys of the ledger.
	bucket = "writes"
)

// patiently is for waits that include a takeover, or backups on a busy machine.
var patiently = wait.Limits{Within: 2 * time.Minute, Every: time.Second, Attempt: 30 * time.Second}

// schedule has the settings backup_every, backup_full_every and backup_keep.
type schedule struct{ every, fullEvery, keep time.Duration }

// world is a cluster under writes that backs itself up, and another one into which the backups are restored.
type world struct {
	*harness
	*proctest.Cluster
	clocks   []*clockshift.Clock // of the members
	schedule schedule
	ledger   *ledger

	// store is nil if the backups go to a directory. The proxy sees no requests then.
	store  *seaweed.Server
	prefix string
	proxy  *proxy

	checker
}

// newWorld starts the clusters and the writers. Backups begin with the first call of setSchedule.
func newWorld(t *testing.T, programs string, store *seaweed.Server) *world {
	w := &world{harness: &harness{t: t, programs: programs}, store: store, prefix: filepath.Base(filepath.Dir(t.TempDir())), ledger: newLedger()}
	dir := t.TempDir()
	keyFile, location := filepath.Join(dir, "key"), filepath.Join(dir, "backups")
	w.place, w.proxy = []string{location, "--key-file", keyFile}, newProxy(t, "")
	if store != nil {
		w.place = []string{seaweed.URL(store.Addr, w.prefix), "--key-file", keyFile, "--credentials-file", store.CredentialsFile}
		w.proxy.store = store.Addr
	}
	w.mustCtl(slices.Concat([]string{"backup", "init"}, w.place)...)

	w.Cluster = proctest.Of(t)
	for i := range members {
		name := fmt.Sprint("m", i)
		clock, err := clockshift.New(filepath.Join(dir, name+".offset"))
		w.must(err)
		t.Cleanup(func() { _ = clock.Close() })
		to := []string{"--backup-to", location}
		if store != nil {
			to = []string{"--backup-to", seaweed.URL(w.proxy.listen(i), w.prefix), "--backup-credentials-file", store.CredentialsFile}
		}
		w.clocks = append(w.clocks, clock)
		w.Members = append(w.Members, proctest.New(t, name, filepath.Join(dir, name), w.ringd(), proctest.Wrap(clock.Wrap()...),
			// A member has an address of its own, so that no connection takes its ports while it is down.
			proctest.Host(fmt.Sprintf("127.0.52.%d", i+1)), proctest.Args(to...), proctest.Args("--backup-key-file", keyFile, "--alarm-patience", "0.05")))
	}
	w.Bootstrap(partitions)
	w.checker = checker{target: w.newTarget(), seen: make(map[int]*backup), spoiled: make(map[int]bool)}

	var writing sync.WaitGroup
	b := w.Client().Bucket(bucket)
	for i := range writers {
		writing.Go(func() { w.ledger.keepWriting(t.Context(), b, i) })
	}
	t.Cleanup(writing.Wait)
	return w
}

// target is a cluster of one member, into which backups are restored.
type target struct {
	addr   string
	client *client.Client
}

func (w *world) newTarget() target {
	m := proctest.New(w.t, "target", w.t.TempDir(), w.ringd())
	c := proctest.Of(w.t, m)
	c.Bootstrap(partitions)
	return target{m.At.GRPC, c.Client()}
}

// read returns the values of all keys of a bucket.
func (t target) read(ctx context.Context, bucket string) (map[string][]string, error) {
	values := make(map[string][]string)
	for partition := range uint32(partitions) {
		ask := &ringdv1.ScanRequest{BucketType: "default", Bucket: []byte(bucket), Partition: partition}
		for more := true; more; more = ask.Cursor != nil {
			page, err := t.client.Scan(ctx, ask)
			if err != nil {
				return nil, err
			}
			for _, r := range page.Records {
				for _, s := range r.Siblings {
					values[string(r.Key.Key)] = append(values[string(r.Key.Key)], string(s.Value))
				}
			}
			ask.Cursor = page.Cursor
		}
	}
	return values, nil
}

func (w *world) setSchedule(s schedule) {
	w.t.Helper()
	w.schedule = s
	admin := w.Client().Admin()
	wait.For(w.t, "the settings of backups", func(ctx context.Context) error {
		_, err := admin.UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: map[string]string{
			"backup_every": s.every.String(), "backup_full_every": s.fullEvery.String(), "backup_keep": s.keep.String(),
		}})
		return err
	})
}

// awaitAlarm waits until every member has raised backup_stale, with a text that has the given cause.
func (w *world) awaitAlarm(cause string) {
	w.t.Helper()
	w.must(w.awaitHealth(patiently.Within, "every member to raise backup_stale", func(a *ringdv1.Alarm) bool {
		return len(a.GetSeenBy()) == members && strings.Contains(a.GetDetail(), cause)
	}))
}

// everyMax bounds backup_every in awaitNoAlarm. Three times that is far less than any shift of a clock.
const everyMax = 16 * time.Second

// awaitNoAlarm waits until no member has backup_stale raised. The alarm is right if a busy machine needs several intervals
// for a run, so the interval grows for as long as the alarm stays.
func (w *world) awaitNoAlarm() {
	w.t.Helper()
	usual := w.schedule
	for slower := usual; ; w.setSchedule(slower) {
		err := w.awaitHealth(4*slower.every, "every member to clear backup_stale", func(a *ringdv1.Alarm) bool { return a == nil })
		if err == nil {
			break
		}
		if slower.every *= 2; slower.every > everyMax {
			w.t.Fatal(err)
		}
	}
	if w.schedule != usual {
		w.setSchedule(usual)
	}
}

// awaitHealth waits until all members answer, and the alarm backup_stale is as wanted. It is nil if it is not raised.
func (w *world) awaitHealth(within time.Duration, what string, isWanted func(*ringdv1.Alarm) bool) error {
	ctx, cancel := context.WithTimeout(w.t.Context(), within)
	defer cancel()
	monitor := ringdv1.NewMonitorClient(proctest.Conn(w.t, w.Members[0]))
	err := wait.Poll(ctx, patiently.Every, func() error {
		health, err := monitor.Health(ctx, new(ringdv1.HealthRequest))
		if err != nil {
			return err
		}
		var stale *ringdv1.Alarm
		if i := slices.IndexFunc(health.Alarms, func(a *ringdv1.Alarm) bool { return a.Name == "backup_stale" }); i >= 0 {
			stale = health.Alarms[i]
		}
		if len(health.Unanswered) > 0 || !isWanted(stale) {
			return fmt.Errorf("the alarm is {%v}, and these members have not answered: %v", stale, health.Unanswered)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("waiting for %s: %w", what, err)
	}
	return nil
}

// checkProblem demands that the cluster has found a problem with its backups if the test has damaged some, and only then.
func (w *world) checkProblem() {
	w.t.Helper()
	health, err := ringdv1.NewMonitorClient(proctest.Conn(w.t, w.Members[0])).Health(w.t.Context(), new(ringdv1.HealthRequest))
	w.must(err)
	if problem := health.GetBackups().GetProblem(); (problem != "") != (len(w.spoiled) > 0) {
		w.t.Errorf("%d backups are damaged, and the cluster reports the problem %q", len(w.spoiled), problem)
	}
}
