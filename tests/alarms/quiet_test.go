package alarms

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

var quiet = flag.Duration("alarms.quiet", 0, "how long TestQuiet runs; 0 skips it")

// TestQuiet checks that ordinary load, a rolling restart and a join raise no alarm at members with default flags.
func TestQuiet(t *testing.T) {
	if *quiet == 0 {
		t.Skip("it runs only with -alarms.quiet DURATION")
	}
	c := proctest.StartPartitioned(t, 3, 256)
	createType(t, c, &ringdv1.BucketType{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER})
	users := &users{client: c.Client()}
	began := time.Now()
	// A read-modify-write is two requests, so 160 calls make about 200.
	calls := startLoad(t, 160, 64, users.call)
	polls := startLoad(t, 1, 1, func(ctx context.Context, _ int) error {
		health, err := users.client.Monitor().Health(ctx, &ringdv1.HealthRequest{})
		for _, a := range health.GetAlarms() {
			t.Errorf("after %v, Health shows %v", time.Since(began).Round(time.Second), a)
		}
		return err
	})
	runUntil := func(thirds time.Duration) { time.Sleep(time.Until(began.Add(*quiet * thirds / 3))) }
	logged := make(warnings)

	runUntil(1)
	for _, m := range c.Members {
		m.Stop()
		logged.add(t, m)
		m.Start()
		c.WaitServing()
	}
	t.Logf("the rolling restart has ended after %v", time.Since(began).Round(time.Second))

	runUntil(2)
	joined := join(t, c)
	c.Commit()
	admin := proctest.Admin(t, joined)
	slowly(15*time.Minute).For(t, "the moves to end", func(ctx context.Context) error {
		s, err := admin.Status(ctx, &ringdv1.StatusRequest{})
		if err == nil && (s.Self.Slots == 0 || s.Moves.GetDone() < s.Moves.GetTotal()) {
			return fmt.Errorf("%d of %d have ended", s.Moves.GetDone(), s.Moves.GetTotal())
		}
		return err
	})
	t.Logf("the moves of the join have ended after %v", time.Since(began).Round(time.Second))

	runUntil(3)
	calls.stop()
	polls.stop()
	for _, m := range c.Members {
		logged.add(t, m)
	}
	t.Logf("within %v: %d requests, of which %d failed; %d polls of Health, of which %d failed", time.Since(began).Round(time.Second),
		users.requests.Load(), calls.failed.Load(), polls.calls.Load(), polls.failed.Load())
	for name, l := range map[string]*load{"requests": calls, "polls": polls} {
		if err := l.lastError.Load(); err != nil {
			t.Logf("the last failure of the %s: %v", name, *err)
		}
		if 2*l.failed.Load() >= l.calls.Load() {
			t.Errorf("most %s have failed, so the run shows nothing", name)
		}
	}
	t.Logf("kinds of log lines at level WARN or above: %d", len(logged))
	for _, kind := range slices.Sorted(maps.Keys(logged)) {
		t.Logf("%d times %s, first: %s", len(logged[kind]), kind, logged[kind][0])
	}
}

// users make the requests of an ordinary application.
type users struct {
	client   *client.Client
	requests atomic.Int64
}

// call does one thing to one of 20,000 keys. The busiest key gets 4% of the calls, and the busiest tenth nearly half.
func (u *users) call(ctx context.Context, _ int) (err error) {
	x := rand.Float64()
	key := fmt.Sprint("key-", int(20_000*x*x*x))
	u.requests.Add(1)
	switch percent := rand.IntN(100); {
	case percent < 55:
		_, err = u.client.Bucket("profiles").Get(ctx, key)
	case percent < 79:
		err = u.rewrite(ctx, "profiles", key, 100+rand.IntN(2000))
	case percent < 80:
		err = u.rewrite(ctx, "pictures", key, 10_000+rand.IntN(100_000))
	case percent < 85:
		_, err = u.client.Bucket("profiles").Delete(ctx, key)
	case percent < 93:
		_, err = u.client.Bucket("sessions").Put(ctx, key, noise(200), client.Overwrite(), client.WithTTL(30*time.Second))
	default:
		err = u.client.BucketType("counters").Bucket("visits").Counter(key).Increment(ctx, 1)
	}
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	return err
}

// rewrite reads a key, and writes a new value with the context of the read.
func (u *users) rewrite(ctx context.Context, bucket, key string, size int) error {
	b := u.client.Bucket(bucket)
	o, err := b.Get(ctx, key)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return err
	}
	u.requests.Add(1)
	_, err = b.Put(ctx, key, noise(size), client.Replaces(o.Context))
	return err
}

// warnings has the log lines at level WARN or above, by their kind.
type warnings map[string][]string

var (
	warningLine = regexp.MustCompile(`level=(WARN|ERROR)\S* msg=("[^"]*"|\S+)`)
	eventField  = regexp.MustCompile(` event=(\w+)`)
)

// add collects the lines of a member's last run, and fails the test if they tell of an alarm.
func (w warnings) add(t *testing.T, m *proctest.Process) {
	log := m.Log()
	if strings.HasPrefix(log, "...") {
		t.Errorf("%s has logged so much that the beginning is cut off", m.Name)
	}
	for line := range strings.SplitSeq(log, "\n") {
		found := warningLine.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		kind := found[2]
		if event := eventField.FindStringSubmatch(line); event != nil {
			kind = event[1]
		}
		if kind == "alarm_raised" {
			t.Errorf("%s has raised an alarm: %s", m.Name, line)
		}
		kind = found[1] + " " + kind
		w[kind] = append(w[kind], m.Name+": "+line)
	}
}
