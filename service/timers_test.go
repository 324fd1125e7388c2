package service_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

func awaitFired(t *testing.T, key string, want ...string) report {
	t.Helper()
	patiently.Until(t, "the timers have fired", func() bool {
		s := stored(t, key)
		return s != nil && len(s.Fired) >= len(want)
	})
	r := accounts.read(t, remote, key)
	if !slices.Equal(r.Fired, want) {
		t.Errorf("the timers %q have fired, want %q", r.Fired, want)
	}
	return r
}

func TestTimersFireInOrderAndNotEarly(t *testing.T) {
	t.Parallel()
	key, began := newKey(), time.Now()
	accounts.call(t, remote, key, script{Timers: map[string]time.Duration{"moved": time.Hour, "far": time.Hour}})
	accounts.call(t, remote, key, script{
		Timers: map[string]time.Duration{"past": -time.Hour, "cancelled": -time.Minute, "moved": 300 * time.Millisecond}, Cancel: "cancelled",
	})
	awaitFired(t, key, "past", "moved")
	if took := time.Since(began); took < 300*time.Millisecond {
		t.Errorf("the timer has fired after %v", took)
	}
}

func TestATimerSetsItselfAgainAndLeavesNothingInTheIndex(t *testing.T) {
	t.Parallel()
	key := newKey()
	accounts.call(t, remote, key, script{Timers: map[string]time.Duration{"again": 0}})
	awaitFired(t, key, "again", "again", "again")
	awaitNoWakeUp(t, remote, "accounts", key)
}

// awaitNoWakeUp waits until a service's timer index has no entity whose key ends with the given one.
func awaitNoWakeUp(t *testing.T, c *client.Client, service, key string) {
	t.Helper()
	index := c.BucketType("service-timers").Bucket(service)
	patiently.Until(t, "the index has no wake-up of the entity", func() bool {
		for shard := range 32 {
			for element, err := range index.Set(strconv.Itoa(shard)).All(patient(t)) {
				if err != nil || strings.HasSuffix(element, key) {
					return false
				}
			}
		}
		return true
	})
}

// A timer whose write is refused runs again, and its read takes the rate from the writes of other timers.
func TestARequestRateRepeatsNoTimer(t *testing.T) {
	t.Parallel()
	const timers = 40
	var runs atomic.Int32
	isLimited := make(chan struct{})
	type entity = service.Entity[bool]
	alarms := service.Strict[bool]("alarms", service.Options{BucketType: "alarms", Timeout: 5 * time.Minute})
	alarms.OnTimer(func(ctx context.Context, e *entity, _ string) error {
		runs.Add(1)
		e.State = true
		select {
		case <-isLimited:
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	arm := service.Handle(alarms, "arm", func(_ context.Context, e *entity, _ bool) (bool, error) {
		e.SetTimer("t", e.Now())
		return true, nil
	})
	ctx := t.Context()
	cluster, err := devcluster.Start(ctx, devcluster.Config{Dir: t.TempDir(), Members: devcluster.Alike(1, alarms)})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	c := cluster.Member("m1").Client()
	for i := range timers {
		if _, err := arm.Call(ctx, c, strconv.Itoa(i), true); err != nil {
			t.Fatal(err)
		}
	}
	patiently.Until(t, "all timers run", func() bool { return runs.Load() == timers })

	limited := &ringdv1.BucketType{Name: "alarms", RequestRate: new(uint32(1))}
	if _, err := c.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: limited}); err != nil {
		t.Fatal(err)
	}
	patiently.Until(t, "the rate is used up", func() bool {
		_, err := c.BucketType("alarms").Bucket("other").Put(ctx, "k", nil, client.Deliver(client.AtMostOnce))
		return errors.Is(err, client.ErrOverloaded)
	})
	close(isLimited)
	awaitNoWakeUp(t, c, "alarms", "")
	if got := runs.Load(); got != timers {
		t.Errorf("%d timers have run %d times", timers, got)
	}
}

// The test's own requests fit into the burst that the rate allows, so only timers could get them refused.
func TestABacklogOfTimersLeavesTheRequestRateToOthers(t *testing.T) {
	t.Parallel()
	const timers, rate, puts = 60, 20, 8
	var runs atomic.Int32
	var isReceived atomic.Bool
	isLimited := make(chan struct{})
	type entity = service.Entity[int]
	clocks := service.Strict[int]("clocks", service.Options{BucketType: "clocks", SendsMessages: true, Timeout: 5 * time.Minute})
	clocks.OnTimer(func(ctx context.Context, e *entity, name string) error {
		select {
		case <-isLimited:
		case <-ctx.Done():
		}
		runs.Add(1)
		e.SetTimer(name, e.Now())
		return ctx.Err()
	})
	greet := service.Receive(clocks, "greet", func(context.Context, *entity, service.Envelope, bool) error {
		isReceived.Store(true)
		return nil
	})
	arm := service.Handle(clocks, "arm", func(_ context.Context, e *entity, _ bool) (bool, error) {
		e.SetTimer("t", e.Now())
		return true, nil
	})
	send := service.Handle(clocks, "send", func(_ context.Context, e *entity, to string) (bool, error) {
		return true, greet.Send(e, to, true)
	})
	ctx := t.Context()
	cluster, err := devcluster.Start(ctx, devcluster.Config{Dir: t.TempDir(), Members: devcluster.Alike(1, clocks)})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	c := cluster.Member("m1").Client()
	for i := range timers {
		if _, err := arm.Call(ctx, c, strconv.Itoa(i), true); err != nil {
			t.Fatal(err)
		}
	}
	limited := &ringdv1.BucketType{Name: "clocks", RequestRate: new(uint32(rate))}
	if _, err := c.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: limited}); err != nil {
		t.Fatal(err)
	}
	close(isLimited)
	patiently.Until(t, "timers have used more than the burst", func() bool { return runs.Load() > timers+rate })
	patiently.Until(t, "the rate slows the timers down", func() bool {
		before, began := runs.Load(), time.Now()
		patiently.Until(t, "further timers fire", func() bool { return runs.Load() > before+rate/2 })
		return time.Since(began) > time.Second
	})

	for i := range puts {
		if _, err := c.BucketType("clocks").Bucket("other").Put(ctx, strconv.Itoa(i), nil, client.Deliver(client.AtMostOnce)); err != nil {
			t.Errorf("put %d: %v", i, err)
		}
	}
	if _, err := send.Call(ctx, c, "0", "1"); err != nil {
		t.Fatalf("calling an entity whose timer waits: %v", err)
	}
	patiently.Until(t, "an entity whose timer waits receives the message", isReceived.Load)
}

func TestATimerThatFailsIsPostponedAndLetsOthersFire(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]int{"error": failsWithError, "panic": failsWithPanic, "large state": failsWithSize} {
		t.Run(name, func(t *testing.T) {
			key, began := newKey(), time.Now()
			accounts.call(t, remote, key, script{Add: failure, Timers: map[string]time.Duration{"broken": -time.Minute, "next": 0}})
			if r := awaitFired(t, key, "next"); r.Broken.Before(began.Add(9 * time.Second)) {
				t.Errorf("the timer that has failed is due at %v, and was set at %v", r.Broken, began)
			}
			accounts.call(t, remote, key, script{Delete: true})
		})
	}
}

// The restore goes through a member that does not run the service, and brings entities of every partition.
func TestRestoredTimersFireAtAllMembers(t *testing.T) {
	t.Parallel()
	const record = `{"ringd_entity":1,"state":{"N":5},"timers":{"t":2000},"wake":{"due":2000,"nonce":6}}`
	// In any other bucket, which has other grants, the same value is no entity.
	strayKey := newKey()
	strays := []*client.Bucket{remote.BucketType("services").Bucket("no-service"), remote.Bucket("accounts")}
	for _, b := range strays {
		if _, err := b.Put(patient(t), strayKey, []byte(record), client.Deliver(client.ExactlyOnce)); err != nil {
			t.Fatal(err)
		}
	}
	request := &ringdv1.RestoreRequest{BucketType: "services"}
	for range 5 * partitions {
		request.Records = append(request.Records, &ringdv1.Record{
			Key:      &ringdv1.Key{BucketType: "services", Bucket: []byte("accounts"), Key: []byte(newKey())},
			Siblings: []*ringdv1.Sibling{{Value: []byte(record)}},
		})
	}
	patiently.Until(t, "the entities are restored", func() bool {
		results, _, err := clientOf(gateway).Restore(patient(t), request)
		return err == nil && !slices.ContainsFunc(results, func(r client.RestoreResult) bool { return r.Err != nil })
	})
	for _, r := range request.Records {
		wantN(t, awaitFired(t, string(r.Key.Key), "t"), 5)
	}
	wantN(t, accounts.read(t, remote, strayKey), 0)
	for _, b := range strays {
		if o, err := b.Get(patient(t), strayKey); err != nil || string(o.Siblings[0].Value) != record {
			t.Errorf("the value outside the service's bucket is now %+v: %v", o, err)
		}
	}
}

func TestSetTimerNeedsAHandler(t *testing.T) {
	if _, err := census.do.Call(patient(t), remote, newKey(), script{Timers: map[string]time.Duration{"t": 0}}); err == nil {
		t.Error("a service without OnTimer has set a timer")
	}
}
